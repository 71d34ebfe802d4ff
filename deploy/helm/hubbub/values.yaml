# Values without a comment have their usual Kubernetes meaning. values.schema.json validates this file.

# More than one replica requires store.backend: cql.
replicaCount: 1
# With store.backend: cql, pods that are scaled in leave the cluster. They get an API token, and a Role to read their replica count.
retireOnScaleIn: true

# Objects are named after the release. These change that to RELEASE-NAME, or to the full name. Set them only when installing.
nameOverride: ""
fullnameOverride: ""

image:
  repository: hubbub
  # Defaults to the chart's appVersion. VERSION-ffmpeg also converts video and HEIC photos.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

store:
  # embedded: one node, with data on the pod's volume. cql: any number of nodes on ScyllaDB or Cassandra; see values-scylladb.yaml.
  backend: embedded
  cql:
    contactPoints: []
    keyspace: hubbub
    # Required if the database spans several data centres.
    dataCenter: ""
    user: ""
    # A Secret with the key `password`, and `ca.crt` if `tls` is true.
    secret: ""
    tls: false
    # Replication factor of a newly created keyspace.
    replication: 3
    # A hook migrates the schema before anything is installed. Set false if a parent chart creates the database or its Secret.
    migrateInHook: true

redis:
  url: ""
  # A Secret with the key `password`.
  secret: ""

# Media servers for calls, installed separately. Each `secret` names a Secret with the key `secret`.
calls:
  turn:
    urls: []
    secret: ""
  livekit:
    url: ""
    # For nodes, if it differs from `url`.
    apiUrl: ""
    key: ""
    secret: ""

# Any other key of hubbub.toml, by section: {auth: {signup: closed}, limits: {connections_per_user_max: 10}}.
config: {}
# A Secret whose keys become environment variables of the nodes, such as HUBBUB_FILES_S3_SECRET or HUBBUB_ENCRYPTION_KEY.
envSecret: ""
# These replace the chart's own variables, except for those under `store`.
extraEnv: []
# For files that `config` names, such as an APNs key or a private CA, or for a ReadWriteMany volume that holds files.dir.
extraVolumes: []
extraVolumeMounts: []

# Without `create` or `name`, pods use the namespace's default account.
serviceAccount:
  create: false
  # With `create`, it defaults to the release name.
  name: ""
  # For example, the IAM role that may use the bucket.
  annotations: {}

service:
  # With LoadBalancer, nodes see client addresses and need no proxy.
  type: ClusterIP
  port: 80
  annotations: {}
  # A kubernetes.io/tls Secret. Nodes then terminate TLS and reload renewed certificates without a restart.
  tlsSecret: ""

# Also list the controller's network in config.edge.trusted_proxies. See docs/operate/kubernetes.md.
ingress:
  enabled: false
  className: ""
  host: ""
  # A kubernetes.io/tls Secret for the controller.
  tlsSecret: ""
  # The controller must not limit the total duration of a response or a WebSocket, as Envoy (15 s) and GKE's Ingress (30 s) do by default,
  # nor buffer /v1/stream. It needs no session affinity, and the SDKs fit their uploads to its limit on request bodies.
  annotations: {}

persistence:
  # Applies only when installing. To expand a volume, see docs/operate/kubernetes.md.
  size: 10Gi
  storageClass: ""

backup:
  # s3://BUCKET or s3://BUCKET/PREFIX. A CronJob adds a backup under it, named after the job's pod.
  to: ""
  # In UTC. The alert for overdue backups assumes a daily one.
  schedule: "0 3 * * *"

restore:
  # With `helm install`: a backup to restore, while no node runs. See docs/operate/kubernetes.md.
  from: ""
  # Further arguments of `hubbub restore`, such as [--allow-missing] or [--no-ledger].
  args: []

# See docs/operate/kubernetes.md.
maintenance:
  # Stops all nodes, backups and migrations.
  enabled: false
  # A `hubbub` command, such as [store, release]. Every upgrade runs it as a job, and is refused until the pods have stopped.
  args: []
  # The claim with the job's data directory. Defaults to the node's with the embedded store, and otherwise to an empty directory.
  claim: ""

# Set a memory limit: the node derives its load-shedding thresholds from it.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

# Graceful shutdown: wait for endpoint removal, drain clients, finish requests for as long again, then flush to the store.
# storeSeconds also covers the slot handover, which takes up to 20 s.
stop:
  pauseSeconds: 5
  drainSeconds: 10
  storeSeconds: 60

autoscaling:
  enabled: false
  maxReplicas: 6
  # Requires an adapter that exposes `hubbub_edge_connections` as a pod metric.
  connectionsPerNode: 50000

networkPolicy:
  enabled: true
  # NetworkPolicy `from` peers that may reach the admin port. The default is any pod in the `monitoring` namespace.
  metricsFrom:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}

# Both require the Prometheus operator.
serviceMonitor:
  enabled: false
  # At most 1m, and no longer than the scrape interval of Grafana's data source.
  interval: 15s
  labels: {}
  # The `installation` label of this release's metrics. Defaults to NAMESPACE/RELEASE.
  installation: ""
# The rules cover every installation that the Prometheus scrapes.
prometheusRule:
  enabled: false
  labels: {}
  # The URL of docs/runbooks in your copy of the repository. The runbook links of alerts and dashboards need it.
  runbookUrl: ""

# ConfigMaps for Grafana's dashboard sidecar. The dashboards cover every installation, so enable this in one release per Grafana.
# The overview needs `prometheusRule`.
grafanaDashboards:
  enabled: false
  # A namespace that the sidecar watches. Defaults to the release's.
  namespace: ""
  # What the sidecar selects. Defaults to {grafana_dashboard: "1"}.
  labels: {}
  annotations: {}

# While enabled, every upgrade runs a load test against this release. See docs/operate/load-testing.md.
loadTest:
  enabled: false
  # A Secret with the keys `api-key` and `worker-key`. The coordinator mounts it at /run/hubbub-bench.
  secret: ""
  workers: 2
  # A built-in scenario, unless scenarioToml has the text of your own.
  scenario: product
  scenarioToml: ""
  # Defaults to the release's service. With TLS, use the name on the certificate.
  url: ""
  # Further arguments of `hubbub-bench run`, such as [--users=5000, --json=/reports/run.json]. --users also scales the rooms.
  args: []
  # A PersistentVolumeClaim to mount at /reports.
  reportClaim: ""
  # Per pod. A worker uses at most one core.
  resources:
    requests: {cpu: "1", memory: 512Mi}

# Each replaces the whole default, which runs as user 65532 with a read-only root and meets the restricted Pod Security Standard.
podSecurityContext: {}
securityContext: {}

priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
podLabels: {}
podAnnotations: {}
