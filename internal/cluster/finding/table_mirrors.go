package finding

// These kinds are in the section "Mirrors".
var (
	MirrorDiverged = mirrors.declare(Kind{Code: "mirror-diverged", Severity: Problem, Lines: []string{"diverged from the source"},
		Alert:   "HoldfastMirrorDiverged",
		Meaning: "The source has lost or rewritten mirrored records, so copying has stopped.",
		Remedy:  "Save the records that you need. Then delete the mirror and copy it again, or run `mirror promote --force`."})
	StandbyBehind = mirrors.declare(Kind{Code: "standby-behind", Severity: Problem, Lines: []string{"the replication lag (RPO) is ..."},
		Alert:   "HoldfastStandbyBehind",
		Meaning: "The lag exceeds `mirror.window.max.ms`.",
		Remedy:  "Repair the cause that the line gives."})
	StandbyLagUnknown = mirrors.declare(Kind{Code: "standby-lag-unknown", Severity: Warning, Others: []Severity{Passing, Problem},
		Alert: "HoldfastStandbyBehind", NoAlert: Planned,
		Lines:   []string{"the replication lag (RPO) is not known"},
		Meaning: "Some topics or groups are not completely copied. This is a warning until `mirror.window.max.ms` has passed.",
		Remedy:  "[Look up the cause](mirrors.md#causes-of-an-unknown-replication-lag)."})
	StandbyIncomplete = mirrors.declare(Kind{Code: "standby-incomplete", Severity: Warning, Others: []Severity{Problem},
		Alert: "HoldfastStandbyBehind", NoAlert: Planned,
		Lines:   []string{"the standby has no complete copy yet"},
		Meaning: "The first copy is running. This is a warning until `mirror.window.max.ms` has passed.",
		Remedy:  "Watch `mirror status`."})
	MirrorNotTiered = mirrors.declare(Kind{Code: "mirror-not-tiered", Severity: Warning,
		Lines:   []string{"tiered at the source but not here"},
		Meaning: "The mirror keeps the whole history on the disks.",
		Remedy:  "Run the printed command."})
	MirrorEvictionBlocked = mirrors.declare(Kind{Code: "mirror-eviction-blocked", Severity: Warning,
		Lines:   []string{"copied without eviction"},
		Meaning: "A tiered mirror [can fill the disks](tiering.md#copies-that-exceed-the-disks).",
		Remedy:  "Repair the cause that the line gives."})
	MirrorUnanswered = mirrors.declare(Kind{Code: "mirror-unanswered", Severity: Problem, Others: []Severity{Unknown},
		Lines: []string{"no leader here has said how far the copy is",
			"the controller has not said",
			"has not reported the state of its mirrors"},
		Meaning: "The mirror's state is not known.",
		Remedy:  "Try again, then start the brokers that are down."})
	MirrorPaused = mirrors.declare(Kind{Code: "mirror-paused", Severity: Warning, Others: []Severity{Passing},
		Alert:   "HoldfastMirrorPaused",
		Lines:   []string{"paused (...)", "the controller cannot follow the source (...)"},
		Meaning: "Copying has paused, and the brokers keep retrying.",
		Remedy:  "[Look up the cause and its fix](mirrors.md#why-a-link-pauses)."})
	MirrorLacksSchemas = mirrors.declare(Kind{Code: "mirror-lacks-schemas", Severity: Warning, Others: []Severity{Passing},
		Lines:   []string{"not all schemas are copied (...)"},
		Meaning: "Consumers may be unable to decode records.",
		Remedy:  "[Fix the cause](schemas.md#when-schemas-are-not-copied)."})
	MirrorChecking = mirrors.declare(Kind{Code: "mirror-checking", Severity: Warning, Others: []Severity{Passing},
		Alert:   "HoldfastMirrorPaused",
		Lines:   []string{"waiting for the check against the source"},
		Meaning: "After an interruption, the mirror compares its last records with the source before it continues.",
		Remedy:  "Start the source's brokers."})
	SourceWithholds = mirrors.declare(Kind{Code: "source-withholds", Severity: Warning,
		Lines:   []string{"the source sends no records, although it has more offsets"},
		Meaning: "The source [withholds records](mirrors.md#the-source-cluster-returns-no-records).",
		Remedy:  "If it is tiered, raise its `remote.fetch.max.wait.ms`. If it is compacted, write one more record."})
	SourceTransactionOpen = mirrors.declare(Kind{Code: "source-transaction-open", Severity: Warning,
		Lines:   []string{"waiting for a transaction at the source"},
		Meaning: "Only committed records are copied, and a transaction has been open for 15 minutes.",
		Remedy:  "Check that its producer runs."})
	MirrorNameTaken = mirrors.declare(Kind{Code: "mirror-name-taken", Severity: Problem, Lines: []string{"left out (...)"},
		Alert:   "HoldfastMirrorLeftOut",
		Meaning: "With `name-taken`, a local topic has the source topic's name.",
		Remedy: "Change the pattern of topics to mirror, or delete the local topic unless you [keep it for a " +
			"failback](../guide/standby.md#fail-back)."})
	MirrorLeftOut = mirrors.declare(Kind{Code: "mirror-left-out", Severity: Warning, Alert: "HoldfastMirrorLeftOut",
		Lines:   []string{"left out (...)", "the last round has left out"},
		Meaning: "The named items are skipped, and the reported lag ignores them.",
		Remedy:  "For `has-members`, give the local consumers another `group.id`."})
	MirrorMissedTombstones = mirrors.declare(Kind{Code: "mirror-missed-tombstones", Severity: Warning,
		Lines:   []string{"... deleted keys may still be here"},
		Meaning: "Tombstones may have been missed.",
		Remedy:  "Once the mirror has caught up, run `mirror verify` and `mirror accept`."})
	MirrorMissedRecords = mirrors.declare(Kind{Code: "mirror-missed-records", Severity: Warning,
		Lines:   []string{"... the source deleted them", "... the source no longer had"},
		Meaning: "Records were deleted [before they were copied or checked](mirrors.md#what-a-mirror-has-lost).",
		Remedy:  "Save the unchecked records that you need. `mirror accept` clears the warning, and lets retention delete them."})
	LateWrites = mirrors.declare(Kind{Code: "late-writes", Severity: Warning, Alert: "HoldfastMirrorLateWrites",
		Lines:   []string{"the source has ... beyond the promotion"},
		Meaning: "A producer still writes to the source.",
		Remedy:  "Point it at this cluster, and run `mirror save` before `mirror remove`."})
	PromotionUncompared = mirrors.declare(Kind{Code: "promotion-uncompared", Severity: Passing, Others: []Severity{Warning},
		Lines:   []string{"it is not known yet whether the source has other records"},
		Meaning: "The promoted topics await a comparison with the source.",
		Remedy:  "Start the brokers that are down, and do not run `mirror remove` yet."})
	MirrorMayDiffer = mirrors.declare(Kind{Code: "mirror-may-differ", Severity: Warning,
		Lines:   []string{"... offsets ...: it is not known whether", "may have taken other records"},
		Meaning: "The clusters may differ at these offsets, but retention or compaction has removed the records to compare.",
		Remedy:  "[Review the range](mirrors.md#causes)."})
	SourceDown = mirrors.declare(Kind{Code: "source-down", Severity: Warning, Others: []Severity{Passing}, NoAlert: Planned,
		Lines:   []string{"the source does not answer, as expected after a forced promotion"},
		Meaning: "The old cluster is down.",
		Remedy:  "If the source is gone for good, run `mirror remove`."})
	FailbackUnfinished = mirrors.declare(Kind{Code: "failback-unfinished", Severity: Warning,
		Lines:   []string{"closed for a failback that has not ended"},
		Meaning: "The topics take no writes.",
		Remedy:  "Run [`mirror move-back`](../guide/move-back.md) again, or cancel it with `--give-up`."})
	SourceLostRecords = mirrors.declare(Kind{Code: "source-lost-records", Severity: Problem, Alert: "HoldfastMirrorDiverged",
		Lines:   []string{"the source has lost records since the failback"},
		Meaning: "This cluster may have the only copy.",
		Remedy: "Keep this cluster's read-only topic, and [copy the lost records " +
			"again](../guide/move-back.md#if-the-old-cluster-loses-the-returned-records)."})
	HeldRetention = mirrors.declare(Kind{Code: "held-retention", Severity: Warning,
		Lines:   []string{"retention waits after the forced promotion, and a disk has little room"},
		Meaning: "Retention pauses for a day after `mirror promote --force`, and a disk is nearly full (by default, 90 %).",
		Remedy:  "Free space, or lower `retention.ms`, which ends the pause."})
	MigrationCheck = mirrors.declare(Kind{Code: "migration-check", Severity: Warning, Others: []Severity{Passing, Problem},
		NoAlert: SeenByClients,
		Meaning: "`mirror check` has compared a part of the two clusters, which `about` names.",
		Remedy:  "Apply the printed fix before you migrate."})
)
