# A node drain evicts one member at a time, and only while the other members are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: fencepost
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: fencepost
