{{- $name := include "fencepost.name" . -}}
{{- with .Values.tls.issuerRef }}
{{- range $at := until (int $.Values.replicas) }}
{{- $pod := printf "%s-%d" $name $at }}
{{- $issuers := dict $pod $.Values.tls.issuerRef (print $pod "-server") $.Values.tls.clientIssuerRef }}
{{- range $secret, $issuer := $issuers }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $secret }}
  {{- include "fencepost.labels" (list $) | nindent 2 }}
spec:
  secretName: {{ $secret }}
  issuerRef: {{ toJson $issuer }}
  commonName: {{ $pod }}
  dnsNames:
    {{- range list (printf "%s.%s" $pod $name) $name }}
    - {{ . | quote }}
    - {{ . }}.{{ $.Release.Namespace }}
    - {{ . }}.{{ $.Release.Namespace }}.svc
    - {{ . }}.{{ $.Release.Namespace }}.svc.{{ default "cluster.local" $.Values.tls.clusterDomain }}
    {{- end }}
  ipAddresses: [127.0.0.1]
  {{- if eq $secret $pod }}
  # The URI names the member to its peers.
  uris: ['fencepost://node/{{ $pod }}']
  usages: [digital signature, server auth, client auth]
  {{- else }}
  usages: [digital signature, server auth]
  {{- end }}
  privateKey: { algorithm: ECDSA, rotationPolicy: Always }
{{- end }}
{{- end }}
{{- range compact (list (and $.Values.backup.schedule "backup") "test") }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-{{ . }}
  {{- include "fencepost.labels" (list $) | nindent 2 }}
spec:
  secretName: {{ $name }}-{{ . }}
  issuerRef: {{ toJson $.Values.tls.clientIssuerRef }}
  commonName: {{ $name }}-{{ . }}
  usages: [digital signature, client auth]
  privateKey: { algorithm: ECDSA, rotationPolicy: Always }
{{- end }}
{{- end }}
