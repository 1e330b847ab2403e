{{/* The pod template of the members. */}}
{{- define "fencepost.member" -}}
{{- $name := include "fencepost.name" . -}}
{{- $ordinals := until (int .Values.replicas) -}}
{{- $env := default dict .Values.env -}}
{{- $account := default dict .Values.serviceAccount -}}
{{- $affinity := default dict .Values.affinity -}}
{{- $memoryMiB := include "fencepost.memoryMiB" . -}}
metadata:
  {{- include "fencepost.podMetadata" (dict "root" . "name" $name "annotations" .Values.podAnnotations) | nindent 2 }}
spec:
  # SIGTERM is enough for a graceful stop. No preStop hook is needed, because a stopped node remains a member.
  terminationGracePeriodSeconds: 60
  automountServiceAccountToken: {{ default false $account.automount }}
  {{- if or $account.create $account.name }}
  serviceAccountName: {{ default $name $account.name | quote }}
  {{- end }}
  {{- include "fencepost.podDefaults" . | nindent 2 }}
  affinity:
    {{- with $affinity }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- if not (hasKey $affinity "podAntiAffinity") }}
    podAntiAffinity:
      # The failure of a machine with two members would take down the majority.
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: {{ $name }}
    {{- end }}
  topologySpreadConstraints:
    {{- with .Values.topologySpreadConstraints }}
    {{- toYaml . | nindent 4 }}
    {{- else }}
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels:
          app.kubernetes.io/name: {{ $name }}
    {{- end }}
  containers:
    - name: fencepost
      {{- include "fencepost.containerDefaults" . | nindent 6 }}
      env:
        {{- /* Server-side apply rejects a repeated name, so a variable of `env` removes the chart's entry. */}}
        {{- $settings := include "fencepost.settings" . }}
        {{- range keys $env }}
        {{- $settings = regexReplaceAll (printf `(?m)^(#.*\n)*- (\{ )?name: %s\b.*(\n  .*)*\n?` (regexQuoteMeta .)) $settings "" }}
        {{- end }}
        {{- $settings | nindent 8 }}
        # The rest of the memory limit is for LevelDB, buffers and V8's young generation.
        - { name: NODE_OPTIONS, value: {{ printf "--max-old-space-size=%d %v" (div (mul $memoryMiB 7) 10) (get $env "NODE_OPTIONS") | trim | quote }} }
        {{- range $variable, $value := omit $env "NODE_OPTIONS" }}
        {{- /* A values file gives floats, which Go would print with an exponent. */}}
        - { name: {{ $variable | quote }}, value: {{ ternary (int64 $value) $value (kindIs "float64" $value) | quote }} }
        {{- end }}
      ports:
        - { name: client, containerPort: 7101 }
        - { name: peer, containerPort: 7201 }
        - { name: http, containerPort: 7301 }
        {{- if .Values.api }}
        - { name: api, containerPort: 7401 }
        {{- end }}
      startupProbe:
        httpGet: { path: /livez, port: http }
        periodSeconds: 2
        failureThreshold: 150
      # Do not use /readyz here: restarting the survivors does not restore a majority.
      livenessProbe:
        httpGet: { path: /livez, port: http }
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      readinessProbe:
        # The disruption budget counts ready pods, so a member that does not vote must not be ready.
        httpGet: { path: /readyz/voter, port: http }
        periodSeconds: 2
        # The probe syncs a write, which may take 4 s.
        timeoutSeconds: 5
      # There is no CPU limit, because a throttled leader steps down.
      {{- $memory := printf "%sMi" $memoryMiB }}
      {{- include "fencepost.resources" (dict "given" .Values.resources "cpu" .Values.cpu "memory" $memory "limit" $memory) | nindent 6 }}
      volumeMounts:
        - { name: data, mountPath: /var/lib/fencepost }
        # Each pod mounts all of them: a template cannot select a secret by pod, and a subPath mount is never updated.
        {{- range $ordinals }}
        - { name: tls-{{ . }}, mountPath: /etc/fencepost/{{ $name }}-{{ . }}, readOnly: true }
        {{- end }}
        {{- if .Values.accessSecret }}
        - { name: access, mountPath: /etc/fencepost/access, readOnly: true }
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        - { name: bootstrap, mountPath: /etc/fencepost/bootstrap, readOnly: true }
  volumes:
    {{- range $ordinals }}
    - name: tls-{{ . }}
      {{- if $.Values.tls.clientIssuerRef }}
      projected:
        sources:
          - secret:
              name: {{ $name }}-{{ . }}-server
              items:
                - { key: ca.crt, path: ca.pem }
                - { key: tls.crt, path: server.pem }
                - { key: tls.key, path: server-key.pem }
          - secret:
              name: {{ $name }}-{{ . }}
              items:
                - { key: ca.crt, path: peer-ca.pem }
                - { key: tls.crt, path: peer.pem }
                - { key: tls.key, path: peer-key.pem }
      {{- else }}
      secret:
        secretName: {{ $name }}-{{ . }}
      {{- end }}
    {{- end }}
    {{- with .Values.accessSecret }}
    - { name: access, secret: { secretName: {{ . | quote }} } }
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    - { name: bootstrap, configMap: { name: {{ $name }}-bootstrap, optional: true } }
{{- end }}

{{/* Changes with every update. It omits the placeholder image, whose version a release edits in the plain manifests. */}}
{{- define "fencepost.checksum" -}}
{{ regexReplaceAll "YOUR-REGISTRY/.*" (include "fencepost.member" .) "" | sha256sum }}
{{- end }}

{{- define "fencepost.settings" -}}
{{- $name := include "fencepost.name" . -}}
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
# The updater lists the first data directories here. A new volume has another id, so it starts no second cluster.
- { name: FENCEPOST_BOOTSTRAP_PERMIT_FILE, value: /etc/fencepost/bootstrap/directories }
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
{{- if .Values.insecure }}
- { name: FENCEPOST_INSECURE, value: 'true' }
{{- end }}
{{- end }}
