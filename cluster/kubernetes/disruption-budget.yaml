# Draining machines takes one member away at a time, and only while the others are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: fencepost
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: fencepost
