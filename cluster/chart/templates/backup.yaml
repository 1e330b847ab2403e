{{- $name := include "fencepost.name" . -}}
{{- with .Values.backup.schedule }}
{{- $client := dict "root" $ "name" (print $name "-backup") "annotations" $.Values.backup.podAnnotations }}
{{- /* A backup grows with the state, so its limit is that of a member. */}}
{{- $resources := dict "given" $.Values.backup.resources "cpu" "100m" "memory" "128Mi" "limit" (print (include "fencepost.memoryMiB" $) "Mi") }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  {{- include "fencepost.labels" (list $) | nindent 2 }}
spec:
  schedule: {{ . | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 1800
      template:
        metadata:
          {{- include "fencepost.podMetadata" $client | nindent 10 }}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          {{- include "fencepost.podDefaults" $ | nindent 10 }}
          # Old backups are deleted only after a new one is saved.
          initContainers:
            - name: save
              {{- include "fencepost.containerDefaults" $ | nindent 14 }}
              {{- include "fencepost.resources" $resources | nindent 14 }}
              args: [snapshot, save, /backups/$(POD).backup]
              env:
                - name: POD
                  valueFrom:
                    fieldRef: { fieldPath: metadata.name }
                {{- include "fencepost.clientEnv" $client | nindent 16 }}
              volumeMounts:
                - { name: backups, mountPath: /backups }
                - { name: tls, mountPath: /etc/fencepost, readOnly: true }
          containers:
            - name: prune
              {{- include "fencepost.containerDefaults" $ | nindent 14 }}
              {{- include "fencepost.resources" $resources | nindent 14 }}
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
            {{- include "fencepost.clientVolume" $client | nindent 12 }}
{{- end }}
