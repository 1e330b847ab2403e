{{- $name := include "fencepost.name" . -}}
# Gives each member a stable DNS name, such as {{ $name }}-0.{{ $name }}. Members and clients dial these names.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  {{- include "fencepost.labels" (list $) | nindent 2 }}
spec:
  clusterIP: None
  {{- if .Values.ipv6 }}
  ipFamilyPolicy: PreferDualStack
  {{- end }}
  # A member becomes ready only after it has found the others, so the names must resolve before that.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: {{ $name }}
  ports:
    - { name: client, port: 7101, targetPort: client }
    - { name: peer, port: 7201, targetPort: peer }
    - { name: http, port: 7301, targetPort: http }
    {{- if .Values.api }}
    - { name: api, port: 7401, targetPort: api }
    {{- end }}
