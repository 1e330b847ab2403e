# Generated from cluster/chart by `npm run fix`.
# A node drain or an update evicts one member at a time, and only while the other members are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: fencepost
  labels:
    app.kubernetes.io/instance: fencepost
    app.kubernetes.io/name: fencepost
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: fencepost
