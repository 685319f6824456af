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
	plain         bool // plain makes the result show only whether the tests pass.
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
		text:   "Writes survive `kill -9` of all brokers at once",
		suites: "cluster,accident",
		tests:  "TestKillAllNothingIsLost TestAllKilledAtOnce",
		core:   true,
	},
	{
		text:   "Writes survive a power cut of one broker or of all",
		suites: "powercut",
		tests:  "TestPowerCutNothingIsLost TestPowerCutOfOneOfThreeNothingIsLost TestPowerCutOfThreeNothingIsLost",
		core:   true,
	},
	{
		text:   "Writes survive brokers that freeze, slow down or are cut off from each other",
		suites: "cluster,accident",
		tests:  "TestPausesAndCutsNothingIsLost TestLeaderPaused TestLeaderCutOff TestOneWayCuts TestFollowerPausedAndSlowed",
		core:   true,
	},
	{
		text:   "Writes survive connections between brokers that are interrupted again and again",
		suites: "cuts",
		tests:  "TestCuts",
		core:   true,
	},
	{
		text:   "Writes survive the loss of a disk, and the broker copies its records back to an empty disk",
		suites: "cluster,accident",
		tests:  "TestWipedBrokerComesBack TestTwoWipedBrokersFoundNothing",
		core:   true,
	},
	{
		text:   "Writes survive the loss of two disks of three, with `cluster recover`, if the third broker was in sync",
		suites: "accident",
		tests:  "TestTwoDisksOfThreeLost TestSurvivorWasCutOff",
	},
	{
		text:   "Writes survive a data directory that is replaced by an older copy",
		suites: "accident",
		tests:  "TestRestoredSnapshot TestLastInSyncReturnsWithoutItsTail",
	},
	{
		text:   "`kill -9`, power cuts, lost disks and broken networks also lose nothing for clients that use TLS and log in",
		suites: "cluster-tls,groups-tls,accident-tls,kill9-tls,powercut-tls",
	},
	{
		text: "Only what an operator's settings ask for is deleted, and a cluster that is called healthy serves, " +
			"whatever is set, moved, copied, removed or taken back to the release before",
		suites: "operator",
		tests:  "TestOperatorDeletesNothingByAccident TestOperatorGoesBackBeforeFinalising TestOperatorUpgradesBrokersWhoseFilesDiffer",
	},
	{
		text:    "Writes survive random faults in simulated clusters",
		suites:  "world",
		tests:   "TestNothingIsLostInManyWorlds",
		lasting: simWorlds,
		core:    true,
	},
	{
		text:    "Real brokers lose nothing under drawn features, faults and commands, and what they call complete, equal or healthy is so",
		suites:  "worlds",
		lasting: realWorlds,
	},
	{
		text: "Compaction keeps the last value of every key on every replica, and no deleted key comes back, " +
			"through `kill -9`, power cuts, full disks and changes of leader",
		suites: "compact",
		tests: "TestKillWhileCleaning TestPowerCutWhileCleaning TestLeadersChangeWhileCleaning TestFullDiskWhileCleaning " +
			"TestUncommittedRecordsSupersedeNothing",
	},
	{
		text:   "A broker whose disk is full of compacted topics makes room by itself, and accepts writes again",
		suites: "compact",
		tests:  "TestDiskFullOfCompactedTopics",
	},
	{
		text:    "Under constant updates, a compacted topic takes at most 1.2 times the bytes of its live batches, and its dirty part",
		suites:  "compact-hour",
		tests:   "TestBytesOnDiskStayBounded",
		figures: true,
	},
	{
		text:   "Twenty viewers of 1,000 groups with 200 partitions each add at most 128 MB to a broker",
		suites: "visits",
		tests:  "TestViewersOfGroupsStayWithinTheBudget",
		plain:  true,
	},
	{
		text:   "Partitions that nobody uses cost a broker no work",
		suites: "idle,visits",
		tests:  "TestIdlePartitionsAreLeftAlone TestRequestsLeaveIdlePartitionsAlone",
		plain:  true,
	},
	{
		text:   "Stored bytes cost no heap, and leaders come back after a restart or a lost rack, also among 100 brokers",
		suites: "scale",
		plain:  true,
	},
	{
		text:   "After `kill -9`, no record is missing that a client reported as written; clients in five programming languages are tested",
		suites: "compat,compat3",
		tests:  "TestSurvive",
	},
	{
		text:   "Retention deletes no record that a group in `retention.groups` has not committed, whichever client it uses",
		suites: "compat3",
		tests:  "TestRetentionWaits",
	},
	{
		text:   "A named group that stops fills no disk: only its topic refuses writes, until the group has read on",
		suites: "badinput",
		tests:  "TestCluster_AStoppedGroup",
	},
	{
		text:   "Committed offsets of consumer groups survive `kill -9`, and no record is skipped",
		suites: "groups",
		tests:  "TestKillNoCommitIsLost TestKillOfThreeNoCommitIsLost",
	},
	{
		text: "A copier that reads, writes and commits in transactions loses, doubles and tears nothing, and nothing aborted is read, " +
			"through `kill -9`, pauses, power cuts and late requests",
		suites:  "copier",
		tests:   "TestCopierCopiesOnce",
		figures: true,
	},
	{
		text:   "With too few replicas, writes fail with an error that clients retry, and succeed later",
		suites: "accident",
		tests:  "TestTooFewReplicas TestTwoOfThreeKilled",
	},
	{
		text:   "Clients that use acks=1 lose no acknowledged record, because Holdfast treats acks=1 as acks=all by default",
		suites: "accident",
		tests:  "TestAccident",
		core:   true,
	},
	{
		text:   "No write fails or is lost while three brokers grow to six and shrink to three, with kills on the way",
		suites: "cluster",
		tests:  "TestGrowAndShrink",
		core:   true,
	},
	{
		text:   "A deleted topic comes back with every record and its group's offsets, after a new disk and `kill -9` of all brokers",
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
		text:   "No write fails or is lost while the released version is replaced by this one, broker by broker, and back",
		suites: "cluster",
		tests: "TestUpgradeNothingIsLost TestUpgradeToPushesNothingIsLost TestUpgradeToMovesNothingIsLost " +
			"TestUpgradeToDemotionNothingIsLost TestUpgradeToDatesNothingIsLost TestUpgradeToScaleNothingIsLost",
		core: true,
	},
	{
		text:   "A running cluster gets TLS, logins and access rules, and no client is refused anything on the way",
		suites: "cluster",
		tests:  "TestClosingAnOpenCluster",
	},
	{
		text:    "Writes resume soon after a broker is lost; the figures are the longest gaps between two acknowledgements",
		suites:  "failover",
		tests:   "TestGaps",
		figures: true,
		core:    true,
	},
	{
		text:   "Writes go on within 10 s when a leader's disk hangs, and within 10 s after the disks of most voters have hung",
		suites: "disks",
		tests:  "TestLeadersDiskHangs TestMostVotersDisksHang",
		core:   true,
	},
	{
		text:   "A broker with a slow disk or link is demoted within 15 s, stands in when another one stops, and returns within 90 s",
		suites: "disks",
		tests:  "TestSlowBrokerIsDemoted TestSecondBrokerDiesBesideADemotedOne TestAllRestartBesideADemotedOne TestDemotedBrokerRecovers",
		core:   true,
	},
	{
		text:   "Without demotion, a disk of 200 ms makes the median write take at most 0.7 s, and the last release replays its journal",
		suites: "disks",
		tests:  "TestSlowDiskThatIsNotDemoted TestLastReleaseReplaysRoundsOfSlowDisks",
	},
	{
		text:   "Nobody is demoted or fenced for a full load, a checkpoint, a move or a short stall, or when all are slow or asleep",
		suites: "disks",
		tests:  "TestSoundBrokersAreLeftAlone TestBusyBrokersAreLeftAlone",
	},
	{
		text:    "Writes go on within 20 s, and health names the link, when one link is cut or a broker loses large packets",
		suites:  "links",
		tests:   "TestEachBrokenLink",
		figures: true,
	},
	{
		text:   "Nobody is demoted or replaced for its links when 10 % of all packets are lost, or a site is 80 ms away",
		suites: "links",
		tests:  "TestPoorLinksAreLeftAlone",
	},
	{
		text:   "A broker that gets little processor time goes on leading its partitions",
		suites: "cluster,failover",
		tests:  "TestStarvedBrokerKeepsItsPlace TestStarvedBrokerCausesNoElection",
	},
	{
		text:   "A broker with a full disk refuses writes, and accepts them again when there is room",
		suites: "badinput",
		tests:  "TestFullDisk TestCluster_FullDisk",
	},
	{
		text:    "Copying keeps to its throttle, and writes continue (latency before and while copying)",
		suites:  "cluster",
		tests:   "TestRefillLeavesRoomForWrites TestKafkaReassignsWithAThrottle",
		figures: true,
	},
	{
		text:   "Leaders and records are spread evenly",
		suites: "cluster",
		tests:  "TestLeadersAndBytesAreEven",
	},
	{
		text:   "Malformed requests and brokers of other clusters do not affect anybody else",
		suites: "badinput",
		tests: "TestBadBatches TestDecompressionBombs TestRequestsForUnknownThings TestBadFrames TestUnsupportedApiVersions " +
			"TestSlowFrames TestRandomBytes TestCluster_Strangers TestCluster_MemoryIsHeld",
		plain: true,
	},
	{
		text:    "Slow, silent and idle clients hardly slow down others (latency of a normal client)",
		suites:  "hostile",
		tests:   "TestCrowds TestIdleConnections TestHalfwayIn",
		figures: true,
	},
	{
		text:   "Only one process at a time can open a data directory, and only a version that knows its format",
		suites: "badinput",
		tests:  "TestSecondProcess TestNewerDirectory",
	},
	{
		text:   "Kafka's clients log in over TLS, with passwords and with tokens of an OpenID provider",
		suites: "compat",
		tests:  "TestLogins TestTokens",
		plain:  true,
	},
	{
		text:   "Kafka's clients and tools work ([which ones](clients.md))",
		suites: "compat,compat3",
		tests: "TestClients TestApps TestKcat TestQuota_OfLibrdkafka TestKgoSuite TestFranzMany TestFranzEveryCodec TestToldOfDeath " +
			"TestCoordinatorsHeir TestTakenProducers TestKafkaTools TestKafkaDumpTool",
		plain: true,
	},
	{
		text:   "Kafka's clients and dump tool, Connect with Debezium, and readers like schema registries work on compacted topics",
		suites: "compat,compat3",
		tests:  "TestCleanedTopics TestKafkaDumpToolReadsCleanedFiles TestDebezium TestRegistryStarts",
		plain:  true,
	},
	{
		text: "Kafka Streams, Flink, Connect, Spring and transactional clients process each record exactly once, " +
			"and groups move to KIP-848 and back, while a broker is killed every 10 s",
		suites: "programs",
		tests:  "TestExactlyOnce TestExactJudge TestNewGroupProtocol TestToolsOfTransactionsAndGroups",
	},
	{
		text:    "Kafka Streams, Quix Streams and faust restore their tables from compacted changelogs",
		suites:  "compat",
		tests:   "TestTablesAreRestored",
		figures: true,
	},
	{
		text:    "A thousand members form a consumer group",
		suites:  "members",
		tests:   "TestManyMembersConverge",
		figures: true,
	},
	{
		text:    "A broker with 1,000 partitions and 10 GiB starts soon after `kill -9`",
		suites:  "restart",
		tests:   "TestRestartTime",
		figures: true,
	},
	{
		text:    "One of three brokers with thousands of busy partitions has every record again soon after `kill -9`",
		suites:  "restart",
		tests:   "TestRestartWithManyPartitions",
		figures: true,
	},
	{
		text:   "The packages and the image install, run and upgrade, and two builds have the same bytes",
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
		text: "Compose files and Testcontainers for Kafka's images work with the compat image, " +
			"and three brokers never become three clusters",
		suites:  "install",
		tests:   "TestComposeFiles TestComposeFilesWithoutASecret TestTestcontainers",
		figures: true,
	},
	{
		text:    "The tools of the compat image have the output and the exit status of Apache Kafka's",
		suites:  "compat",
		tests:   "TestStandIns",
		figures: true,
	},
	{
		text: "Avro, Protobuf and JSON Schema records of Confluent's Python serializers decode to what was written, " +
			"also through Apicurio",
		suites: "compat",
		tests:  "TestDecodeWhatConfluentWrote TestDecodeThroughApicurio",
		plain:  true,
	},
	{
		text:   "A link follows Apicurio's schemas with their ids, and the promoted records decode without it",
		suites: "compat",
		tests:  "TestLinkFollowsApicurio",
		plain:  true,
	},
	{
		text: "Topics and groups move in from Apache Kafka 4.4 and 2.8 with the same offsets and records, " +
			"under load and with kills on both sides",
		suites: "mirror",
		tests:  "TestMoveFromKafka44 TestMoveFromKafka28 TestMoveWithoutTopicIDs TestMoveOverSASLWithACLs",
	},
	{
		text:   "Every client reads mirrors of compacted, transactional and trimmed topics, and waits at their ends without spinning",
		suites: "compat",
		tests:  "TestMirroredTopics",
		plain:  true,
	},
	{
		text: "Three applications in a chain move from Apache Kafka one at a time under load, one moves back and forward again, " +
			"and no input is skipped or repeated",
		suites:  "mirror",
		tests:   "TestChainMovesOneAtATimeAndBack",
		figures: true,
	},
	{
		text:    "A Kafka Streams program with exactly-once moves in from Apache Kafka, and its results are exact",
		suites:  "mirror",
		tests:   "TestStreamsMoveWithExactlyOnce",
		figures: true,
	},
	{
		text:   "A mirror stops and keeps the records that its source loses in a power cut, and pauses at messages from before Kafka 0.11",
		suites: "mirror",
		tests:  "TestKafkaLosesRecordsInPowerCut TestOldMessageFormatPauses",
		plain:  true,
	},
	{
		text:    "When a site is killed, its standby has every record from before the loss window, and no group is ahead of its results",
		suites:  "mirror",
		tests:   "TestStandbyKeepsItsWindow",
		figures: true,
	},
	{
		text: "After all disks are wiped, a new cluster restores what was committed when the last complete point began, " +
			"with offsets, groups, users and ACLs",
		suites:  "drill",
		tests:   "TestDrillWithDirectory TestDrillWithGarage TestDrillWithSeaweedFS",
		figures: true,
	},
	{
		text:    "With objects of each kind spoilt in Garage, a complete point restores or its damage is named, and a sound point follows",
		suites:  "drill",
		tests:   "TestGarageWithEachKindOfObjectSpoilt",
		figures: true,
	},
	{
		text:    "Through kills, power cuts, a forced recovery, a restore and a fail-over, no schema id gets a second meaning",
		suites:  "meanings",
		tests:   "TestAnIDKeepsItsMeaning",
		figures: true,
	},
	{
		text: "Under kills of workers and brokers, slow disks and power cuts, every job of a queue is accepted or a dead letter, " +
			"and none comes again after its confirmation",
		suites:  "queues",
		figures: true,
		core:    true,
	},
	{
		text: "The guide's workers in Java, Python and Go do every good job through an outage of two minutes, poison and kills. " +
			"The dead letters are exactly the poison, and after a fix one command has them done",
		suites:  "outage",
		tests:   "TestGuideWorkersDoTheirJobs TestQueueOutlastsOutage",
		figures: true,
	},
	{
		text:   "Brokers show records that six clients drop ([which ones](signs-clients.md)), and never call too many lost",
		suites: "signs",
		tests:  "TestSignsOfCarelessClients",
		plain:  true,
	},
	{
		text:   "With safe settings, these clients leave no sign through kills, restarts, moves, quotas and full disks",
		suites: "signs",
		tests:  "TestSignsRaiseNoFalseAlarm",
		plain:  true,
	},
	{
		text:   "Java's producer reports its failed records, and telemetry disturbs neither old clients nor new ones",
		suites: "signs",
		tests:  "TestSignsThatJavaReports TestSignsTelemetryDisturbsNoClient",
		plain:  true,
	},
	{
		text:   "The share consumers of Java, librdkafka and franz-go lose no job while brokers are killed, and Kafka's share tools work",
		suites: "compat",
		tests:  "TestWorkers TestShareTools",
		plain:  true,
	},
	{
		text:   "Share groups answer as those of Kafka 4.4 do, but for a list of differences with their reasons",
		suites: "shares",
		plain:  true,
	},
	{
		text: "Under hours of light load of every kind, with kills, nothing is lost, no alert is false, and memory, goroutines and " +
			"files do not creep",
		suites: "soak",
		tests:  "TestSoak",
	},
	{
		text:   "Garage and SeaweedFS work as stores, and a wrong bucket or key is named with its cure",
		suites: "stores",
		tests:  "TestGarageConforms TestSeaweedFSConforms",
		plain:  true,
	},
	{
		text: "Confluent's serializers for Python, Go and JavaScript, KafkaJS's and Flink's read each other's records through the " +
			"registry, except for named faults of the clients",
		suites: "registry",
		plain:  true,
	},
	{
		text:   "On 10,000 generated pairs of Avro schemas, the registry judges compatibility as Apache Avro does",
		suites: "verdicts",
		plain:  true,
	},
	{
		text:   "The guides to writing and reading, and to Kafka Connect, print what they show, and the translated commands run",
		suites: "guides",
		plain:  true,
	},
	{
		text:   "The console works behind nginx under a path, and shows the records of Confluent's Python serializers in Chromium",
		suites: "console",
		plain:  true,
	},
	{
		text:   "The pages of the console and the lab work in Chromium, keep names and records as text, and load nothing from elsewhere",
		suites: "browser",
		plain:  true,
		core:   true,
	},
	{
		text:   "The commands in README.md and docs/guide/no-loss.md do what the pages say",
		suites: "quickstart",
		tests:  "TestQuickStart TestNoLoss",
		plain:  true,
		core:   true,
	},
	{
		text:   "The tests above notice a broker that breaks these promises: each planted fault is caught",
		suites: "cluster,groups,powercut,compat,compat3,world,kill9",
		tests: "TestKillCatchesPlantedFaults TestKillCatchesACommitAnsweredTooEarly TestPowerCutCatchesPlantedFaults " +
			"TestPowerCutCatchesStrawman TestPowerCutOfThreeCatchesPlantedFaults TestSurviveCatchesAPlantedFault " +
			"TestWorldCatchesAPlantedFault TestEveryPlantedFaultIsFound TestKillCatchesStrawman",
	},
	{
		text:   "The tests of compaction and of an operator's work notice planted faults, and those of version 0.1.0",
		suites: "compact,operator",
		tests:  "TestCleaningCatchesPlantedFaults TestOperatorFindsTheFaultsOfTheReleaseBefore",
	},
	{
		text:   "For comparison: Apache Kafka with its defaults, when all brokers lose power",
		suites: "powercut",
		tests:  "TestPowerCutOfThreeOfApacheKafka",
	},
	{
		text:   "`holdfast verify` finds no record lost beside `kill -9` and power cuts, and its file outlives its own death",
		suites: "verify",
		tests:  "TestVerifyFindsNothingLost TestVerifyKilledLeavesItsFile TestVerifySurvivesCompaction",
	},
	{
		text:   "`holdfast verify` catches each planted fault that loses or doubles records, and names the offsets",
		suites: "verify",
		tests:  "TestVerifyCatchesPlantedFaults",
		core:   true,
	},
	{
		text:    "For comparison: what `holdfast verify` says of Apache Kafka with its defaults, in the same accidents",
		suites:  "verify",
		tests:   "TestVerifyNamesWhatApacheKafkaLoses",
		figures: true,
	},
	{
		text:   "Unit tests: rules, models, formats, crashes at every write",
		suites: unitSuite,
	},
	{
		text:   "The tests of whole brokers notice planted faults",
		suites: "planted",
		plain:  true,
	},
	{
		text:   "Go's race detector finds nothing in the tests of the broker and its commands",
		suites: "race",
		plain:  true,
	},
	{
		text:   "The Helm chart and the Compose file start a cluster, and a release has its manual",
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
