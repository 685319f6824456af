package config

// Texts that several rows share.
const (
	flushedAnyway = "every append is part of the next flush round; nothing is acknowledged before it is durable"
	notTiered     = "tiered topics use the store of archive.url, and the archive.* settings apply"
	batchBounded  = "a batch may decompress to 64 MiB or 8 times max.message.bytes, whichever is more"
	maxLong       = "9223372036854775807"
)

// one names broker settings in the topic setting's own unit.
func one(names ...string) []Synonym {
	list := make([]Synonym, 0, len(names))
	for _, n := range names {
		list = append(list, Synonym{Name: n, Unit: 1})
	}
	return list
}

// topicTable is every setting of a topic: those of Apache Kafka's TopicConfig,
// the two throttles, and ours.
var topicTable = []Key{
	{Name: "acks.policy", Type: String, Default: "upgrade", Rule: oneOf("upgrade", "warn", "allow", "reject"), Importance: High,
		Broker: one("acks.policy"), Travel: compared.affecting("topics without a value of their own"),
		Doc: "What acks=0 and acks=1 mean: upgrade treats acks=1 as acks=all, allow does what Kafka does, warn does the same and logs it, reject refuses both."},
	{Name: ArchiveEnableKey, Type: Bool, Default: "true", Importance: Medium, Travel: compared,
		Doc: "Whether the topic is backed up, in a cluster that has an archive."},
	{Name: BalanceExcludeKey, Type: Bool, Default: "false", Importance: Low, Travel: compared,
		Doc: "Whether continuous balancing leaves the topic's replicas and leaders where they are. A balance that an operator starts, " +
			"a drain and the replacement of a dead broker still move them."},
	{Name: "cleanup.policy", Type: List, Default: "delete", Rule: someOf("delete", "compact"), Importance: Medium,
		Broker: one("log.cleanup.policy"), Travel: copied.orElse("").affecting(newTopics),
		Doc: "Whether old segments are deleted by retention, compacted by key, or both. Empty keeps everything."},
	{Name: "compression.gzip.level", Type: Int, Default: "-1", Rule: Rule{Text: "-1 or from 1 to 9", Check: gzipLevel},
		Broker: one("compression.gzip.level"), Travel: compared,
		Doc: "The gzip level if compression.type is gzip; -1 means the codec's default."},
	{Name: "compression.lz4.level", Type: Int, Default: "9", Rule: between(1, 17), Broker: one("compression.lz4.level"), Travel: compared,
		Doc: "The lz4 level if compression.type is lz4."},
	{Name: "compression.type", Type: String, Default: "producer", Rule: oneOf("producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"),
		Importance: Medium, Broker: one("compression.type"), Travel: copied.affecting(newTopics),
		Doc: "How batches are stored: producer keeps them as sent; with any other value the broker recompresses them."},
	{Name: "compression.zstd.level", Type: Int, Default: "3", Rule: between(-131072, 22), Broker: one("compression.zstd.level"),
		Travel: compared,
		Doc:    "The zstd level if compression.type is zstd."},
	{Name: "delete.retention.ms", Type: Long, Default: "86400000", Rule: atLeast(0), Importance: Medium,
		Travel: copied.orElse(maxLong).affecting("tombstones in new topics"),
		Broker: one("log.cleaner.delete.retention.ms"),
		Doc:    "How long a compacted topic keeps the tombstone of a deleted key."},
	{Name: "durability", Type: String, Default: "fsync", Rule: oneOf("fsync", "page-cache"), Importance: High, Broker: one("durability"),
		Travel: compared,
		Doc: "With fsync, a record is acknowledged once it is on stable storage; with page-cache, once the operating system has " +
			"it, so that a power cut can lose acknowledged records."},
	{Name: DeadLettersKey, Type: Bool, Default: "false", Importance: Medium, Travel: compared,
		Doc: "Whether share groups may write their dead letters to the topic."},
	{Name: "file.delete.delay.ms", Type: Long, Default: "60000", Rule: atLeast(0), Broker: one("log.segment.delete.delay.ms"),
		Travel: compared,
		Doc:    "How long the files of a deleted segment stay on disk."},
	{Name: "flush.messages", Type: Long, Default: "1", Rule: atLeast(1), Broker: one("log.flush.interval.messages"), Ignored: flushedAnyway,
		Travel: local,
		Doc:    "Kafka's number of records between two flushes. To not wait for the disk, use durability=page-cache."},
	{Name: "flush.ms", Type: Long, Default: "0", Rule: atLeast(0), Broker: one("log.flush.interval.ms"), Ignored: flushedAnyway,
		Travel: local,
		Doc:    "Kafka's time between two flushes. To not wait for the disk, use durability=page-cache."},
	{Name: "follower.replication.throttled.replicas", Type: List, Rule: throttled(), Travel: local,
		Doc: "PARTITION:BROKER,... or *: replicas whose copying is limited by follower.replication.throttled.rate of their broker while they are not in sync."},
	{Name: "index.interval.bytes", Type: Int, Default: "4096", Rule: atLeast(0), Broker: one("log.index.interval.bytes"), Travel: compared,
		Doc: "About how many bytes of log there are between two index entries."},
	{Name: "leader.replication.throttled.replicas", Type: List, Rule: throttled(), Travel: local,
		Doc: "PARTITION:BROKER,... or *: leaders whose sending to replicas that are not in sync is limited by leader.replication.throttled.rate of their broker."},
	{Name: LeaderRacksKey, Type: List, Rule: rackNames(), Importance: Low, Travel: compared,
		Doc: "The racks (broker.rack) in which the topic's leaders should be. This is a preference: if no replica in these racks can " +
			"lead, another in-sync replica does."},
	{Name: "local.retention.bytes", Type: Long, Default: "-2", Rule: atLeast(-2), Importance: Medium, Travel: compared,
		Broker: one("log.local.retention.bytes"),
		Doc:    "The size of a tiered partition on a disk above which its oldest segments are evicted; -2 follows retention.bytes."},
	{Name: "local.retention.ms", Type: Long, Default: "-2", Rule: atLeast(-2), Importance: Medium, Broker: one("log.local.retention.ms"),
		Travel: compared,
		Doc:    "How long the records of a tiered topic stay on the brokers' disks; -2 follows retention.ms."},
	{Name: "max.compaction.lag.ms", Type: Long, Default: maxLong, Rule: atLeast(1), Importance: Medium,
		Travel: copied.orElse(maxLong).affecting("new compacted topics"),
		Broker: one("log.cleaner.max.compaction.lag.ms"),
		Doc:    "The longest time before a record is compacted."},
	{Name: "max.decompressed.message.bytes", Type: Int, Default: "2147483639", Rule: between(1, 2147483639), Ignored: batchBounded,
		Travel: compared,
		Doc:    "Kafka's limit for a record after decompression."},
	{Name: "max.message.bytes", Type: Int, Default: "1048588", Rule: atLeast(0), Most: maxBatch, Importance: Medium,
		Travel: copied.affecting(newTopics),
		Broker: one("message.max.bytes"), Doc: "The largest record batch that is accepted, in bytes, after compression."},
	{Name: "message.downconversion.enable", Type: Bool, Default: "true", Deprecated: true, Broker: one("log.message.downconversion.enable"),
		Ignored: "only record format 2 is supported", Travel: compared,
		Doc: "Kafka's conversion for clients older than 0.11."},
	{Name: "message.format.version", Type: String, NoDefault: true, Deprecated: true, Broker: one("log.message.format.version"),
		Ignored: "only record format 2 is supported", Travel: local,
		Doc: "Kafka's choice of the record format."},
	{Name: "message.timestamp.after.max.ms", Type: Long, Default: "3600000", Rule: atLeast(0), Importance: Medium,
		Broker: one("log.message.timestamp.after.max.ms"), Travel: copied.orElse(maxLong).affecting(newTopics).unlessHigher(),
		Doc: "How far a producer's timestamp may be ahead of the broker's clock."},
	{Name: "message.timestamp.before.max.ms", Type: Long, Default: maxLong, Rule: atLeast(0), Importance: Medium,
		Broker: one("log.message.timestamp.before.max.ms"), Travel: copied.orElse(maxLong).affecting(newTopics).unlessHigher(),
		Doc: "How far a producer's timestamp may be behind the broker's clock."},
	{Name: "message.timestamp.difference.max.ms", Type: Long, Default: maxLong, Rule: atLeast(0), Deprecated: true,
		Broker:  one("log.message.timestamp.difference.max.ms"),
		Ignored: "message.timestamp.before.max.ms and message.timestamp.after.max.ms replace it", Travel: compared,
		Doc: "Kafka's old limit for a producer's timestamp."},
	{Name: "message.timestamp.type", Type: String, Default: "CreateTime", Rule: oneOf("CreateTime", "LogAppendTime"), Importance: Medium,
		Broker: one("log.message.timestamp.type"), Travel: copied.affecting(newTopics),
		Doc: "Whether a record keeps the producer's timestamp or gets the broker's when it is appended."},
	{Name: "min.cleanable.dirty.ratio", Type: Double, Default: "0.5", Rule: ratio(), Importance: Medium,
		Travel: copied.affecting("new compacted topics"),
		Broker: one("log.cleaner.min.cleanable.ratio"),
		Doc:    "The uncompacted share of a log at which it is compacted."},
	{Name: "min.compaction.lag.ms", Type: Long, Default: "0", Rule: atLeast(0), Importance: Medium,
		Travel: copied.orElse(maxLong).affecting("new compacted topics"),
		Broker: one("log.cleaner.min.compaction.lag.ms"),
		Doc:    "The shortest time before a record is compacted."},
	{Name: "min.insync.replicas", Type: Int, Derived: "replication factor / 2 + 1", Rule: atLeast(1), Importance: High,
		Broker: one("min.insync.replicas"), Travel: compared.affecting("topics without a value of their own").unlessHigher(),
		Doc: "How many in-sync replicas a write needs. A value set on a topic applies as it is; the broker's default is limited to " +
			"the topic's number of replicas."},
	{Name: "preallocate", Type: Bool, Default: "false", Importance: Medium, Broker: one("log.preallocate"), Travel: compared,
		Doc: "Has no effect, because a segment reserves disk space as it grows."},
	{Name: "remote.copy.lag.bytes", Type: Long, Default: "-1", Rule: atLeast(-1), Ignored: notTiered, Travel: compared,
		Doc: "Kafka's number of newer bytes that an upload waits for."},
	{Name: "remote.copy.lag.ms", Type: Long, Default: "0", Rule: atLeast(-1), Ignored: notTiered, Travel: compared,
		Doc: "Kafka's delay before an upload."},
	{Name: "remote.log.copy.disable", Type: Bool, Default: "false", Travel: compared,
		Doc: "Whether a tiered topic stops evicting records. Backups continue, and evicted records stay readable."},
	{Name: "remote.log.delete.on.disable", Type: Bool, Default: "false", Travel: compared,
		Doc: "Whether remote.storage.enable=false deletes the evicted records. Otherwise they stay readable until retention deletes them."},
	{Name: "remote.storage.enable", Type: Bool, Default: "false", Importance: Medium, Travel: compared,
		Doc: "Whether old records may leave the brokers' disks and be read from the store of archive.url."},
	{Name: "retention.bytes", Type: Long, Default: "-1", Least: least(-1), Importance: Medium, Broker: one("log.retention.bytes"),
		Travel: copied.orElse("-1").affecting(newTopics),
		Doc:    "The size of a partition above which its oldest segments are deleted; -1 means no limit."},
	{Name: GroupsKey, Type: List, Rule: groupNames(), Importance: Medium, Travel: copiedWithGroups,
		Doc: "Consumer groups for which records are kept: retention, trims and tombstone expiry delete only what all of them have " +
			"committed. Their offsets never expire, and a group without one begins at the start of the log."},
	{Name: GroupsMaxKey, Type: Long, Default: "-1", Rule: atLeast(-1), Importance: Low, Travel: copiedWithGroups,
		Doc: "The age at which records stop waiting for the groups of retention.groups; -1 means never."},
	{Name: "retention.ms", Type: Long, Default: "604800000", Rule: atLeast(-1), Importance: Medium,
		Travel: copied.orElse("-1").affecting(newTopics),
		Broker: []Synonym{{"log.retention.ms", 1}, {"log.retention.minutes", 60_000}, {"log.retention.hours", 3_600_000}},
		Doc:    "The age at which segments are deleted; -1 means no limit."},
	{Name: "segment.bytes", Type: Int, Default: "1073741824", Rule: atLeast(1024), Importance: Medium, Broker: one("log.segment.bytes"),
		Travel: copied.affecting(newTopics),
		Doc:    "The size at which a segment is closed and the next one is started."},
	{Name: "segment.index.bytes", Type: Int, Default: "10485760", Rule: atLeast(4), Least: least(12), Travel: compared,
		Broker: one("log.index.size.max.bytes"),
		Doc:    "The largest size of an index file; a segment whose index is full is closed."},
	{Name: "segment.jitter.ms", Type: Long, Default: "0", Rule: atLeast(0), Ignored: "segment.ms applies without jitter", Travel: compared,
		Broker: []Synonym{{"log.roll.jitter.ms", 1}, {"log.roll.jitter.hours", 3_600_000}},
		Doc:    "Kafka's maximum random reduction of segment.ms, so that segments do not all close at once."},
	{Name: "segment.ms", Type: Long, Default: "604800000", Rule: atLeast(1), Importance: Medium, Travel: copied.affecting(newTopics),
		Broker: []Synonym{{"log.roll.ms", 1}, {"log.roll.hours", 3_600_000}},
		Doc:    "The age at which a segment is closed even if it is not full."},
	{Name: "unclean.leader.election.enable", Type: Bool, Default: "false", Importance: Medium,
		Broker: one("unclean.leader.election.enable"), Ignored: "a replica without all acknowledged records is never elected",
		Travel: compared.affecting("partitions that lose all in-sync replicas"),
		Doc:    "Kafka's permission to elect a replica without all acknowledged records."},
}

// maxBatch bounds max.message.bytes: a frame of the protocol cannot carry more
// than about 2 GiB, and memory for a produce request is reserved in one piece.
const maxBatch = 100 << 20

func gzipLevel(v Value) error {
	if v.Int == -1 {
		return nil
	}
	return between(1, 9).Check(v)
}
