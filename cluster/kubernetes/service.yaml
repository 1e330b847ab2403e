# Generated from cluster/chart by `npm run fix`.
# Gives each member a stable DNS name, such as fencepost-0.fencepost. Members and clients dial these names.
apiVersion: v1
kind: Service
metadata:
  name: fencepost
  labels:
    app.kubernetes.io/instance: fencepost
    app.kubernetes.io/name: fencepost
spec:
  clusterIP: None
  # A member becomes ready only after it has found the others, so the names must resolve before that.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: fencepost
  ports:
    - { name: client, port: 7101, targetPort: client }
    - { name: peer, port: 7201, targetPort: peer }
    - { name: http, port: 7301, targetPort: http }
    - { name: api, port: 7401, targetPort: api }
