{{/* The chart's own clients are the backup and the test. Each template takes the `root` and the client's `name`. */}}

{{- define "fencepost.clientEnv" -}}
{{- $name := include "fencepost.name" .root -}}
- name: FENCEPOST_ENDPOINTS
  value: {{ range $at := until (int .root.Values.replicas) }}{{ if $at }},{{ end }}{{ $name }}-{{ $at }}.{{ $name }}:7101{{ end }}
- { name: FENCEPOST_CA_FILE, value: /etc/fencepost/ca.pem }
- { name: FENCEPOST_CERT_FILE, value: /etc/fencepost/client.pem }
- { name: FENCEPOST_KEY_FILE, value: /etc/fencepost/client-key.pem }
{{- /* A node that asks for no certificates knows its clients only by their bearer tokens. */}}
{{- if and .root.Values.accessSecret (not .root.Values.tls.requireClientCertificates) }}
- name: FENCEPOST_BEARER_TOKEN
  valueFrom:
    secretKeyRef: { name: {{ .name }}-token, key: token }
{{- end }}
{{- end }}

{{- define "fencepost.clientVolume" -}}
- name: tls
  secret:
    secretName: {{ .name }}
    {{- if .root.Values.tls.issuerRef }}
    items:
      - { key: ca.crt, path: ca.pem }
      - { key: tls.crt, path: client.pem }
      - { key: tls.key, path: client-key.pem }
    {{- else if .optional }}
    optional: true
    {{- end }}
{{- end }}
