{{- $name := .Release.Name -}}
{{- with .Values.tls.issuerRef }}
{{- range $at := until (int $.Values.replicas) }}
{{- $pod := printf "%s-%d" $name $at }}
---
# One certificate serves both ports. The URI names the member to its peers.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $pod }}
spec:
  secretName: {{ $pod }}
  issuerRef: {{ toJson $.Values.tls.issuerRef }}
  commonName: {{ $pod }}
  dnsNames:
    {{- range list (printf "%s.%s" $pod $name) $name }}
    - {{ . | quote }}
    - {{ . }}.{{ $.Release.Namespace }}
    - {{ . }}.{{ $.Release.Namespace }}.svc
    {{- /* An upgrade with --reuse-values lacks the values that its chart has added. */}}
    - {{ . }}.{{ $.Release.Namespace }}.svc.{{ default "cluster.local" $.Values.tls.clusterDomain }}
    {{- end }}
  ipAddresses: [127.0.0.1]
  uris: ['fencepost://node/{{ $pod }}']
  usages: [digital signature, server auth, client auth]
  privateKey: { algorithm: ECDSA, rotationPolicy: Always }
{{- end }}
{{- if $.Values.backup.schedule }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-backup
spec:
  secretName: {{ $name }}-backup
  issuerRef: {{ toJson . }}
  commonName: {{ $name }}-backup
  usages: [digital signature, client auth]
  privateKey: { algorithm: ECDSA, rotationPolicy: Always }
{{- end }}
{{- end }}
