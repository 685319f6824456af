package finding

// These kinds are in the section "Backups".
var (
	BackupStale = backups.declare(Kind{Code: "backup-stale", Severity: Problem, Alert: "HoldfastBackupStale",
		Cause: "stale", Lines: []string{"the newest complete restore point without known damage began ... ago",
			"there is no complete restore point"},
		Meaning: "Backups are late, or a large first one is still uploading.",
		Remedy:  "`archive status` says why."})
	BackupNotOwner = backups.declare(Kind{Code: "backup-not-owner", Severity: Problem, Others: []Severity{Warning}, NoAlert: Planned,
		Cause: "not-owner", Lines: []string{"no backups go to archive ..."},
		Meaning: "Only the cluster that [owns an archive](archive.md#ownership) may write to it. This one stopped after `cluster " +
			"recover`, or because a copy of it or another cluster uses the archive.",
		Remedy: "Run `archive claim` on the production cluster, or `archive init --beside` on a copy. Without `archive.url`, this is " +
			"a warning."})
	RestoreStopped = backups.declare(Kind{Code: "restore-stopped", Severity: Problem,
		Lines:   []string{"restore ... has stopped", "cannot read its point"},
		Meaning: "A backup file is missing or corrupt.",
		Remedy:  "Put it back, choose another restore point, or end the restore with `archive finish N`."})
	TierAwaitsPoint = backups.declare(Kind{Code: "tier-awaits-point", Severity: Problem,
		Cause: "awaits-point", Lines: []string{"... no clients until the newest restore point is attached"},
		Meaning: "After `cluster recover`, the controller cannot read [which records were evicted](tiering.md#after-cluster-recover).",
		Remedy:  "Fix the store, or go on without that point by setting `remote.storage.enable=false`."})
	AttachedPointExpired = backups.declare(Kind{Code: "attached-point-expired", Severity: Problem,
		Lines:   []string{"readers of attached records get errors"},
		Meaning: "A topic [reads old records from another cluster's restore point](tiering.md#restores), which has expired.",
		Remedy:  "Restore a newer point into a new cluster; a second restore here would download the whole topic."})
	AttachedUnreadable = backups.declare(Kind{Code: "attached-unreadable", Severity: Warning,
		Lines:   []string{"attached records may be unreadable"},
		Meaning: "The controller cannot read their restore point.",
		Remedy:  "[Fix the store](stores.md#when-the-store-fails)."})
	TierAttached = backups.declare(Kind{Code: "tier-attached", Severity: Warning, NoAlert: Planned,
		Cause: "attached", Lines: []string{"... old records from an archive that this cluster does not own"},
		Meaning: "After a restore or recovery, these partitions neither evict nor delete records.",
		Remedy:  "If the cluster that owns the archive is gone for good, run `archive claim`."})
	RestorePointExpired = backups.declare(Kind{Code: "restore-point-expired", Severity: Problem, Lines: []string{"has expired meanwhile"},
		Meaning: "The restore point expired during the restore.",
		Remedy:  "Delete the topics that the restore created, and restore a newer point."})
	BackupUnanswered = backups.declare(Kind{Code: "backup-unanswered", Severity: Warning, Others: []Severity{Unknown},
		Cause: "unanswered", Lines: []string{"has not reported the state of its backups"},
		Meaning: "The state of the backups is not known.",
		Remedy:  "Try again, then start the brokers that are down."})
	BackupTooManyPoints = backups.declare(Kind{Code: "backup-too-many-points", Severity: Warning,
		Cause: "too-many-points", Lines: []string{"archive.history.ms and archive.interval.ms need ..."},
		Meaning: "These settings would keep too many restore points.",
		Remedy:  "Change one as the line suggests."})
	BackupNotBegun = backups.declare(Kind{Code: "backup-not-begun", Severity: Warning,
		Cause: "not-begun", Lines: []string{"archive.url is set, and no backups are made yet"},
		Meaning: "The cluster has no archive.",
		Remedy:  "Run `archive init`."})
	BackupStoreFails = backups.declare(Kind{Code: "backup-store-fails", Severity: Warning, Others: []Severity{Passing},
		Alert:   "HoldfastBackupStoreFails",
		Lines:   []string{"cannot use the store (...)", "the controller cannot make restore points (...)"},
		Meaning: "The store fails. Brokers report it after a minute, and keep retrying.",
		Remedy:  "[Look up the cause](stores.md#when-the-store-fails)."})
	BackupTokenExpires = backups.declare(Kind{Code: "backup-token-expires", Severity: Warning,
		Cause: "token-expires", Lines: []string{"the store's SAS token is valid only until"},
		Meaning: "The brokers will lose access to the store.",
		Remedy:  "Give every broker and controller [a new token](stores.md#azure)."})
	BackupLifecycleRule = backups.declare(Kind{Code: "backup-lifecycle-rule", Severity: Warning, Others: []Severity{Problem},
		Cause: "lifecycle-rule", Lines: []string{"a lifecycle rule endangers the archive"},
		Meaning: "The bucket removes objects that the archive needs.",
		Remedy: "Remove [the rule](stores.md#lifecycle-rules-and-versioning), and run `archive verify`. This is a warning unless a " +
			"topic is tiered, and clears in about a minute."})
	TierEvictionStuck = backups.declare(Kind{Code: "tier-eviction-stuck", Severity: Warning, Others: []Severity{Problem},
		Alert: "HoldfastEvictionStuck",
		Cause: "eviction-stuck", Lines: []string{"eviction has been stuck"},
		Meaning: "Tiered topics fill the disk. This is a warning unless it will be full within a day.",
		Remedy:  "Repair [the cause](tiering.md#health-and-metrics) that the line gives."})
	TierRetentionStuck = backups.declare(Kind{Code: "tier-retention-stuck", Severity: Warning,
		Cause: "retention-stuck", Lines: []string{"retention of evicted records is stuck"},
		Meaning: "Retention has failed for over a minute, so expired records stay readable.",
		Remedy:  "Fix the named cause; the leader retries within 30 s."})
	UploadLimited = backups.declare(Kind{Code: "upload-limited", Severity: Passing, Others: []Severity{Warning},
		Cause: "upload-limited", Lines: []string{"uploads wait for the limit"},
		Meaning: "[Your limit](tiering.md#upload-and-read-back-rates) delays the uploads. This is a warning if eviction or restore " +
			"points are late.",
		Remedy: "Raise the limit."})
	TierBacklogGrows = backups.declare(Kind{Code: "tier-backlog-grows", Severity: Warning,
		Cause: "backlog-grows", Lines: []string{"uploads keep falling behind", "the read-back has fallen behind"},
		Meaning: "Tiered topics fill the disks faster than they are evicted.",
		Remedy:  "Check [the rate limits](tiering.md#upload-and-read-back-rates) and the store."})
	TierUnreadable = backups.declare(Kind{Code: "tier-unreadable", Severity: Problem, Others: []Severity{Warning, CanLose},
		Alert: "HoldfastEvictedReadsFail",
		Cause: "tier-unreadable", Lines: []string{"readers of evicted records get errors"},
		Meaning: "A download failed in the last 30 s. In the doctor, a lost object makes every tiered topic `can lose`.",
		Remedy:  "Run `archive check`, and see [lost objects](tiering.md#lost-objects)."})
	TierNearLimit = backups.declare(Kind{Code: "tier-near-limit", Severity: Warning, Alert: "HoldfastTieredPartitionLarge",
		Cause: "tier-near-limit", Lines: []string{"of the limit of a tiered partition"},
		Meaning: "A partition is at 80 % of [the size at which eviction stops](tiering.md#when-records-may-leave-the-disks).",
		Remedy:  "Lower the retention, or add partitions."})
	BackupIncomplete = backups.declare(Kind{Code: "backup-incomplete", Severity: Warning,
		Lines:   []string{"the newest restore point is incomplete"},
		Meaning: "The line names the first partition and the reason.",
		Remedy:  "The next point tries again."})
	BackupDeletionFails = backups.declare(Kind{Code: "backup-deletion-fails", Severity: Warning, Others: []Severity{Passing},
		Cause: "undeleted", Lines: []string{"cannot delete ..."},
		Meaning: "Deleting expired backups fails. New ones are still made.",
		Remedy:  "Check the bucket's permissions, its object lock, and [claimed backups](archive.md#ownership)."})
	BackupDeletionSlow = backups.declare(Kind{Code: "backup-deletion-slow", Severity: Warning, Others: []Severity{Passing},
		Cause: "deleting", Lines: []string{"has been deleting ..."},
		Meaning: "Deleting expired backups is slow, which is a warning after a day.",
		Remedy:  "Check the store."})
	BackupPartitionFails = backups.declare(Kind{Code: "backup-partition-fails", Severity: Warning,
		Lines:   []string{"the backup has a fault in ..."},
		Meaning: "The partition's log is unreadable, or the store refuses its data.",
		Remedy:  "Apply the printed fix."})
	EvictedLost = backups.declare(Kind{Code: "evicted-lost", Severity: Problem,
		Cause: "evicted-lost", Lines: []string{"the store has lost the only copy of records", "the only copy of records cannot be read"},
		Meaning: "Consumers wait at the named offsets.",
		Remedy:  "[Put the object back, or drop its records](tiering.md#lost-objects)."})
	BackupDamaged = backups.declare(Kind{Code: "backup-damaged", Severity: Warning, Alert: "HoldfastBackupDamaged",
		Cause: "damaged", Lines: []string{"... not restore whole", "the archive is damaged"},
		Meaning: "The brokers [upload the records again](archive.md#damage).",
		Remedy:  "Put intact files back if you can, and find the cause."})
	BackupUnverified = backups.declare(Kind{Code: "backup-unverified", Severity: Warning, Alert: "HoldfastBackupUnsound",
		Cause: "unread", Lines: []string{"the newest verified restore point began ... ago", "no restore point is verified"},
		Meaning: "Verification is behind.",
		Remedy:  "Raise [its rate limit](archive.md#rate-limits-for-verification), or end a stuck restore."})
	BackupScrubLate = backups.declare(Kind{Code: "backup-scrub-late", Severity: Warning,
		Cause: "unscrubbed", Lines: []string{"some objects of the archive have not been read"},
		Meaning: "The scrub of the store is behind.",
		Remedy:  "Raise [its rate limit](archive.md#rate-limits-for-verification), or end a stuck restore."})
	BackupReadBackFails = backups.declare(Kind{Code: "backup-read-back-fails", Severity: Warning, Others: []Severity{Passing},
		Lines: []string{"backups are not read back"},
		Meaning: "Backups cannot be verified, because the store fails, no second broker runs, or no other broker finds the newest " +
			"point.",
		Remedy: "In the last case, check the controller's mount and `archive.url`."})
	BackupExpiryBlocked = backups.declare(Kind{Code: "backup-expiry-blocked", Severity: Warning,
		Cause: "kept", Lines: []string{"no restore point expires"},
		Meaning: "Nothing [expires](archive.md#history) while a loss awaits `loss accept`, while deletion is paused, or " +
			"until a newer point is complete and verified.",
		Remedy: "Repair the cause that the line gives."})
	RestoreEvictionBlocked = backups.declare(Kind{Code: "restore-eviction-blocked", Severity: Warning,
		Cause: "eviction-stuck", Lines: []string{"can fill the disks, because nothing is evicted"},
		Meaning: "A tiered topic is [restored without eviction](tiering.md#copies-that-exceed-the-disks).",
		Remedy:  "Repair the cause that the line gives."})
	RestoreRunning = backups.declare(Kind{Code: "restore-running", Severity: Warning, NoAlert: Planned,
		Cause: "restoring", Lines: []string{"has copied ... partitions", "waits in"},
		Meaning: "The topics accept no writes until the restore ends.",
		Remedy:  "Watch `archive status`."})
	RestoreWaits = backups.declare(Kind{Code: "restore-waits", Severity: Warning, Lines: []string{"waits in", "cannot end"},
		Meaning: "A running restore does not advance, or cannot end.",
		Remedy:  "Repair the cause that the line gives."})
	RestoreInterrupted = backups.declare(Kind{Code: "restore-interrupted", Severity: Warning,
		Cause: "interrupted", Lines: []string{"has not created all of its topics"},
		Meaning: "The restore command may have ended early.",
		Remedy:  "Run it again."})
	BackupPointWaits = backups.declare(Kind{Code: "backup-point-waits", Severity: Passing, Lines: []string{"the next point has waited"},
		Meaning: "Some partitions are still uploading.",
		Remedy:  "Wait."})
	BackupScrubYields = backups.declare(Kind{Code: "backup-scrub-yields", Severity: Passing,
		Cause: "yielding", Lines: []string{"takes turns with a restore"},
		Meaning: "Verification is slower during a restore.",
		Remedy:  "Wait."})
)
