// Package compat lets other people's software judge a running broker: franz-go
// and kcat write and read with every compression, and Apache Kafka's own dump
// tool reads the segments and indexes that are left on disk.
//
// The clients below testdata/clients are small programs in four languages that
// speak one protocol (its README), so that each runs the same scenarios:
// TestClients, and TestSurvive with a broker that is killed under them. What
// they report becomes docs/reference/clients.md. HOLDFAST_COMPAT_CLIENTS names
// some, separated by commas; otherwise small runs have those of CI only. Those below
// testdata/programs are built on clients, and copy a topic (TestApps).
//
// The same clients read compacted topics of the shapes that clients have stumbled over
// (shapes_test.go), and programs restore their state from compacted topics: TestTablesAreRestored,
// TestRegistryStarts, and TestDebezium, which needs PostgreSQL installed.
//
// HOLDFAST_COMPAT_BROKERS=3 runs the same against three brokers with three replicas
// of everything: TestSurvive kills them in turn, and franz-go's own suite runs twice,
// the second time while a broker is killed every ten seconds.
//
// Transactions and groups of KIP-848 are tried while a broker is killed every ten seconds
// (trial_test.go): programs copy a topic (TestExactlyOnce), and a live group is converted and back
// (TestNewGroupProtocol). One judge compares what readers got with the markers in the log
// (judge_test.go). HOLDFAST_COMPAT_KGO is a pattern that chooses among franz-go's own tests.
//
// TestWorkers gives jobs to the share consumers of Java, librdkafka and franz-go, also under those kills, and demands that each job is
// accepted or in the dead letter topic. TestShareTools runs Kafka's tools for share groups.
//
// TestGuideClientsAreSafe runs the producers and consumers of docs/guide/clients.md.
//
// TestClientsRunThroughFailovers measures the pauses in docs/reference/client-pauses.md, on the cluster of tests/harness/production.
// HOLDFAST_FAILOVER_KAFKA=1 runs it against Apache Kafka. HOLDFAST_FAILOVER_CLIENTS (such as java,aiokafka-remedy) and
// HOLDFAST_FAILOVER_FAULTS (leader,coordinator,restart,balance) choose a part, and HOLDFAST_RIG_ROUNDS repeats it.
// TestLibrdkafkaSurvivesCoordinatorKills runs its program for librdkafka through 40 kills of the group coordinator, or four in a small run.
//
// TestClientsSurviveZones runs the programs of Java, librdkafka and franz-go against six brokers in three network namespaces, and
// cuts off and kills each zone. TestBytesThatCrossZones measures the traffic between those zones. Both need root.
//
// TestGroupETLThroughRestarts runs franz-go's own TestGroupETL while one broker after another restarts.
//
// TestRetentionWaits runs five of the clients with their own defaults against topics that name their groups.
//
// The tests called TestSigns run six clients in programs that ignore errors (careless_test.go). Brokers may not count more
// records than are really missing, and safe settings must leave none. They also try telemetry with old and new clients.
//
// The tests of applications also check that the cluster raises no alarm about them (tests/harness/quiet).
// TestHealthyApplications does only that, with default settings and with the shipped alert rules in Prometheus. Its
// three brokers have a certificate for seven days, and go through a rolling restart, a kill and a balance. It lasts
// five minutes, or half an hour in a full run, or HOLDFAST_HEALTHY_TIME. Most alerts need a full run to fire.
// HOLDFAST_HEALTHY_APPS chooses among these applications, separated by commas:
//
//	streams       Kafka Streams with exactly-once and a repartition topic; it is also reset once
//	flink         Flink's exactly-once sink, with a checkpoint every three minutes, or three in a shorter run
//	spark         Spark's Structured Streaming
//	debezium      Kafka Connect with Debezium
//	assigns       a consumer that commits without joining its group
//	event-time    a consumer of records whose timestamps are an hour old
//	rare-commits  a consumer that commits once a minute
//	nightly       a job that reads, commits and leaves, while its topic grows
//	throw-away    groups that read once, and are then overtaken by retention
//	deletions     topics that are deleted while the doctor runs
//
// With HOLDFAST_RIG_ADDR (and HOLDFAST_RIG_DATA for the dump tool) the tests
// run against a broker that stands already, for instance Apache Kafka itself:
// what fails there is a fault of the test.
package compat
