// Package worlds tests real brokers with random combinations of features and faults. It contains only tests.
//
// A world is a cluster of three to nine brokers in one testing/synctest bubble, with in-memory disks, network and clock.
// The clients are franz-go, and the simulated operator calls the packages under ops, as the CLI does. A seed
// determines the plan: the shape of the cluster, which features are used, which faults occur when, and what the operator does, cancels and
// repeats. The seed does not determine goroutine order, so each world runs in its own process, and a failing world
// leaves a trace. docs/internals/worlds.md explains how to run the tests.
//
// # What it demands
//
//  1. No acknowledged record is lost, duplicated or reordered, and no record of an aborted transaction is read.
//  2. Whatever Holdfast reports as complete, equal, caught up, healthy or safe to stop proves to be so when the
//     test tries it.
//  3. After the faults have ended, all operations finish within two minutes, and the cluster is healthy.
//  4. With three racks, writes, commits and reads survive the failure of any one. In other layouts, the doctor knows
//     which writes stop.
//  5. What each replica remembers of producers and transactions is true of the committed records, and no replica goes
//     offline as diverged.
//
// Each feature contributes a workload and a check. A feature never imitates anything that a broker does.
//
// # File map
//
//	campaign_test.go      runs many worlds, each in a process, and reports which pairs were covered
//	watchdog_test.go      ends the process of a world that loops or hangs
//	planted_test.go       checks that the worlds detect deliberate bugs in the brokers
//	plan_test.go          the tables of features and faults, and the plan that a seed selects from them
//	shape_test.go         the brokers, dedicated controllers and racks that a seed selects
//	world_test.go         runs one world from its start to its final checks; helpers to wait and to fail
//	trace_test.go         the trace of a world
//	site_test.go          a cluster and its clients
//	operator_test.go      operator commands, which may be cancelled and repeated
//	stream_test.go        a topic under load, and the expected state of its records
//	read_test.go          reads a whole partition
//	codecs_test.go        zstd for the clients, without finalizers
//	faults_test.go        faults of machines, disks and the network
//	racks_test.go         faults of whole racks, and the trial of each rack's failure
//	recovery_test.go      faults that destroy replicas: a new disk, a forced recovery
//	removed_test.go       fault: replicas are removed and added back
//	tail_test.go          fault: a leader is deposed with an uncommitted tail, and the topic is trimmed to its end
//	replicas_test.go      checks the producers and transactions of every replica, and that none diverges
//	replicas_cases_test.go  shows that those checks refuse each kind of wrong state
//	verdicts_test.go      checks the results of health and can-stop
//	signs_test.go         checks that a retrying producer is never reported as dropping records
//	topics_test.go        features: plain writes, retention, compaction, elections, undeletion
//	large_test.go         feature: batches that followers write past the page cache
//	trims_test.go         feature: DeleteRecords, also into batches and to the log ends of replicas
//	groups_test.go        feature: consumer groups
//	added_test.go         feature: partitions are added while groups read with auto.offset.reset=latest
//	kerberos_test.go      feature: clients that log in with Kerberos tickets
//	balancing_test.go     feature: continuous balancing, leader.racks and an operator's balance
//	transactions_test.go  feature: transactions
//	queues_test.go        feature: share groups
//	backups_test.go       feature: backups, with restore points that are created, listed and verified
//	restores_test.go      restores from those points; feature: a cancelled restore
//	store_test.go         the backups' object store, its faults, and a cloned cluster that also uses it
//	spoilt_test.go        the object store loses, alters and hides objects, or refuses deletions
//	tiering_test.go       feature: tiered topics with groups, queues, transactions, trims and retention
//	tiering_probes_test.go     single fetches and look-ups by time in tiered topics
//	tiering_accidents_test.go  a store that stalls or loses new chunks, a forced recovery, an attach and a claim
//	erasure_test.go       feature: `topic erase`, and what its answers have to mean
//	erasure_topics_test.go     the topics of that feature, whose records are deleted in every way
//	erasure_keys_test.go       feature: `topic erase --key`, while the policy changes and partitions are added
//	erasure_search_test.go     searches the disks and the store for the texts of records
//	mirrors_test.go       features: a mirror and a standby
//	source_test.go        the source cluster of mirrors, and its faults
//	schemas_test.go       features: schemas and their restores; a standby that mirrors schemas
package worlds
