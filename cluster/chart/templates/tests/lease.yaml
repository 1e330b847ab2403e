{{- $name := print (include "fencepost.name" .) "-test" -}}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" -}}
{{- /* The secret is optional so that the pod fails without it, and does not stay pending. */ -}}
{{- $client := dict "root" . "name" $name "optional" true "annotations" (merge $hook (default dict (.Values.test).podAnnotations)) -}}
# `helm test` takes a lease, prints its token, and releases it.
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}
  {{- include "fencepost.podMetadata" $client | nindent 2 }}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- include "fencepost.podDefaults" . | nindent 2 }}
  containers:
    - name: lease
      {{- include "fencepost.containerDefaults" . | nindent 6 }}
      {{- include "fencepost.resources" (dict "given" (.Values.test).resources "cpu" "100m" "memory" "128Mi" "limit" "384Mi") | nindent 6 }}
      args: [run, helm-test/lease, --ttl-ms, '60000', --wait-ms, '90000', '--', node, --print, '"held token " + process.env.FENCING_TOKEN']
      env:
        {{- include "fencepost.clientEnv" $client | nindent 8 }}
      volumeMounts:
        - { name: tls, mountPath: /etc/fencepost, readOnly: true }
  volumes:
    {{- include "fencepost.clientVolume" $client | nindent 4 }}
