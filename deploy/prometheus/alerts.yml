# Alerts for Holdfast. docs/guide/alerts.md says how to load them.
# `make gen` copies the comment above each group and the two above each rule into docs/reference/alerts.md.
# They take one scrape job for each cluster, with a name that begins with "holdfast".
# A rule that stands for a finding of `holdfast cluster health` has no threshold of its own. It reads what a broker or the
# active controller has decided, and "for" only delays it.
groups:
  # These rules keep the active controller's findings while it changes, so that no alert ends or starts again.
  - name: holdfast-findings
    rules:
      # The controller's rounds in a row, or 0 without a current result. A controller of 0.8.0 gives no series.
      - record: job:holdfast_cluster_findings_rounds:max
        expr: (max by (job) (holdfast_cluster_findings_rounds) or 0 * max by (job) (up{job=~"holdfast.*"}))
          unless on (job) (kafka_controller_kafkacontroller_activecontrollercount == 1
          unless on (job, instance) holdfast_cluster_findings_rounds)

      # This keeps its own last value until a new controller's first round. For backups, tiering and mirrors it does so until the
      # fourth, because the controller needs some minutes to find again what its predecessor knew.
      - record: job:holdfast_cluster_findings:max
        expr: max by (job, alert, code, link) (holdfast_cluster_findings)
          or (job:holdfast_cluster_findings:max and on (job) job:holdfast_cluster_findings_rounds:max < 1)
          or ((job:holdfast_cluster_findings:max{code=~"(attached|backup|evicted|mirror|restore|tier|upload)-.*"}
          or job:holdfast_cluster_findings:max{link!=""}) and on (job) job:holdfast_cluster_findings_rounds:max < 4)

  # Records have been lost, or clients cannot work.
  - name: holdfast-critical
    rules:
      # Fires when: Acknowledged records were lost, and nobody has run `loss accept`.
      # What to do: [Review and accept the loss](docs/reference/losses.md#accept-a-loss).
      - alert: HoldfastRecordsLost
        # Every broker reports the same number.
        expr: max by (job) (holdfast_losses_unaccepted) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has lost acknowledged records: see holdfast loss list"

      # Fires when: No broker answers Prometheus.
      # What to do: If the brokers run, check the job's name, `admin.listen` and the credentials.
      - alert: HoldfastClusterDown
        expr: max by (job) (up{job=~"holdfast.*"}) == 0 or absent(up{job=~"holdfast.*"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No broker answers Prometheus, so no other alert can fire"

      # Fires when: A scrape job has lost all its targets within the last day.
      # What to do: Check the pods, Service and ServiceMonitor. If you removed the cluster, silence the alert for a day.
      - alert: HoldfastClusterVanished
        # A target that discovery drops has no "up" at all, and absent() is silent while another cluster has one.
        expr: group by (job) (max_over_time(up{job=~"holdfast.*"}[1d])) unless on (job) up{job=~"holdfast.*"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus finds no broker of {{ $labels.job }} any more"

      # Fires when: No controller is active.
      # What to do: Start the brokers, or [recover the cluster](docs/guide/recover.md#recover-from-a-lost-majority).
      - alert: HoldfastNoController
        # A ready broker that knows a controller shows that only the controller's metrics are missing.
        expr: sum by (job) (kafka_controller_kafkacontroller_activecontrollercount{job=~"holdfast.*"}) == 0
          unless on (job) (kafka_server_raftmetrics_current_leader != -1 and on (job, instance) holdfast_ready == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no active controller"

      # Fires when: A partition has no leader.
      # What to do: Start its brokers, or [recover it](docs/guide/recover.md#recover-a-partition).
      - alert: HoldfastPartitionsOffline
        expr: sum by (job) (kafka_controller_kafkacontroller_offlinepartitionscount{job=~"holdfast.*"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have no leader"

      # Fires when: An ISR is below `min.insync.replicas`. Without a controller, no ISR shrinks, so this alert stays silent.
      # What to do: Start the brokers that are down.
      - alert: HoldfastWritesRefused
        expr: sum by (job) (kafka_server_replicamanager_underminisrpartitioncount{job=~"holdfast.*"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} refuse writes: too few replicas are in sync"

      # Fires when: A write or an fsync has failed.
      # What to do: Check the disk, then restart the broker or [replace the disk](docs/guide/disks.md#replace-a-disk-or-a-machine).
      - alert: HoldfastDiskFailed
        expr: holdfast_storage_failed == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has stopped writing after an error of its disk"

      # Fires when: A broker cannot open a log.
      # What to do: If it is the only replica, [recover the partition](docs/guide/recover.md#recover-a-partition).
      - alert: HoldfastPartitionsUnopened
        expr: holdfast_unopened_partitions > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot open the logs of {{ $value }} partitions"

      # Fires when: A disk [finishes no write](docs/guide/disks.md#a-disk-that-hangs).
      # What to do: Check the volume and the kernel log.
      - alert: HoldfastDiskHangs
        expr: holdfast_disk_probe_seconds and holdfast_disk_hanging == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.dir }} on {{ $labels.instance }} hangs: a write has taken {{ $value | humanizeDuration }}"

      # Fires when: A full disk refuses writes.
      # What to do: [Free space](docs/guide/disks.md#free-disk-space), and check the other brokers too.
      - alert: HoldfastDiskFull
        expr: holdfast_storage_full == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes: its disk is full"

      # Fires when: A topic refuses writes to keep unread records.
      # What to do: Start the group's consumers, or free space.
      - alert: HoldfastUnreadRefusesWrites
        expr: sum by (job) (holdfast_unread_refusing_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A topic on {{ $labels.job }} refuses writes, because it keeps unread records for a group on a nearly full disk: see holdfast cluster health"

      # Fires when: Clients ask for a deleted topic that was in use until its deletion.
      # What to do: [Undelete it or accept the deletion](docs/guide/topics.md#a-deleted-topic-is-still-in-use), before it is purged.
      - alert: HoldfastDeletedTopicInUse
        expr: max by (job) (holdfast_findings{alert="HoldfastDeletedTopicInUse"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "Clients of {{ $labels.job }} ask for a deleted topic, whose records will be purged: see holdfast cluster health"

      # Fires when: The source has lost or rewritten mirrored records.
      # What to do: [Save them](docs/reference/mirrors.md#a-mirror-has-diverged): this may be the only copy.
      - alert: HoldfastMirrorDiverged
        expr: sum by (job, link) (holdfast_mirror_partitions{state="diverged"}) > 0
          or max by (job, link) (job:holdfast_cluster_findings:max{alert="HoldfastMirrorDiverged"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "The source of link {{ $labels.link }} of {{ $labels.job }} has lost records that were copied: see holdfast cluster health"

      # Fires when: A producer wrote to the source cluster after `mirror promote`.
      # What to do: Point it at this cluster, and run `mirror save`.
      - alert: HoldfastMirrorLateWrites
        expr: max by (job, link) (job:holdfast_cluster_findings:max{alert="HoldfastMirrorLateWrites"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "The source of link {{ $labels.link }} of {{ $labels.job }} was written to after the mirror was promoted: see holdfast cluster health"

      # Fires when: A transaction's outcome may be lost.
      # What to do: [Resolve it](docs/guide/exactly-once.md#a-transaction-in-doubt); it never times out.
      - alert: HoldfastTransactionInDoubt
        expr: max by (job) (holdfast_transactions_in_doubt) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A transaction on {{ $labels.job }} blocks read_committed consumers until an operator ends it: see holdfast txn list"

      # Fires when: Commit or abort markers are overdue, or a transaction outlives all timeouts.
      # What to do: [Find the cause](docs/guide/exactly-once.md#a-stuck-transaction).
      - alert: HoldfastTransactionStuck
        expr: max by (job) (holdfast_transactions_stuck) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "A transaction on {{ $labels.job }} is hanging, and blocks read_committed consumers: see holdfast txn list"

      # Fires when: A coordinator cannot load, write, or accept new transactional ids.
      # What to do: Follow `cluster health`.
      - alert: HoldfastTransactionsRefused
        expr: holdfast_transaction_coordinators_refusing > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} transaction coordinators on {{ $labels.instance }} are {{ $labels.reason }}"

  # Clients still work, but the next failure may stop them. You can adjust the thresholds for slow disks, free space, open files and the age of queued records.
  - name: holdfast-warning
    rules:
      # Fires when: A broker does not answer Prometheus.
      # What to do: Start it, and stop no other.
      - alert: HoldfastBrokerDown
        expr: up{job=~"holdfast.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus"

      # Fires when: A follower has [set aside records](docs/guide/snapshots.md#records-that-were-set-aside) that its leader lacks.
      # What to do: Check whether they [may have been acknowledged](../guide/snapshots.md#records-that-were-set-aside), and run `loss accept`.
      - alert: HoldfastTailSetAside
        expr: max by (job) (holdfast_tails_unaccepted) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has a follower that saved records which its leader lacks: see holdfast loss list"

      # Fires when: Prometheus scrapes fewer brokers than exist.
      # What to do: Find the missing pod or target, or [retire the broker](docs/guide/grow.md#retire-a-broker).
      - alert: HoldfastBrokerVanished
        # Counts, because a pod comes back under another address. Older brokers have only the second metric.
        expr: max by (job) (holdfast_cluster_members or kafka_brokers) - count by (job) (up{job=~"holdfast.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus does not find {{ $value }} of the brokers and controllers of {{ $labels.job }}"

      # Fires when: A broker is not ready.
      # What to do: Read its `/readyz`. With a raised `ready.in.sync.wait.ms`, as in the chart, it may just be catching up.
      - alert: HoldfastBrokerNotReady
        # Longer than the ten minutes for which a broker that catches up is not ready by default.
        expr: holdfast_ready == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready: its /readyz says why"

      # Fires when: A replica is out of sync.
      # What to do: Stop no broker. Check for a [throttle](docs/guide/grow.md#throttle-replication).
      - alert: HoldfastUnderReplicated
        expr: sum by (job) (kafka_server_replicamanager_underreplicatedpartitions{job=~"holdfast.*"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have a replica that is not in sync"

      # Fires when: Two brokers cannot reach each other.
      # What to do: [Repair the link](docs/guide/disks.md#repair-a-broken-link), and stop no other broker.
      - alert: HoldfastLinkBroken
        # Both ends tell of a link.
        expr: max by (job, from, to, cause) (holdfast_broker_link_broken) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The link from broker {{ $labels.from }} to broker {{ $labels.to }} of {{ $labels.job }} is broken: {{ $labels.cause }}"

      # Fires when: A broker is [demoted](docs/guide/disks.md#a-demoted-broker).
      # What to do: Unless an operator did it, check the disk and the network.
      - alert: HoldfastBrokerDemoted
        expr: holdfast_disk_probe_seconds and ignoring (dir) holdfast_broker_demoted == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is demoted; a write to {{ $labels.dir }} takes {{ $value | humanizeDuration }}"

      # Fires when: Small writes take over 50 ms on a broker that is [not demoted](docs/reference/health.md#slow-brokers).
      # What to do: Add IOPS or bandwidth.
      - alert: HoldfastDiskSlow
        # The median, because a sound disk has slow moments, and a sick one has quick ones.
        expr: quantile_over_time(0.5, holdfast_disk_probe_seconds[5m]) > 0.05
          unless ignoring (dir) (holdfast_broker_demoted == 1 or holdfast_disk_hanging == 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A write to {{ $labels.dir }} on {{ $labels.instance }} takes {{ $value | humanizeDuration }}, and producers wait for it"

      # Fires when: Less than 15 % of a disk is free.
      # What to do: [Free space](docs/guide/disks.md#free-disk-space).
      - alert: HoldfastDiskFilling
        expr: holdfast_storage_free_bytes / holdfast_storage_size_bytes < 0.15
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk free"

      # Fires when: A segment is corrupt. A repair between two scrapes shows only in the log.
      # What to do: The broker repairs it. If the same disk corrupts records again, replace it.
      - alert: HoldfastCorruption
        # The value falls with the repair, and the disk deserves a look all the same.
        expr: max_over_time(holdfast_corrupt_segments[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found corrupt records on its disk"

      # Fires when: A broker discarded a wrong result of compaction.
      # What to do: Nothing is lost. If the disk is healthy, [report a bug](docs/guide/health.md#report-a-bug).
      - alert: HoldfastCompactionCheckFailed
        expr: increase(holdfast_cleaner_failed_receipts_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has discarded compaction output that did not match the log"

      # Fires when: Compaction fails or is behind.
      # What to do: [Find the cause](docs/guide/retention.md#when-compaction-is-late).
      - alert: HoldfastCompactionLate
        expr: max by (job, instance) (holdfast_findings{alert="HoldfastCompactionLate"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Partitions on {{ $labels.instance }} are growing, because compaction is late or has failed"

      # Fires when: A transaction has been open for five minutes, and for 80 % of its timeout.
      # What to do: [Find it](docs/guide/exactly-once.md#a-stuck-transaction) with `txn list`.
      - alert: HoldfastTransactionLong
        expr: max by (job) (holdfast_transactions_long) > 0
        labels: {severity: warning}
        annotations:
          summary: "A transaction on {{ $labels.job }} has used most of its timeout, and blocks read_committed consumers: see holdfast txn list"

      # Fires when: Transactional ids use half of their memory limit.
      # What to do: [Let them expire sooner](docs/guide/exactly-once.md#too-many-transactional-ids).
      - alert: HoldfastTransactionalIDsRunOut
        expr: max by (job) (holdfast_findings{alert="HoldfastTransactionalIDsRunOut"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Transactional ids on {{ $labels.job }} near their memory limit: see holdfast cluster health"

      # Fires when: An authorised producer dropped records or failed sends outside a transaction, or tried to commit one that an operator had aborted.
      # What to do: [Fix it](docs/guide/producers.md), and run `producer accept`.
      - alert: HoldfastProducerDropsRecords
        # Anybody who can connect can make the signs that are not authorized. Several brokers may count the same records.
        # The metric leaves out errors in transactions.
        expr: max by (job, kind, topic, user) (holdfast_producer_dropped_records{authorized="true"}) > 0
        labels: {severity: warning}
        annotations:
          summary: >-
            A producer on {{ $labels.job }} has
            {{ if eq $labels.kind "lost" }}dropped records{{ else }}failed sends, which it may have repeated{{ end }}
            ({{ $labels.kind }}): see holdfast producer list --errors

      # Fires when: A group has [missed records](docs/guide/groups.md#what-a-group-has-missed), and is running, has returned, or is in `retention.groups`.
      # What to do: Follow `group describe`.
      - alert: HoldfastGroupMissedRecords
        expr: max by (job) (holdfast_findings{alert="HoldfastGroupMissedRecords"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "A consumer group on {{ $labels.job }} has missed records: see holdfast doctor"

      # Fires when: A group [keeps rebalancing](docs/guide/groups.md#find-out-why-a-group-rebalances) while records wait.
      # What to do: `group describe` shows who left when.
      - alert: HoldfastRebalanceStorm
        expr: max by (job, consumergroup) (holdfast_group_rebalance_storm) > 0
        labels: {severity: warning}
        annotations:
          summary: "Consumer group {{ $labels.consumergroup }} keeps rebalancing while records wait: see holdfast group describe"

      # The counts of a share group move to another broker with its coordinator, so these compare the counts of all brokers.
      # Fires when: A share group dropped failed records.
      # What to do: Add a [dead letter topic](docs/guide/queues.md#dead-letters). The leaders have logged the offsets.
      - alert: HoldfastQueueGivesUp
        expr: max by (job, consumergroup, topic) (holdfast_queue_given_up_total) > min by (job, consumergroup, topic) (min_over_time(holdfast_queue_given_up_total[30m]))
        labels: {severity: warning}
        annotations:
          summary: "Share group {{ $labels.consumergroup }} has dropped failed records of {{ $labels.topic }}: it needs a dead letter topic"

      # Fires when: A share group wrote dead letters.
      # What to do: [Resend them](docs/guide/queues.md#resend-dead-letters) before they expire.
      - alert: HoldfastQueueDeadLetters
        expr: max by (job, consumergroup, topic) (holdfast_queue_dead_letters_total) > min by (job, consumergroup, topic) (min_over_time(holdfast_queue_dead_letters_total[30m]))
        labels: {severity: warning}
        annotations:
          summary: "Share group {{ $labels.consumergroup }} has new dead letters from {{ $labels.topic }}: resend them before they expire"

      # Fires when: Records were deleted before a share group finished them.
      # What to do: Add consumers, and [keep unread records](docs/guide/retention.md#keep-records-until-they-are-read).
      - alert: HoldfastQueueExpires
        expr: max by (job, consumergroup, topic) (holdfast_queue_expired_total) > min by (job, consumergroup, topic) (min_over_time(holdfast_queue_expired_total[30m]))
        labels: {severity: warning}
        annotations:
          summary: "Records of {{ $labels.topic }} were deleted before share group {{ $labels.consumergroup }} finished them. If holdfast_queue_upper_bound is 1, the deleted offsets may have held no jobs, such as transaction markers"

      # A worker that hangs once does not fire this: locks have to go on expiring.
      # Fires when: Record locks keep expiring.
      # What to do: [Lengthen or renew them](docs/guide/queues.md#when-locks-expire).
      - alert: HoldfastQueueLocksExpire
        expr: max by (job, consumergroup, topic) (holdfast_queue_expired_locks_total) > min by (job, consumergroup, topic) (min_over_time(holdfast_queue_expired_locks_total[10m]))
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Locks of share group {{ $labels.consumergroup }} keep expiring in {{ $labels.topic }}, so its jobs run again"

      # Fires when: The oldest unfinished record has a timestamp over an hour old, and keeps waiting although the group has members.
      # What to do: Check the workers, or add some.
      - alert: HoldfastQueueOld
        # A timestamp may be an old event time, so the age must also grow with the clock, as it does while the record waits.
        # A group without workers may be a scheduled job between two runs.
        expr: max by (job, consumergroup, topic) (holdfast_queue_oldest_age_seconds) > 3600
          and max by (job, consumergroup, topic) (holdfast_queue_oldest_age_seconds - holdfast_queue_oldest_age_seconds offset 5m) > 240
          and on (job, consumergroup) max by (job, consumergroup) (kafka_consumergroup_members) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Share group {{ $labels.consumergroup }} has not finished a record of {{ $labels.topic }} that is over an hour old"

      # Fires when: A share group [is stuck](docs/guide/queues.md#when-a-queue-is-stuck).
      # What to do: Follow `group describe`.
      - alert: HoldfastQueueStuck
        expr: max by (job, consumergroup, topic) (holdfast_queue_stuck_partitions) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Share group {{ $labels.consumergroup }} is stuck in {{ $labels.topic }}: see holdfast group describe"

      # Fires when: A topic keeps expired records for a group.
      # What to do: Start the group's consumers.
      - alert: HoldfastRetentionWaits
        expr: sum by (job, topic, consumergroup) (holdfast_unread_kept_bytes) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Topic {{ $labels.topic }} keeps records past its retention for group {{ $labels.consumergroup }}"

      # Fires when: A standby's lag, or the duration of its first copy, exceeds `mirror.window.max.ms`.
      # What to do: Read `mirror status`.
      - alert: HoldfastStandbyBehind
        expr: max by (job, link) (job:holdfast_cluster_findings:max{alert="HoldfastStandbyBehind"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The replication lag (RPO) of link {{ $labels.link }} of {{ $labels.job }} is too high: see holdfast mirror status"

      # Fires when: Mirrored partitions are paused, or await a comparison with the source.
      # What to do: Follow `cluster health`.
      - alert: HoldfastMirrorPaused
        expr: max by (job, link) (job:holdfast_cluster_findings:max{alert="HoldfastMirrorPaused"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} of {{ $labels.job }} does not copy some partitions: see holdfast mirror status"

      # Fires when: Mirroring skips a topic, partition or group.
      # What to do: Read `mirror status`.
      - alert: HoldfastMirrorLeftOut
        expr: max by (job, link) (job:holdfast_cluster_findings:max{alert="HoldfastMirrorLeftOut"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} of {{ $labels.job }} cannot mirror some topics or groups: see holdfast mirror status"

      # Fires when: The newest complete restore point is older than three times `archive.interval.ms` plus a minute.
      # What to do: Read `archive status`.
      - alert: HoldfastBackupStale
        expr: max by (job) (job:holdfast_cluster_findings:max{alert="HoldfastBackupStale"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The newest complete restore point of {{ $labels.job }} is too old: see holdfast archive status"

      # Fires when: The newest verified restore point is older than four times `archive.interval.ms` plus a minute, while points wait to be read back.
      # What to do: Read `archive status`.
      - alert: HoldfastBackupUnsound
        expr: max by (job) (job:holdfast_cluster_findings:max{alert="HoldfastBackupUnsound"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The newest verified restore point of {{ $labels.job }} is too old: see holdfast archive status"

      # Fires when: A kept restore point may need a damaged backup file.
      # What to do: Read `archive list`.
      - alert: HoldfastBackupDamaged
        expr: max by (job) (job:holdfast_cluster_findings:max{alert="HoldfastBackupDamaged"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The backup storage of {{ $labels.job }} has damaged objects: see holdfast archive list"

      # Fires when: A broker cannot use the backup store, or the controller cannot make restore points.
      # What to do: Run `archive check`.
      - alert: HoldfastBackupStoreFails
        expr: holdfast_archive_store_failing_seconds > 0
          or (max by (job) (job:holdfast_cluster_findings:max{alert="HoldfastBackupStoreFails"}) > 0
          unless on (job) holdfast_archive_store_failing_seconds > 0)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.instance \"The controller\" }} cannot use the backup storage: see holdfast archive check"

      # Fires when: A tiered partition has [stopped evicting](docs/reference/tiering.md#health-and-metrics).
      # What to do: Follow `cluster health`.
      - alert: HoldfastEvictionStuck
        expr: holdfast_tier_stuck_partitions > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Tiered partitions on {{ $labels.instance }} do not evict, so the disks fill: see holdfast cluster health"

      # Fires when: Consumers cannot read tiered records from the store.
      # What to do: [Repair the store](docs/guide/tiering.md#if-the-store-fails).
      - alert: HoldfastEvictedReadsFail
        expr: holdfast_tier_unreadable_partitions > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot serve evicted records: see holdfast cluster health"

      # Fires when: A partition is at 80 % of its limit in the store.
      # What to do: Lower the retention, or add partitions.
      - alert: HoldfastTieredPartitionLarge
        expr: max by (job) (job:holdfast_cluster_findings:max{alert="HoldfastTieredPartitionLarge"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A tiered partition of {{ $labels.job }} nears its size limit: see holdfast cluster health"

      # Fires when: A certificate, its issuer or a client CA is in the last quarter of its life, and has less than 14 days left.
      # What to do: [Replace the file](docs/reference/security.md#certificate-expiry).
      - alert: HoldfastCertificateExpires
        expr: max by (job, instance) (holdfast_findings{alert="HoldfastCertificateExpires"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "A certificate or CA on {{ $labels.instance }} has expired, or is overdue for renewal: see holdfast cluster health"

      # Fires when: Open files are over 80 % of the limit.
      # What to do: [Raise the limit](docs/guide/sizing.md#open-files).
      - alert: HoldfastOpenFiles
        expr: process_open_fds{job=~"holdfast.*"} / process_max_fds > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its limit of open files"

      # Fires when: Connections are at 80 % of the limit for the broker, or for one address.
      # What to do: [Find the client](docs/guide/quotas.md#find-a-client-that-holds-too-many-connections).
      - alert: HoldfastManyConnections
        expr: max by (job, instance) (holdfast_findings{alert="HoldfastManyConnections"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is at or near a limit of connections: see holdfast cluster connections"

      # Fires when: A broker refused a connection.
      # What to do: [Find the client, or raise the limit](docs/guide/quotas.md#find-a-client-that-holds-too-many-connections).
      - alert: HoldfastConnectionsRefused
        expr: increase(holdfast_connections_refused_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses connections because of a limit"

      # Fires when: Producer state uses half of its memory limit.
      # What to do: [Find the application](docs/guide/sizing.md#producers).
      - alert: HoldfastManyProducers
        expr: max by (job, instance) (holdfast_findings{alert="HoldfastManyProducers"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Producer state uses more than half of producer.state.max.bytes on {{ $labels.instance }}: see holdfast cluster health"

      # Fires when: An audit event could not be written.
      # What to do: Check the disk of `audit.log.file`.
      - alert: HoldfastAuditEventsLost
        # The counter has the events that were lost between two scrapes.
        expr: max by (job, instance) (holdfast_findings{alert="HoldfastAuditEventsLost"}) > 0
          or max by (job, instance) (increase(holdfast_audit_lost_events_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not write events to its audit log"

      # Fires when: Prometheus gets no current findings from the controller, so most alerts about backups and mirrors cannot change.
      # What to do: Run `cluster health`, and check that Prometheus scrapes the active controller.
      - alert: HoldfastFindingsUnknown
        expr: job:holdfast_cluster_findings_rounds:max == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The controller of {{ $labels.job }} exports no current findings: see holdfast cluster health"

      # Fires when: Health has a finding with no alert of its own, such as an invalid setting, backups that are not made, or a stopped restore.
      # What to do: [Look up its code](docs/reference/findings.md). If the state is intended, silence the alert for that `code`.
      - alert: HoldfastFinding
        # The label "alert" names the rule that covers a finding, so this one gets those that have no other.
        expr: max by (job, code) (holdfast_findings{alert="HoldfastFinding"}) > 0
          or max by (job, code) (job:holdfast_cluster_findings:max{alert="HoldfastFinding"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A broker of {{ $labels.job }} reports {{ $labels.code }}: see holdfast cluster health"
