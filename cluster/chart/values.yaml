# The release name becomes the name of the StatefulSet, its service and its members: NAME-0, NAME-1 and so on.

# Replace this with your pushed image. The placeholder is invalid, so that no stranger's image can be pulled.
image: YOUR-REGISTRY/YOUR-PROJECT/fencepost:0.4.0
imagePullSecrets: []

# The cluster's name. Guards store it with their fences, so it must never change.
cluster: production
# The number of pods. Changing it does not change the membership; see docs/operations/membership.md.
replicas: 3
# Lets empty members bootstrap a cluster. It does nothing once the cluster exists, unless all volumes are lost.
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
storage:
  size: 10Gi
  className: ''
nodeSelector: {}
tolerations: []

tls:
  # With false, clients need no certificate and can authenticate with bearer tokens.
  requireClientCertificates: true
  # A cert-manager issuer that provides its CA, such as { name: fencepost-ca, kind: Issuer }. Without one, each member
  # needs a secret of its own name with the files that `fencepost cert` creates.
  issuerRef: {}
  # The DNS domain of the Kubernetes cluster, for the full names in that issuer's certificates.
  clusterDomain: cluster.local

# The name of a secret whose key access.json is the access file. Without it, every client may call everything.
accessSecret: ''

monitoring:
  # Creates a PodMonitor for the Prometheus operator.
  podMonitor: false
  # The labels by which your Prometheus selects PodMonitors and PrometheusRules.
  labels: {}
  # Creates a PrometheusRule: --set-file monitoring.rules=cluster/monitoring/alerts.yml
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
