// Package topics implements the `holdfast topic` commands, such as create, list, describe, alter, apply, delete,
// undelete, purge, trim, compact and recover. Package cli adds them to the root command.
//
// # File map
//
//	commands.go                the commands that this package adds
//	topic.go                   topic create and list; the output of results
//	topic_describe.go          topic describe
//	topic_short.go             topic describe --short
//	topic_traffic.go           topic describe: size, write rate, and producers with acks=0 or acks=1
//	topic_replicas.go          topic describe: what each replica holds, and what writes wait for
//	topic_unknown.go           topic describe: warnings about missing responses, and their timeout
//	topic_mirror.go            topic list and describe: which topics are mirrors
//	topic_balance_note.go      topic move and elect: the note that continuous balancing may undo them
//	topic_archive.go           topic recover, undelete and purge: what the backup archive has
//	topic_account.go           topic account
//	topic_warnings.go          prints the warnings of plans
//	topic_change.go            topic alter and trim
//	topic_retention_groups.go  the groups of retention.groups, in describe and recover
//	topic_delete.go            topic delete, and whether it can be undone
//	topic_deleted.go           topic list --deleted, and selecting deleted topics by name or id
//	topic_undelete.go          topic undelete
//	topic_purge.go             topic purge
//	topic_copies.go            topic alter --replicas
//	topic_target_replicas.go   the replicas that partitions have once their reassignments complete
//	topic_move.go              topic move
//	topic_move_wait.go         topic move: sizes, and --wait
//	topic_list_sizes.go        topic list: the sizes of topics
//	topic_tier.go              topic describe, list and purge: local and stored sizes of tiered topics
//	topic_elect.go             topic elect
//	topic_loss.go              describes the records that a config change deletes at once
//	topic_compact.go           topic compact
//	topic_erase.go             topic erase
//	topic_compaction.go        compaction state and estimates, for compact, alter and describe
//	topic_apply.go             topic apply
//	topic_drift.go             topic apply: what the cluster has and the files lack; --check and --prune
//	topic_cap.go               topic apply --cap-replicas
//	topic_file.go              topic apply: the file formats, including KafkaTopic resources
//	topic_recover.go           topic recover: partitions without a leader
//	topic_given_up.go          topic describe: the records that a recovery recorded as lost
//	topic_goon.go              topic recover: partitions that lack records
package topics
