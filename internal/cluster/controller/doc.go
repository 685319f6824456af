// Package controller decides on the cluster's metadata: a command and the image
// go in, records and a reply come out. Whoever runs it appends the records to the
// metadata log and gives the reply when they are applied.
//
// What it is not: it changes nothing and keeps nothing (meta.Apply is the only
// way in which metadata changes), waits for nothing and speaks no wire format;
// api translates. It is pure: time, identities and settings are inputs.
//
// # Invariants
//
//  1. Decide reads the image and never changes it.
//  2. The records of a decision apply to the image that it was made on.
//  3. A refused item of a command leaves no record; the others do not suffer.
//  4. A min ISR above the replication factor is refused when a topic is made and
//     when a setting is changed over the wire; a derived one is RF/2+1 of the
//     target replication factor. A static default that a node is started with is
//     taken literally, also where it makes a topic unwritable: nothing else of
//     what the operator wrote can be meant.
//  5. LowestMinISR is the smallest min ISR in force since the ISR last held every
//     replica.
//  6. A leadership that may have recovered its log is a new leadership: the
//     registration of another incarnation raises the leader epoch of what the
//     broker leads, or somebody else leads.
//  7. A replica whose directory is gone, or that has reported lost records, leaves
//     ISR and ELR in the same record, and counts as empty until it is in the ISR
//     again, or the directory is back and has been compared.
//  8. Producer id blocks do not overlap, and none is handed out twice.
//  9. What is decided can be read back: every text and count is below the bounds
//     of the format.
//  10. A broker whose start counter does not grow with its directory is a copy of
//     another one and is refused.
//  11. Only members of the ISR lead; where none of them is live, or reaches enough replicas, one of the ELR
//     (KIP-966). Beyond that only a recovery election, which a replica wins that is
//     known to have had every committed record, or an operator.
//  12. Nobody is admitted to an ISR who is fenced or shutting down, or whose
//     incarnation is not the one that the leader has seen; who becomes so leaves
//     it, unless he is the last one there.
//  13. A reassignment is done when its whole target is in the ISR, or is live and has its new
//     replicas and enough copies there (IsExchanged); min ISR moves in the same record. It waits while broken
//     links would leave the target without writes.
//  14. What an older program could not read is written only from the feature
//     level on that every registered broker knows, and an operator has finalised.
//  15. No command lowers a topic's protection to a value below the floor for topics, except a restore, an undelete, a
//     mirror, a recovery, and a change of an internal topic.
//
// Deviations from Apache Kafka:
//   - A new partition is led by the broker that leads the fewest of its topic, and then of
//     the cluster. A rack that is down gets its copy by a move, when it is back.
//   - A broker without a rack does not make the creation of topics fail. It adds no rack to a partition.
//   - A new partition begins in a leader epoch above those of all deleted topics,
//     so that clients which know topics by name notice that it is another log.
//   - When an ISR change is refused because of a member, the partition epoch moves
//     on, so that no earlier copy of the proposal can be carried out.
//   - A change of min.insync.replicas does not end the ELR of a partition without a
//     leader.
//   - Without ISR and ELR, a replica is elected that has had every committed record
//     and still has its data directory.
//   - Another data directory under the id of a live broker is refused until that
//     broker's session ends.
//   - Adding to or taking from a cleanup policy that is not set begins with the default in force, not
//     with the built-in one.
//   - Replacing the settings of a broker or of the cluster keeps security.mode, and what keeps more than
//     would be in force without it.
//   - __consumer_offsets cannot be deleted or get more partitions, and keeps
//     cleanup.policy=compact and durability=fsync.
//   - A tiered topic gets its own cleanup.policy and durability, and replacing its settings keeps those of tiering and retention.
//   - remote.storage.enable=false is accepted without remote.log.delete.on.disable=true, and only stops eviction.
//     remote.log.copy.disable=true is accepted with any local retention.
//   - A deleted topic keeps its files for topic.delete.retention.ms.
//
// # File map
//
//	command.go           commands on topics and settings; replies
//	command_broker.go    commands on brokers
//	command_partition.go commands on the replicas of partitions
//	decide.go            Decide, inputs, what several decisions share
//	topic_name.go        which names a topic may have
//	create_topics.go     CreateTopics
//	delete_topics.go     DeleteTopics
//	removed_settings.go  removed topic settings stay in force: ReleaseSettings
//	undelete.go          deleted topics are kept: UndeleteTopic, PurgeTopics, EndHolds
//	empty_topics.go      MarkEmptyTopics: deleted topics that never had a record
//	deleted_use.go       NoteDeletedUse: deleted topics that clients still ask for
//	create_partitions.go CreatePartitions
//	placement.go         which brokers get a partition
//	open_files.go        how many partitions the brokers can keep open
//	alter_configs.go     AlterConfigs
//	check_settings.go    which settings are refused
//	replace_configs.go   what the old AlterConfigs request leaves as it is
//	state_defaults.go    StateDefaults: what files say, and the stored defaults
//	alter_acls.go        AlterACLs: access rules
//	alter_credentials.go AlterCredentials: users and their passwords
//	internal_topics.go   the topics of groups and transactions: settings, replicas, reserved names
//	group_settings.go    AlterConfigs of single groups
//	alter_quotas.go      AlterQuotas
//	min_isr.go           what a change of min ISR means for partitions
//	default_min_isr.go   partitions follow the default of min ISR in steps: FollowUp
//	limits.go            how many partitions a cluster and a broker may have
//	transition.go        one partition on its way to its next state: elections, ELR
//	register_broker.go   RegisterBroker
//	succession.go        when a new incarnation may replace one that is not fenced
//	former_directories.go  data directories that a broker had before, and that may come back
//	founders.go          brokers that are expected before they register
//	migration.go         the only commands that are decided below meta.MinServingLevel
//	feature_level.go     FinalizeLevel
//	heartbeat.go         Heartbeat, FenceBroker, UnregisterBroker, ReportLost
//	alter_isr.go         AlterISR
//	elect_leaders.go     ElectLeaders, BalanceLeaders, RelieveLeaders
//	reassign.go          Alter- and CancelReassignments, EnsureReplication
//	decommission.go      MarkBrokers, NoteRetained, SetBalancing
//	demotion.go          DemoteBroker, PromoteBroker, NoteDeparting
//	leader_racks.go      the topic setting leader.racks in placement and elections
//	broken_links.go      NoteBrokenLinks, ReplaceLeaders: leaders that reach too few replicas
//	planned_reassign.go  StartReassignments: what the planner has chosen
//	floor.go             the floor for topics: which topics, reassignments and defaults are too weak
//	few_replicas.go      warnings of too few copies; what a reassignment may not drop
//	recovery.go          RecoverPartitions, ForceRecovery
//	recovery_winner.go   who wins a recovery election
//	incidents.go         what the records of a decision put into the loss ledger
//	schemas.go           the topic of the schema registry; NoteErasure
//	losses.go            losses that brokers report; DeclareRecordsLost, AcceptLosses
//	tails.go             ReportTails: what followers have set aside
//	producer_ids.go      AllocateProducerIDs
//	codec.go             commands and replies on the wire
//	confirm.go           the command that only asks what is committed
//	errors.go            refusals
//	mirrors.go           mirrors: creating, following their sources, divergences
//	omissions.go         what the loss window of a standby does not hold for
//	loss_ranges.go       what mirrors have lost, and its entries in the ledger
//	archive.go, restores.go  backups; restores
//	archive_renewal.go   requests for a new upload after `topic compact`
//	cutoff.go            the offsets and names that an erasure needs
//	restore_skips.go         the offsets that a restore gives up
//	tier_attach.go, tier_claim.go, tier_hazard.go  tiered partitions in restores and recoveries; in claims; lifecycle rules
//	point_expiry.go, damaged_objects.go  which points expire; which are damaged
//	evicted_damage.go    damaged objects whose records have left the disks
//	tier_settings.go     which topics may be tiered, and the settings that tiered topics keep
//	tier_start.go, tier_evictable.go, tier_end.go  the log start of tiered partitions; what may be evicted; the end of tiering
//	failback.go          the way back of promoted topics: closing, ending, opening again
//	links.go             links, the rounds of a standby, promotions
//	mutant/              wrong deciders that the search of elections and the seeded world refute
//
// KIPs: 500 and 631 (the controller as a log-driven machine), 516 (topic ids),
// 599 (limits), 195 (CreatePartitions), 339 (incremental configs), 730 (producer
// id blocks), 966 (min ISR and ELR), 858 (directories), 497, 841 and 903 (ISR
// changes), 455 and 860 (reassignments), 460 (elections), 778 (feature levels).
package controller
