{{- $name := .Release.Name -}}
{{- with .Values.backup.schedule }}
{{- /* A node that asks for no certificates knows its clients only by their bearer tokens. */}}
{{- $needsToken := and $.Values.accessSecret (not $.Values.tls.requireClientCertificates) }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
spec:
  schedule: {{ . | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 1800
      template:
        metadata:
          labels:
            app.kubernetes.io/name: {{ $name }}-backup
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          {{- include "fencepost.podDefaults" $ | nindent 10 }}
          # Old backups are deleted only after a new one is saved.
          initContainers:
            - name: save
              {{- include "fencepost.containerDefaults" $ | nindent 14 }}
              args: [snapshot, save, /backups/$(POD).backup]
              env:
                - name: POD
                  valueFrom:
                    fieldRef: { fieldPath: metadata.name }
                - name: FENCEPOST_ENDPOINTS
                  value: {{ range $at := until (int $.Values.replicas) }}{{ if $at }},{{ end }}{{ $name }}-{{ $at }}.{{ $name }}:7101{{ end }}
                - { name: FENCEPOST_CA_FILE, value: /etc/fencepost/ca.pem }
                - { name: FENCEPOST_CERT_FILE, value: /etc/fencepost/client.pem }
                - { name: FENCEPOST_KEY_FILE, value: /etc/fencepost/client-key.pem }
                {{- if $needsToken }}
                - name: FENCEPOST_BEARER_TOKEN
                  valueFrom:
                    secretKeyRef: { name: {{ $name }}-backup-token, key: token }
                {{- end }}
              volumeMounts:
                - { name: backups, mountPath: /backups }
                - { name: tls, mountPath: /etc/fencepost, readOnly: true }
          containers:
            - name: prune
              {{- include "fencepost.containerDefaults" $ | nindent 14 }}
              workingDir: /backups
              # The image need not have a shell.
              command:
                - node
                - --eval
                - |
                  const files = fs.readdirSync('.').filter((file) => file.startsWith('{{ $name }}-backup-') && file.endsWith('.backup'));
                  files.sort((a, b) => fs.statSync(b).mtimeMs - fs.statSync(a).mtimeMs);
                  for (const file of files.slice({{ int $.Values.backup.keep }})) fs.rmSync(file);
              volumeMounts:
                - { name: backups, mountPath: /backups }
          volumes:
            - name: backups
              persistentVolumeClaim:
                claimName: {{ required "backup.schedule needs backup.claim, an existing volume claim for the backups" $.Values.backup.claim | quote }}
            - name: tls
              secret:
                secretName: {{ $name }}-backup
                {{- if $.Values.tls.issuerRef }}
                items:
                  - { key: ca.crt, path: ca.pem }
                  - { key: tls.crt, path: client.pem }
                  - { key: tls.key, path: client-key.pem }
                {{- end }}
{{- end }}
