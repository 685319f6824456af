// Package plan works out what a change would lose, for the command line and the console. It returns
// values, which each of them puts into its own words. Only Move.Make and AskReplicas change anything.
//
// # Invariants
//
// What could not be asked is not counted, and the field Unknown of the plan says why: a count of 0 means
// nothing unless that is nil.
//
// # File map
//
//	kind.go        the kinds of loss, and whether a plan has grown in kind
//	creation.go    a new topic: unsafe settings, too few copies
//	settings.go    the settings of a topic before and after changes
//	alteration.go  what a change of settings deletes
//	named.go       the groups of retention.groups: what they hold, and what a trim takes from them
//	compaction.go  what replicas say about compaction
//	records.go     offsets and sizes of partitions; groups that have not read them
//	progress.go    a group of any type, and how far it has come
//	deletion.go    what goes with a topic or a group
//	move.go        what a group skips or reads again when its offsets are moved
package plan
