# Gives each member a stable DNS name, such as {{ .Release.Name }}-0.{{ .Release.Name }}. Members and clients dial these names.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
spec:
  clusterIP: None
  {{- if .Values.ipv6 }}
  ipFamilyPolicy: PreferDualStack
  {{- end }}
  # A member becomes ready only after it has found the others, so the names must resolve before that.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: {{ .Release.Name }}
  ports:
    - { name: client, port: 7101, targetPort: client }
    - { name: peer, port: 7201, targetPort: peer }
    - { name: http, port: 7301, targetPort: http }
    {{- if .Values.api }}
    - { name: api, port: 7401, targetPort: api }
    {{- end }}
