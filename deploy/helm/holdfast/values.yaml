# Brokers. Three keep every record when any one of them is lost. Each gets an id from 0 on.
# Changing the number restarts nobody.
replicas: 3

# Before `helm upgrade` adds brokers, a job cancels any earlier decommission of these brokers, so
# that they can start on their old volumes. Afterwards another job begins `holdfast cluster balance`.
scaleUp:
  # false: new brokers get only replicas of new partitions.
  balance: true
  # How long the job waits for the new brokers. If they take longer, it begins no balance.
  waitMinutes: 3
  # As scaleDown.from.
  from: 0

# Before `helm upgrade` takes brokers away, a job moves their replicas and votes to the others.
# If it cannot, the upgrade fails and no broker stops.
scaleDown:
  # How long the job waits for the moves. Give helm a longer --timeout; its default is 5m.
  waitMinutes: 4
  # The number of brokers until now, where manifests are made without the cluster (Argo CD).
  # 0: the chart asks the cluster.
  from: 0
  # For the pods of all the chart's jobs, such as to keep the sidecar of a service mesh out.
  podLabels: {}
  podAnnotations: {}

image:
  # Where the image is. `make dist` makes it, and nobody publishes it for you: push it to your
  # own registry.
  repository: holdfast
  # Empty: the version of this chart.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets with credentials for the registry.
  pullSecrets: []

# Each broker has a volume of its own. Volumes stay when the release is removed.
storage:
  # To raise it later, see "Enlarge the volumes" in docs/reference/kubernetes.md.
  size: 100Gi
  # Empty: the cluster's default class. Choose one that keeps what was synced: records are
  # acknowledged when they are on it.
  className: ""

# Brokers know each other by a secret, and encrypt with it what they say to each other.
secret:
  # The name of a Secret with 64 or more hexadecimal digits under the key broker.secret.
  # Empty: the chart makes one at the first installation and keeps it. Name your own where
  # manifests are made without the cluster (helm template, Argo CD): each run would draw another.
  existing: ""

# Where backups and the old records of tiered topics go. Backups begin with `holdfast archive init`: see docs/guide/kubernetes.md.
archive:
  # s3://BUCKET/PREFIX, azblob://CONTAINER/PREFIX, or the path at which to mount volume, such as /mnt/backups.
  url: ""
  # For a path: a volume that all brokers share, as Kubernetes writes it, such as
  # {persistentVolumeClaim: {claimName: backups}} or {nfs: {server: nas, path: /backups}}.
  volume: {}
  # For Azure: the name of the storage account.
  account: ""
  # For a store outside Amazon and Azure's public cloud, such as https://minio.example.com:9000.
  endpoint: ""
  region: ""
  # Whether the bucket's name goes into the path or into the host name: auto, path or host.
  addressing: auto
  # The server-side encryption to ask for: AES256 or aws:kms. Empty: the bucket's default applies.
  encryption: ""
  # The key for aws:kms. Empty: the store chooses it.
  kmsKeyId: ""
  # The name of a Secret with the endpoint's CA under the key ca.crt. Empty: it is a public one.
  caSecret: ""
  # Where the keys for a bucket come from.
  #   file       existingSecret has the key credentials, in the form of ~/.aws/credentials.
  #              Brokers take new keys without a restart.
  #   variables  existingSecret has the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
  #   role       the cloud role of the pod, see serviceAccount
  # For Azure, credentials has the account key or a SAS token, the variable is AZURE_STORAGE_KEY,
  # and role means workload identity.
  keys: file
  existingSecret: ""

# That of the brokers, for a cloud role. Without a name or annotations, it is the namespace's default.
serviceAccount:
  # Either the name of one that exists ...
  existing: ""
  # ... or the annotations of one that the chart makes, such as {eks.amazonaws.com/role-arn: ARN}.
  annotations: {}

# Port 9092, without encryption and logins. Close it when all clients use port 9093.
plaintext:
  enabled: true

# Port 9093, with TLS. Brokers take a renewed certificate without a restart.
tls:
  enabled: false
  # Either the name of a Secret with tls.crt and tls.key ...
  existingSecret: ""
  # ... or the issuer that cert-manager asks, such as {name: company-ca, kind: ClusterIssuer}.
  issuerRef: {}
  # The key in that Secret with the authority's certificate, for the chart's own clients.
  # Empty: the authority is a public one.
  caKey: ca.crt
  # Port 9644 (metrics, probes, console) speaks HTTPS, too. Logins there need it.
  admin: true

# Logins on port 9093. They need tls.
auth:
  enabled: false
  # Access rules always count, from the first start on. On a cluster that has clients, set
  # security.mode=observe and then enforce first: see docs/guide/kubernetes.md.
  enforce: false
  # The name of a Secret with the password of the super user holdfast-admin under the key
  # password: letters and digits, and no line break. Empty: as for secret.existing.
  existingSecret: ""

# After each installation and upgrade, a job runs `holdfast topic apply` and `holdfast user apply`.
# It deletes nothing. docs/guide/topics.md explains topics and users in files.
apply:
  # Such as {name: orders, partitions: 6, configs: {retention.ms: 30d}}.
  topics: []
  # Such as {name: billing, password_file: billing, acls: [{role: producer, topic: orders}]}. They need auth.
  users: []
  # The name of a Secret with the passwords. A user's password_file names one of its keys.
  passwordSecret: ""

# Access from outside of Kubernetes, with TLS and logins: a Service for each broker, and one
# where clients begin.
external:
  enabled: false
  # LoadBalancer (port 9094) or NodePort.
  type: LoadBalancer
  # Clients are sent to POD.DOMAIN, such as logs-holdfast-0.kafka.example.com.
  domain: ""
  # With NodePort: where clients begin. Broker N has the port N + 1 above it.
  firstNodePort: 31090
  # For each of these Services.
  annotations: {}
  # With LoadBalancer: the networks that may connect. Empty: all.
  sourceRanges: []

# The schema registry, on port 8081 of the brokers' Services. It has their logins and ACLs.
schemaRegistry:
  enabled: false
  # With tls.enabled it speaks HTTPS. Logins there need it.
  tls: true

# A Service for the web console. It answers once ACLs are enforced.
console:
  enabled: false
  # The name that browsers use, if it is not that of the Service.
  host: ""
  ingress:
    enabled: false
    className: ""
    # Tell the ingress controller here that the console speaks HTTPS.
    annotations: {}
    # The Secret with the certificate for host. Empty: the controller's default.
    tlsSecret: ""

# For the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 30s
  # What your Prometheus selects ServiceMonitors by.
  labels: {}
  # The name of a Secret with the keys username and password. Enforced rules need it.
  loginSecret: ""

racks:
  # The zone of a broker's node is its rack, so that new partitions have replicas in different
  # zones. Kubernetes tells pods their zone from version 1.35 on.
  fromZones: false
  # Before that: the label of the pod into which something else copies the zone.
  podLabel: ""

# Settings of the brokers, with Kafka's names. `holdfast config keys` lists them.
settings:
  # How long an update waits for the replicas of a broker before it restarts the next one.
  ready.in.sync.wait.ms: 3600000

# When a job checks that brokers would start with the new settings, before any pod changes.
#   onUpgrade  in every `helm upgrade`
#   always     also in the output of `helm template`, as Argo CD needs it
#   never      for settings that name files which only a broker's pod has
# Another job refuses an upgrade if the running cluster's feature level is too low for the new
# image. It follows "always", but ignores "never".
checkSettings: onUpgrade

# Brokers do without a limit of CPU. The memory limit counts for what the broker keeps in
# memory; the kernel uses the rest to cache records.
resources:
  requests:
    cpu: 500m
    memory: 1Gi
  limits:
    memory: 1Gi

# How long a broker may take to stop. It hands its partitions over for up to
# controlled.shutdown.max.wait.ms (30 s) and then closes its files.
terminationGracePeriodSeconds: 90

# How long a broker may take to answer after its start, in minutes. After a crash it reads the
# ends of all its logs first.
startMinutes: 30

# When two brokers may share a node, which takes both with it when it fails.
#   ScheduleAnyway  only when every node that brokers may use has one
#   DoNotSchedule   never: the second one waits
#   Allow           also when the other nodes are full, or cannot reach the broker's volume
sameNode: ScheduleAnyway

# The domain of the cluster's DNS.
clusterDomain: cluster.local

# Replaces fields of the pods' securityContext. By default runAsUser, runAsGroup and fsGroup are 65532.
# Kubernetes does not apply fsGroup to hostPath and NFS volumes, so runAsUser must own such a volume.
podSecurityContext: {}

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""

# For the brokers' container, as Kubernetes writes them: for truststores, keys and passwords.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
