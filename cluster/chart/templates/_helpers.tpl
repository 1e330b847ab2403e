{{- define "fencepost.podDefaults" -}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "fencepost.containerDefaults" -}}
image: {{ .Values.image | quote }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{- define "fencepost.settings" -}}
{{- $name := .Release.Name -}}
{{- $ordinals := until (int .Values.replicas) -}}
{{- $host := ternary "[::]" "0.0.0.0" .Values.ipv6 -}}
- name: FENCEPOST_NODE_ID
  valueFrom:
    fieldRef: { fieldPath: metadata.name }
- { name: FENCEPOST_CLUSTER, value: {{ .Values.cluster | quote }} }
- name: FENCEPOST_MEMBERS
  value: >-
    {{- range $ordinals }}
    {{ $name }}-{{ . }}={{ $name }}-{{ . }}.{{ $name }}:7201{{ if ne . (last $ordinals) }},{{ end }}
    {{- end }}
# Does nothing once the cluster exists.
- { name: FENCEPOST_FORM, value: {{ .Values.form | quote }} }
- { name: FENCEPOST_DATA_DIR, value: /var/lib/fencepost/data }
- { name: FENCEPOST_CLIENT_ADDRESS, value: '{{ $host }}:7101' }
- { name: FENCEPOST_PEER_ADDRESS, value: '{{ $host }}:7201' }
- { name: FENCEPOST_HTTP_ADDRESS, value: '{{ $host }}:7301' }
- { name: FENCEPOST_API_ADDRESS, value: {{ ternary "none" (printf "'%s:7401'" $host) (not .Values.api) }} }
{{- if .Values.tls.requireClientCertificates }}
- { name: FENCEPOST_CLIENT_CA_FILE, value: /etc/fencepost/$(FENCEPOST_NODE_ID)/ca.pem }
{{- end }}
- { name: FENCEPOST_CLIENT_CERT_FILE, value: /etc/fencepost/$(FENCEPOST_NODE_ID)/server.pem }
- { name: FENCEPOST_CLIENT_KEY_FILE, value: /etc/fencepost/$(FENCEPOST_NODE_ID)/server-key.pem }
- { name: FENCEPOST_PEER_CA_FILE, value: /etc/fencepost/$(FENCEPOST_NODE_ID)/peer-ca.pem }
- { name: FENCEPOST_PEER_CERT_FILE, value: /etc/fencepost/$(FENCEPOST_NODE_ID)/peer.pem }
- { name: FENCEPOST_PEER_KEY_FILE, value: /etc/fencepost/$(FENCEPOST_NODE_ID)/peer-key.pem }
{{- if .Values.accessSecret }}
- { name: FENCEPOST_ACCESS_FILE, value: /etc/fencepost/access/access.json }
{{- end }}
{{- end }}
