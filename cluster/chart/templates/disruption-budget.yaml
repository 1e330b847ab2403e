{{- $name := include "fencepost.name" . -}}
# A node drain or an update evicts one member at a time, and only while the other members are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  {{- include "fencepost.labels" (list $) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}
