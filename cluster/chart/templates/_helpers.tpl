{{/*
An upgrade with --reuse-values gets the defaults of the old chart. So a value that release 0.2.0 lacked may be absent,
and its default is in the templates.
*/}}

{{/* Volume claims and node ids contain this name, so its default must stay the bare release name. */}}
{{- define "fencepost.name" -}}
{{- $name := .Release.Name }}
{{- with .Values.nameOverride }}
{{- if not (contains . $name) }}{{ $name = printf "%s-%s" $name . }}{{ end }}
{{- end }}
{{- default $name .Values.fullnameOverride }}
{{- end }}

{{/* The labels of an object. Takes a list of the root and any further labels. */}}
{{- define "fencepost.labels" -}}
{{- $root := first . }}
{{- $labels := dict "app.kubernetes.io/name" (include "fencepost.name" $root) "app.kubernetes.io/instance" $root.Release.Name }}
{{- $_ := set $labels "app.kubernetes.io/managed-by" $root.Release.Service }}
{{- $_ := set $labels "helm.sh/chart" (printf "%s-%s" $root.Chart.Name $root.Chart.Version | replace "+" "_") }}
{{- range prepend (rest .) $root.Values.commonLabels }}{{ $labels = mergeOverwrite $labels (default dict .) }}{{ end -}}
labels:
  {{- toYaml $labels | nindent 2 }}
{{- end }}

{{/* The labels and annotations of a pod. Selectors cannot change, so they use only the name. */}}
{{- define "fencepost.podMetadata" -}}
{{- $own := dict "app.kubernetes.io/name" .name -}}
labels:
  {{- merge $own (default dict .root.Values.podLabels) (default dict .root.Values.commonLabels) | toYaml | nindent 2 }}
{{- with .annotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* Merges the `given` resources over the defaults `cpu`, `memory` and `limit`. A request must not exceed its limit. */}}
{{- define "fencepost.resources" -}}
{{- $requests := default dict (.given).requests }}
{{- $limits := default dict (.given).limits -}}
resources:
  requests: {{ merge dict $requests (pick $limits "cpu" "memory") (dict "cpu" (toString .cpu) "memory" .memory) | toJson }}
  limits: {{ merge dict $limits (pick $requests "memory") (dict "memory" .limit) | toJson }}
{{- end }}

{{/* The memory limit of a member, in MiB. */}}
{{- define "fencepost.memoryMiB" -}}
{{- with default ((.Values.resources).requests).memory ((.Values.resources).limits).memory }}
{{- mulf (regexFind "[0-9.]+" .) (ternary 1024 1 (hasSuffix "Gi" .)) | int }}
{{- else }}
{{- int .Values.memoryMiB }}
{{- end }}
{{- end }}

{{- define "fencepost.podDefaults" -}}
enableServiceLinks: false
securityContext:
  {{- with .Values.podSecurityContext }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
  {{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "fencepost.containerDefaults" -}}
image: {{ .Values.image | quote }}
{{- with .Values.imagePullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
securityContext:
  {{- with .Values.securityContext }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
  {{- end }}
{{- end }}
