# Required: Bakewatch's image in a registry, with its tag or digest. Change it with each new version: see docs/upgrade.md.
image: ""
imagePullSecrets: []

# Required: the namespaces to protect, or clusterWide for all, including kube-system.
namespaces: []
clusterWide: false
# Protect only workloads with these labels.
workloadLabels: {}
# shadow only records, notify says what Bakewatch would do, enforce rolls back.
mode: notify
# One old pod starts just before an automatic rollback: see docs/kubernetes.md. true: at the first sign of trouble. false: never.
control: null
# Address of your Prometheus. Without it, only the state of pods is judged.
prometheus: ""
# Where links in messages and Events lead. The default fits kubectl port-forward, but no phone: see docs/kubernetes.md. Behind an Ingress, set it, or its host is refused.
externalURL: http://localhost:9595

# Any TOML of the config file. Its keys win over the chart's.
config: ""
# More of it, in parts with names of your choice. They are merged in the order of their names, and then config.
configs: {}
# Plans as TOML, by name. They win over derived plans.
plans: {}
# The same for each team, as teamPlans.TEAM.NAME. Each team gets a folder, and only plans in it may name that team as their owner.
teamPlans: {}
# Your Secrets to mount. In config, their files are ../secrets/NAME/KEY.
secrets: []
# Replaces the generated Secret. Set it if you render the chart with helm template or Argo CD.
existingSecret: ""
# Whether existingSecret has the key pipeline-token, which the templates for pipelines need.
existingPipelineToken: false

# The volume of the embedded NATS, which has the journal.
persistence:
  size: 5Gi
  storageClass: ""
  existingClaim: ""
  folder: ""   # of the store, on the volume. A restore makes a new one. Empty: the one in use, or nats at first.

# An external NATS with JetStream, instead of the embedded one.
nats:
  url: ""
  nkeySecret: ""   # a Secret with the key nats.nk
  credsSecret: ""  # or one with the key nats.creds
  tokenSecret: ""  # or one with the key token
  passwordSecret: ""  # or one with the key password, for user
  user: ""
  domain: ""   # of JetStream, if url is a leaf node
  maxBytes: 0  # of each stream, if the account requires it
  streamReplicas: 3
  standby: true

serviceAccount:
  annotations: {}   # such as eks.amazonaws.com/role-arn

helm:
  # Roll a failed Helm release back as a whole, with helm rollback. Helm keeps its history in Secrets and applies every
  # object again. So Bakewatch may then read and write ALL SECRETS, and create and delete workloads, volume claims and more,
  # in the protected namespaces. With clusterWide, that amounts to cluster-admin.
  rollback: false

rbac:
  create: true
  # Read nodes, to tell a lost node from a bad release. This needs a ClusterRole.
  nodes: true
  # Read the logs of pods, to name new errors. Also add [logs.NAME] to config: see docs/reference/logs.md.
  podLogs: false
  # Create and delete Jobs and ReplicaSets, for a control. mode: enforce and control: true grant that too.
  control: false
  # For holds: where Argo CD's Applications, or Flux's Kustomizations, HelmReleases and sources are.
  gitopsNamespaces: []

# No pod can connect, except those that you name here. They still need a token or a login.
# Each template for a pipeline or gate says which namespace it needs here.
networkPolicy:
  enabled: true
  namespaces: []   # such as [monitoring, argo-rollouts, ingress-nginx]
  from: []         # NetworkPolicy peers

# For the Prometheus Operator. Also add Prometheus' namespace to networkPolicy.
serviceMonitor:
  enabled: false
  labels: {}

resources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {memory: 1Gi}
podSecurityContext:
  runAsNonRoot: true
  seccompProfile: {type: RuntimeDefault}
  fsGroup: 65532   # left out on OpenShift, unless you change it or set runAsUser
  fsGroupChangePolicy: OnRootMismatch
podAnnotations: {}
podLabels: {}
# Variables of the container, each with a name, and a value or valueFrom.
env: []
priorityClassName: ""
nodeSelector: {}
tolerations: []
