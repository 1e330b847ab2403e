# The release name becomes the name of the StatefulSet, its service and its members: NAME-0, NAME-1 and so on.
# nameOverride is appended to that name, and fullnameOverride replaces it. The name must never change.
nameOverride: ''
fullnameOverride: ''
# For the `condition` of a parent chart. This chart does not read it.
enabled: true
# Labels for every object and pod.
commonLabels: {}

# Replace this with your pushed image. The placeholder is invalid, so that no stranger's image can be pulled.
image: YOUR-REGISTRY/YOUR-PROJECT/fencepost:0.9.0
imagePullPolicy: ''
imagePullSecrets: []

# Required: a name that none of your other clusters has. Guards store it with their fences, so it must never change.
cluster: ''
# The number of pods. Changing it does not change the membership; see docs/operations/by-hand.md.
replicas: 3
# Lets the updater permit the first bootstrap of this release. It never permits a second one. Set it to false when you
# install the chart again in place of a lost cluster.
form: true
# Listens on IPv6 as well as IPv4.
ipv6: false
# Serves the JSON API and the dashboard on port 7401, with the TLS and access rules of the client port.
api: true
# Further settings as environment variables, such as FENCEPOST_LOG_LEVEL: debug. They replace the chart's own values.
# NODE_OPTIONS is added after the chart's heap limit.
env: {}

# The default suits about 100 000 leases. The heap limit is 70 % of the memory limit.
memoryMiB: 2048
# There is no CPU limit, because a throttled leader steps down.
cpu: '1'
# Takes precedence over memoryMiB and cpu. Give memory in Mi or Gi. Here and below, a limit alone is also the request,
# and a memory request alone is also the limit.
resources: {}
storage:
  # To change it, see docs/operations/kubernetes.md#grow-the-volumes.
  size: 10Gi
  className: ''

# These values apply to all pods.
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ''
# Replaces the default: user and group 65532, and the runtime's seccomp profile.
podSecurityContext: {}
# Replaces the default: a read-only root, no capabilities and no privilege escalation.
securityContext: {}

# These values apply to the members.
podAnnotations: {}
# Each member needs its own machine, unless you give a podAntiAffinity. An empty one lets them share a machine.
affinity: {}
# Replaces the default, which prefers different zones.
topologySpreadConstraints: []
extraVolumes: []
extraVolumeMounts: []
serviceAccount:
  create: false
  # Defaults to the StatefulSet's name with `create`, and otherwise to the namespace's default account.
  name: ''
  annotations: {}
  # Mounts the account's token at /var/run/secrets/kubernetes.io/serviceaccount, to fetch the API server's keys.
  automount: false

tls:
  # With false, clients need no certificate and can authenticate with bearer tokens.
  requireClientCertificates: true
  # The cert-manager issuer for the peer port, such as { name: fencepost-members, kind: Issuer }. It must provide its CA.
  # Without issuers, each member needs a secret of its own name with the files that `fencepost cert` creates.
  issuerRef: {}
  # The issuer for the client port and its clients. Required with issuerRef, and must have another CA.
  clientIssuerRef: {}
  # The DNS domain of the Kubernetes cluster, for the full names in the issuers' certificates.
  clusterDomain: cluster.local

# The name of a secret whose key access.json is the access file. Required, unless `insecure` is true.
accessSecret: ''
# Allows a cluster without an access file, in which every client that can connect may end any lease and remove members.
insecure: false

monitoring:
  # Creates a PodMonitor for the Prometheus operator.
  podMonitor: false
  # The labels by which your Prometheus selects PodMonitors and PrometheusRules.
  labels: {}
  # Creates a PrometheusRule with the chart's alert rules.
  prometheusRule: false
  # Creates it with your own rules instead: --set-file monitoring.rules=FILE
  rules: ''
  # Creates a ConfigMap for Grafana's sidecar: --set-file monitoring.dashboard=cluster/monitoring/dashboard.json
  dashboard: ''

backup:
  # A cron schedule, such as '17 * * * *'. Empty means no backups.
  schedule: ''
  # An existing volume claim for the backups. It should not fail together with the members' volumes.
  claim: ''
  # The number of backups to keep.
  keep: 48
  # By default, the job requests 100m and 128Mi, and has a member's memory limit.
  resources: {}
  podAnnotations: {}

updater:
  # By default, the pod requests 10m and 96Mi, and is limited to 192Mi.
  resources: {}
  podAnnotations: {}

# The pod of `helm test`.
test:
  # By default, the pod requests 100m and 128Mi, and is limited to 384Mi.
  resources: {}
  podAnnotations: {}
