package quiet

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

const (
	interval = 10 * time.Second
	// recovery is how long an allowance still applies after its end. A broker catches up in this time.
	recovery = 30 * time.Second
	// endTimeout limits how long End waits for an outage to be over.
	endTimeout = 4 * recovery
)

// Watcher collects the alarms of one cluster. A nil Watcher checks nothing, which suits a run against Apache Kafka.
type Watcher struct {
	tb            testing.TB
	stop, stopped chan struct{}
	end           sync.Once

	mu      sync.Mutex
	sources map[Source]func() ([]Alarm, error)
	periods []*period
	// forbidden are the alarms that no allowance excuses.
	forbidden []Allowance
	seen      []*sighting
	byKey     map[string]*sighting
}

// period is the time for which some allowances apply.
type period struct {
	allowed  []Allowance
	isOutage bool
	ended    time.Time // ended is zero while the period lasts.
}

// Watch watches the running brokers at `places` until End. The allowances apply to the whole test.
func Watch(tb testing.TB, places []rig.Place, allowed ...Allowance) *Watcher {
	tb.Helper()
	var addrs []string
	for _, p := range places {
		addrs = append(addrs, p.Addr)
	}
	c := commands{binary: rig.Binary(tb), place: places[0]}
	c.place.Addr = strings.Join(addrs, ",")
	w := &Watcher{tb: tb, stop: make(chan struct{}), stopped: make(chan struct{}), byKey: map[string]*sighting{},
		sources: map[Source]func() ([]Alarm, error){Health: c.health, Doctor: c.doctor, Groups: c.groups, Producers: c.producers}}
	w.Allow(append([]Allowance{temporaryData, observations}, allowed...)...)
	go func() {
		defer close(w.stopped)
		for {
			select {
			case <-w.stop:
				return
			case <-time.After(interval):
				w.checkAll()
			}
		}
	}()
	tb.Cleanup(w.End)
	return w
}

// Add makes the watcher read one more source.
func (w *Watcher) Add(source Source, read func() ([]Alarm, error)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sources[source] = read
}

// Allow excuses alarms from now until 30 s after the call of `end`, or for the rest of the test.
func (w *Watcher) Allow(allowed ...Allowance) (end func()) {
	if w == nil {
		return func() {}
	}
	for _, a := range allowed {
		if a.Reason == "" || slices.Contains(a.Codes, Unanswered) {
			w.tb.Errorf("the allowance %+v needs a reason, and must not excuse a missing answer", a)
		}
	}
	return w.begin(&period{allowed: allowed})
}

// Forbid makes some causes of lag fail the test from now on, although they blame nobody. It applies to the groups
// whose whole name matches a regular expression.
func (w *Watcher) Forbid(groups string, causes ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.forbidden = append(w.forbidden, Allowance{Source: Groups, Codes: causes, Matching: "^(" + groups + "): "})
}

// Outage calls `do`, which stops or kills brokers and starts them again. Meanwhile, and for 30 s afterwards, the
// cluster may say that brokers are down or behind, and commands may fail. Alarms about clients still count.
func (w *Watcher) Outage(do func() error) error {
	if w != nil {
		defer w.begin(&period{allowed: ofOutage, isOutage: true})()
	}
	return do()
}

func (w *Watcher) begin(p *period) (end func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.periods = append(w.periods, p)
	return sync.OnceFunc(func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		p.ended = time.Now()
	})
}

// Check reads one source now. It reports whether the answer is final: nothing in it was excused by an outage, or by
// an allowance that has ended.
func (w *Watcher) Check(source Source) (isFinal bool) {
	w.mu.Lock()
	read := w.sources[source]
	w.mu.Unlock()
	began := time.Now()
	alarms, err := read()
	if err != nil {
		alarms = append(alarms, Alarm{Code: Unanswered, Text: err.Error()})
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	isFinal = true
	for _, a := range alarms {
		reason, isTemporary := w.excuse(source, a, began)
		isFinal = isFinal && !isTemporary
		w.record(&sighting{Alarm: a, source: source, reason: reason, first: began})
	}
	return isFinal
}

// excuse returns the reason why an alarm is allowed in a check that began at `began`, or "".
func (w *Watcher) excuse(source Source, alarm Alarm, began time.Time) (reason string, isTemporary bool) {
	if slices.ContainsFunc(w.forbidden, func(a Allowance) bool { return a.covers(source, alarm) }) {
		return "", false
	}
	for _, p := range w.periods {
		if !p.ended.IsZero() && began.Sub(p.ended) > recovery {
			continue
		}
		for _, a := range p.allowed {
			if !a.covers(source, alarm) {
				continue
			}
			if reason = a.Reason; !p.isOutage && p.ended.IsZero() {
				return reason, false
			}
		}
	}
	return reason, reason != ""
}

func (w *Watcher) record(s *sighting) {
	known := w.byKey[s.key()]
	if known == nil {
		known, w.byKey[s.key()], w.seen = s, s, append(w.seen, s)
		if s.reason == "" {
			w.tb.Logf("%s: new alarm of %s: %s %s: %s", s.first.Format(time.TimeOnly), s.source, s.Code, s.Subject, s.Text)
		}
	}
	known.last = s.first
	known.count++
}

func (w *Watcher) checkAll() (isFinal bool) {
	w.mu.Lock()
	sources := slices.Sorted(maps.Keys(w.sources))
	w.mu.Unlock()
	isFinal = true
	for _, source := range sources {
		isFinal = w.Check(source) && isFinal
	}
	return isFinal
}

// End checks the cluster until it has recovered from all outages, and fails the test with each alarm that was not
// allowed. The test's cleanup calls it. A test that starts brokers after Watch must defer it, because the cleanup
// kills those brokers first.
func (w *Watcher) End() {
	if w == nil {
		return
	}
	w.end.Do(func() {
		close(w.stop)
		<-w.stopped
		for began := time.Now(); !w.checkAll(); time.Sleep(2 * time.Second) {
			if time.Since(began) > endTimeout {
				w.tb.Errorf("the last check is missing: an outage still lasts after %v", endTimeout)
				break
			}
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, s := range w.seen {
			if s.reason == "" {
				w.tb.Errorf("the cluster is not quiet: %v", s)
			} else {
				w.tb.Logf("allowed, because %s: %.300v", s.reason, s)
			}
		}
	})
}
