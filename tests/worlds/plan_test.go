package worlds_test

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// feature is a workload or operation that users run on a cluster.
type feature struct {
	name  string
	needs string // another feature that must be enabled too
	// needsThree is true if the feature works only in the layout threeBrokers.
	needsThree bool
	// prepare runs before the brokers start, and returns broker settings as alternating keys and values.
	prepare func(*world) []string
	// begin starts the feature's load. The returned check runs after all faults and loads have ended, and calls
	// world.meet if the feature had an effect.
	begin func(*world) (judge func())
}

// features returns all features in the order in which they start. The first is part of every world.
func features() []feature {
	return []feature{
		{name: "writes", begin: beginWrites},
		{name: "large-batches", begin: beginLargeBatches},
		{name: "trims", begin: beginTrims},
		{name: "retention", begin: beginRetention},
		{name: "compaction", begin: beginCompaction},
		{name: "elections", begin: beginElections},
		{name: "undeletion", begin: beginUndeletion},
		{name: "groups", prepare: groupSettings, begin: beginGroups},
		{name: "added-partitions", needs: "groups", begin: beginAddedPartitions},
		{name: "removed-settings", begin: beginRemovedSettings},
		{name: "transactions", begin: beginTransactions},
		{name: "queues", prepare: queueSettings, begin: beginQueues},
		{name: "retries", prepare: retriesSettings, begin: beginRetries},
		{name: "mirror", prepare: linkTo(mirrorLink), begin: beginMirror},
		{name: "standby", prepare: linkTo(standbyLink), begin: beginStandby},
		{name: "way-back", prepare: linkTo(homeLink), begin: beginFailback},
		{name: "schema-standby", prepare: linkTo(schemasLink), begin: beginSchemaStandby},
		{name: "upheavals", prepare: startUnstableSource, begin: beginUpheavals},
		{name: "backups", prepare: mountStore, begin: beginBackups},
		{name: "restores", needs: "backups", begin: beginRestores},
		{name: "histories", needs: "backups", begin: beginHistories},
		{name: "erasure", begin: beginErasure},
		{name: "erasure-by-key", begin: beginErasureByKey},
		{name: "kerberos", prepare: kerberosSettings, begin: beginKerberos},
		{name: "schemas", begin: beginSchemas},
		{name: "tiering", needs: "backups", prepare: tieringSettings, begin: beginTiering},
		{name: "claims", needs: "backups", begin: beginClaims},
		{name: "balancing", needsThree: true, prepare: balancingSettings, begin: beginBalancing},
		{name: "streams-groups", prepare: streamsGroupSettings, begin: beginStreamsGroups},
	}
}

// fault is a failure that a world can inject into a cluster.
type fault struct {
	name  string
	needs string // a feature that must be enabled too
	// needsThree is true if the fault works only in the layout threeBrokers.
	needsThree bool
	reach      reach
	// noticed is how long `cluster health` may take to report the fault. 0 means that health need not report it.
	noticed time.Duration
	// survived is true if writes must continue during the fault, provided that it is the only one.
	survived bool
	// longest is the fault's maximum duration, if that is longer than usual.
	longest time.Duration
	// strike injects the fault and returns the function that ends it. Brokers that are down are restarted after
	// that.
	strike func(*world, faultTarget) (heal func())
}

// reach specifies whether a fault may overlap with other faults.
type reach int

const (
	withAnother reach = iota // may overlap with a fault on another broker
	alone
	// A whileWhole fault runs alone, and only while every broker is fully in sync, because no cluster could survive
	// it otherwise.
	whileWhole
)

const (
	atOnce = time.Nanosecond
	soon   = 8 * time.Second
	// afterProbes is for a fault that only a probe may meet. A broker probes one link a second, and a link is broken after 4 s.
	afterProbes = 16 * time.Second
	// untilDemoted is long enough for all of the controller's reactions to broken peer links.
	untilDemoted = 20 * time.Second
)

func faults() []fault {
	return []fault{
		{name: "kill", noticed: atOnce, strike: kill},
		{name: "stop", noticed: atOnce, strike: stop},
		{name: "power-cut", noticed: atOnce, strike: powerCut},
		{name: "blackout", reach: alone, noticed: atOnce, strike: blackout},
		{name: "rack-kill", reach: alone, noticed: atOnce, longest: longOutage, strike: withNewTopic(killRack)},
		{name: "rack-cut", reach: alone, noticed: soon, longest: longOutage, strike: withNewTopic(cutRack)},
		{name: "failing-disk", noticed: soon, strike: failDisk},
		{name: "lost-writes", strike: loseWrites},
		{name: "foreign-errors", strike: failForeignWrites},
		{name: "slow-disk", strike: slowDisk},
		{name: "hanging-disk", strike: hangDisk},
		{name: "isolation", noticed: soon, strike: isolate},
		{name: "cut-link", noticed: soon, survived: true, longest: untilDemoted, strike: cutLink},
		{name: "firewall", noticed: afterProbes, survived: true, longest: untilDemoted, strike: refuseDials},
		{name: "large-packets", noticed: afterProbes, survived: true, longest: untilDemoted, strike: loseLargePackets},
		{name: "late-metadata", strike: delayMetadata},
		{name: "resets", strike: resetConnections},
		{name: "failing-dns", longest: untilDemoted, strike: failDNS},
		{name: "kill-without-dns", reach: whileWhole, strike: killWithoutDNS},
		{name: "new-address", reach: whileWhole, strike: changeAddress},
		{name: "new-disk", reach: whileWhole, strike: replaceDisk},
		{name: "recovery", needsThree: true, reach: whileWhole, strike: recoverFromOne},
		{name: "altered-record", reach: whileWhole, strike: alterRecord},
		{name: "removed-replicas", needsThree: true, reach: whileWhole, strike: removeReplicas},
		{name: tailFault, reach: whileWhole, strike: strandTail},
		{name: "failing-store", needs: "backups", strike: failStore},
		{name: "full-store", needs: "backups", strike: fillStore},
		{name: "slow-store", needs: "backups", strike: slowStore},
		{name: "spoilt-objects", needs: "backups", reach: alone, strike: spoilObjects},
		{name: "refused-deletions", needs: "backups", reach: alone, longest: 30 * time.Second, strike: refuseDeletions},
		{name: "clone", needs: "backups", reach: alone, strike: cloneCluster},
		{name: "stalled-store", needs: "backups", survived: true, longest: 20 * time.Second, strike: stallStore},
		{name: "unsynced-store", needs: "tiering", reach: alone, strike: loseNewChunks},
		{name: "stale-replica", needs: "tiering", needsThree: true, reach: whileWhole, strike: recoverStaleReplica},
		{name: "source-cut", needs: "standby", strike: cutSource},
		{name: "source-power-cut", needs: "standby", strike: powerCutSource},
		{name: "empty-answers", needs: "mirror", longest: 100 * time.Second, strike: emptyAnswers},
		{name: "late-answers", needs: "standby", longest: 30 * time.Second, strike: lateAnswers},
	}
}

// questions are the checks that the operator runs in every world. Each counts as a feature in the worlds where it
// gave a positive answer.
var questions = []string{"health", "can-stop"}

// allNames returns the names of all features, operator checks and faults.
func allNames() (names []string) {
	for _, f := range features() {
		names = append(names, f.name)
	}
	names = append(names, questions...)
	for _, f := range faults() {
		names = append(names, f.name)
	}
	return names
}

// plan is the number of CPUs, the shape of the cluster, the features and the fault rounds that a seed selects.
type plan struct {
	cpus     int // cpus is the world's GOMAXPROCS, by which the brokers size their fetch sessions and workers.
	shape    shape
	features []feature
	rounds   []round
}

// round is one or two faults, from their beginning to their end.
type round struct {
	pause, lasts time.Duration
	faults       []fault
	brokers      []int // a different broker index for each fault
	asks         moment
}

// moment is the time in a round at which the operator runs `cluster health` and `cluster can-stop`.
type moment string

const (
	never  moment = "never"
	during moment = "during the faults"
	after  moment = "while the brokers come back"
)

const (
	roundsEach   = 3
	featureOneIn = 4
)

// diceOf returns a separate random stream for each purpose, so that an extra draw in one place changes no other.
func diceOf(seed uint64, purpose string) *rand.Rand {
	h := fnv.New64()
	h.Write([]byte(purpose))
	return rand.New(rand.NewPCG(seed, h.Sum64()))
}

func between(dice *rand.Rand, least, most time.Duration) time.Duration {
	return (least + time.Duration(dice.Int64N(int64(most-least)+1))).Round(time.Millisecond)
}

func oneOf[T any](dice *rand.Rand, list ...T) T { return list[dice.IntN(len(list))] }

// drawPlan derives a plan from the seed. The features named in `with` are always included, and if `with` names
// faults, every round has one of them. If it names layouts, the cluster has one of them, and the plan has nothing that
// needs another.
func drawPlan(seed uint64, with []string) (p plan) {
	p.cpus = oneOf(diceOf(seed, "cpus"), 2, 8, 32)
	wanted := append([]string{features()[0].name}, with...)
	layouts := slices.DeleteFunc(allLayouts(), func(l layout) bool { return !slices.Contains(with, string(l)) })
	if len(layouts) == 0 {
		layouts = allLayouts()
	}
	mayNeedThree, needsThree := slices.Contains(layouts, threeBrokers), false
	possible := slices.DeleteFunc(faults(), func(f fault) bool { return f.needsThree && !mayNeedThree })
	dice := diceOf(seed, "rounds")
	for range roundsEach {
		r := drawRound(dice, possible, with)
		p.rounds = append(p.rounds, r)
		for _, f := range r.faults {
			wanted, needsThree = append(wanted, f.needs), needsThree || f.needsThree
		}
	}
	for _, f := range slices.Backward(features()) {
		if (mayNeedThree || !f.needsThree) && (slices.Contains(wanted, f.name) || diceOf(seed, f.name).IntN(featureOneIn) == 0) {
			wanted, needsThree = append(wanted, f.needs), needsThree || f.needsThree
			p.features = slices.Insert(p.features, 0, f)
		}
	}
	if needsThree {
		layouts = []layout{threeBrokers}
	}
	p.shape = drawShape(diceOf(seed, "shape"), layouts)
	for i := range p.rounds {
		p.rounds[i].brokers = dice.Perm(len(p.shape.brokers))
	}
	return p
}

func drawRound(dice *rand.Rand, possible []fault, with []string) round {
	first, second := oneOf(dice, possible...), oneOf(dice, possible...)
	if forced := slices.DeleteFunc(slices.Clone(possible), func(f fault) bool { return !slices.Contains(with, f.name) }); len(forced) > 0 {
		first = oneOf(dice, forced...)
	}
	r := round{pause: between(dice, 0, 3*time.Second), lasts: between(dice, 0, 6*time.Second), faults: []fault{first},
		asks: oneOf(dice, never, during, after)}
	if first.reach == withAnother && second.reach == withAnother && first.name != second.name {
		r.faults = append(r.faults, second)
	}
	for _, f := range r.faults {
		if f.longest > 0 && dice.IntN(3) == 0 {
			r.lasts = f.longest
		}
		if r.asks == during {
			r.lasts = max(r.lasts, f.noticed.Round(time.Second))
		}
	}
	return r
}

func (p plan) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d CPUs; %s; features:", p.cpus, p.shape)
	for _, f := range p.features {
		b.WriteString(" " + f.name)
	}
	for i, r := range p.rounds {
		fmt.Fprintf(&b, "\nround %d: after %v, for at least %v:", i+1, r.pause, r.lasts)
		for j, f := range r.faults {
			fmt.Fprintf(&b, " %s (broker %d)", f.name, r.brokers[j]+1)
		}
		fmt.Fprintf(&b, "; the operator asks: %s", r.asks)
	}
	return b.String()
}
