{{- $name := .Release.Name -}}
{{- $ordinals := until (int .Values.replicas) -}}
{{- $env := default dict .Values.env -}}
# The members, with mutual TLS. For the prerequisites, see docs/operations/kubernetes.md.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
spec:
  serviceName: {{ $name }}
  # Changing this number does not change the membership. See docs/operations/membership.md.
  replicas: {{ .Values.replicas }}
  # With OrderedReady, the first pod would wait for a quorum while the second pod waits for the first.
  podManagementPolicy: Parallel
  # With Parallel, a RollingUpdate stops a member although another is down. The updater evicts the pods instead.
  # The null clears the defaults of an existing StatefulSet, with which the API server would reject OnDelete.
  updateStrategy: { type: OnDelete, rollingUpdate: null }
  # During an update, clients get time to reconnect to a member before the next member stops.
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: {{ $name }}
    spec:
      # SIGTERM is enough for a graceful stop. No preStop hook is needed, because a stopped node remains a member.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      {{- include "fencepost.podDefaults" . | nindent 6 }}
      affinity:
        podAntiAffinity:
          # The failure of a machine with two members would take down the majority.
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: {{ $name }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: {{ $name }}
      containers:
        - name: fencepost
          {{- include "fencepost.containerDefaults" . | nindent 10 }}
          env:
            {{- /* Server-side apply rejects a repeated name, so a variable of `env` removes the chart's entry. */}}
            {{- $settings := include "fencepost.settings" . }}
            {{- range keys $env }}
            {{- $settings = regexReplaceAll (printf `(?m)^(#.*\n)*- (\{ )?name: %s\b.*(\n  .*)*\n?` (regexQuoteMeta .)) $settings "" }}
            {{- end }}
            {{- $settings | nindent 12 }}
            # The rest of the memory limit is for LevelDB, buffers and V8's young generation.
            - { name: NODE_OPTIONS, value: {{ printf "--max-old-space-size=%d %v" (div (mul .Values.memoryMiB 7) 10) (get $env "NODE_OPTIONS") | trim | quote }} }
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
            timeoutSeconds: 2
          # There is no CPU limit, because a throttled leader steps down.
          resources:
            requests: { cpu: {{ .Values.cpu | quote }}, memory: {{ int .Values.memoryMiB }}Mi }
            limits: { memory: {{ int .Values.memoryMiB }}Mi }
          volumeMounts:
            - { name: data, mountPath: /var/lib/fencepost }
            # Each pod mounts all of them: a template cannot select a secret by pod, and a subPath mount is never updated.
            {{- range $ordinals }}
            - { name: tls-{{ . }}, mountPath: /etc/fencepost/{{ $name }}-{{ . }}, readOnly: true }
            {{- end }}
            {{- if .Values.accessSecret }}
            - { name: access, mountPath: /etc/fencepost/access, readOnly: true }
            {{- end }}
      volumes:
        {{- range $ordinals }}
        - name: tls-{{ . }}
          secret:
            secretName: {{ $name }}-{{ . }}
            {{- if $.Values.tls.issuerRef }}
            items:
              - { key: ca.crt, path: ca.pem }
              - { key: tls.crt, path: server.pem }
              - { key: tls.key, path: server-key.pem }
              - { key: ca.crt, path: peer-ca.pem }
              - { key: tls.crt, path: peer.pem }
              - { key: tls.key, path: peer-key.pem }
            {{- end }}
        {{- end }}
        {{- with .Values.accessSecret }}
        - { name: access, secret: { secretName: {{ . | quote }} } }
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
