{{- $name := include "fencepost.name" . -}}
{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  {{- include "fencepost.labels" (list $ $.Values.monitoring.labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}
  podMetricsEndpoints:
    - port: http
      # The alert rules and the dashboard select this job.
      relabelings:
        - { targetLabel: job, replacement: fencepost }
{{- end }}
{{- with or .Values.monitoring.rules (and .Values.monitoring.prometheusRule (.Files.Get "alerts.yml")) }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  {{- include "fencepost.labels" (list $ $.Values.monitoring.labels) | nindent 2 }}
spec:
  {{- . | nindent 2 }}
{{- end }}
{{- with .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  {{- include "fencepost.labels" (list $ (dict "grafana_dashboard" "1")) | nindent 2 }}
data:
  fencepost.json: {{ toJson . }}
{{- end }}
