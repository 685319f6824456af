// Package production tests the cluster of tests/harness/production, which is set up as users run one. It checks that
// each feature of that cluster is in effect, and that no acknowledged write is lost or stored twice when leaders are
// killed or brokers change their version. It also reports how fast a distant follower catches up.
//
// The tests in faults_test.go inject kills, power cuts, lost and full disks, and network faults. They share the load
// and the checks of runFaults, and need mkfs.xfs. Kills and power cuts strike during a direct write (direct_test.go).
//
// The test of killed leaders needs Java, Maven, Python and mkfs.xfs. In addition to the environment variables of
// package rig, TestProductionFeaturesAreOn reads:
//
//	HOLDFAST_RIG_KEEP        how long the cluster stays up for manual use after the checks, such as 30m
//	HOLDFAST_RIG_ROUND_TRIP  the round trip between its brokers during that time, by default 4ms
//
// The tests of features under faults, and what they share:
//
//	transactions_test.go  exactly-once copying
//	restore_test.go       a restore of the whole cluster
//	tiering_test.go       eviction, and a store that is unavailable
//	migration_test.go     a migration from Apache Kafka, which needs Java and Maven
//	application_test.go   a load with transactions and offset commits
//	removal_test.go       a load on a compacted and a purged topic
//	consumer_test.go      a background consumer, and comparisons of records
package production
