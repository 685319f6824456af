# Alerts for Holdfast. docs/guide/alerts.md says how to load them, and what to do about each.
# They take one scrape job for each cluster, with a name that begins with "holdfast".
# A rule that stands for a finding of `holdfast cluster health` has no threshold of its own. It reads what the broker has
# decided, and "for" only delays it.
groups:
  # Records are gone, or clients cannot work.
  - name: holdfast-critical
    rules:
      - alert: HoldfastRecordsLost
        # Every broker reports the same number.
        expr: max by (job) (holdfast_losses_unaccepted) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has lost acknowledged records: see holdfast loss list"

      - alert: HoldfastClusterDown
        expr: max by (job) (up{job=~"holdfast.*"}) == 0 or absent(up{job=~"holdfast.*"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No broker answers Prometheus, so no other alert can fire"

      - alert: HoldfastClusterVanished
        # A target that discovery drops has no "up" at all, and absent() is silent while another cluster has one.
        expr: group by (job) (max_over_time(up{job=~"holdfast.*"}[1d])) unless on (job) up{job=~"holdfast.*"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus finds no broker of {{ $labels.job }} any more"

      - alert: HoldfastNoController
        expr: sum by (job) (kafka_controller_kafkacontroller_activecontrollercount{job=~"holdfast.*"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no active controller"

      - alert: HoldfastPartitionsOffline
        expr: sum by (job) (kafka_controller_kafkacontroller_offlinepartitionscount{job=~"holdfast.*"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have no leader"

      - alert: HoldfastWritesRefused
        expr: sum by (job) (kafka_server_replicamanager_underminisrpartitioncount{job=~"holdfast.*"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} refuse writes: too few replicas are in sync"

      - alert: HoldfastDiskFailed
        expr: holdfast_storage_failed == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has stopped writing after an error of its disk"

      - alert: HoldfastPartitionsUnopened
        expr: holdfast_unopened_partitions > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot open the logs of {{ $value }} partitions"

      - alert: HoldfastDiskHangs
        expr: holdfast_disk_probe_seconds and holdfast_disk_hanging == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.dir }} on {{ $labels.instance }} hangs: a write has taken {{ $value | humanizeDuration }}"

      - alert: HoldfastDiskFull
        expr: holdfast_storage_full == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes: its disk is full"

      - alert: HoldfastUnreadRefusesWrites
        expr: sum by (job) (holdfast_unread_refusing_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A topic on {{ $labels.job }} refuses writes, because it keeps unread records for a group on a nearly full disk: see holdfast cluster health"

      - alert: HoldfastMirrorDiverged
        expr: sum by (job, link) (holdfast_mirror_partitions{state="diverged"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "The source of link {{ $labels.link }} of {{ $labels.job }} has lost records that were copied: see holdfast cluster health"

      - alert: HoldfastMirrorLateWrites
        expr: max by (job, link) (holdfast_mirror_late_offsets) > 0
        labels: {severity: critical}
        annotations:
          summary: "The source of link {{ $labels.link }} of {{ $labels.job }} was written to after the mirror was promoted: see holdfast cluster health"

      - alert: HoldfastTransactionInDoubt
        expr: max by (job) (holdfast_transactions_in_doubt) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A transaction on {{ $labels.job }} blocks read_committed consumers until an operator ends it: see holdfast txn list"

      - alert: HoldfastTransactionStuck
        expr: max by (job) (holdfast_transactions_stuck) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "A transaction on {{ $labels.job }} is hanging, and blocks read_committed consumers: see holdfast txn list"

      - alert: HoldfastTransactionsRefused
        expr: holdfast_transaction_coordinators_refusing > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} transaction coordinators on {{ $labels.instance }} are {{ $labels.reason }}"

  # Clients work, but the next failure may stop them.
  - name: holdfast-warning
    rules:
      - alert: HoldfastBrokerDown
        expr: up{job=~"holdfast.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus"

      - alert: HoldfastTailSetAside
        expr: max by (job) (holdfast_tails_unaccepted) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has a follower that saved records which its leader lacks: see holdfast loss list"

      - alert: HoldfastBrokerVanished
        # Counts, because a pod comes back under another address. Older brokers have only the second metric.
        expr: max by (job) (holdfast_cluster_members or kafka_brokers) - count by (job) (up{job=~"holdfast.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus does not find {{ $value }} of the brokers and controllers of {{ $labels.job }}"

      - alert: HoldfastBrokerNotReady
        # Longer than the ten minutes for which a broker that catches up is not ready by default.
        expr: holdfast_ready == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready: its /readyz says why"

      - alert: HoldfastUnderReplicated
        expr: sum by (job) (kafka_server_replicamanager_underreplicatedpartitions{job=~"holdfast.*"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have a replica that is not in sync"

      - alert: HoldfastLinkBroken
        # Both ends tell of a link.
        expr: max by (job, from, to, cause) (holdfast_broker_link_broken) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The link from broker {{ $labels.from }} to broker {{ $labels.to }} of {{ $labels.job }} is broken: {{ $labels.cause }}"

      - alert: HoldfastBrokerDemoted
        expr: holdfast_disk_probe_seconds and ignoring (dir) holdfast_broker_demoted == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is demoted; a write to {{ $labels.dir }} takes {{ $value | humanizeDuration }}"

      - alert: HoldfastDiskSlow
        # The median, because a sound disk has slow moments, and a sick one has quick ones.
        expr: quantile_over_time(0.5, holdfast_disk_probe_seconds[5m]) > 0.05
          unless ignoring (dir) (holdfast_broker_demoted == 1 or holdfast_disk_hanging == 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A write to {{ $labels.dir }} on {{ $labels.instance }} takes {{ $value | humanizeDuration }}, and producers wait for it"

      - alert: HoldfastDiskFilling
        expr: holdfast_storage_free_bytes / holdfast_storage_size_bytes < 0.15
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk free"

      - alert: HoldfastCorruption
        # The value falls with the repair, and the disk deserves a look all the same.
        expr: max_over_time(holdfast_corrupt_segments[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found corrupt records on its disk"

      - alert: HoldfastCompactionCheckFailed
        expr: increase(holdfast_cleaner_failed_receipts_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has discarded compaction output that did not match the log"

      - alert: HoldfastCompactionLate
        expr: max by (job, instance) (holdfast_findings{alert="HoldfastCompactionLate"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Partitions on {{ $labels.instance }} are growing, because compaction is late or has failed"

      - alert: HoldfastTransactionLong
        expr: max by (job) (holdfast_transactions_long) > 0
        labels: {severity: warning}
        annotations:
          summary: "A transaction on {{ $labels.job }} has used most of its timeout, and blocks read_committed consumers: see holdfast txn list"

      - alert: HoldfastTransactionalIDsRunOut
        expr: max by (job) (holdfast_findings{alert="HoldfastTransactionalIDsRunOut"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Transactional ids on {{ $labels.job }} near their memory limit: see holdfast cluster health"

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

      - alert: HoldfastGroupMissedRecords
        expr: max by (job) (holdfast_findings{alert="HoldfastGroupMissedRecords"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "A consumer group on {{ $labels.job }} has missed records: see holdfast doctor"

      - alert: HoldfastRebalanceStorm
        expr: max by (job, consumergroup) (holdfast_group_rebalance_storm) > 0
        labels: {severity: warning}
        annotations:
          summary: "Consumer group {{ $labels.consumergroup }} keeps rebalancing while records wait: see holdfast group describe"

      # The counts of a share group move to another broker with its coordinator, so these compare the counts of all brokers.
      - alert: HoldfastQueueGivesUp
        expr: max by (job, consumergroup, topic) (holdfast_queue_given_up_total) > min by (job, consumergroup, topic) (min_over_time(holdfast_queue_given_up_total[30m]))
        labels: {severity: warning}
        annotations:
          summary: "Share group {{ $labels.consumergroup }} has dropped failed records of {{ $labels.topic }}: it needs a dead letter topic"

      - alert: HoldfastQueueDeadLetters
        expr: max by (job, consumergroup, topic) (holdfast_queue_dead_letters_total) > min by (job, consumergroup, topic) (min_over_time(holdfast_queue_dead_letters_total[30m]))
        labels: {severity: warning}
        annotations:
          summary: "Share group {{ $labels.consumergroup }} has new dead letters from {{ $labels.topic }}: resend them before they expire"

      - alert: HoldfastQueueExpires
        expr: max by (job, consumergroup, topic) (holdfast_queue_expired_total) > min by (job, consumergroup, topic) (min_over_time(holdfast_queue_expired_total[30m]))
        labels: {severity: warning}
        annotations:
          summary: "Records of {{ $labels.topic }} were deleted before share group {{ $labels.consumergroup }} finished them. If holdfast_queue_upper_bound is 1, the deleted offsets may have held no jobs, such as transaction markers"

      # A worker that hangs once does not fire this: locks have to go on expiring.
      - alert: HoldfastQueueLocksExpire
        expr: max by (job, consumergroup, topic) (holdfast_queue_expired_locks_total) > min by (job, consumergroup, topic) (min_over_time(holdfast_queue_expired_locks_total[10m]))
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Locks of share group {{ $labels.consumergroup }} keep expiring in {{ $labels.topic }}, so its jobs run again"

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

      - alert: HoldfastQueueStuck
        expr: max by (job, consumergroup, topic) (holdfast_queue_stuck_partitions) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Share group {{ $labels.consumergroup }} is stuck in {{ $labels.topic }}: see holdfast group describe"

      - alert: HoldfastRetentionWaits
        expr: sum by (job, topic, consumergroup) (holdfast_unread_kept_bytes) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Topic {{ $labels.topic }} keeps records past its retention for group {{ $labels.consumergroup }}"

      - alert: HoldfastStandbyBehind
        expr: max by (job, link) (holdfast_mirror_loss_window_seconds - holdfast_mirror_loss_window_max_seconds) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The replication lag (RPO) of link {{ $labels.link }} of {{ $labels.job }} is too high: see holdfast mirror status"

      - alert: HoldfastMirrorPaused
        expr: sum by (job, link) (holdfast_mirror_partitions{state=~"paused|checking"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} of {{ $labels.job }} does not copy some partitions: see holdfast mirror status"

      - alert: HoldfastMirrorLeftOut
        expr: max by (job, link) (holdfast_mirror_left_out) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} of {{ $labels.job }} cannot mirror some topics or groups: see holdfast mirror status"

      - alert: HoldfastBackupStale
        expr: max by (job) (holdfast_archive_point_age_seconds - holdfast_archive_point_age_max_seconds) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The newest complete restore point of {{ $labels.job }} is too old: see holdfast archive status"

      - alert: HoldfastBackupUnsound
        expr: max by (job) (holdfast_archive_sound_point_age_seconds - holdfast_archive_sound_point_age_max_seconds) > 0
          unless max by (job) (holdfast_archive_unread_points) == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The newest verified restore point of {{ $labels.job }} is too old: see holdfast archive status"

      - alert: HoldfastBackupDamaged
        expr: max by (job) (holdfast_archive_damaged_objects) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The backup storage of {{ $labels.job }} has damaged objects: see holdfast archive list"

      - alert: HoldfastBackupStoreFails
        expr: holdfast_archive_store_failing_seconds > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use the backup storage: see holdfast archive check"

      - alert: HoldfastEvictionStuck
        expr: holdfast_tier_stuck_partitions > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Tiered partitions on {{ $labels.instance }} do not evict, so the disks fill: see holdfast cluster health"

      - alert: HoldfastEvictedReadsFail
        expr: holdfast_tier_unreadable_partitions > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot serve evicted records: see holdfast cluster health"

      - alert: HoldfastTieredPartitionLarge
        expr: holdfast_tier_fill_ratio >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A tiered partition on {{ $labels.instance }} nears its size limit: see holdfast cluster health"

      - alert: HoldfastCertificateExpires
        expr: max by (job, instance) (holdfast_findings{alert="HoldfastCertificateExpires"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "A certificate or CA on {{ $labels.instance }} has expired, or is overdue for renewal: see holdfast cluster health"

      - alert: HoldfastOpenFiles
        expr: process_open_fds{job=~"holdfast.*"} / process_max_fds > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its limit of open files"

      - alert: HoldfastManyConnections
        expr: max by (job, instance) (holdfast_findings{alert="HoldfastManyConnections"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is at or near a limit of connections: see holdfast cluster connections"

      - alert: HoldfastConnectionsRefused
        expr: increase(holdfast_connections_refused_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses connections because of a limit"

      - alert: HoldfastManyProducers
        expr: max by (job, instance) (holdfast_findings{alert="HoldfastManyProducers"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Producer state uses more than half of producer.state.max.bytes on {{ $labels.instance }}: see holdfast cluster health"

      - alert: HoldfastAuditEventsLost
        # The counter has the events that were lost between two scrapes.
        expr: max by (job, instance) (holdfast_findings{alert="HoldfastAuditEventsLost"}) > 0
          or max by (job, instance) (increase(holdfast_audit_lost_events_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not write events to its audit log"

      - alert: HoldfastFinding
        # The label "alert" names the rule that covers a finding, so this one gets those that have no other.
        expr: max by (job, code) (holdfast_findings{alert="HoldfastFinding"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A broker of {{ $labels.job }} reports {{ $labels.code }}: see holdfast cluster health"
