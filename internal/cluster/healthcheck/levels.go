package healthcheck

import "holdfast/internal/cluster/meta"

// LevelFeatures describes, for operators, the features that a metadata feature level enables. It returns nil for a
// level that this version does not know.
func LevelFeatures(level int) []string {
	switch level {
	case 2:
		return []string{"a cluster can have more than one broker"}
	case 3:
		return []string{"a member can be only a broker, or only a controller (process.roles)"}
	case 4:
		return []string{
			"idempotent producers go on writing to a topic that is deleted and created again",
			"topics with durability=page-cache elect a leader by themselves after all brokers were killed",
			"`holdfast topic recover` can go on without records that no replica has",
		}
	case 5:
		return []string{"users, ACLs and security.mode"}
	case 6:
		return []string{"closed segments of a log can be replaced"}
	case 7:
		return []string{"quotas"}
	case 8:
		return []string{"topics with cleanup.policy=compact are compacted: they lose all but the newest record of each key"}
	case 9:
		return []string{
			"all brokers delete by one policy, which the metadata holds",
			"losses and destructive changes are recorded: `holdfast loss list`",
			"ACLs for networks, and an empty cleanup.policy",
		}
	case 10:
		return []string{
			"transactions, and so exactly-once in Kafka Streams, Flink and Connect: `holdfast txn list`",
			"consumer groups with group.protocol=consumer (KIP-848), and settings of single groups",
		}
	case 11:
		return []string{
			"`holdfast cluster balance` and `holdfast cluster drain`",
			"the replicas of a dead broker can be replaced: `holdfast cluster config set broker.replace.after.ms=30m` switches it on",
		}
	case 12:
		return []string{"deleted topics can be kept and undeleted: `holdfast cluster config set topic.delete.retention.ms=1d` " +
			"switches it on"}
	case 13:
		return []string{"a broker with a slow disk or link is demoted, so that writes do not wait for it (slow.broker.ms)"}
	case 14:
		return []string{
			"the loss ledger names records that a follower has set aside",
			"a recovery from a replica that has every record puts no transaction in doubt",
		}
	}
	return featuresFromLevel15(level)
}

func featuresFromLevel15(level int) []string {
	switch level {
	case 15:
		return []string{
			"retention can wait for consumer groups (retention.groups)",
			"`holdfast group describe` shows what a group has missed",
		}
	case 16:
		return []string{"mirrors of another cluster's topics, for a migration or as a standby: `holdfast mirror`"}
	case 17:
		return []string{"continuous backups, and restores to a point in time: `holdfast archive`"}
	case 18:
		return []string{"share groups (KIP-932), which make a topic a queue of jobs, and their dead letter topics"}
	case 19:
		return []string{
			"after a recovery, groups go back to where the log was cut, and get a gap for records that were given up",
			"a running group's offsets in a topic that it has left expire",
			"a leader that reaches too few replicas is replaced, and a broker that most others cannot reach is demoted",
		}
	case 20:
		return []string{"backups are read back and scrubbed, damaged objects are replaced, and the newest verified restore point " +
			"never expires",
			"a restore takes a throttle, and one under another name gives groups offsets only with --group-offsets"}
	case 21:
		return []string{"what a mirror has lost is stored, and it keeps records that it could not check: `holdfast mirror losses`",
			"a standby stores which topics and groups its replication lag (RPO) does not hold for, and since when",
			"a standby takes --exclude, and a fail-over can skip offsets in some topics only",
			"promoted topics can go back to their source: `holdfast mirror move-back`"}
	case 22:
		return []string{"share groups can pause between attempts (share.retry.backoff.ms), and count expired locks and redeliveries",
			"a group that stays stopped through a recovery and a later power cut goes back to where the log was cut"}
	case 23:
		return []string{"a cluster may have a million partitions"}
	case 24:
		return []string{"the brokers have a schema registry"}
	case 25:
		return []string{
			"consumer groups begin at the start of a partition that is added to their topic",
			"the cluster can refuse topics with too few replicas or weak durability (topic.floor.*)",
			"an ACL can name a subject of the schema registry: `holdfast acl create --subject`",
		}
	case 26:
		return []string{"topics can keep their old records in the backup store only (remote.storage.enable)"}
	case 27:
		return []string{"the cluster can balance its load continuously", "a topic can name the racks of its leaders (leader.racks)"}
	case 28:
		return []string{"ACLs for the groups in a token, such as Group:payments, take effect"}
	case 29:
		return []string{"the retry of a deleted or compacted batch is recognised also after a restart, and by a new replica"}
	case 30:
		return []string{"brokers refuse to encrypt their connections with anything but TLS 1.3"}
	case 31:
		return []string{"a retention setting that a tool removes from a topic stays in force for topic.delete.retention.ms"}
	case 32:
		return []string{"a topic can refuse records without a registered schema id"}
	case 33:
		return []string{"a promotion keeps the source's deletion.paused",
			"a failover drops a validation of schema ids that lacks its subjects, and notices topics that it has missed",
			"a decommissioned broker that keeps the files of removed replicas is not removed when it stops"}
	case 34:
		return []string{"deleted topics that never had a record are purged first, and their entries leave the loss ledger first"}
	}
	return nil
}

// EnablesCompaction reports whether raising the feature level from `from` to `to` turns on log compaction.
func EnablesCompaction(from, to int) bool {
	return from < int(meta.LevelCompaction) && int(meta.LevelCompaction) <= to
}
