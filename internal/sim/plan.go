package sim

import (
	"cmp"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
)

// plan is what the seed has chosen before the world begins.
type plan struct {
	features []feature

	nodes, partitions, replication, minISR int
	minISRLeast                            int // no fault sets less
	racks                                  int // 0: brokers name none
	// pageCache: the topic may count what is not on stable storage. The first change of its durability sets it, too.
	pageCache               bool
	compacted               bool
	transactional           bool
	grouped                 bool
	growing                 bool
	crowded                 bool           // see makeRoom
	overtime                bool           // see playOvertime
	actions                 []string       // of the operator; none: there is none
	keeper                  kafka.BrokerID // see raise.go; 0: none
	trials                  []string       // none: progress is not checked
	producers, batchRecords int
	writeEvery              time.Duration
	segmentBytes            int
	reconcileMax            time.Duration // how long a broker takes to follow the metadata
	proofs                  bool          // whether ends of processes are proven
	downMax                 time.Duration
	faultMin, faultMax      time.Duration // bounds of the mean time between two faults
}

// choose draws the plan.
func (w *World) choose() plan {
	r := w.r
	p := plan{nodes: 3, partitions: 1 + r.IntN(3), replication: 3, minISR: 2, minISRLeast: 1,
		producers: 1 + r.IntN(5), batchRecords: 1 + r.IntN(20),
		writeEvery: w.between(20*time.Millisecond, 120*time.Millisecond), segmentBytes: []int{8 << 10, 32 << 10, 1 << 20}[r.IntN(3)],
		reconcileMax: []time.Duration{time.Millisecond, 20 * time.Millisecond, 200 * time.Millisecond}[r.IntN(3)],
		proofs:       w.chance(2), downMax: w.between(300*time.Millisecond, 2*time.Second),
		faultMin: 400 * time.Millisecond, faultMax: 1500 * time.Millisecond}
	if w.chance(5) {
		p.nodes, p.replication = 4+r.IntN(2), 2+r.IntN(2)
	}
	if w.chance(6) {
		p.minISR = 1 + r.IntN(p.replication)
	}
	p.producers = max(p.producers, p.partitions)
	p.features = w.chooseFeatures()
	p.overtime = w.wantedFaults() == nil && w.chance(5)
	p.pageCache = w.chance(8) && !slices.ContainsFunc(notInPageCache, p.has)
	for _, f := range p.features {
		if f.shape != nil {
			f.shape(w, &p)
		}
	}
	if w.plant.shape != nil {
		w.plant.shape(&p)
	}
	if p.pageCache {
		spareCopy(w, &p)
	}
	p.pace(w.between(p.faultMin, p.faultMax))
	w.note("the world has %q", namesOf(p.features))
	return p
}

// chooseFeatures gives each feature dice of its own, so that a new one leaves the worlds without it as they are.
func (w *World) chooseFeatures() (list []feature) {
	wanted := w.wantedFaults()
	for _, f := range features() {
		name := fnv.New64a()
		_, _ = name.Write([]byte(f.name)) // a hash takes everything
		dice := rand.New(rand.NewPCG(w.o.Seed, name.Sum64()))
		f.every = f.every/2 + time.Duration(dice.Int64N(int64(3*f.every/2)+1))
		isForced := f.name == w.o.With || slices.Contains(w.plant.with, f.name)
		isDrawn := wanted == nil && (isForced || f.oneIn != onRequest && dice.IntN(f.oneIn) == 0)
		if isDrawn || slices.Contains(wanted, f.name) && (!slices.Contains(wanted, progressing) || fitsTrials(f)) {
			list = append(list, f)
		}
	}
	return list
}

// wantedFaults are the features of the world, nil where the seed chooses.
func (w *World) wantedFaults() []string {
	if w.o.Faults == nil {
		return w.plant.faults
	}
	return w.o.Faults
}

// makeRoom has producers write more seldom, for a feature that needs many of the world's events.
func (p *plan) makeRoom() {
	if !p.crowded {
		p.crowded = true
		p.writeEvery *= 3
		p.batchRecords += 10
	}
}

// pace lets one fault happen in each such time: few kinds often, or many kinds seldom,
// so that the cluster works most of the time.
func (p *plan) pace(mean time.Duration) {
	perSecond := 0.0
	for _, f := range p.features {
		if f.inject != nil {
			perSecond += 1 / f.every.Seconds()
		}
	}
	for i := range p.features {
		p.features[i].every = time.Duration(float64(p.features[i].every) * perSecond * mean.Seconds())
	}
}

// has reports whether the feature was chosen.
func (p *plan) has(name string) bool {
	return slices.ContainsFunc(p.features, func(f feature) bool { return f.name == name })
}

func (p *plan) isOperated() bool { return len(p.actions) > 0 }

func (p *plan) hasTrials() bool { return len(p.trials) > 0 }

// downtime draws how long a process stays away.
func (p *plan) downtime(w *World) time.Duration {
	return w.between(50*time.Millisecond, p.downMax)
}

// happened lists the chosen features whose signs are among the counts.
func (p *plan) happened(counts map[string]int) []string {
	return namesOf(slices.DeleteFunc(slices.Clone(p.features), func(f feature) bool { return counts[cmp.Or(f.sign, f.name)] == 0 }))
}

const (
	// firstWithin is about as long as a safety phase: most faults that are chosen happen.
	firstWithin = 14 * time.Second
	retryWithin = 400 * time.Millisecond
)

// armFeatures lets the chosen ones happen until the liveness phase.
func (w *World) armFeatures() {
	for _, f := range w.plan.features {
		if f.arm != nil {
			f.arm(w)
		}
		if f.inject != nil {
			f.injectIn(w, time.Second+w.upTo(min(2*f.every, firstWithin)))
		}
	}
}

func (f feature) injectIn(w *World, d time.Duration) {
	w.after(d, func() {
		if w.healing || w.trials != nil || f.isOver(w) {
			return
		}
		f.inject(w)
		if w.result.Faults[f.name] == 0 {
			f.injectIn(w, w.upTo(retryWithin))
			return
		}
		f.injectIn(w, w.upTo(2*f.every))
	})
}

func (f feature) isOver(w *World) bool {
	return w.plan.pageCache && slices.Contains(notInPageCache, f.name) || w.inOvertime && w.result.Faults[f.name] > 0
}

// playOvertime goes on with just the faults that have not happened yet. Those that need a whole cluster, such as two kinds
// of lost disks, would otherwise hardly ever meet.
func (w *World) playOvertime() {
	w.inOvertime = true
	w.note("overtime")
	isOwed := func(f feature) bool { return f.inject != nil && !f.isOver(w) }
	for end := w.steps + 2*w.o.Steps; w.steps < end && !w.load.isPurged() && slices.ContainsFunc(w.plan.features, isOwed); {
		w.goOn(retryWithin)
	}
}
