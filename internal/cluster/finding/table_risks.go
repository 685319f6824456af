package finding

// These kinds are in the section "Findings of the doctor".
var (
	FewReplicas = risks.declare(Kind{Code: "few-copies", Severity: CanLose, Others: []Severity{CanStop},
		Meaning: "With one or two replicas, one failure loses records or stops writes.",
		Remedy:  "`topic alter T -r 3`"})
	LowMinISR = risks.declare(Kind{Code: "low-min-isr", Severity: CanLose,
		Meaning: "A write needs only one replica, and can be lost with it.",
		Remedy:  "`topic alter T --set min.insync.replicas=2`"})
	HighMinISR = risks.declare(Kind{Code: "high-min-isr", Severity: CanStop,
		Meaning: "A write needs all replicas, and stops with any of them.",
		Remedy:  "`topic alter T --set min.insync.replicas=2`"})
	SameHost = risks.declare(Kind{Code: "same-host", Severity: CanLose, Others: []Severity{CanStop},
		Meaning: "Replicas can fail together.",
		Remedy:  "Run the printed `topic move`, or add a broker elsewhere."})
	SameRack = risks.declare(Kind{Code: "same-rack", Severity: CanLose, Others: []Severity{CanStop},
		Meaning: "Replicas can fail together.",
		Remedy:  "Run the printed `topic move`, or add a broker elsewhere."})
	PageCache = risks.declare(Kind{Code: "page-cache", Severity: CanLose,
		Meaning: "A power cut of all in-sync replicas loses the newest records.",
		Remedy:  "`topic alter T --set durability=fsync`"})
	BelowFloor = risks.declare(Kind{Code: "below-floor", Severity: Warning,
		Meaning: "The topic is weaker than the [floor](../guide/topics.md#refuse-weak-topics).",
		Remedy:  "Run the printed `topic alter`."})
	TemporaryDirs = risks.declare(Kind{Code: "temporary-directories", Severity: CanLose,
		Meaning: "All replicas are in `/tmp`, tmpfs, a container's own file system or the like.",
		Remedy:  "Move to persistent disks."})
	WeakAcks = risks.declare(Kind{Code: "weak-acks", Severity: CanLose, Others: []Severity{Passing},
		Meaning: "`acks=1` records can be lost if the leader stops.",
		Remedy:  "`topic alter T --set acks.policy=upgrade`"})
	NoAcks = risks.declare(Kind{Code: "no-acks", Severity: Warning, Others: []Severity{Passing},
		Meaning: "A producer has used `acks=0` since a broker's last start, and never learns of a loss.",
		Remedy:  "Give it `acks=all`, then set `acks.policy=reject`."})
	NearRetention = risks.declare(Kind{Code: "near-retention", Severity: Warning, Harm: UnreadLost, Others: []Severity{Passing},
		Meaning: "Unread records are at 80 % of the retention, or of the time limit for which they are [kept for the " +
			"group](../guide/retention.md#keep-records-until-they-are-read). This is only advice if no member reads them, or " +
			"if even the newest record has an old timestamp.",
		Remedy: "Start the consumers, or keep the records longer."})
	BehindRetention = risks.declare(Kind{Code: "behind-retention", Severity: Warning, Harm: UnreadLost, Others: []Severity{Passing},
		Meaning: "A group's next records are deleted, and a reset to the latest offset would skip the rest. This is a " +
			"warning only if `missed-records` is one.",
		Remedy: "`group describe G` shows how to keep the rest."})
	NoDeadLetters = risks.declare(Kind{Code: "no-dead-letters", Severity: Warning, Harm: UnreadLost,
		Meaning: "A share group without a dead letter topic has dropped failed records.",
		Remedy: "`topic create dlq.T --set errors.deadletterqueue.group.enable=true`, then `group config set G " +
			"errors.deadletterqueue.topic.name=dlq.T`"})
	DeadLetterTopicMissing = risks.declare(Kind{Code: "dead-letters-missing", Severity: Warning, Harm: RecordsWait,
		Meaning: "The dead letter topic does not exist, so failed records never finish.",
		Remedy:  "`topic undelete D`, or create it as for `no-dead-letters`."})
	MirrorBehind = risks.declare(Kind{Code: "mirror-behind", Severity: Warning,
		Meaning: "A mirror lacks data of its source.",
		Remedy:  "See [Mirrors](#mirrors)."})
	MirrorDiffers = risks.declare(Kind{Code: "mirror-differs", Severity: Warning,
		Meaning: "A mirror differs from its source.",
		Remedy:  "See [Mirrors](#mirrors)."})
	BackupBehind = risks.declare(Kind{Code: "backup-behind", Severity: Warning,
		Meaning: "Backups are missing, late, unverified or damaged.",
		Remedy:  "See [Backups](#backups)."})
	BackupSharesDisk = risks.declare(Kind{Code: "backup-shares-disk", Severity: Warning, Others: []Severity{Passing},
		Cause:   "shares-disk",
		Meaning: "The store is on a broker's data disk.",
		Remedy:  "Use another disk or a bucket."})
	BackupRetrievalFees = risks.declare(Kind{Code: "backup-retrieval-fees", Severity: Warning, Others: []Severity{Passing},
		Cause:   "retrieval-fees",
		Meaning: "The storage class charges for each scrub.",
		Remedy:  "[Scrub less often](stores.md#retrieval-fees)."})
	TierUnversioned = risks.declare(Kind{Code: "tier-unversioned", Severity: Warning, Others: []Severity{Passing}, Cause: "unversioned",
		Meaning: "The store of tiered topics has no versioning.",
		Remedy:  "[Protect it](stores.md#lifecycle-rules-and-versioning)."})
	TierRulesUnchecked = risks.declare(Kind{Code: "tier-rules-unchecked", Severity: Warning, Others: []Severity{Passing},
		Cause:   "rules-unchecked",
		Meaning: "The store's lifecycle rules cannot be read.",
		Remedy:  "[Check them](stores.md#lifecycle-rules-and-versioning)."})
	TierNeverEvicts = risks.declare(Kind{Code: "tier-never-evicts", Severity: Warning, Others: []Severity{Passing}, Cause: "never-evicts",
		Meaning: "A tiered topic has no local retention.",
		Remedy:  "Set `local.retention.ms`."})
	TierScrubTooSlow = risks.declare(Kind{Code: "tier-scrub-too-slow", Severity: Warning, Others: []Severity{Passing},
		Cause:   "scrub-too-slow",
		Meaning: "Tiered topics cannot be read within `archive.scrub.interval.ms`.",
		Remedy:  "Raise the read limits or the interval."})
	FewVoters = risks.declare(Kind{Code: "few-voters", Severity: CanStop,
		Meaning: "One failure would take down most controllers. Only partitions with a single complete replica would accept writes.",
		Remedy:  "`cluster controllers --set 1,3,4`"})
	VotersTogether = risks.declare(Kind{Code: "voters-together", Severity: CanStop,
		Meaning: "Most controllers share a host or a rack.",
		Remedy:  "`cluster controllers --set 1,3,4`"})
	VotersDown = risks.declare(Kind{Code: "voters-down", Severity: CanStop, Others: []Severity{Stopped},
		Meaning: "One more failure would take down most controllers.",
		Remedy:  "Start those that are down."})
)

// These kinds are in the section "Advice".
var (
	NoIdempotence = advice.declare(Kind{Code: "no-idempotence", Severity: Passing,
		Meaning: "A retry can store a record twice, and dropped records go unnoticed.",
		Remedy:  "Change the named producer setting."})
	OldProtocol = advice.declare(Kind{Code: "old-protocol", Severity: Passing,
		Meaning: "The brokers [disconnect a client](health.md#refused-clients) because the version of its requests is too old.",
		Remedy:  "Raise the client's protocol version, or upgrade it."})
	ClientDenied = advice.declare(Kind{Code: "client-denied", Severity: Passing,
		Meaning: "The ACLs [keep refusing a client](health.md#refused-clients) a group or a topic.",
		Remedy:  "If the client should have access, grant it."})
	NoBackoff = advice.declare(Kind{Code: "no-pause", Severity: Passing,
		Meaning: "Even [a short outage](../guide/queues.md#outlast-an-outage) uses up a record's delivery attempts.",
		Remedy:  "Set the group's `share.retry.backoff.ms`. An explicit 0 also ends the advice."})
	DeadLettersWait = advice.declare(Kind{Code: "dead-letters-wait", Severity: Passing,
		Meaning: "Dead letters are not resent, or cannot be counted.",
		Remedy:  "[Resend them](../guide/queues.md#resend-dead-letters)."})
	DeadLettersExpired = advice.declare(Kind{Code: "dead-letters-expired", Severity: Passing,
		Meaning: "Dead letters were deleted before they were resent.",
		Remedy:  "Raise their topic's `retention.ms`."})
	LocksExpire = advice.declare(Kind{Code: "locks-expire", Severity: Passing,
		Meaning: "At least one lock expires for every 100 finished records.",
		Remedy:  "[Lengthen or renew the locks](../guide/queues.md#when-locks-expire)."})
	UnknownOutcome = advice.declare(Kind{Code: "unknown-fate", Severity: Passing,
		Meaning: "`producer describe` cannot tell whether rejected sends were stored later.",
		Remedy:  "Check that the producer retries."})
	Throttled = advice.declare(Kind{Code: "throttled", Severity: Passing,
		Meaning: "`producer describe` has found that a quota delays the client.",
		Remedy:  "Send less, or raise the quota."})
)
