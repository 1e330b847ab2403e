{{- $name := include "fencepost.name" . -}}
{{- $checksum := include "fencepost.checksum" . -}}
# The updater evicts the outdated members one at a time. An eviction obeys the disruption budget.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-updater
  {{- include "fencepost.labels" (list $) | nindent 2 }}
spec:
  replicas: 1
  # This rollout lasts until all members are updated.
  progressDeadlineSeconds: 3600
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}-updater
  template:
    metadata:
      {{- include "fencepost.podMetadata" (dict "root" . "name" (print $name "-updater") "annotations" (.Values.updater).podAnnotations) | nindent 6 }}
    spec:
      serviceAccountName: {{ $name }}-updater
      {{- include "fencepost.podDefaults" . | nindent 6 }}
      containers:
        - name: fencepost
          {{- include "fencepost.containerDefaults" . | nindent 10 }}
          args: [update-pods, {{ $name }}]
          {{- include "fencepost.resources" (dict "given" (.Values.updater).resources "cpu" "10m" "memory" "96Mi" "limit" "192Mi") | nindent 10 }}
          # Helm does not wait for an OnDelete StatefulSet, but it waits for this pod, which each new checksum replaces.
          # The script is not in the image, because an upgrade of the chart may keep the image of an earlier release.
          readinessProbe:
            periodSeconds: 10
            timeoutSeconds: 30
            failureThreshold: 1
            exec:
              command:
                - node
                - --eval
                - |
                  const read = (file) => fs.readFileSync(`/var/run/secrets/kubernetes.io/serviceaccount/${file}`, 'utf8').trim();
                  const call = {
                    host: process.env.KUBERNETES_SERVICE_HOST,
                    port: process.env.KUBERNETES_SERVICE_PORT,
                    path: `/apis/apps/v1/namespaces/${read('namespace')}/statefulsets/{{ $name }}`,
                    headers: { authorization: `Bearer ${read('token')}` },
                    ca: read('ca.crt'),
                  };
                  https.get(call, async (response) => {
                    const { metadata, spec, status, message } = await require('stream/consumers').json(response);
                    const done =
                      metadata.annotations?.['checksum/members'] === '{{ $checksum }}' &&
                      status.observedGeneration === metadata.generation &&
                      status.updatedReplicas === spec.replicas &&
                      status.availableReplicas === spec.replicas;
                    if (!done) console.log(message ?? 'not all members are updated and available');
                    process.exit(done ? 0 : 1);
                  });
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-updater
  {{- include "fencepost.labels" (list $) | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-updater
  {{- include "fencepost.labels" (list $) | nindent 2 }}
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
  - apiGroups: ['']
    resources: [configmaps]
    resourceNames: [{{ $name }}-bootstrap]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-updater
  {{- include "fencepost.labels" (list $) | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-updater }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}-updater }
---
# The updater permits one bootstrap here, and records that. The manifest does not name its keys, so applying it again
# keeps them.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-bootstrap
  {{- include "fencepost.labels" (list $) | nindent 2 }}
{{- if not .Values.form }}
data:
  form: 'false'
{{- end }}
