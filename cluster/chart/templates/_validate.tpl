{{/* Rejects the mistakes that the schema cannot see. `lookup` finds nothing under `helm template`. */}}
{{- define "fencepost.validate" -}}
{{- $name := include "fencepost.name" . }}
{{- if and (ne $name .Release.Name) (gt (len $name) 45) }}
{{- fail (printf "the name %s has more than 45 characters: set a shorter fullnameOverride" $name) }}
{{- end }}
{{- if not .Values.cluster }}
{{- fail "set cluster to a name that none of your other clusters has, because guards tell clusters apart by it. A release that was installed without this value must keep cluster=production" }}
{{- end }}
{{- if not (or .Values.accessSecret .Values.insecure (.Values.env).FENCEPOST_ACCESS_FILE) }}
{{- fail "the members need access rules: set accessSecret to a secret with the key access.json (docs/operations/kubernetes.md#roles), or set insecure=true if every client that can connect may end any lease and remove members" }}
{{- end }}
{{- range list "FENCEPOST_FORM" "FENCEPOST_REQUIRE_HOLD" }}
{{- if hasKey (default dict $.Values.env) . }}
{{- fail (printf "%s is no longer a setting, because members with empty volumes never bootstrap by themselves: remove it from env" .) }}
{{- end }}
{{- end }}
{{- if and .Values.tls.clientIssuerRef (not .Values.tls.issuerRef) }}
{{- fail "tls.clientIssuerRef needs tls.issuerRef, the issuer for the peer port" }}
{{- end }}
{{- with .Values.tls.issuerRef }}
{{- $defaults := dict "kind" "Issuer" "group" "cert-manager.io" }}
{{- if or (not $.Values.tls.clientIssuerRef) (deepEqual (merge dict . $defaults) (merge dict $.Values.tls.clientIssuerRef $defaults)) }}
{{- fail "tls.issuerRef needs tls.clientIssuerRef, an issuer with another CA: anyone who can get a certificate from the members' issuer can act as a member" }}
{{- end }}
{{- end }}
{{- if lt (int (include "fencepost.memoryMiB" .)) 512 }}
{{- fail "a member needs at least 512Mi of memory: raise resources.limits.memory" }}
{{- end }}
{{- if .Release.IsUpgrade }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $cluster := default $.Values.cluster ($.Values.env).FENCEPOST_CLUSTER | toString }}
{{- range (first .spec.template.spec.containers).env }}
{{- if and (eq .name "FENCEPOST_CLUSTER") (ne (toString .value) $cluster) }}
{{- fail (printf "the cluster's name cannot change from %s to %s, because the volumes and the guards' fences store it: set cluster=%s" .value $cluster .value) }}
{{- end }}
{{- end }}
{{- $old := (first .spec.volumeClaimTemplates).spec.resources.requests.storage }}
{{- $new := $.Values.storage.size }}
{{- /* Sizes in different units may be equal, so the API server compares those. */}}
{{- if and (ne $old $new) (eq (trimAll "0123456789" $old) (trimAll "0123456789" $new)) }}
{{- fail (printf "storage.size cannot change from %s to %s in place: grow the claims, run `kubectl delete statefulset %s --cascade=orphan`, and upgrade again (docs/operations/kubernetes.md#grow-the-volumes)" $old $new $name) }}
{{- end }}
{{- else }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- /* A parent chart may have other StatefulSets, and several aliases of this chart. Older charts set no label. */}}
{{- $chart := dig "labels" "helm.sh/chart" "fencepost-0." .metadata }}
{{- $release := dig "annotations" "meta.helm.sh/release-name" "" .metadata }}
{{- if and (eq $release $.Release.Name) (regexMatch (printf "^%s-[0-9]+[.]" $.Chart.Name) $chart) (eq (first .spec.template.spec.containers).name "fencepost") }}
{{- fail (printf "renaming %s to %s would start an empty cluster on new volumes: set fullnameOverride=%s" .metadata.name $name .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
