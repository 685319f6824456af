package main

import (
	"strconv"
	"strings"
	"time"
)

// suite is one package of process tests, or what a target of the Makefile tests.
type suite struct {
	name string
	pkg  string
	tags string
	// target of the Makefile, in place of pkg, tags, parallel and args.
	target string
	// smallTarget takes its place with small counts; empty: none does.
	smallTarget string
	full        time.Duration // limit of a full run
	// ci names the tests that CI runs, or is everyTest. They must not judge time.
	ci string
	// divisor: the core and a turn make one in so many of the rounds of a full run; 0: the core all, a turn by turnDivisor.
	divisor int
	// long: fewer rounds would not make it fit into a turn, so there it has small counts.
	long bool
	// first: the core runs it before all else, while the machine is still quiet.
	first bool
	// alone: the suite measures time, or takes the whole machine. The others run side
	// by side; most of their time is spent waiting.
	alone bool
	// once: a full run has the counts of a small one, because another suite has the full ones.
	once bool
	// parallel is how many tests of the suite run side by side; 0: as many as CPUs.
	parallel int
	args     []string // of go test
	env      []string
}

// everyTest has CI run all tests of a suite.
const everyTest = "."

// smallLimit ends a run with small counts that hangs.
const smallLimit = 20 * time.Minute

// manyMembers is the test of package groups that measures time.
const manyMembers = "^TestManyMembersConverge$"

// manyBrokers are the tests of package compat that need several brokers.
const manyBrokers = "^(TestCoordinatorsHeir|TestRetentionWaits)$"

// anHour is the test of package compact that takes so long.
const anHour = "^TestBytesOnDiskStayBounded$"

// oneBroker are the tests of package compat for which one broker is enough.
const oneBroker = "^(TestLogins|TestTokens|TestTakenProducers|TestTablesAreRestored|TestStandIns|TestLinkFollowsApicurio|TestDecode.*)$"

// exactlyOnce are the tests of package compat that have a suite of their own.
const exactlyOnce = "^(TestExactlyOnce|TestExactJudge|TestNewGroupProtocol|TestToolsOfTransactionsAndGroups)$"

// guideQueues are the tests of package compat that run the guide's workers, on brokers of their own.
const guideQueues = "^(TestGuideWorkersDoTheirJobs|TestQueueOutlastsOutage)$"

// signs are the tests of package compat about records that producers drop.
const signs = "^TestSigns"

// overTLS has the brokers and clients of a suite use TLS and logins.
var overTLS = []string{"HOLDFAST_RIG_SECURED=1"}

// suites in the order in which they start. The unit suite is counted, not listed.
var suites = []suite{
	{name: "unit", target: "test-all", full: time.Hour, alone: true, long: true,
		env: []string{"HOLDFAST_WORLDS=6"}}, // the suite worlds has the full count
	{name: "planted", target: "planted", full: 30 * time.Minute, alone: true},
	{name: "race", target: "race-full", smallTarget: "race", full: time.Hour, alone: true, once: true},
	{name: "worlds", pkg: "./tests/worlds", full: 2 * time.Hour, alone: true},
	{name: "modules", target: "modules", full: 20 * time.Minute, alone: true},
	{name: "soak", pkg: "./tests/faults/soak", tags: "rig", full: 150 * time.Minute, long: true},
	{name: "compact-hour", pkg: "./tests/faults/compact", tags: "rig", full: 80 * time.Minute, long: true,
		args: []string{"-run", anHour}},
	{name: "operator", pkg: "./tests/faults/operator", tags: "rig", full: time.Hour, parallel: 2, ci: everyTest},
	{name: "cluster", pkg: "./tests/faults/cluster", tags: "rig", full: 40 * time.Minute, divisor: 5, parallel: 3,
		ci: "TestKillNothingIsLost TestKillAllNothingIsLost TestUndeleteNothingIsLost TestGrowAndShrink"},
	{name: "groups", pkg: "./tests/faults/groups", tags: "rig", full: 30 * time.Minute, parallel: 2,
		args: []string{"-skip", manyMembers}},
	{name: "powercut", pkg: "./tests/faults/powercut", tags: "rig", full: 30 * time.Minute, divisor: 5, parallel: 2,
		ci: "TestPowerCutOfThreeNothingIsLost TestPowerCutOfThreeCatchesPlantedFaults"},
	{name: "compact", pkg: "./tests/faults/compact", tags: "rig", full: 40 * time.Minute, parallel: 4,
		args: []string{"-skip", anHour}},
	{name: "copier", pkg: "./tests/faults/copier", tags: "rig", full: 90 * time.Minute, ci: "TestCopierCopiesOnce"},
	{name: "drill", pkg: "./tests/faults/drill", tags: "rig", full: 40 * time.Minute, parallel: 2,
		ci: "TestDrillWithDirectory TestDrillWithGarage"},
	{name: "meanings", pkg: "./tests/faults/registry", tags: "rig", full: 20 * time.Minute},
	{name: "queues", pkg: "./tests/faults/queues", tags: "rig", full: 10 * time.Minute, ci: "TestNoJobIsLost"},
	{name: "stores", pkg: "./tests/harness/stores", tags: "rig", full: 15 * time.Minute, ci: "TestGarageConforms"},
	{name: "compat", pkg: "./tests/compat", tags: "rig", full: time.Hour, parallel: 4,
		args: []string{"-skip", manyBrokers + "|" + exactlyOnce + "|" + guideQueues + "|" + signs},
		ci:   "TestKcat TestFranzEveryCodec TestToldOfDeath"},
	{name: "compat3", pkg: "./tests/compat", tags: "rig", full: time.Hour, parallel: 4,
		args: []string{"-skip", oneBroker + "|" + exactlyOnce + "|" + guideQueues + "|" + signs},
		env:  []string{"HOLDFAST_COMPAT_BROKERS=3"}},
	{name: "programs", pkg: "./tests/compat", tags: "rig", full: time.Hour, parallel: 2, args: []string{"-run", exactlyOnce},
		env: []string{"HOLDFAST_COMPAT_BROKERS=3"}, ci: "TestExactJudge"},
	{name: "outage", pkg: "./tests/compat", tags: "rig", full: 20 * time.Minute, args: []string{"-run", guideQueues}},
	{name: "signs", pkg: "./tests/compat", tags: "rig", full: 30 * time.Minute, parallel: 4, args: []string{"-run", signs}},
	{name: "accident", pkg: "./tests/faults/accident", tags: "rig", full: 30 * time.Minute, divisor: 5, parallel: 3,
		ci: "TestAccident"},
	{name: "world", pkg: "./tests/faults/world", tags: "rig", full: 90 * time.Minute, divisor: 10, ci: everyTest},
	{name: "kill9", pkg: "./tests/faults/kill9", tags: "rig", full: 30 * time.Minute, divisor: 5,
		ci: "TestKillNothingIsLost TestKillCatchesPlantedFaults"},
	{name: "browser", pkg: "./tests/harness/browser", tags: "rig", full: 20 * time.Minute, parallel: 2, ci: everyTest},
	{name: "verify", pkg: "./tests/faults/verify", tags: "rig", full: time.Hour, parallel: 3,
		ci: "TestVerifyKilledLeavesItsFile TestVerifyCatchesPlantedFaults"},
	{name: "idle", pkg: "./tests/performance/idle", tags: "rig", full: 10 * time.Minute},
	{name: "scale", pkg: "./tests/performance/scale", tags: "rig", full: 30 * time.Minute},
	{name: "visits", pkg: "./tests/performance/visits", tags: "rig", full: 10 * time.Minute},
	{name: "badinput", pkg: "./tests/input/badinput", tags: "rig", full: 20 * time.Minute,
		ci: "TestBadBatches TestBadFrames TestRequestsForUnknownThings TestSecondProcess TestNewerDirectory"},
	{name: "cluster-tls", pkg: "./tests/faults/cluster", tags: "rig", full: 15 * time.Minute, parallel: 3, once: true, env: overTLS,
		args: []string{"-run", "^(TestKillNothingIsLost|TestKillAllNothingIsLost|TestPausesAndCutsNothingIsLost|TestRollingRestart)$"}},
	{name: "groups-tls", pkg: "./tests/faults/groups", tags: "rig", full: 10 * time.Minute, parallel: 2, once: true, env: overTLS,
		args: []string{"-run", "NoCommitIsLost$"}},
	{name: "accident-tls", pkg: "./tests/faults/accident", tags: "rig", full: 20 * time.Minute, parallel: 3, once: true, env: overTLS},
	{name: "kill9-tls", pkg: "./tests/faults/kill9", tags: "rig", full: 10 * time.Minute, once: true, env: overTLS,
		args: []string{"-run", "^TestKillNothingIsLost$"}},
	{name: "powercut-tls", pkg: "./tests/faults/powercut", tags: "rig", full: 10 * time.Minute, parallel: 2, once: true, env: overTLS,
		args: []string{"-run", "NothingIsLost$"}},
	{name: "mirror", pkg: "./tests/compat/mirror", tags: "rig", full: 30 * time.Minute, parallel: 3},
	{name: "shares", pkg: "./tests/compat/shares", tags: "rig", full: 15 * time.Minute},
	{name: "guides", pkg: "./tests/manual/guides", tags: "rig", full: 10 * time.Minute},
	{name: "console", pkg: "./tests/compat/console", tags: "rig", full: 20 * time.Minute},
	{name: "verdicts", pkg: "./tests/compat/verdicts", tags: "rig", full: 10 * time.Minute},
	{name: "registry", pkg: "./tests/compat/registry", tags: "rig", full: 20 * time.Minute},
	{name: "install", pkg: "./tests/release/install", tags: "rig", full: time.Hour, parallel: 1, ci: "TestPackageServes"},
	{name: "quickstart", pkg: "./tests/release/quickstart", tags: "rig", full: 10 * time.Minute, alone: true,
		ci: "TestQuickStart"},
	{name: "members", pkg: "./tests/faults/groups", tags: "rig", full: 5 * time.Minute, alone: true,
		args: []string{"-run", manyMembers}},
	{name: "failover", pkg: "./tests/performance/failover", tags: "rig", full: 30 * time.Minute, alone: true, first: true, parallel: 2,
		divisor: 1},
	{name: "hostile", pkg: "./tests/input/hostile", tags: "rig", full: 20 * time.Minute, alone: true},
	{name: "cuts", pkg: "./tests/faults/cuts", tags: "rig", full: 40 * time.Minute, divisor: 10, alone: true},
	{name: "disks", pkg: "./tests/faults/disks", tags: "rig", full: 30 * time.Minute, alone: true, parallel: 2},
	{name: "links", pkg: "./tests/faults/links", tags: "rig", full: 30 * time.Minute, alone: true, parallel: 7, ci: "TestEachBrokenLink"},
	{name: "restart", pkg: "./tests/performance/restart", tags: "rig", full: 30 * time.Minute, alone: true},
}

// testsOfCI is the pattern of the tests that CI runs; empty: all.
func (s suite) testsOfCI() string {
	if s.ci == everyTest || s.ci == "" {
		return ""
	}
	return "^(" + strings.Join(strings.Fields(s.ci), "|") + ")$"
}

// command runs the tests that match the pattern, or all, and prints the events of go test -json.
func (s suite) command(tests string, limit time.Duration) []string {
	flags := []string{"-json", "-count", "1", "-timeout", limit.String()}
	if s.target != "" {
		return []string{"make", "-s", s.target, "GOTESTFLAGS=" + strings.Join(flags, " ")}
	}
	// make lint has vetted these packages; the vet of go test would analyse all that they import again.
	words := append([]string{"go", "test", "-vet=off", "-tags", s.tags}, flags...)
	if s.parallel > 0 {
		words = append(words, "-parallel", strconv.Itoa(s.parallel))
	}
	words = append(words, s.args...)
	if tests != "" {
		words = append(words, "-run", tests)
	}
	return append(words, s.pkg)
}
