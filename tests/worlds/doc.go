// Package worlds tries real brokers under drawn features and faults. It ships nothing.
//
// A world is a cluster of three brokers in one testing/synctest bubble, with disks, network and time in memory. Its clients are
// franz-go, and its operator uses the packages of ops, as the commands do. A seed draws the plan: which features are in use,
// which faults strike when, and what the operator does, cancels and repeats. It does not fix the order of goroutines, so
// each world runs in a process of its own, and one that fails leaves its trace. docs/internals/worlds.md says how to run them.
//
// # What it demands
//
//  1. No acknowledged record is lost, doubled or reordered, and none of an aborted transaction is read.
//  2. What the product calls complete, equal, caught up, healthy or safe to stop is so when it is tried.
//  3. When the faults have ended, everything comes to an end within two minutes, and the cluster is healthy.
//
// A feature brings a load and a judge. It never imitates anything that a broker does.
//
// # File map
//
//	campaign_test.go      many worlds, each in a process; the report of pairs
//	planted_test.go       the worlds find faults that are planted in the brokers
//	plan_test.go          the tables of features and faults, and what a seed draws from them
//	world_test.go         one world from its start to its judges; waiting, and failing
//	trace_test.go         what a world writes down
//	site_test.go          a cluster, and its clients
//	operator_test.go      commands, which may be cancelled and repeated
//	stream_test.go        a topic under load, and all that is known of its records
//	read_test.go          reads a partition whole
//	faults_test.go        faults of machines, disks and the network
//	recovery_test.go      faults that take copies for good: a new disk, a forced recovery
//	removed_test.go       fault: replicas are removed, and given back
//	verdicts_test.go      health and can-stop are tried
//	signs_test.go         no producer that retries is said to drop records
//	topics_test.go        features: plain writes, trims, retention, compaction, elections, undeletion
//	groups_test.go        feature: consumer groups
//	transactions_test.go  feature: transactions
//	queues_test.go        feature: share groups
//	backups_test.go       feature: backups, with points that are made, listed and verified
//	restores_test.go      restores, which try those points; feature: a restore that is cancelled
//	store_test.go         the store of the backups, its faults, and a clone that uses it too
//	spoilt_test.go        the store loses, alters and hides objects, or refuses deletions
//	mirrors_test.go       features: a mirror and a standby
//	source_test.go        their source, and its faults
//	schemas_test.go       features: schemas, with their restores; a standby that follows them
package worlds
