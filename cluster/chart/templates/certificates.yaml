{{- $name := include "fencepost.name" . -}}
{{- with .Values.tls.issuerRef }}
{{- range $at := until (int $.Values.replicas) }}
{{- $pod := printf "%s-%d" $name $at }}
{{- /* Without an issuer for clients, one certificate serves both ports. */}}
{{- $issuers := dict $pod $.Values.tls.issuerRef }}
{{- with $.Values.tls.clientIssuerRef }}{{ $_ := set $issuers (print $pod "-server") . }}{{ end }}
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
  issuerRef: {{ default $.Values.tls.issuerRef $.Values.tls.clientIssuerRef | toJson }}
  commonName: {{ $name }}-{{ . }}
  usages: [digital signature, client auth]
  privateKey: { algorithm: ECDSA, rotationPolicy: Always }
{{- end }}
{{- end }}
