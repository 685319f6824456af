package worlds_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vnet"
)

// waitTimeout is how long any step may take while no fault is active.
const waitTimeout = 2 * time.Minute

// usualLink adds network latency, so that commands take time and can be cancelled midway.
var usualLink = vnet.Link{Latency: time.Millisecond}

// world is one seeded simulation: a cluster with its loads, faults and checks.
type world struct {
	seed    uint64
	dir     string
	planted string // bugs planted in the brokers, in a build with the tag "faults"
	plan    plan
	*trace
	ground  *env.Test
	main    *site
	source  *source         // nil without a mirror link
	fickle  *unstableSource // nil without the feature "upheavals"
	answers responseFaults  // applied to all mirror sources
	store   *store          // nil without backups
	tiering *tiering        // nil without the feature "tiering"
	erasure *erasures       // nil without the feature "erasure"
	keytab  []byte          // nil without the feature "kerberos"

	hasRacks bool // hasRacks is true if each broker is in a rack that has the name of its host.

	histories histories

	mark *bookmark // nil without groups

	// loading is cancelled after the last fault. Each task then finishes its current step.
	loading   context.Context
	tasks     sync.WaitGroup
	creations sync.WaitGroup // creations holds the topics that faults are creating.
	sending   chan struct{}  // sending signals to a goroutine that is waiting at that moment that a record is being sent.
	// sendingLarge is like sending, but makes that record a large one. It is nil without the feature "large-batches".
	sendingLarge chan struct{}

	mu        sync.Mutex
	calmSince time.Time // when the last fault ended; zero during a fault
	streams   []*stream // the main cluster's topics that are never deleted
	tails     []*stream // the topics of the fault "uncommitted-tail", which other features leave alone
	trimmed   []*trims  // the lasting topics that are trimmed
	outcome   outcome
}

// outcome is the result that a world's process writes for the campaign.
type outcome struct {
	Finding string
	// Met has the features that had an effect and the faults that were injected.
	Met map[string]bool
	// Tried counts, by name, the results reported by Holdfast that the world has verified.
	Tried        map[string]int
	Acknowledged int64
	Lasted       time.Duration
}

const outcomeName = "outcome.json"

// This test runs one world. TestWorlds starts it in a child process.
func TestWorld(t *testing.T) {
	dir := os.Getenv(dirVariable)
	if dir == "" {
		t.Skip("TestWorlds starts it, in a process of its own")
	}
	seed, err := strconv.ParseUint(os.Getenv(seedVariable), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		w := &world{seed: seed, dir: dir, planted: os.Getenv(plantedVariable), ground: env.NewTest(seed), calmSince: time.Now(),
			sending: make(chan struct{}), outcome: outcome{Met: map[string]bool{}, Tried: map[string]int{}}}
		if w.trace, err = newTrace(dir); err != nil {
			t.Fatal(err)
		}
		w.run(drawPlan(seed, listOf(os.Getenv(withVariable))))
		if err := w.storeOutcome(); err != nil {
			t.Fatal(err)
		}
	})
}

func listOf(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }

func (w *world) run(p plan) {
	w.note("seed %d, planted faults: %s", w.seed, cmp.Or(w.planted, "none"))
	for line := range strings.SplitSeq(p.String(), "\n") {
		w.note("%s", line)
	}
	w.plan = p
	w.ground.Network.SetUsualLink(usualLink)
	var settings []string
	for _, f := range p.features {
		if f.prepare != nil {
			settings = append(settings, f.prepare(w)...)
		}
	}
	if p.shape.layout != threeBrokers {
		settings = append(settings, rackSettings()...)
	}
	w.main = w.newShapedSite("broker", p.shape, settings...)
	w.enterNames()
	tryRacks := nothing
	if w.main.startMissing(); p.shape.layout != threeBrokers {
		tryRacks = w.beginRackTrial().run // Its topic is created in the cluster's first seconds.
	}
	w.main.awaitInSync()

	var endLoads context.CancelFunc
	w.loading, endLoads = context.WithCancel(context.Background())
	var judges []func()
	for _, f := range p.features {
		judges = append(judges, f.begin(w))
	}
	if w.seed%quietStartOneIn == 0 {
		w.demandQuiet()
	}
	for i, r := range p.rounds {
		w.play(r, w.dice(fmt.Sprint("round ", i)))
	}
	w.creations.Wait()
	w.main.awaitInSync()
	tryRacks()
	w.note("the loads end")
	endLoads()
	w.tasks.Wait()

	w.judgeReplicas()
	w.handLeadershipsTo(w.main.broker(w.dice("last leader").IntN(replicasEach)))
	for i, judge := range judges {
		w.note("the judge of %s begins", p.features[i].name)
		judge()
	}
	w.awaitHealth()
	w.judgeDropEvidence()
	w.main.stop()
	if w.source != nil {
		w.source.stop()
	}
	if w.fickle != nil {
		w.fickle.stop()
	}
	w.outcome.Lasted = time.Since(w.began)
	w.note("no finding")
	<-time.After(time.Minute) // synctest fails the test if a goroutine is still left after this wait.
}

func (w *world) play(r round, dice *rand.Rand) {
	<-time.After(r.pause)
	if r.faults[0].reach == whileWhole {
		w.main.awaitInSync()
	}
	w.awaitWrite(dice)
	w.main.checkProcesses() // The next fault would hide a broker that has crashed.
	w.setCalm(time.Time{})
	var heals []func()
	running := w.main.running()
	for i, f := range r.faults {
		b := faultTarget{broker: w.main.broker(r.brokers[i]), dice: dice, until: time.Now().Add(r.lasts)}
		w.note("FAULT %s, drawn for %s", f.name, b.broker.Host)
		heals = append(heals, f.strike(w, b))
		w.meet(f.name)
	}
	endTrims := nothing
	if r.faults[0].reach != whileWhole { // Those faults replace disks or replicas, so that `running` would be outdated.
		endTrims = w.trimToLaggards(running)
	}
	<-time.After(r.lasts)
	if r.asks == during {
		w.askQuestions(r.faults, dice)
	}
	endTrims()
	w.note("the faults end")
	for _, heal := range heals {
		heal()
	}
	w.main.startMissing()
	w.setCalm(time.Now())
	if r.asks == after {
		<-time.After(between(dice, 0, time.Second))
		w.askQuestions(nil, dice)
	}
}

// awaitWrite returns while a record is in flight, if one is sent within a second. At most other moments, a fault
// would hit an idle cluster.
func (w *world) awaitWrite(dice *rand.Rand) {
	sending := w.sending
	if w.sendingLarge != nil {
		sending = oneOf(dice, w.sending, w.sendingLarge, w.sendingLarge)
	}
	select {
	case <-sending:
		<-time.After(time.Duration(dice.IntN(8000)) * time.Microsecond)
	case <-time.After(time.Second):
	}
}

func (w *world) setCalm(since time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.calmSince = since
}

// calmFor returns the time since the last fault ended, or 0 during a fault.
func (w *world) calmFor() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.calmSince.IsZero() {
		return 0
	}
	return time.Since(w.calmSince)
}

func (w *world) dice(purpose string) *rand.Rand { return diceOf(w.seed, purpose) }

// repeat starts a task that calls step after random pauses until the loads end.
func (w *world) repeat(purpose string, pauseMax time.Duration, step func(*rand.Rand)) {
	dice := w.dice(purpose)
	w.tasks.Go(func() {
		for w.rest(between(dice, pauseMax/10, pauseMax)) {
			step(dice)
		}
	})
}

// rest sleeps for the pause and reports whether the loads are still running.
func (w *world) rest(pause time.Duration) bool {
	select {
	case <-w.loading.Done():
		return false
	case <-time.After(pause):
		return true
	}
}

// insist retries `try` until it succeeds. The world fails if that takes longer than waitTimeout without a fault.
func (w *world) insist(what string, try func(context.Context) error) {
	began, told := time.Now(), ""
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout/2)
		err := try(ctx)
		cancel()
		if err == nil {
			return
		}
		if min(time.Since(began), w.calmFor()) > waitTimeout {
			w.fail("not within %v without a fault: %s: %v", waitTimeout, what, err)
		}
		if err.Error() != told {
			told = err.Error()
			w.note("not yet: %s: %s", what, told)
		}
		<-time.After(pause)
	}
}

func (w *world) meet(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.outcome.Met[name] = true
}

// tried counts a result reported by Holdfast that the world has verified.
func (w *world) tried(verdict string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.outcome.Tried[verdict]++
}

// fail records a violation and exits the process, so that the trace ends where the violation showed. The stacks
// that it prints end up in process.log, and show what a broker was waiting for.
func (w *world) fail(format string, args ...any) {
	w.mu.Lock()
	w.outcome.Finding, w.outcome.Lasted = fmt.Sprintf(format, args...), time.Since(w.began)
	w.note("FINDING %s", w.outcome.Finding)
	if err := w.storeOutcome(); err != nil {
		fmt.Println(err)
	}
	if err := pprof.Lookup("goroutine").WriteTo(os.Stdout, 1); err != nil {
		fmt.Println(err)
	}
	os.Exit(1)
}

// must panics on an error that only a bug in the test itself can cause.
func (w *world) must(err error) {
	if err != nil {
		panic(err)
	}
}

func (w *world) storeOutcome() error {
	if err := w.flush(); err != nil {
		return err
	}
	text, err := json.Marshal(w.outcome)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(w.dir, outcomeName), text, 0o644)
}

// awaitCalm waits until no fault has been active for a second, so that every broker knows the current leaders.
func (w *world) awaitCalm() {
	for w.calmFor() < time.Second {
		<-time.After(250 * time.Millisecond)
	}
}
