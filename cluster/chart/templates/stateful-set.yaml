{{- $name := include "fencepost.name" . -}}
{{- include "fencepost.validate" . -}}
# The members, with mutual TLS. For the prerequisites, see docs/operations/kubernetes.md.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "fencepost.labels" (list $) | nindent 2 }}
  annotations:
    checksum/members: {{ include "fencepost.checksum" . }}
spec:
  serviceName: {{ $name }}
  # Changing this number does not change the membership. See docs/operations/by-hand.md.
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
    {{- include "fencepost.member" . | nindent 4 }}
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
