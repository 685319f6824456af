package finding

// These kinds are in the section "Disks".
var (
	StorageFailed = disks.declare(Kind{Code: "storage-failed", Severity: NotReady,
		Check: "storage", Cause: "storage-failed", Alert: "HoldfastDiskFailed",
		Meaning: "The broker has stopped writing after a disk error.",
		Remedy:  "Check the disk, then restart the broker or [replace the disk](../guide/disks.md#replace-a-disk-or-a-machine)."})
	DiskHangs = disks.declare(Kind{Code: "disk-hangs", Severity: NotReady, Check: "disk", Cause: "disk-hangs", Alert: "HoldfastDiskHangs",
		Meaning: "[The disk hangs](../guide/disks.md#a-disk-that-hangs).",
		Remedy:  "Check the volume and the kernel log."})
	DiskStalled = disks.declare(Kind{Code: "disk-stalled", Severity: Problem, Check: "disk delay",
		Meaning: "A write has taken over 5 s while others finish.",
		Remedy:  "Look for an application that saturates the disk."})
	RepeatedStalls = disks.declare(Kind{Code: "repeated-stalls", Severity: Warning, Lines: []string{"the disk of broker ... has stalled"},
		Meaning: "One broker's [disk stalls again and again](../guide/disks.md#a-disk-that-stalls), and writes wait for it.",
		Remedy:  "Check the volume's limits and snapshots, and who else writes to it. Meanwhile, `cluster demote` ends the waits."})
	DiskProbeFailed = disks.declare(Kind{Code: "disk-probe-failed", Severity: Warning, Check: "disk probe",
		Meaning: "`holdfast.probe` cannot be written.",
		Remedy:  "Check its owner and the kernel log."})
	Demoted = disks.declare(Kind{Code: "demoted", Severity: Problem, Check: "demoted", Cause: "demoted", Alert: "HoldfastBrokerDemoted",
		Meaning: "Writes go on without a slow or unreachable broker.",
		Remedy:  "[Check its disk and network](../guide/disks.md#slow-and-hanging-disks)."})
	Slow = disks.declare(Kind{Code: "slow", Severity: Warning, Check: "slow broker", Cause: "slow",
		Meaning: "Writes wait for a slow broker that is [not demoted](health.md#slow-brokers).",
		Remedy:  "Check its disk and network."})
	DiskFull = disks.declare(Kind{Code: "disk-full", Severity: NotReady,
		Check: "disk space", Cause: "disk-full", Alert: "HoldfastDiskFull",
		Meaning: "The broker takes no writes.",
		Remedy:  "[Free disk space](../guide/disks.md#free-disk-space)."})
	DiskNearlyFull = disks.declare(Kind{Code: "disk-nearly-full", Severity: Warning, Lines: []string{"the disk of broker ... is ... full"},
		Alert:   "HoldfastDiskFilling",
		Meaning: "The disk is 90 % full, and its topics take more than is free.",
		Remedy:  "[Free disk space](../guide/disks.md#free-disk-space)."})
	FilesDeleted = disks.declare(Kind{Code: "files-deleted", Severity: Warning, Check: "deleted files",
		Meaning: "In the last day, the broker has written [deleted files](../guide/disks.md#deleted-files) again.",
		Remedy:  "Keep clean-up jobs out of the data directory."})
	FilesMissing = disks.declare(Kind{Code: "files-missing", Severity: Problem, Check: "missing files",
		Meaning: "Files that a start needs were [deleted](../guide/disks.md#deleted-files), and the broker cannot write them again.",
		Remedy:  "Follow the line's advice. If it names a full disk, free space and keep the broker running."})
	FewInodes = disks.declare(Kind{Code: "few-inodes", Severity: Warning, Check: "inodes",
		Meaning: "The file system is running out of inodes. Without one, the broker can create no file, as on a full disk.",
		Remedy:  "Enlarge the file system, or move other programs' small files off it."})
	VolatileFileSystem = disks.declare(Kind{Code: "volatile-file-system", Severity: Warning,
		Check: "file system", Cause: "temporary-directory",
		Meaning: "The data directory is in memory, or in a container without a volume.",
		Remedy:  "Move to [persistent disks](../guide/disks.md#replace-a-disk-or-a-machine), one broker at a time."})
	TemporaryDirectory = disks.declare(Kind{Code: "temporary-directory", Severity: Warning,
		Check: "unsafe setting", Cause: "temporary-directory",
		Meaning: "A reboot can empty the data directory.",
		Remedy:  "Move to persistent disks, one broker at a time."})
	ScrubLate = disks.declare(Kind{Code: "scrub-late", Severity: Warning, Check: "scrub",
		Meaning: "The [background check for corruption](../guide/no-loss.md#the-scrub) is overdue.",
		Remedy:  "Wait, or follow the line's advice."})
	StrayDirectories = disks.declare(Kind{Code: "stray-directories", Severity: Warning, Check: "directories",
		Meaning: "No replica uses some directories; the log says when you may delete them.",
		Remedy:  "If the data directory cannot be listed, check the disk."})
)

// These kinds are in the section "Partitions and replicas".
var (
	NoLeader = partitions.declare(Kind{Code: "no-leader", Severity: Problem, Lines: []string{"no leader, writes and reads wait"},
		Alert:   "HoldfastPartitionsOffline",
		Meaning: "The partitions are offline.",
		Remedy: "Start the partitions' brokers, each with its own data directory. " +
			"`topic recover TOPIC -p N` lists those that had every record."})
	UnderMinISR = partitions.declare(Kind{Code: "under-min-isr", Severity: Problem, Alert: "HoldfastWritesRefused",
		Lines:   []string{"writes are refused: ... in sync"},
		Meaning: "The ISR is below `min.insync.replicas`.",
		Remedy:  "Start the brokers that are down, or repair the network."})
	LeaderUnwritable = partitions.declare(Kind{Code: "leader-unwritable", Severity: Problem,
		Lines:   []string{"writes are refused: the leader cannot store records", "the leader is unresponsive"},
		Meaning: "Its disk is full, has failed or hangs, or the broker does not answer.",
		Remedy:  "See the line about that broker."})
	LeaderIsolated = partitions.declare(Kind{Code: "leader-isolated", Severity: Problem, Alert: "HoldfastBrokerNotReady",
		Lines:   []string{"writes are refused: the leader has no contact with the controller"},
		Meaning: "Another leader may have been elected.",
		Remedy:  "Start a majority of the controllers, or [recover the cluster](../guide/recover.md#recover-from-a-lost-majority)."})
	OutOfSync = partitions.declare(Kind{Code: "out-of-sync", Severity: Problem, Others: []Severity{CanStop, Stopped, CanLose},
		Alert:   "HoldfastUnderReplicated",
		Lines:   []string{"a replica is not in sync; writes go on"},
		Meaning: "A replica is down, behind, diverged, or on a full or failed disk.",
		Remedy: "Start its broker or free the disk, and stop no other broker. `topic describe` shows each replica's state. A diverged " +
			"replica does not catch up by itself: take the steps in health's `diverged` line."})
	CatchingUp = partitions.declare(Kind{Code: "catching-up", Severity: NotReady, Others: []Severity{Warning},
		Check: "replicas", Alert: "HoldfastUnderReplicated",
		Meaning: "Replicas have not been in sync since the broker's start, and `/readyz` fails for up to ten minutes " +
			"(`ready.in.sync.wait.ms`). The time left to copy is estimated from the last five minutes.",
		Remedy: "Stop no other broker. If a replica has diverged, take the steps in health's `diverged` line."})
	LogsClosed = partitions.declare(Kind{Code: "logs-closed", Severity: Problem,
		Check: "logs", Cause: "logs-closed", Alert: "HoldfastPartitionsUnopened",
		Meaning: "Logs cannot be opened.",
		Remedy:  "Correct the file permissions, which needs no restart, or run the printed `topic recover`."})
	FilesDenied = partitions.declare(Kind{Code: "files-denied", Severity: Problem, Check: "file permissions",
		Meaning: "The broker may not read some segments, for example because they belong to root.",
		Remedy:  "Give them to the broker's user with `chown`, which needs no restart."})
	ReplicasFailed = partitions.declare(Kind{Code: "replicas-failed", Severity: Problem, Check: "failed replicas",
		Meaning: "The replicas take no records. Another in-sync replica leads, if there is one.",
		Remedy:  "Correct the cause in the line, then restart the broker."})
	TopicNameCollision = partitions.declare(Kind{Code: "topic-name-collision", Severity: Problem, Check: "topic names",
		Meaning: "Two topics map to one directory name.",
		Remedy:  "Delete the named one, and create it under another name."})
	UnevenLeaders = partitions.declare(Kind{Code: "uneven-leaders", Severity: Warning, Check: "uneven leaders",
		Meaning: "For ten minutes, other brokers have led over a tenth of the broker's preferred partitions.",
		Remedy:  "Run `topic elect TOPIC`."})
	NeedsAllReplicas = partitions.declare(Kind{Code: "needs-all-replicas", Severity: Warning,
		Check: "spare copies", IsClusterWide: true, Lines: []string{"replication factor: ..."},
		Meaning: "The topics need all their replicas, so every restart stops their writes.",
		Remedy:  "Give them three replicas and `min.insync.replicas=2`."})
	MinISRLowered = partitions.declare(Kind{Code: "min-isr-lowered", Severity: Warning, Check: "min.insync.replicas",
		Meaning: "The topics have fewer replicas than the brokers' setting.",
		Remedy:  "Run `topic alter TOPIC -r N`."})
	FewReplicasAfterRecovery = partitions.declare(Kind{Code: "few-replicas-after-recovery", Severity: Warning, Check: "copies",
		Meaning: "Partitions have one replica after `cluster recover`.",
		Remedy:  "Start new brokers."})
	DeletedTopicsIncomplete = partitions.declare(Kind{Code: "deleted-topics-incomplete", Severity: Warning, Check: "deleted topics",
		Meaning: "These topics might lack records if undeleted now.",
		Remedy:  "Start the brokers that are down. If a replica is damaged and nobody needs the topic, purge it."})
	DeletedTopicInUse = partitions.declare(Kind{Code: "deleted-topic-in-use", Severity: Warning, Harm: RefusedRequests,
		Check: "deleted topic in use", IsClusterWide: true, NamesClients: true, Alert: "HoldfastDeletedTopicInUse",
		Meaning: "Clients ask for a [deleted topic that was in use](../guide/topics.md#a-deleted-topic-is-still-in-use), and its " +
			"records will be purged. A rolling restart may continue.",
		Remedy: "Run the line's `topic undelete`. If you meant the deletion, run `producer accept --topic TOPIC`."})
)

// These kinds are in the section "Reassignments".
var (
	ReassignmentWaits = reassignments.declare(Kind{Code: "reassignment-waits", Severity: Warning, Check: "moves", IsClusterWide: true,
		Meaning: "A [reassignment](moves.md#a-move-is-stuck) needs attention.",
		Remedy:  "Follow the line's advice."})
	ReplicationThrottled = reassignments.declare(Kind{Code: "replication-throttled", Severity: Warning, Check: "replication throttle",
		Meaning: "A replica catches up slowly.",
		Remedy:  "Raise or [remove the throttle](../guide/grow.md#throttle-replication)."})
	RemovedReplicasKept = reassignments.declare(Kind{Code: "removed-replicas-kept", Severity: Warning, Check: "removed replicas",
		Meaning: "Their [files are kept](moves.md#removing-a-replica) until the other replicas prove intact.",
		Remedy:  "Run the line's command, if it has one."})
	AddedReplicasWait = reassignments.declare(Kind{Code: "added-replicas-wait", Severity: Warning, Check: "added replicas",
		Meaning: "A reassignment waits until the broker has checked and repaired its old files of those partitions.",
		Remedy:  "Start the replicas that are down."})
)

// These kinds are in the section "Lost and corrupt records".
var (
	CorruptData = losses.declare(Kind{Code: "corrupt-data", Severity: Problem,
		Check: "data", Cause: "corrupt-data", Alert: "HoldfastCorruption",
		Meaning: "Corrupt records are being repaired.",
		Remedy: "If the broker has stopped writing, first repair its disk and restart it. If no replica has a good copy, " +
			"[drop them](../guide/recover.md#records-that-are-damaged-on-every-replica). " +
			"If the same disk corrupts records again, replace it."})
	RecordsLost = losses.declare(Kind{Code: "records-lost", Severity: Problem,
		Check: "losses", IsClusterWide: true, Alert: "HoldfastRecordsLost",
		Meaning: "Acknowledged records were lost.",
		Remedy: "[Review and accept the loss](losses.md#accept-a-loss). If evicted records only cannot be read, [make their objects " +
			"readable](tiering.md#lost-objects)."})
	TierRecovery = losses.declare(Kind{Code: "tier-recovery", Severity: Problem, Check: "tier recovery",
		Meaning: "A tiered partition is offline, because its broker cannot save the local records that it must drop after a [recovery " +
			"or restore](tiering.md#forced-recoveries).",
		Remedy: "Fix the cause, usually a full disk; the broker retries every second."})
	Diverged = losses.declare(Kind{Code: "diverged", Severity: Problem, Check: "diverged", Cause: "diverged",
		Meaning: "The broker has acknowledged records that the leader lacks or cannot compare.",
		Remedy:  "**Keep its data directory**, and [recover the replica](../guide/recover.md#a-diverged-replica)."})
	TailSetAside = losses.declare(Kind{Code: "tail-set-aside", Severity: Warning,
		Check: "set aside", IsClusterWide: true, Alert: "HoldfastTailSetAside",
		Meaning: "After all replicas were down, a follower [saved records that the leader " +
			"lacks](../guide/snapshots.md#records-that-were-set-aside).",
		Remedy: "Check whether they [may have been acknowledged](../guide/snapshots.md#records-that-were-set-aside), " +
			"and run `loss accept`."})
	TailUnreported = losses.declare(Kind{Code: "tail-unreported", Severity: Warning, Others: []Severity{Problem}, Check: "set aside here",
		Meaning: "Records were set aside, and are not in the loss ledger yet. This is a problem if a leader seems restored from a " +
			"backup.",
		Remedy: "[Review them](../guide/snapshots.md#records-that-were-set-aside)."})
	OldCopiesKept = losses.declare(Kind{Code: "old-copies-kept", Severity: Warning, Check: "old copies",
		Meaning: "A replica was copied afresh, and its old files may hold the only intact copy of some records.",
		Remedy: "Start or repair the other replicas. The files block a decommission, and after a loss they stay until you delete " +
			"them."})
)

// These kinds are in the section "Retention and compaction".
var (
	UnreadRecords = retention.declare(Kind{Code: "unread-records", Severity: Problem, Others: []Severity{Stopped},
		Check: "unread records", Alert: "HoldfastUnreadRefusesWrites",
		Meaning: "A topic refuses writes to [keep unread records](../guide/retention.md#when-the-disk-fills) on a nearly full disk.",
		Remedy:  "Free space. Where the line says so, you can also let the group read, or run `topic trim --force`."})
	RetentionWaits = retention.declare(Kind{Code: "retention-waits", Severity: Warning,
		Check: "unread records", Alert: "HoldfastRetentionWaits",
		Meaning: "A topic [keeps expired records](../guide/retention.md#keep-records-until-they-are-read) for a group that lags, has " +
			"no offset, or has an unreachable coordinator.",
		Remedy: "Start its consumers before the printed deadline."})
	UnknownGroup = retention.declare(Kind{Code: "unknown-group", Severity: Warning, Check: "unread records", Cause: "unknown-group",
		Meaning: "`retention.groups` names a group that does not exist.",
		Remedy:  "Start its consumers, or correct the name."})
	MissedRecords = retention.declare(Kind{Code: "missed-records", Severity: Warning, Harm: UnreadLost, Others: []Severity{Passing},
		Check: "missed records", Alert: "HoldfastGroupMissedRecords", NamesClients: true,
		Meaning: "A group has [missed records](../guide/groups.md#what-a-group-has-missed). This is a warning if the group has " +
			"members in the topic, has committed there since, or is in `retention.groups`. Otherwise it is only the doctor's advice.",
		Remedy: "`group describe` shows which, how to read those that still exist, and how to end the report."})
	CompactionLate = retention.declare(Kind{Code: "compaction-late", Severity: Warning,
		Check: "compaction", Alert: "HoldfastCompactionLate",
		Meaning: "Compaction has failed or is behind, so the partitions grow.",
		Remedy:  "[Find the cause](../guide/retention.md#when-compaction-is-late)."})
	RemovedSettings = retention.declare(Kind{Code: "removed-settings", Severity: Warning,
		Check: "removed settings", IsClusterWide: true, NamesClients: true,
		Meaning: "A client has [removed topic settings](../guide/retention.md#when-a-tool-removes-a-setting), so records will expire " +
			"sooner from the time in the line.",
		Remedy: "Restore the settings with the command in the line, and declare them in your tool. If you meant the removal, " +
			"the warning ends at that time."})
	DeletionHeld = retention.declare(Kind{Code: "deletion-held", Severity: Warning,
		Check: "deletion", Cause: "deletion-held", IsClusterWide: true,
		Meaning: "Retention, compaction and offset expiry are paused on all brokers.",
		Remedy:  "The line says how to resume them."})
	DeletionPaused = retention.declare(Kind{Code: "deletion-paused", Severity: Warning, Check: "deletion",
		Meaning: "One broker has paused retention, compaction and offset expiry.",
		Remedy:  "The line says how to resume them."})
)
