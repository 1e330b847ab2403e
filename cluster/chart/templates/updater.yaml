{{- $name := .Release.Name -}}
# The updater evicts the outdated members one at a time. An eviction obeys the disruption budget.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-updater
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}-updater
  template:
    metadata:
      labels:
        app.kubernetes.io/name: {{ $name }}-updater
    spec:
      serviceAccountName: {{ $name }}-updater
      {{- include "fencepost.podDefaults" . | nindent 6 }}
      containers:
        - name: fencepost
          {{- include "fencepost.containerDefaults" . | nindent 10 }}
          args: [update-pods, {{ $name }}]
          resources:
            requests: { cpu: 10m, memory: 96Mi }
            limits: { memory: 192Mi }
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-updater
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-updater
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ $name }}]
    verbs: [get]
  - apiGroups: [apps]
    resources: [statefulsets/status]
    resourceNames: [{{ $name }}]
    verbs: [patch]
  - apiGroups: ['']
    resources: [pods]
    resourceNames: [{{ range $at := until (int .Values.replicas) }}{{ if $at }}, {{ end }}{{ $name }}-{{ $at }}{{ end }}]
    verbs: [get]
  - apiGroups: ['']
    resources: [pods/eviction]
    resourceNames: [{{ range $at := until (int .Values.replicas) }}{{ if $at }}, {{ end }}{{ $name }}-{{ $at }}{{ end }}]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-updater
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-updater }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}-updater }
