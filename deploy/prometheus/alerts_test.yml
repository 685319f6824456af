# promtool test rules deploy/prometheus/alerts_test.yml
rule_files: [alerts.yml]
group_eval_order: [holdfast-findings, holdfast-critical, holdfast-warning]
tests:
  - name: a loss is one alert, however many brokers report it, and ends when it is accepted
    interval: 1m
    input_series:
      - {series: 'holdfast_losses_unaccepted{job="holdfast",instance="a"}', values: 0 1 1 0}
      - {series: 'holdfast_losses_unaccepted{job="holdfast",instance="b"}', values: 0 1 1 0}
    alert_rule_test:
      - {eval_time: 0m, alertname: HoldfastRecordsLost}
      - eval_time: 1m
        alertname: HoldfastRecordsLost
        exp_alerts:
          - exp_labels: {job: holdfast, severity: critical}
            exp_annotations: {summary: "holdfast has lost acknowledged records: see holdfast loss list"}
      - {eval_time: 3m, alertname: HoldfastRecordsLost}

  - name: a tail that was set aside is a warning until it is accepted
    interval: 1m
    input_series:
      - {series: 'holdfast_tails_unaccepted{job="holdfast",instance="a"}', values: 1 0}
    alert_rule_test:
      - eval_time: 0m
        alertname: HoldfastTailSetAside
        exp_alerts:
          - exp_labels: {job: holdfast, severity: warning}
            exp_annotations: {summary: "holdfast has a follower that saved records which its leader lacks: see holdfast loss list"}
      - {eval_time: 1m, alertname: HoldfastTailSetAside}

  - name: a restart is no alert, a broker that stays away is a warning, and other jobs do not count
    interval: 1m
    input_series:
      - {series: 'up{job="holdfast",instance="restarts"}', values: 1 1 1 1 1 0 0 1}
      - {series: 'up{job="holdfast",instance="stays"}', values: 1x7}
      - {series: 'up{job="holdfast",instance="gone"}', values: 1 0x6}
      - {series: 'up{job="database",instance="other"}', values: 0x7}
    alert_rule_test:
      - {eval_time: 6m, alertname: HoldfastClusterDown}
      - eval_time: 6m
        alertname: HoldfastBrokerDown
        exp_alerts:
          - exp_labels: {job: holdfast, instance: gone, severity: warning}
            exp_annotations: {summary: gone does not answer Prometheus}

  - name: a sick disk is one alert, with its directory and its delay, and slow moments are none
    interval: 1m
    input_series:
      - {series: 'holdfast_disk_probe_seconds{instance="hangs",dir="/data"}', values: 0+60x10}
      - {series: 'holdfast_disk_hanging{instance="hangs",dir="/data"}', values: 0 1x9}
      - {series: 'holdfast_disk_probe_seconds{instance="demoted",dir="/data"}', values: 0.2x10}
      - {series: 'holdfast_broker_demoted{instance="demoted"}', values: 1x10}
      - {series: 'holdfast_disk_probe_seconds{instance="slow",dir="/data"}', values: 0.1x6 0.001 0.1x2}
      - {series: 'holdfast_broker_demoted{instance="slow"}', values: 0x10}
      - {series: 'holdfast_disk_hanging{instance="slow",dir="/data"}', values: 0x10}
      - {series: 'holdfast_disk_probe_seconds{instance="sound",dir="/data"}', values: 0.001x3 3 0.001x2 3 0.001x1}
    alert_rule_test:
      - eval_time: 1m
        alertname: HoldfastDiskHangs
        exp_alerts:
          - exp_labels: {instance: hangs, dir: /data, severity: critical}
            exp_annotations: {summary: "The disk of /data on hangs hangs: a write has taken 1m 0s"}
      - eval_time: 10m
        alertname: HoldfastBrokerDemoted
        exp_alerts:
          - exp_labels: {instance: demoted, dir: /data, severity: warning}
            exp_annotations: {summary: "demoted is demoted; a write to /data takes 200ms"}
      - eval_time: 10m
        alertname: HoldfastDiskSlow
        exp_alerts:
          - exp_labels: {instance: slow, dir: /data, severity: warning}
            exp_annotations: {summary: "A write to /data on slow takes 100ms, and producers wait for it"}

  - name: both ends tell of a broken link, and another link is broken for a moment
    interval: 1m
    input_series:
      - {series: 'holdfast_broker_link_broken{job="holdfast",instance="a",from="1",to="2",cause="no-connection"}', values: 1x5}
      - {series: 'holdfast_broker_link_broken{job="holdfast",instance="b",from="1",to="2",cause="no-connection"}', values: 1x5}
      - {series: 'holdfast_broker_link_broken{job="holdfast",instance="a",from="1",to="3",cause="no-connection"}', values: _ _ _ 1 stale}
    alert_rule_test:
      - eval_time: 4m
        alertname: HoldfastLinkBroken
        exp_alerts:
          - exp_labels: {job: holdfast, from: "1", to: "2", cause: no-connection, severity: warning}
            exp_annotations: {summary: "The link from broker 1 to broker 2 of holdfast is broken: no-connection"}

  - name: a cluster vanishes from discovery beside one that stays
    interval: 1m
    input_series:
      - {series: 'up{job="holdfast/stays",instance="a"}', values: 1x60}
      - {series: 'up{job="holdfast/goes",instance="a"}', values: 1 1 stale}
    alert_rule_test:
      - {eval_time: 1m, alertname: HoldfastClusterVanished}
      - eval_time: 60m
        alertname: HoldfastClusterVanished
        exp_alerts:
          - exp_labels: {job: holdfast/goes, severity: critical}
            exp_annotations: {summary: Prometheus finds no broker of holdfast/goes any more}

  - name: a pod that vanishes is a warning, unless it is back under another address or was decommissioned
    interval: 1m
    input_series:
      - {series: 'holdfast_cluster_members{job="holdfast",instance="a"}', values: 2x20 1x9}
      - {series: 'kafka_brokers{job="holdfast",instance="a"}', values: 1x30}
      - {series: 'up{job="holdfast",instance="a"}', values: 1x30}
      - {series: 'up{job="holdfast",instance="before"}', values: 1 stale}
      - {series: 'up{job="holdfast",instance="after"}', values: _x3 1x7 stale}
    alert_rule_test:
      - {eval_time: 9m, alertname: HoldfastBrokerVanished}
      - eval_time: 18m
        alertname: HoldfastBrokerVanished
        exp_alerts:
          - exp_labels: {job: holdfast, severity: warning}
            exp_annotations: {summary: Prometheus does not find 1 of the brokers and controllers of holdfast}
      - {eval_time: 22m, alertname: HoldfastBrokerVanished}

  - name: a job with the wrong name does not pass for a healthy cluster
    interval: 1m
    input_series:
      - {series: 'up{job="brokers",instance="a"}', values: 1x3}
    alert_rule_test:
      - eval_time: 2m
        alertname: HoldfastClusterDown
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "No broker answers Prometheus, so no other alert can fire"}

  - name: a transaction in doubt is one alert, however many leaders report it, and a short wait for markers is none
    interval: 1m
    input_series:
      - {series: 'holdfast_transactions_in_doubt{job="holdfast",instance="a"}', values: 0 1 1 0}
      - {series: 'holdfast_transactions_in_doubt{job="holdfast",instance="b"}', values: 0 2 2 0}
      - {series: 'holdfast_transactions_stuck{job="holdfast",instance="a"}', values: 0 1 1 0}
    alert_rule_test:
      - eval_time: 2m
        alertname: HoldfastTransactionInDoubt
        exp_alerts:
          - exp_labels: {job: holdfast, severity: critical}
            exp_annotations: {summary: "A transaction on holdfast blocks read_committed consumers until an operator ends it: see holdfast txn list"}
      - {eval_time: 2m, alertname: HoldfastTransactionStuck}
      - {eval_time: 3m, alertname: HoldfastTransactionInDoubt}

  - name: producer errors warn once until they are accepted, and only for users who may write
    interval: 1m
    input_series:
      - {series: 'holdfast_producer_dropped_records{job="holdfast",instance="a",kind="refused",topic="orders",user="User:shop",authorized="true"}', values: 2x5 stale}
      - {series: 'holdfast_producer_dropped_records{job="holdfast",instance="b",kind="refused",topic="orders",user="User:shop",authorized="true"}', values: 1x5 stale}
      - {series: 'holdfast_producer_dropped_records{job="holdfast",instance="a",kind="refused",topic="orders",user="User:guest",authorized="false"}', values: 9x10}
      - {series: 'holdfast_producer_dropped_records{job="holdfast",instance="a",kind="lost",topic="logs",user="User:shop",authorized="true"}', values: 1x5 stale}
      - {series: 'holdfast_producer_dropped_records{job="holdfast",instance="a",kind="refused",topic="",user="",authorized="true"}', values: 0x10}
    alert_rule_test:
      - eval_time: 3m
        alertname: HoldfastProducerDropsRecords
        exp_alerts:
          - exp_labels: {job: holdfast, kind: refused, topic: orders, user: "User:shop", severity: warning}
            exp_annotations: {summary: "A producer on holdfast has failed sends, which it may have repeated (refused): see holdfast producer list --errors"}
          - exp_labels: {job: holdfast, kind: lost, topic: logs, user: "User:shop", severity: warning}
            exp_annotations: {summary: "A producer on holdfast has dropped records (lost): see holdfast producer list --errors"}
      - {eval_time: 8m, alertname: HoldfastProducerDropsRecords}

  - name: missed records are quiet while the group is away, and one alert from its return until they are accepted
    interval: 1m
    input_series:
      - {series: 'holdfast_group_missed_unaccepted{job="holdfast",instance="a",consumergroup="billing",topic="orders"}', values: _ 9x20 stale}
      - {series: 'holdfast_group_missed_offsets_total{job="holdfast",instance="a"}', values: 0 9x28}
      - {series: 'holdfast_findings{job="holdfast",instance="a",code="missed-records",severity="warning",alert="HoldfastGroupMissedRecords"}', values: _x10 1x10 stale}
    alert_rule_test:
      - {eval_time: 5m, alertname: HoldfastGroupMissedRecords}
      - eval_time: 20m
        alertname: HoldfastGroupMissedRecords
        exp_alerts:
          - exp_labels: {job: holdfast, severity: warning}
            exp_annotations: {summary: "A consumer group on holdfast has missed records: see holdfast doctor"}
      - {eval_time: 25m, alertname: HoldfastGroupMissedRecords}

  - name: a deleted topic in use is one critical alert, which goes on while one broker restarts
    interval: 1m
    input_series:
      - {series: 'holdfast_findings{job="holdfast",instance="a",code="deleted-topic-in-use",severity="warning",alert="HoldfastDeletedTopicInUse"}', values: 1 stale}
      - {series: 'holdfast_findings{job="holdfast",instance="b",code="deleted-topic-in-use",severity="warning",alert="HoldfastDeletedTopicInUse"}', values: 1x3 stale}
    alert_rule_test:
      - eval_time: 2m
        alertname: HoldfastDeletedTopicInUse
        exp_alerts:
          - exp_labels: {job: holdfast, severity: critical}
            exp_annotations: {summary: "Clients of holdfast ask for a deleted topic, whose records will be purged: see holdfast cluster health"}
      - {eval_time: 5m, alertname: HoldfastDeletedTopicInUse}

  - name: a certificate with three of its seven days left is quiet, and one that the broker finds overdue is not
    interval: 1m
    input_series:
      - {series: 'holdfast_certificate_expiry_time_seconds{job="holdfast",instance="a",listener="SSL"}', values: 259200x10}
      - {series: 'holdfast_findings{job="holdfast",instance="a",code="certificate-expires",severity="warning",alert="HoldfastCertificateExpires"}', values: _x6 1x4}
    alert_rule_test:
      - {eval_time: 5m, alertname: HoldfastCertificateExpires}
      - eval_time: 7m
        alertname: HoldfastCertificateExpires
        exp_alerts:
          - exp_labels: {job: holdfast, instance: a, severity: warning}
            exp_annotations: {summary: "A certificate or CA on a has expired, or is overdue for renewal: see holdfast cluster health"}

  - name: an old transaction warns only near its own timeout
    interval: 1m
    input_series:
      - {series: 'holdfast_transaction_oldest_seconds{job="holdfast",instance="a"}', values: 0+60x60}
      - {series: 'holdfast_transactions_long{job="holdfast",instance="a"}', values: 0x47 1x12}
    alert_rule_test:
      - {eval_time: 30m, alertname: HoldfastTransactionLong}
      - eval_time: 50m
        alertname: HoldfastTransactionLong
        exp_alerts:
          - exp_labels: {job: holdfast, severity: warning}
            exp_annotations: {summary: "A transaction on holdfast has used most of its timeout, and blocks read_committed consumers: see holdfast txn list"}

  - name: lost audit events are one alert, which lasts as long as the log cannot be written
    interval: 1m
    input_series:
      - {series: 'holdfast_audit_lost_events_total{job="holdfast",instance="a"}', values: 0 3x40}
      - {series: 'holdfast_findings{job="holdfast",instance="a",code="audit-log-unwritable",severity="warning",alert="HoldfastAuditEventsLost"}', values: _ 1x20 stale}
    alert_rule_test:
      - eval_time: 2m
        alertname: HoldfastAuditEventsLost
        exp_alerts:
          - exp_labels: {job: holdfast, instance: a, severity: warning}
            exp_annotations: {summary: "a could not write events to its audit log"}
      - eval_time: 20m
        alertname: HoldfastAuditEventsLost
        exp_alerts:
          - exp_labels: {job: holdfast, instance: a, severity: warning}
            exp_annotations: {summary: "a could not write events to its audit log"}
      - {eval_time: 25m, alertname: HoldfastAuditEventsLost}

  - name: late compaction and many transactional ids warn when they last
    interval: 1m
    input_series:
      - {series: 'holdfast_findings{job="holdfast",instance="a",code="compaction-late",severity="warning",alert="HoldfastCompactionLate"}', values: 1x40}
      - {series: 'holdfast_findings{job="holdfast",instance="a",code="many-transactional-ids",severity="warning",alert="HoldfastTransactionalIDsRunOut"}', values: 1x40}
    alert_rule_test:
      - {eval_time: 5m, alertname: HoldfastCompactionLate}
      - {eval_time: 5m, alertname: HoldfastTransactionalIDsRunOut}
      - eval_time: 35m
        alertname: HoldfastCompactionLate
        exp_alerts:
          - exp_labels: {job: holdfast, instance: a, severity: warning}
            exp_annotations: {summary: "Partitions on a are growing, because compaction is late or has failed"}
      - eval_time: 35m
        alertname: HoldfastTransactionalIDsRunOut
        exp_alerts:
          - exp_labels: {job: holdfast, severity: warning}
            exp_annotations: {summary: "Transactional ids on holdfast near their memory limit: see holdfast cluster health"}

  - name: a rebalance storm warns for as long as the coordinator reports it
    interval: 1m
    input_series:
      - {series: 'holdfast_group_rebalance_storm{job="holdfast",instance="a",consumergroup="billing"}', values: _ 1x5 stale}
    alert_rule_test:
      - eval_time: 3m
        alertname: HoldfastRebalanceStorm
        exp_alerts:
          - exp_labels: {job: holdfast, consumergroup: billing, severity: warning}
            exp_annotations: {summary: "Consumer group billing keeps rebalancing while records wait: see holdfast group describe"}
      - {eval_time: 9m, alertname: HoldfastRebalanceStorm}

  - name: records that a queue gives up or lets expire warn for half an hour, and old counts at a new coordinator do not
    interval: 1m
    input_series:
      - {series: 'holdfast_queue_given_up_total{job="holdfast",instance="a",consumergroup="workers",topic="jobs"}', values: 3x9 stale}
      - {series: 'holdfast_queue_given_up_total{job="holdfast",instance="b",consumergroup="workers",topic="jobs"}', values: _x10 3x9 4x40}
      - {series: 'holdfast_queue_expired_total{job="holdfast",instance="a",consumergroup="workers",topic="jobs"}', values: 7x9 stale}
      - {series: 'holdfast_queue_expired_total{job="holdfast",instance="b",consumergroup="workers",topic="jobs"}', values: _x10 9x50}
    alert_rule_test:
      - {eval_time: 15m, alertname: HoldfastQueueGivesUp}
      - eval_time: 25m
        alertname: HoldfastQueueGivesUp
        exp_alerts:
          - exp_labels: {job: holdfast, consumergroup: workers, topic: jobs, severity: warning}
            exp_annotations: {summary: "Share group workers has dropped failed records of jobs: it needs a dead letter topic"}
      - {eval_time: 55m, alertname: HoldfastQueueGivesUp}
      - {eval_time: 5m, alertname: HoldfastQueueExpires}
      - eval_time: 15m
        alertname: HoldfastQueueExpires
        exp_alerts:
          - exp_labels: {job: holdfast, consumergroup: workers, topic: jobs, severity: warning}
            exp_annotations: {summary: "Records of jobs were deleted before share group workers finished them. If holdfast_queue_upper_bound is 1, the deleted offsets may have held no jobs, such as transaction markers"}
      - {eval_time: 45m, alertname: HoldfastQueueExpires}

  - name: new dead letters warn for half an hour, and old counts at a new coordinator do not
    interval: 1m
    input_series:
      - {series: 'holdfast_queue_dead_letters_total{job="holdfast",instance="a",consumergroup="workers",topic="jobs"}', values: 3x9 stale}
      - {series: 'holdfast_queue_dead_letters_total{job="holdfast",instance="b",consumergroup="workers",topic="jobs"}', values: _x10 3x9 4x40}
    alert_rule_test:
      - {eval_time: 15m, alertname: HoldfastQueueDeadLetters}
      - eval_time: 25m
        alertname: HoldfastQueueDeadLetters
        exp_alerts:
          - exp_labels: {job: holdfast, consumergroup: workers, topic: jobs, severity: warning}
            exp_annotations: {summary: "Share group workers has new dead letters from jobs: resend them before they expire"}
      - {eval_time: 55m, alertname: HoldfastQueueDeadLetters}

  - name: locks that keep expiring warn, and a worker that hangs once does not
    interval: 1m
    input_series:
      - {series: 'holdfast_queue_expired_locks_total{job="holdfast",instance="a",consumergroup="slow",topic="jobs"}', values: 0+1x40 40x20}
      - {series: 'holdfast_queue_expired_locks_total{job="holdfast",instance="a",consumergroup="once",topic="jobs"}', values: 0 500x60}
    alert_rule_test:
      - {eval_time: 20m, alertname: HoldfastQueueLocksExpire}
      - eval_time: 35m
        alertname: HoldfastQueueLocksExpire
        exp_alerts:
          - exp_labels: {job: holdfast, consumergroup: slow, topic: jobs, severity: warning}
            exp_annotations: {summary: "Locks of share group slow keep expiring in jobs, so its jobs run again"}
      - {eval_time: 55m, alertname: HoldfastQueueLocksExpire}

  - name: a waiting job and a stuck queue warn when they last, and old event times or a group without workers do not
    interval: 1m
    input_series:
      - {series: 'holdfast_queue_oldest_age_seconds{job="holdfast",instance="a",consumergroup="workers",topic="jobs"}', values: 3000+60x30 0x5}
      - {series: 'holdfast_queue_oldest_age_seconds{job="holdfast",instance="a",consumergroup="replay",topic="events"}', values: 90000x35}
      - {series: 'holdfast_queue_oldest_age_seconds{job="holdfast",instance="a",consumergroup="nightly",topic="jobs"}', values: 3000+60x35}
      - {series: 'kafka_consumergroup_members{job="holdfast",instance="a",consumergroup="workers"}', values: 2x35}
      - {series: 'kafka_consumergroup_members{job="holdfast",instance="a",consumergroup="replay"}', values: 2x35}
      - {series: 'kafka_consumergroup_members{job="holdfast",instance="a",consumergroup="nightly"}', values: 0x35}
      - {series: 'holdfast_queue_stuck_partitions{job="holdfast",instance="a",consumergroup="workers",topic="jobs"}', values: 0 1 1 0x6 2x10 0x15}
      - {series: 'holdfast_queue_unknown_partitions{job="holdfast",instance="a",consumergroup="workers",topic="jobs"}', values: 0x24 1x11}
    alert_rule_test:
      - {eval_time: 15m, alertname: HoldfastQueueOld}
      - eval_time: 25m
        alertname: HoldfastQueueOld
        exp_alerts:
          - exp_labels: {job: holdfast, consumergroup: workers, topic: jobs, severity: warning}
            exp_annotations: {summary: "Share group workers has not finished a record of jobs that is over an hour old"}
      - {eval_time: 33m, alertname: HoldfastQueueOld}
      - {eval_time: 2m, alertname: HoldfastQueueStuck}
      - eval_time: 18m
        alertname: HoldfastQueueStuck
        exp_alerts:
          - exp_labels: {job: holdfast, consumergroup: workers, topic: jobs, severity: warning}
            exp_annotations: {summary: "Share group workers is stuck in jobs: see holdfast group describe"}
      - {eval_time: 23m, alertname: HoldfastQueueStuck}
      - {eval_time: 33m, alertname: HoldfastQueueStuck}

  - name: a topic that waits for a group warns after an hour, and is critical when it refuses writes
    interval: 1m
    input_series:
      - {series: 'holdfast_unread_kept_bytes{job="holdfast",instance="a",consumergroup="billing",topic="orders"}', values: 1000x70}
      - {series: 'holdfast_unread_refusing_partitions{job="holdfast",instance="a"}', values: 0x64 2x5}
    alert_rule_test:
      - {eval_time: 30m, alertname: HoldfastRetentionWaits}
      - eval_time: 62m
        alertname: HoldfastRetentionWaits
        exp_alerts:
          - exp_labels: {job: holdfast, topic: orders, consumergroup: billing, severity: warning}
            exp_annotations: {summary: Topic orders keeps records past its retention for group billing}
      - {eval_time: 62m, alertname: HoldfastUnreadRefusesWrites}
      - eval_time: 68m
        alertname: HoldfastUnreadRefusesWrites
        exp_alerts:
          - exp_labels: {job: holdfast, severity: critical}
            exp_annotations: {summary: "A topic on holdfast refuses writes, because it keeps unread records for a group on a nearly full disk: see holdfast cluster health"}

  - name: many connections warn before new ones are refused
    interval: 1m
    input_series:
      - {series: 'holdfast_findings{job="holdfast",instance="a",code="many-connections",severity="warning",alert="HoldfastManyConnections"}', values: _x16 1x15}
    alert_rule_test:
      - {eval_time: 20m, alertname: HoldfastManyConnections}
      - eval_time: 28m
        alertname: HoldfastManyConnections
        exp_alerts:
          - exp_labels: {job: holdfast, instance: a, severity: warning}
            exp_annotations: {summary: "a is at or near a limit of connections: see holdfast cluster connections"}

  - name: many producers warn before new ones wait
    interval: 1m
    input_series:
      - {series: 'holdfast_findings{job="holdfast",instance="a",code="producer-memory",severity="warning",alert="HoldfastManyProducers"}', values: _x16 1x15}
    alert_rule_test:
      - {eval_time: 20m, alertname: HoldfastManyProducers}
      - eval_time: 28m
        alertname: HoldfastManyProducers
        exp_alerts:
          - exp_labels: {job: holdfast, instance: a, severity: warning}
            exp_annotations: {summary: "Producer state uses more than half of producer.state.max.bytes on a: see holdfast cluster health"}

  - name: a link is quiet through a restart of its source, and has one alert for each thing that lasts
    interval: 1m
    input_series:
      - {series: 'holdfast_cluster_findings{job="holdfast",instance="a",code="mirror-paused",alert="HoldfastMirrorPaused",link="old"}', values: _ 1 1 stale _x6 1x10}
      - {series: 'holdfast_mirror_partitions{job="holdfast",instance="b",link="old",state="diverged"}', values: 0x9 1x10}
      - {series: 'holdfast_cluster_findings{job="holdfast",instance="a",code="standby-behind",alert="HoldfastStandbyBehind",link="old"}', values: _x14 1x6}
      - {series: 'holdfast_cluster_findings{job="holdfast",instance="a",code="mirror-left-out",alert="HoldfastMirrorLeftOut",link="old"}', values: _ 1 stale _x7 1x10}
      - {series: 'holdfast_cluster_findings{job="holdfast",instance="a",code="late-writes",alert="HoldfastMirrorLateWrites",link="old"}', values: _x10 1x10}
    alert_rule_test:
      - {eval_time: 2m, alertname: HoldfastMirrorDiverged}
      - eval_time: 18m
        alertname: HoldfastMirrorDiverged
        exp_alerts:
          - exp_labels: {job: holdfast, link: old, severity: critical}
            exp_annotations: {summary: "The source of link old of holdfast has lost records that were copied: see holdfast cluster health"}
      - {eval_time: 2m, alertname: HoldfastMirrorLateWrites}
      - eval_time: 18m
        alertname: HoldfastMirrorLateWrites
        exp_alerts:
          - exp_labels: {job: holdfast, link: old, severity: critical}
            exp_annotations: {summary: "The source of link old of holdfast was written to after the mirror was promoted: see holdfast cluster health"}
      - {eval_time: 2m, alertname: HoldfastStandbyBehind}
      - eval_time: 18m
        alertname: HoldfastStandbyBehind
        exp_alerts:
          - exp_labels: {job: holdfast, link: old, severity: warning}
            exp_annotations: {summary: "The replication lag (RPO) of link old of holdfast is too high: see holdfast mirror status"}
      - {eval_time: 2m, alertname: HoldfastMirrorPaused}
      - eval_time: 18m
        alertname: HoldfastMirrorPaused
        exp_alerts:
          - exp_labels: {job: holdfast, link: old, severity: warning}
            exp_annotations: {summary: "Link old of holdfast does not copy some partitions: see holdfast mirror status"}
      - {eval_time: 2m, alertname: HoldfastMirrorLeftOut}
      - eval_time: 18m
        alertname: HoldfastMirrorLeftOut
        exp_alerts:
          - exp_labels: {job: holdfast, link: old, severity: warning}
            exp_annotations: {summary: "Link old of holdfast cannot mirror some topics or groups: see holdfast mirror status"}

  - name: a backup is quiet through one point that fails, and has one alert for each thing that lasts
    interval: 1m
    input_series:
      - {series: 'holdfast_cluster_findings{job="holdfast",instance="a",code="backup-stale",alert="HoldfastBackupStale"}', values: _x46 1x14}
      - {series: 'holdfast_archive_store_failing_seconds{job="holdfast",instance="a"}', values: 0 60 120 0x30 60+60x30}
      - {series: 'holdfast_cluster_findings{job="holdfast",instance="a",code="backup-unverified",alert="HoldfastBackupUnsound"}', values: _x62 1x64 stale}
      - {series: 'holdfast_cluster_findings{job="holdfast",instance="a",code="backup-damaged",alert="HoldfastBackupDamaged"}', values: _x11 1x78 stale}
    alert_rule_test:
      - {eval_time: 100m, alertname: HoldfastBackupUnsound}
      - eval_time: 125m
        alertname: HoldfastBackupUnsound
        exp_alerts:
          - exp_labels: {job: holdfast, severity: warning}
            exp_annotations: {summary: "The newest verified restore point of holdfast is too old: see holdfast archive status"}
      - {eval_time: 129m, alertname: HoldfastBackupUnsound}
      - {eval_time: 5m, alertname: HoldfastBackupDamaged}
      - eval_time: 80m
        alertname: HoldfastBackupDamaged
        exp_alerts:
          - exp_labels: {job: holdfast, severity: warning}
            exp_annotations: {summary: "The backup storage of holdfast has damaged objects: see holdfast archive list"}
      - {eval_time: 95m, alertname: HoldfastBackupDamaged}
      - {eval_time: 31m, alertname: HoldfastBackupStale}
      - eval_time: 50m
        alertname: HoldfastBackupStale
        exp_alerts:
          - exp_labels: {job: holdfast, severity: warning}
            exp_annotations: {summary: "The newest complete restore point of holdfast is too old: see holdfast archive status"}
      - {eval_time: 2m, alertname: HoldfastBackupStoreFails}
      - eval_time: 50m
        alertname: HoldfastBackupStoreFails
        exp_alerts:
          - exp_labels: {job: holdfast, instance: a, severity: warning}
            exp_annotations: {summary: "a cannot use the backup storage: see holdfast archive check"}

  - interval: 1m
    input_series:
      - {series: 'holdfast_tier_stuck_partitions{job="holdfast",instance="a"}', values: 0x10 2x20}
      - {series: 'holdfast_tier_unreadable_partitions{job="holdfast",instance="a"}', values: 0x10 1x20}
      - {series: 'holdfast_cluster_findings{job="holdfast",instance="a",code="tier-near-limit",alert="HoldfastTieredPartitionLarge"}', values: _x11 1x20}
    alert_rule_test:
      - {eval_time: 13m, alertname: HoldfastEvictionStuck}
      - eval_time: 20m
        alertname: HoldfastEvictionStuck
        exp_alerts:
          - exp_labels: {job: holdfast, instance: a, severity: warning}
            exp_annotations: {summary: "Tiered partitions on a do not evict, so the disks fill: see holdfast cluster health"}
      - {eval_time: 13m, alertname: HoldfastEvictedReadsFail}
      - eval_time: 20m
        alertname: HoldfastEvictedReadsFail
        exp_alerts:
          - exp_labels: {job: holdfast, instance: a, severity: warning}
            exp_annotations: {summary: "a cannot serve evicted records: see holdfast cluster health"}
      - {eval_time: 13m, alertname: HoldfastTieredPartitionLarge}
      - eval_time: 20m
        alertname: HoldfastTieredPartitionLarge
        exp_alerts:
          - exp_labels: {job: holdfast, severity: warning}
            exp_annotations: {summary: "A tiered partition of holdfast nears its size limit: see holdfast cluster health"}

  - interval: 1m
    input_series:
      - {series: 'holdfast_findings{job="holdfast",instance="a",code="invalid-setting",severity="problem",alert="HoldfastFinding"}', values: 1x20}
      - {series: 'holdfast_findings{job="holdfast",instance="b",code="invalid-setting",severity="problem",alert="HoldfastFinding"}', values: 1x20}
      - {series: 'holdfast_findings{job="holdfast",instance="a",code="disk-full",severity="not ready",alert="HoldfastDiskFull"}', values: 1x20}
    alert_rule_test:
      - {eval_time: 5m, alertname: HoldfastFinding}
      - eval_time: 15m
        alertname: HoldfastFinding
        exp_alerts:
          - exp_labels: {job: holdfast, code: invalid-setting, severity: warning}
            exp_annotations: {summary: "A broker of holdfast reports invalid-setting: see holdfast cluster health"}

  - name: a finding fires without a break through a change of the controller, and ends when the new one does not find it
    interval: 1m
    input_series:
      - {series: 'up{job="holdfast",instance="a"}', values: 1x40}
      - {series: 'holdfast_cluster_findings_rounds{job="holdfast",instance="a"}', values: 1+1x14 stale}
      - {series: 'holdfast_cluster_findings_rounds{job="holdfast",instance="b"}', values: 0x19 1+1x20}
      - {series: 'holdfast_cluster_findings{job="holdfast",instance="a",code="backup-not-begun",alert="HoldfastFinding"}', values: 1x14 stale}
      - {series: 'holdfast_cluster_findings{job="holdfast",instance="b",code="backup-not-begun",alert="HoldfastFinding"}', values: _x22 1x7 stale}
      - {series: 'holdfast_cluster_findings{job="holdfast",instance="a",code="restore-stopped",alert="HoldfastFinding"}', values: 1x14 stale}
      - {series: 'holdfast_cluster_findings{job="holdfast",instance="a",code="access-settings-differ",alert="HoldfastFinding"}', values: 1x14 stale}
      - {series: 'holdfast_cluster_findings{job="holdfast",instance="a",code="stale-dns",alert="HoldfastFinding"}', values: 1x14 stale}
      - {series: 'holdfast_cluster_findings{job="holdfast",instance="b",code="stale-dns",alert="HoldfastFinding"}', values: _x20 1x9 stale}
    promql_expr_test:
      - eval_time: 40m
        expr: sum by (code) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        exp_samples:
          - {labels: '{code="backup-not-begun"}', value: 20}
          - {labels: '{code="restore-stopped"}', value: 13}
          - {labels: '{code="access-settings-differ"}', value: 10}
          - {labels: '{code="stale-dns"}', value: 20}

  - name: findings that are stale or not scraped are unknown, unless the controller is of 0.8.0
    interval: 1m
    input_series:
      - {series: 'up{job="holdfast-stale",instance="a"}', values: 1x20}
      - {series: 'holdfast_cluster_findings_rounds{job="holdfast-stale",instance="a"}', values: 0x20}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="holdfast-stale",instance="a"}', values: 1x20}
      - {series: 'up{job="holdfast-old",instance="a"}', values: 1x20}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="holdfast-old",instance="a"}', values: 1x20}
      - {series: 'up{job="holdfast-old",instance="b"}', values: 1x20}
      - {series: 'holdfast_cluster_findings_rounds{job="holdfast-old",instance="b"}', values: 0x20}
      - {series: 'up{job="holdfast",instance="a"}', values: 1x20}
      - {series: 'holdfast_cluster_findings_rounds{job="holdfast",instance="a"}', values: 1+1x20}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="holdfast",instance="a"}', values: 1x20}
    alert_rule_test:
      - {eval_time: 5m, alertname: HoldfastFindingsUnknown}
      - eval_time: 15m
        alertname: HoldfastFindingsUnknown
        exp_alerts:
          - exp_labels: {job: holdfast-stale, severity: warning}
            exp_annotations: {summary: "The controller of holdfast-stale exports no current findings: see holdfast cluster health"}

  - name: a controller that only Prometheus cannot reach is still a controller, but a broker that starts knows none
    interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="holdfast",instance="a"}', values: 0x20}
      - {series: 'kafka_server_raftmetrics_current_leader{job="holdfast",instance="a"}', values: 2x9 -1x10}
      - {series: 'holdfast_ready{job="holdfast",instance="a"}', values: 1x20}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="holdfast",instance="starts"}', values: 0x20}
      - {series: 'kafka_server_raftmetrics_current_leader{job="holdfast",instance="starts"}', values: 0x20}
      - {series: 'holdfast_ready{job="holdfast",instance="starts"}', values: 0x20}
    alert_rule_test:
      - {eval_time: 9m, alertname: HoldfastNoController}
      - eval_time: 12m
        alertname: HoldfastNoController
        exp_alerts:
          - exp_labels: {job: holdfast, severity: critical}
            exp_annotations: {summary: holdfast has no active controller}

  - name: a store that fails only for the controller's restore points
    interval: 1m
    input_series:
      - {series: 'holdfast_cluster_findings{job="holdfast",instance="a",code="backup-store-fails",alert="HoldfastBackupStoreFails"}', values: 1x20}
      - {series: 'holdfast_archive_store_failing_seconds{job="holdfast",instance="a"}', values: 0x20}
    alert_rule_test:
      - eval_time: 15m
        alertname: HoldfastBackupStoreFails
        exp_alerts:
          - exp_labels: {job: holdfast, severity: warning}
            exp_annotations: {summary: "The controller cannot use the backup storage: see holdfast archive check"}
