# Gives each member a name that outlives its pod: fencepost-0.fencepost, and so on. Members and clients dial these.
apiVersion: v1
kind: Service
metadata:
  name: fencepost
spec:
  clusterIP: None
  # No member is ready before it has found the others.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: fencepost
  ports:
    - { name: client, port: 7101, targetPort: client }
    - { name: peer, port: 7201, targetPort: peer }
    - { name: http, port: 7301, targetPort: http }
