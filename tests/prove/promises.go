package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// promise is a guarantee of the product, with the tests that try to violate it. Each promise is a row of
// docs/reference/proof.md.
type promise struct {
	text string
	// suites is a comma-separated list, as for -only. If `tests` is empty, all tests of these suites count.
	suites, tests string
	figures       bool // figures makes the result show the tests' measurements.
	plain         bool // plain makes the result show only how many tests have passed.
	// counted is a sentence with one %s for the sum of the tests' rig.Result.Acknowledged. Without it, the result
	// counts acknowledged, lost and duplicated writes, so the tests must check for both losses and duplicates.
	counted string
	// leftOut names what a shortened run does not test of the guarantee, apart from making fewer rounds. The row
	// of a shortened run prints it.
	leftOut string
	// core is true if README.md states this guarantee, and its tests are short enough for `make prove-core`.
	core bool
	// lasting is set for the randomized cluster simulations ("worlds"), with which every -oldest run begins. It
	// returns the environment variable that makes the simulations run for about the given duration.
	lasting func(time.Duration) string
}

// simWorlds returns the environment variable that selects as many simulated clusters as a two-core machine runs in
// d. It selects at least 20, so that averages over them are meaningful.
func simWorlds(d time.Duration) string {
	return fmt.Sprint("HOLDFAST_RIG_ROUNDS=", max(20, int(2*d.Seconds())))
}

func realWorlds(d time.Duration) string { return fmt.Sprint("HOLDFAST_WORLDS_FOR=", d) }

// Several guarantees share these values of promise.leftOut.
const (
	timeLimits   = "the time limits (the tests allowed four times as long)"
	otherClients = "all clients but franz-go, sarama, the Java client and librdkafka 2.3.0"
	// onlyRounds is for tests that depend on the size of the run in a way that does not concern the guarantee.
	onlyRounds = "-"
)

// promises lists all guarantees. Every process-level test belongs to exactly one of them, except in suites that
// repeat other suites. A test enforces this.
var promises = []promise{
	{
		text:   "An acknowledged write survives `kill -9` of any broker, and is stored once",
		suites: "cluster,kill9",
		tests:  "TestKillNothingIsLost",
		core:   true,
	},
	{
		text:    "Writes survive `kill -9` of all brokers at once",
		suites:  "cluster,accident",
		tests:   "TestKillAllNothingIsLost TestAllKilledAtOnce",
		core:    true,
		leftOut: onlyRounds,
	},
	{
		text:    "Acknowledged writes survive a power cut of one broker or of all brokers",
		suites:  "powercut",
		tests:   "TestPowerCutNothingIsLost TestPowerCutOfOneOfThreeNothingIsLost TestPowerCutOfThreeNothingIsLost",
		core:    true,
		leftOut: onlyRounds,
	},
	{
		text:    "Acknowledged writes survive when brokers hang, slow down or are cut off from each other",
		suites:  "cluster,accident",
		tests:   "TestPausesAndCutsNothingIsLost TestLeaderPaused TestLeaderCutOff TestOneWayCuts TestFollowerPausedAndSlowed",
		core:    true,
		leftOut: "pauses and cuts of a leader for 30 s (they lasted 8 s)",
	},
	{
		text:   "Acknowledged writes survive repeated interruptions of the connections between brokers",
		suites: "cuts",
		tests:  "TestCuts",
		core:   true,
	},
	{
		text: "Acknowledged writes survive the loss of a broker's disk, and the broker replicates its records again onto an empty " +
			"disk",
		suites:  "cluster,accident",
		tests:   "TestWipedBrokerComesBack TestTwoWipedBrokersFoundNothing",
		core:    true,
		leftOut: onlyRounds,
	},
	{
		text: "If two of three brokers lose their disks and the third broker was in sync, `cluster recover` keeps every " +
			"acknowledged write",
		suites: "accident",
		tests:  "TestTwoDisksOfThreeLost TestSurvivorWasCutOff",
	},
	{
		text:    "Acknowledged writes survive when a broker's data directory is replaced by an older copy",
		suites:  "accident",
		tests:   "TestRestoredSnapshot TestLastInSyncReturnsWithoutItsTail",
		leftOut: onlyRounds,
	},
	{
		text: "Clients that use TLS and authentication lose no acknowledged write through `kill -9`, power cuts, lost disks and " +
			"network faults",
		suites: "cluster-tls,groups-tls,accident-tls,kill9-tls,powercut-tls",
	},
	{
		text: "While an operator changes settings, moves, copies or removes data, or downgrades brokers, records are deleted only " +
			"as the settings require. A cluster that reports itself healthy serves clients",
		suites:  "operator",
		tests:   "TestOperatorDeletesNothingByAccident TestOperatorGoesBackBeforeFinalising TestOperatorUpgradesBrokersWhoseFilesDiffer",
		counted: "%s writes were acknowledged",
		leftOut: "most kinds of actions (each test round is one action)",
	},
	{
		text:    "Acknowledged writes survive random faults in simulated clusters",
		suites:  "world",
		tests:   "TestNothingIsLostInManyWorlds",
		lasting: simWorlds,
		core:    true,
		leftOut: onlyRounds,
	},
	{
		text: "Real brokers lose no acknowledged write under randomly chosen features, faults and commands. Under random " +
			"faults, no Holdfast command wrongly reports \"complete\", \"equal\" or \"healthy\"",
		suites:  "worlds",
		lasting: realWorlds,
		leftOut: "most combinations of features and faults (the test ran six fixed seeds)",
	},
	{
		text: "Compaction keeps the last value of every key on every replica, and no deleted key comes back, " +
			"through `kill -9`, power cuts, full disks and changes of leader",
		suites: "compact",
		tests: "TestKillWhileCleaning TestPowerCutWhileCleaning TestLeadersChangeWhileCleaning TestFullDiskWhileCleaning " +
			"TestUncommittedRecordsSupersedeNothing",
		leftOut: "the check of the data directory after each crash",
	},
	{
		text:    "A broker whose disk is full of compacted topics frees space by itself, and accepts writes again",
		suites:  "compact",
		tests:   "TestDiskFullOfCompactedTopics",
		leftOut: onlyRounds,
	},
	{
		text: "Under constant updates, a compacted topic uses at most 1.2 times the size of the batches with current values, plus " +
			"the part of the log that is not yet compacted",
		suites:  "compact-hour",
		tests:   "TestBytesOnDiskStayBounded",
		figures: true,
		leftOut: "59 of the 60 minutes",
	},
	{
		text:   "Twenty clients that view 1,000 consumer groups with 200 partitions each add at most 128 MB to a broker's memory",
		suites: "visits",
		tests:  "TestViewersOfGroupsStayWithinTheBudget",
		plain:  true,
	},
	{
		text:   "A broker does no work for idle partitions",
		suites: "idle,visits",
		tests:  "TestIdlePartitionsAreLeftAlone TestRequestsLeaveIdlePartitionsAlone",
		plain:  true,
	},
	{
		text: "A broker's heap does not grow with the stored data. Leadership returns to the preferred leaders after a restart, " +
			"and after a rack failure among 100 brokers that run in one process",
		suites:  "scale",
		plain:   true,
		leftOut: "logs above 60 GB, and more than 2,000 partitions on the 100 brokers",
	},
	{
		text: "After `kill -9`, no record is missing that a client reported as written; " +
			"clients in five programming languages are tested",
		suites:  "compat,compat3",
		tests:   "TestSurvive",
		counted: "of %s records that the clients reported as written, none was missing",
		leftOut: otherClients,
	},
	{
		text: "Retention deletes no record until every consumer group in `retention.groups` has committed it; five clients are " +
			"tested",
		suites:  "compat3",
		tests:   "TestRetentionWaits",
		counted: "the consumers received all %s records",
	},
	{
		text: "A stopped consumer group in `retention.groups` cannot fill the disk: only the group's topic rejects writes, until " +
			"the group resumes reading",
		suites: "badinput",
		tests:  "TestCluster_AStoppedGroup",
	},
	{
		text:    "Committed offsets of consumer groups survive `kill -9`, and no record is skipped",
		suites:  "groups",
		tests:   "TestKillNoCommitIsLost TestKillOfThreeNoCommitIsLost",
		figures: true,
	},
	{
		text: "A transactional application that copies a topic loses and duplicates no record through `kill -9`, pauses, power " +
			"cuts and delayed requests. Consumers see no partial or aborted transaction",
		suites:  "copier",
		tests:   "TestCopierCopiesOnce",
		figures: true,
		leftOut: "network cuts, power cuts of a single broker, and kills of all brokers at once",
	},
	{
		text:    "With too few in-sync replicas, writes fail with a retriable error, and succeed when the replicas are back",
		suites:  "accident",
		tests:   "TestTooFewReplicas TestTwoOfThreeKilled",
		leftOut: "the Java producer, and an outage of a minute (it lasted 10 s)",
	},
	{
		text:   "Clients that use acks=1 lose no acknowledged record, because Holdfast treats acks=1 as acks=all by default",
		suites: "accident",
		tests:  "TestAccident",
		core:   true,
	},
	{
		text: "No write fails or is lost while a cluster grows from three brokers to six and shrinks to three again, even when " +
			"brokers are killed meanwhile",
		suites: "cluster",
		tests:  "TestGrowAndShrink",
		core:   true,
	},
	{
		text: "With continuous balancing, two new brokers get their share of the load without a command. No write fails or is " +
			"lost, even when a broker is killed meanwhile",
		suites: "cluster",
		tests:  "TestNewBrokersGetTheirShare",
	},
	{
		text: "A deleted topic can be undeleted with every record and its committed offsets, even after a disk replacement and " +
			"`kill -9` of all brokers",
		suites: "cluster",
		tests:  "TestUndeleteNothingIsLost",
		core:   true,
	},
	{
		text:   "No write fails while brokers are restarted one by one",
		suites: "cluster",
		tests:  "TestRollingRestart",
	},
	{
		text: "No write fails or is lost during a rolling upgrade from the last release to the current version, or during the " +
			"rollback",
		suites: "cluster",
		tests: "TestUpgradeNothingIsLost TestUpgradeToPushesNothingIsLost TestUpgradeToMovesNothingIsLost " +
			"TestUpgradeToDemotionNothingIsLost TestUpgradeToDatesNothingIsLost TestUpgradeToScaleNothingIsLost " +
			"TestUpgradeFromSchemasNothingIsLost TestUpgradeFromTieringNothingIsLost TestMixedVersionsForwardCommands",
		core: true,
	},
	{
		text:   "An offsets topic with one replica grows to three during an upgrade from version 0.4.0, while commits continue",
		suites: "cluster",
		tests:  "TestUpgradeGrowsTheOffsetsTopic",
		plain:  true,
	},
	{
		text:    "TLS, authentication and ACLs can be enabled on a running cluster without rejecting any client request",
		suites:  "cluster",
		tests:   "TestClosingAnOpenCluster",
		leftOut: "the limit of 2 s for a write (the test allowed 15 s)",
	},
	{
		text:    "Writes resume soon after a broker is lost; the figures are the longest gaps between two acknowledgements",
		suites:  "failover",
		tests:   "TestGaps",
		figures: true,
		core:    true,
		leftOut: "the limits of the pauses (the test allowed five times as long, plus 2 s)",
	},
	{
		text: "Writes resume within 10 s when a leader's disk hangs, and within 10 s after a disk hang on a majority of the " +
			"controllers",
		suites:  "disks",
		tests:   "TestLeadersDiskHangs TestMostVotersDisksHang",
		core:    true,
		leftOut: timeLimits,
	},
	{
		text: "A broker with a slow disk or network is demoted (gives up its leaderships) within 15 s. The demoted broker takes " +
			"over if another broker stops, and returns to normal within 90 s of recovering",
		suites:  "disks",
		tests:   "TestSlowBrokerIsDemoted TestSecondBrokerDiesBesideADemotedOne TestAllRestartBesideADemotedOne TestDemotedBrokerRecovers",
		core:    true,
		leftOut: timeLimits,
	},
	{
		text: "If a broker with a disk latency of 200 ms is not demoted, the median write takes at most 0.7 s. The last release " +
			"can replay the journal that such a slow broker wrote",
		suites:  "disks",
		tests:   "TestSlowDiskThatIsNotDemoted TestLastReleaseReplaysRoundsOfSlowDisks",
		leftOut: timeLimits,
	},
	{
		text: "No broker is demoted or fenced because of full load, a checkpoint, a reassignment or a short stall, or when all " +
			"brokers are slow or suspended",
		suites: "disks",
		tests:  "TestSoundBrokersAreLeftAlone TestBusyBrokersAreLeftAlone",
	},
	{
		text: "When the network between two brokers fails, or a broker loses large packets, writes resume within 20 s and `cluster " +
			"health` names the broken connection",
		suites:  "links",
		tests:   "TestEachBrokenLink",
		figures: true,
		leftOut: "one-way cuts, dropped connection attempts, clusters of five brokers, and the limit of 20 s (the test allowed 80 s)",
	},
	{
		text: "No broker is demoted or replaced as leader when the network loses 10 % of all packets, or when a site has 80 ms of " +
			"latency",
		suites:  "links",
		tests:   "TestPoorLinksAreLeftAlone",
		leftOut: onlyRounds,
	},
	{
		text:   "Encryption between brokers, TLS, SCRAM, ACLs, backups, tiered storage and schemas work together in one cluster",
		suites: "production",
		tests:  "TestProductionFeaturesAreOn",
		plain:  true,
	},
	{
		text: "In a secured cluster with network latency, every acknowledged record of the Java client and of librdkafka is " +
			"read once, although leaders are killed",
		suites:  "production",
		tests:   "TestProducersOutliveLeaders",
		leftOut: onlyRounds,
	},
	{
		text: "Six clients lose and skip no acknowledged record during kills, rolling restarts and balances, and their " +
			"transactions copy each record once",
		suites:  "pauses",
		tests:   "TestClientsRunThroughFailovers",
		leftOut: "runs of librdkafka, franz-go, KafkaJS and aiokafka without the guide's remedies",
	},
	{
		text:   "In a secured cluster with network latency, an upgrade from version 0.4.0 and its rollback lose no write or commit",
		suites: "production",
		tests:  "TestUpgradeInProduction",
	},
	{
		text:    "A follower catches up over a link with a round trip of 30 ms",
		suites:  "production",
		tests:   "TestDistantFollowerCatchesUp",
		figures: true,
		leftOut: onlyRounds,
	},
	{
		text:    "A broker that gets little CPU time remains the leader of its partitions",
		suites:  "cluster,failover",
		tests:   "TestStarvedBrokerKeepsItsPlace TestStarvedBrokerCausesNoElection",
		leftOut: "starving each broker in turn for a minute (each was starved for 4 s)",
	},
	{
		text:   "A broker with a full disk rejects writes, and accepts writes again when space is free",
		suites: "badinput",
		tests:  "TestFullDisk TestCluster_FullDisk",
	},
	{
		text: "Copying replicas respects the replication throttle, and writes continue. The figures show the write latency before " +
			"and during the copy",
		suites:  "cluster",
		tests:   "TestRefillLeavesRoomForWrites TestKafkaReassignsWithAThrottle",
		figures: true,
	},
	{
		text:    "Leaders and records are spread evenly over the brokers",
		suites:  "cluster",
		tests:   "TestLeadersAndBytesAreEven",
		counted: "after %s writes, the brokers led equally many partitions, and their bytes differed by at most a tenth",
	},
	{
		text:   "Malformed requests, and connections from brokers of other clusters, do not affect other clients",
		suites: "badinput",
		tests: "TestBadBatches TestDecompressionBombs TestRequestsForUnknownThings TestBadFrames TestUnsupportedApiVersions " +
			"TestSlowFrames TestRandomBytes TestCluster_Strangers TestCluster_MemoryIsHeld",
		plain: true,
	},
	{
		text:    "Slow, silent and idle clients hardly slow down other clients. The figures show the latency of a normal client",
		suites:  "hostile",
		tests:   "TestCrowds TestIdleConnections TestHalfwayIn",
		figures: true,
		leftOut: "the limit on the latency beside stalled handshakes and logins, and 10,000 such clients (there were 300)",
	},
	{
		text:   "Only one process at a time can open a data directory, and only if its Holdfast version knows the directory's format",
		suites: "badinput",
		tests:  "TestSecondProcess TestNewerDirectory",
	},
	{
		text:    "Kafka clients authenticate over TLS, with passwords and with tokens from an OpenID provider",
		suites:  "compat",
		tests:   "TestLogins TestTokens",
		plain:   true,
		leftOut: otherClients,
	},
	{
		text:   "The [tested Kafka clients and tools](clients.md) work with Holdfast",
		suites: "compat,compat3",
		tests: "TestClients TestApps TestKcat TestQuota_OfLibrdkafka TestKgoSuite TestFranzMany TestFranzEveryCodec TestToldOfDeath " +
			"TestCoordinatorsHeir TestTakenProducers TestKafkaTools TestKafkaDumpTool TestGuideClientsAreSafe",
		plain:   true,
		leftOut: otherClients + "; the applications, such as Kafka Streams and Connect; and Kafka's tools",
	},
	{
		text: "Compacted topics work with Kafka clients, Kafka's log dump tool, Kafka Connect with Debezium, and applications that " +
			"read a topic as a schema registry does",
		suites:  "compat,compat3",
		tests:   "TestCleanedTopics TestKafkaDumpToolReadsCleanedFiles TestDebezium TestRegistryStarts",
		plain:   true,
		leftOut: otherClients + "; and Debezium",
	},
	{
		text: "While a broker is killed every 10 s, Kafka Streams, Flink, Connect, Spring and transactional clients process each " +
			"record exactly once, and consumer groups switch to the KIP-848 protocol and back",
		suites:  "programs",
		tests:   "TestExactlyOnce TestExactJudge TestNewGroupProtocol TestToolsOfTransactionsAndGroups",
		leftOut: "Kafka Streams, Flink, Connect, Spring, all transactional clients but franz-go, and KIP-848 with librdkafka",
	},
	{
		text:    "Kafka Streams, Quix Streams and faust restore their tables from compacted changelogs",
		suites:  "compat",
		tests:   "TestTablesAreRestored",
		figures: true,
		leftOut: "Quix Streams, faust, and every restart of Kafka Streams but the first",
	},
	{
		text:    "A consumer group with a thousand members completes its rebalance",
		suites:  "members",
		tests:   "TestManyMembersConverge",
		figures: true,
	},
	{
		text:    "A broker with 1,000 partitions and 10 GiB starts soon after `kill -9`",
		suites:  "restart",
		tests:   "TestRestartTime",
		figures: true,
		leftOut: "1,000 partitions and 10 GiB (the broker had 204 partitions and 2 GiB)",
	},
	{
		text:    "After `kill -9`, one of three brokers with thousands of busy partitions is soon in sync again",
		suites:  "restart",
		tests:   "TestRestartWithManyPartitions",
		figures: true,
		leftOut: "more than 2,000 partitions",
	},
	{
		text:   "The packages and the container image install, run and upgrade, and two builds are byte-identical",
		suites: "install",
		tests:  "TestPackageServes TestDebianPackage TestImage TestOtherSystems TestSameBytes",
		plain:  true,
	},
	{
		text:    "The package upgrades a running cluster of an older version, and no acknowledged record is lost",
		suites:  "install",
		tests:   "TestPackageUpgradesCluster",
		figures: true,
	},
	{
		text:   "On Podman, the three brokers of `deploy/compose.yaml` keep their records through `kill`, `down` and `up`",
		suites: "install",
		tests:  "TestOurComposeFile",
	},
	{
		text: "Compose files and Testcontainers written for Kafka's images work with Holdfast's Kafka-compatible image. Three " +
			"brokers in one Compose file never form three separate clusters",
		suites:  "install",
		tests:   "TestComposeFiles TestComposeFilesWithoutASecret TestTestcontainers",
		figures: true,
	},
	{
		text: "The command-line tools in Holdfast's Kafka-compatible image have the same output and exit status as Apache Kafka's " +
			"tools",
		suites:  "compat",
		tests:   "TestStandIns",
		figures: true,
		leftOut: "every command",
	},
	{
		text: "Holdfast correctly decodes Avro, Protobuf and JSON Schema records from Confluent's Python serializers, also with " +
			"Apicurio as the registry",
		suites: "compat",
		tests:  "TestDecodeWhatConfluentWrote TestDecodeThroughApicurio",
		plain:  true,
	},
	{
		text:   "Confluent's Python deserializers read the Avro, Protobuf and JSON Schema records that `holdfast produce --encode` writes",
		suites: "compat",
		tests:  "TestConfluentReadsWhatWasEncoded",
		plain:  true,
	},
	{
		text:   "The guide's recipe deletes keys that Java, librdkafka and sarama have written",
		suites: "compat",
		tests:  "TestGuideDeletesKeysOfEveryClient",
		plain:  true,
	},
	{
		text:   "A mirror link copies Apicurio's schemas with their ids, and after the promotion the records decode without Apicurio",
		suites: "compat",
		tests:  "TestLinkFollowsApicurio",
		plain:  true,
	},
	{
		text: "Topics and consumer groups migrate from Apache Kafka 4.4 and 2.8 with the same offsets and records, under load and " +
			"while brokers of both clusters are killed",
		suites:  "mirror",
		tests:   "TestMoveFromKafka44 TestMoveFromKafka28 TestMoveWithoutTopicIDs TestMoveOverSASLWithACLs",
		counted: "%s writes were acknowledged during the migrations",
	},
	{
		text: "Every tested client reads mirrors of compacted topics, transactional topics and topics with deleted records, and " +
			"waits at the end of a mirror without busy polling",
		suites:  "compat",
		tests:   "TestMirroredTopics",
		plain:   true,
		leftOut: otherClients,
	},
	{
		text: "Three applications in a pipeline migrate from Apache Kafka one at a time under load, and one application fails back " +
			"and migrates again. No input record is skipped or processed twice",
		suites:  "mirror",
		tests:   "TestChainMovesOneAtATimeAndBack",
		figures: true,
	},
	{
		text:    "A Kafka Streams application with exactly-once processing migrates from Apache Kafka, and its results stay exact",
		suites:  "mirror",
		tests:   "TestStreamsMoveWithExactlyOnce",
		figures: true,
	},
	{
		text: "If the source cluster loses records in a power cut, the mirror stops and keeps the records. A mirror pauses at " +
			"messages in a format older than Kafka 0.11",
		suites: "mirror",
		tests:  "TestKafkaLosesRecordsInPowerCut TestOldMessageFormatPauses",
		plain:  true,
	},
	{
		text: "When a whole cluster is killed, its standby has every record older than the reported replication lag (the window). " +
			"No group's copied offset is ahead of the group's copied output",
		suites:  "mirror",
		tests:   "TestStandbyKeepsItsWindow",
		figures: true,
	},
	{
		text: "After all disks are wiped, a new cluster restores every record that was committed when the last complete restore " +
			"point began, with offsets, consumer groups, users and ACLs",
		suites:  "drill",
		tests:   "TestDrillWithDirectory TestDrillWithGarage TestDrillWithSeaweedFS",
		figures: true,
		leftOut: "kills of all brokers during the backup, and the demand that a kill interrupts the restore",
	},
	{
		text: "When backup objects of each kind are corrupted in the S3 store Garage, each complete restore point either restores " +
			"or is reported as damaged. The backup then creates a new verified restore point",
		suites:  "drill",
		tests:   "TestGarageWithEachKindOfObjectSpoilt",
		figures: true,
	},
	{
		text: "A tiered topic takes ten times what the disks can hold while brokers are killed and the store stalls. Java, " +
			"librdkafka and franz-go read every acknowledged record once and in order, also after a restore from the bucket alone",
		suites:  "tiering",
		tests:   "TestTenTimesTheDisks TestEvictionContinuesAfterATailWasSetAside",
		figures: true,
		leftOut: "stalls of the store of more than 3 s, and ten times the size of the disks (the topic took ten times their room " +
			"for records)",
	},
	{
		text:    "After all disks are wiped, a new cluster serves the history of 100 tiered partitions within 10 seconds",
		suites:  "tiering",
		tests:   "TestHundredPartitionsAreServedSoon",
		figures: true,
		leftOut: "the limit of 10 seconds, and partitions with more than two records",
	},
	{
		text:   "Fifty consumers of mixed speeds replay 200 evicted partitions without a disconnect, in bounded memory",
		suites: "tiering",
		tests:  "TestManyConsumersReplay",
		plain:  true,
	},
	{
		text: "No schema id ever refers to a different schema, through broker kills, power cuts, a forced recovery, a restore and " +
			"a failover",
		suites:  "meanings",
		tests:   "TestAnIDKeepsItsMeaning",
		figures: true,
	},
	{
		text: "Through killed workers and brokers, slow disks and power cuts, every job of a share group is either accepted or " +
			"becomes a dead letter. No job is delivered again after the broker has confirmed its acknowledgement",
		suites:  "queues",
		figures: true,
		core:    true,
		counted: "the brokers confirmed %s accepted jobs",
		leftOut: "slow disks",
	},
	{
		text: "The queue guide's workers in Java, Python and Go finish every valid job despite a two-minute outage, poison " +
			"messages and kills. Only the poison messages become dead letters, and after a fix one command has the dead letters " +
			"processed",
		suites:  "outage",
		tests:   "TestGuideWorkersDoTheirJobs TestQueueOutlastsOutage",
		figures: true,
	},
	{
		text: "Brokers report [records that six tested clients drop](signs-clients.md), and never report more lost records than " +
			"are really missing",
		suites:  "signs",
		tests:   "TestSignsOfCarelessClients",
		plain:   true,
		leftOut: onlyRounds,
	},
	{
		text: "With safe producer settings, brokers report no dropped records for the six tested clients through kills, restarts, " +
			"reassignments, quotas and full disks",
		suites:  "signs",
		tests:   "TestSignsRaiseNoFalseAlarm",
		plain:   true,
		leftOut: onlyRounds,
	},
	{
		text: "The Java producer reports its failed records through client telemetry, and telemetry disturbs neither old nor new " +
			"clients",
		suites:  "signs",
		tests:   "TestSignsThatJavaReports TestSignsTelemetryDisturbsNoClient",
		plain:   true,
		leftOut: "a whole telemetry interval with librdkafka 2.5.0",
	},
	{
		text:    "The share consumers of Java, librdkafka and franz-go lose no job while brokers are killed, and Kafka's share tools work",
		suites:  "compat",
		tests:   "TestWorkers TestShareTools",
		plain:   true,
		leftOut: "librdkafka's share consumer, and Kafka's share tools",
	},
	{
		text:   "Holdfast's share groups respond like the share groups of Kafka 4.4, except for a list of explained differences",
		suites: "shares",
		plain:  true,
	},
	{
		text: "During two hours of light, mixed load with tiered storage, continuous balancing and broker kills, no " +
			"acknowledged write is lost and no false alert fires. Memory, goroutines and open files do not leak",
		suites:  "soak",
		tests:   "TestSoak",
		figures: true,
		counted: "of %s acknowledged writes, none was lost",
		leftOut: "the hours (the load ran for two minutes), and the limits for leaks (the test allowed four times as much growth)",
	},
	{
		text: "The S3 servers Garage and SeaweedFS work as backup stores, and the error for a wrong bucket or access key explains " +
			"the fix",
		suites: "stores",
		tests:  "TestGarageConforms TestSeaweedFSConforms",
		plain:  true,
	},
	{
		text: "Azurite, the emulator of Azure Blob Storage, works as a backup store with an account key, a SAS token and workload " +
			"identity, and a new cluster restores a backup from it",
		suites: "stores",
		tests:  "TestAzuriteConforms TestAzuriteBackupAndRestore",
		plain:  true,
	},
	{
		text: "Confluent's serializers for Python, Go and JavaScript, and the serializers of KafkaJS and Flink, read each other's " +
			"records through Holdfast's schema registry, except for listed client bugs",
		suites: "registry",
		plain:  true,
	},
	{
		text:   "On 10,000 generated pairs of Avro schemas, the registry judges compatibility as Apache Avro does",
		suites: "verdicts",
		plain:  true,
	},
	{
		text: "The commands in the guides to producing, consuming and Kafka Connect print the output shown. The Holdfast " +
			"equivalents of Kafka's commands run",
		suites: "guides",
		plain:  true,
	},
	{
		text: "The web console works behind nginx under a URL prefix, and shows records from Confluent's Python serializers in " +
			"Chromium",
		suites: "console",
		tests:  "TestConsoleBehindNginx TestConsoleShowsWhatConfluentWrote TestGuideToSchemas",
		plain:  true,
	},
	{
		text: "Single sign-on to the web console works in Chromium with a third-party OIDC provider, behind a proxy and across a " +
			"key rotation, and gives a user exactly the permissions of the user's groups",
		suites: "console",
		tests:  "TestConsoleSingleSignOn",
		plain:  true,
	},
	{
		text: "Single sign-on works with Keycloak, by access token and by ID token, and the plan of a DENY for a group names the " +
			"service account that it would refuse",
		suites: "console",
		tests:  "TestConsoleKeycloak",
		plain:  true,
	},
	{
		text: "The pages of the web console and of the failure lab work in Chromium, never interpret names or records as HTML, and " +
			"load nothing from other sites",
		suites: "browser",
		plain:  true,
		core:   true,
	},
	{
		text:    "The commands in README.md and docs/guide/no-loss.md do what the pages say",
		suites:  "quickstart",
		tests:   "TestQuickStart TestNoLoss",
		plain:   true,
		core:    true,
		leftOut: "the limit of one second for the start",
	},
	{
		text:   "The fault tests detect a broker that breaks Holdfast's guarantees: each deliberately injected bug is caught",
		suites: "cluster,groups,powercut,compat,compat3,world,kill9",
		tests: "TestKillCatchesPlantedFaults TestKillCatchesACommitAnsweredTooEarly TestPowerCutCatchesPlantedFaults " +
			"TestPowerCutCatchesStrawman TestPowerCutOfThreeCatchesPlantedFaults TestSurviveCatchesAPlantedFault " +
			"TestWorldCatchesAPlantedFault TestEveryPlantedFaultIsFound TestKillCatchesStrawman",
		leftOut: "most of the bugs that can be injected into simulated clusters",
	},
	{
		text: "The tests of compaction and of operator actions catch deliberately injected bugs, and the known bugs of version " +
			"0.1.0",
		suites:  "compact,operator",
		tests:   "TestCleaningCatchesPlantedFaults TestOperatorFindsTheFaultsOfTheReleaseBefore",
		leftOut: "three of the four known bugs of version 0.1.0",
	},
	{
		text:    "For comparison: the writes that Apache Kafka loses with its default settings when all brokers lose power",
		suites:  "powercut",
		tests:   "TestPowerCutOfThreeOfApacheKafka",
		leftOut: "the whole test",
	},
	{
		text:    "For comparison: the same for Kafka with an fsync after every append. In both tests, one of five producers uses `acks=1`",
		suites:  "powercut",
		tests:   "TestPowerCutOfThreeOfKafkaWithFsync",
		leftOut: "the whole test",
	},
	{
		text: "`holdfast verify` finds no lost record during `kill -9` and power cuts, and its file survives when the command " +
			"itself is killed",
		suites:  "verify",
		tests:   "TestVerifyFindsNothingLost TestVerifyKilledLeavesItsFile TestVerifySurvivesCompaction",
		leftOut: onlyRounds,
	},
	{
		text: "`holdfast verify` catches deliberately injected bugs that lose or duplicate records, and names the affected " +
			"offsets",
		suites:  "verify",
		tests:   "TestVerifyCatchesPlantedFaults",
		core:    true,
		leftOut: onlyRounds,
	},
	{
		text: "For comparison: what `holdfast verify` reports for Apache Kafka with its default settings, during `kill -9` and " +
			"power cuts",
		suites:  "verify",
		tests:   "TestVerifyNamesWhatApacheKafkaLoses",
		figures: true,
		leftOut: "the whole test",
	},
	{
		text: "The unit tests pass, including tests against models, tests of file formats, and simulated crashes at every disk " +
			"write",
		suites:  unitSuite,
		plain:   true,
		leftOut: "most seeds and crash points of the randomized tests",
	},
	{
		text:   "The integration tests of whole brokers catch deliberately injected bugs",
		suites: "planted",
		plain:  true,
	},
	{
		text: "Go's race detector finds nothing in the tests of the broker and its commands. Sweeps over many seeds and " +
			"packages with a single goroutine do not run under the detector",
		suites:  "race",
		plain:   true,
		leftOut: "the commands, all packages outside the path of a write, and all but the busy tests of whole brokers",
	},
	{
		text: "On a real Kubernetes with one node, the Helm chart loses no acknowledged write while it is reconfigured, scaled, " +
			"secured, drained, or upgraded from version 0.3.0. The test runs the guide's recipes, except those that need several " +
			"nodes, a cloud, or third-party operators such as cert-manager",
		suites: "kubernetes",
		tests:  "TestKubernetes",
	},
	{
		text:   "The Helm chart and the Compose file describe a valid cluster, and a release includes the manual",
		suites: "modules",
		plain:  true,
	},
}

// unitSuite is the name of the suite that runs `make test-all` with full iteration counts.
const unitSuite = "unit"

func (p promise) needs(suite string) bool {
	return slices.Contains(strings.Split(p.suites, ","), suite)
}

// has reports whether a test from one of the promise's suites belongs to the promise.
func (p promise) has(test string) bool {
	name, _, _ := strings.Cut(test, "/")
	return p.tests == "" || slices.Contains(strings.Fields(p.tests), name)
}

// testsOf returns the -run pattern that selects a suite's tests for the promises in `tried`. It returns "" if all
// tests of the suite are needed.
func testsOf(suite string, tried []promise) string {
	var tests []string
	whole := true
	for _, p := range promises {
		switch {
		case !p.needs(suite):
		case slices.ContainsFunc(tried, func(x promise) bool { return x.text == p.text }):
			tests = append(tests, strings.Fields(p.tests)...)
		default:
			whole = false
		}
	}
	if whole {
		return ""
	}
	return "^(" + strings.Join(tests, "|") + ")$"
}
