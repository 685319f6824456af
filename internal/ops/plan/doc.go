// Package plan works out the effects of an administrative change, and then makes that change. A plan holds every
// warning and refusal as plain values. The command line and the web console show them, ask the user, and call Apply.
//
// # Invariants
//
//   - Making a plan changes nothing in the cluster.
//   - Data that could not be fetched is not counted, and the plan's Gaps say so. Gaps never stop Apply.
//   - Apply does not make a change that has a Refusal. A LikelyRefusal is a prediction, which Apply leaves to the brokers.
//   - Apply refuses a topic whose id has changed. Requests other than DeleteTopics and Produce can only name a topic, so
//     a topic that is recreated between that check and the request goes unnoticed.
//
// # File map
//
//	creation.go          creating topics
//	alteration.go        changing the settings of topics
//	growth.go            adding partitions
//	trim.go              deleting the oldest records of a topic
//	trim_apply.go        sending a trim, and explaining its errors
//	deletion.go          deleting topics
//	deletion_undo.go     whether a deletion can be undone
//	deletion_mirrors.go  the committed offsets that are deleted with a mirror
//	group_deletion.go    deleting groups
//	reset.go             resetting the offsets of a group
//	write.go             writing a record
//	gaps.go              what a plan could not find out
//	permissions.go       what the user may ask the brokers
//	topics.go            the metadata of topics, and the check of their ids
//	kind.go              the kinds of loss, by which two plans are compared
//	settings.go          a topic's settings before and after a change
//	setting_warnings.go  the warnings about the values of settings
//	schema_validation.go the warnings for a topic that begins to validate schema ids
//	floor.go             the cluster's floor for replication
//	compaction.go        requests for compaction, and for estimates of its effect
//	records.go           counting records, and those that groups have not read
//	progress.go          the offsets of consumer groups and share groups
//	readers.go           the groups that read a topic
//	streams_groups.go    the streams groups that use a topic
//	retention_groups.go  the groups that retention waits for
package plan
