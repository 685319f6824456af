package sim

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// plan is what the seed has chosen before the world begins.
type plan struct {
	nodes, partitions, replication, minISR int
	minISRLeast                            int  // no fault sets less
	pageCache                              bool // the topic counts what is not on stable storage
	compacted                              bool
	transactional                          bool
	growing                                bool
	actions                                []string // of the operator; none: there is none
	trials                                 []string // none: progress is not checked
	producers, batchRecords                int
	writeEvery                             time.Duration
	segmentBytes                           int
	reconcileMax                           time.Duration // how long a broker takes to follow the metadata
	proofs                                 bool          // whether ends of processes are proven
	downMax                                time.Duration
	faultMin, faultMax                     time.Duration // bounds of the mean time between two faults
	faults                                 []fault
	minorityAway                           bool // when everything heals, a majority does first
	shortCuts                              bool // when everything has healed, the network is interrupted for moments
	absentFounder                          bool // some founders come late
}

// fault is one kind of fault. every is the mean time between two of them.
type fault struct {
	name   string
	every  time.Duration
	inject func(*World)
	// added says that the kind came later: dice of its own decide whether it happens, and
	// where it does not the seed's world is what it was.
	added bool
}

// Faults lists the kinds of faults.
func Faults() (names []string) {
	for _, f := range allFaults() {
		names = append(names, f.name)
	}
	return names
}

//lint:table
func allFaults() []fault {
	const s = time.Second
	return []fault{
		{"kill", 2 * s, (*World).kill, false},
		{"power cut", 2 * s, (*World).powerCut, false},
		{"power cut in a write", 2 * s, (*World).powerCutInWrite, false},
		{"power cut of all", 6 * s, (*World).blackout, false},
		{"pause", 2 * s, (*World).pause, false},
		{"cut", 3 * s, (*World).cutOff, false},
		{"one-way cut", 3 * s, (*World).cutOneWay, false},
		{"loss", 2 * s, (*World).lose, false},
		{"delay", 2 * s, (*World).delay, false},
		{"repetition", 2 * s, (*World).repeat, false},
		{"slow disk", 2 * s, (*World).slowDown, false},
		{"failed sync", 4 * s, (*World).failSync, false},
		{"full disk", 4 * s, (*World).fill, false},
		{"clock jump", 2 * s, (*World).jump, false},
		{"controlled shutdown", 3 * s, (*World).leave, false},
		{"min ISR", 3 * s, (*World).alterMinISR, false},
		{"wiped disk", 4 * s, (*World).wipe, false},
		{"power cut of the in-sync", 3 * s, (*World).cutInSync, false},
		{"leader cut off", 2 * s, (*World).cutLeader, false},
		{"reassignment", 3 * s, (*World).reassign, false},
		{"wiped disk in the dark", 4 * s, (*World).wipeAlone, false},
		{"power cut of a joiner", 2 * s, (*World).trapJoiner, false},
		{"bit rot", 2 * s, (*World).rot, false},
		{"refused connection", 3 * s, (*World).refuse, false},
		{"failed write", 4 * s, (*World).failWrite, true},
		{"short write", 4 * s, (*World).cutWriteShort, true},
		{"unreadable sector", 2 * s, (*World).spoil, true},
		{minorityAway, 0, nil, true},
		{durabilityChange, 2 * s, (*World).alterDurability, true},
		{shortCut, 0, nil, true},
		{absentFounder, 0, nil, true},
		{compacting, 0, nil, true},
		{operating, 0, nil, true},
		{transacting, 0, nil, true},
		{growing, 0, nil, true},
		{hangingDisk, 8 * s, hangForAMoment, true},
		{demotion, 2 * s, drawMark, true},
		{progressing, 0, nil, true},
	}
}

// choose draws the plan.
func (w *World) choose() plan {
	r := w.r
	p := plan{nodes: 3, partitions: 1 + r.IntN(3), replication: 3, minISR: 2, minISRLeast: 1, producers: 1 + r.IntN(5), batchRecords: 1 + r.IntN(20),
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
	p.faults = w.chooseFaults()
	hasTrials := p.has(progressing)
	p.faults = slices.DeleteFunc(p.faults, func(f fault) bool { return hasTrials && slices.Contains(notProgressing, f.name) })
	if p.growing = p.has(growing); p.growing {
		p.faults = slices.DeleteFunc(p.faults, func(f fault) bool { return slices.Contains(notGrowing, f.name) })
	}
	p.minorityAway = p.has(minorityAway)
	p.shortCuts, p.absentFounder = p.has(shortCut), p.has(absentFounder)
	p.compacted = p.has(compacting)
	if p.has(operating) && !p.compacted {
		p.actions, p.segmentBytes = usualActions, min(p.segmentBytes, 8<<10)
	}
	if p.transactional = p.has(transacting); p.transactional { // these have more to do in the same number of events
		p.writeEvery, p.faultMin, p.faultMax = 3*p.writeEvery, p.faultMin/2, p.faultMax/2
		p.segmentBytes = min(p.segmentBytes, 8<<10) // so that transactions reach across segments
	}
	p.faults = slices.DeleteFunc(p.faults, func(f fault) bool {
		return f.inject == nil || p.compacted && slices.Contains(notCompacted, f.name) ||
			p.isOperated() && slices.Contains(notOperated, f.name)
	})
	p.pageCache = w.chance(8) && !p.transactional
	if p.growing {
		shapeGrowth(&p)
	}
	if hasTrials {
		shapeProgress(w, &p)
	}
	if w.plant.shape != nil {
		w.plant.shape(&p)
	}
	p.faults = slices.DeleteFunc(p.faults, func(f fault) bool {
		return p.pageCache && slices.Contains(notInPageCache, f.name) || !p.pageCache && f.name == durabilityChange
	})
	if p.has("wiped disk") || p.has("wiped disk in the dark") || p.pageCache {
		// With min ISR 1 an acknowledged record may have been on that disk alone.
		p.minISR, p.minISRLeast = max(p.minISR, 2), 2
	}
	p.pace(w.between(p.faultMin, p.faultMax))
	return p
}

// chooseFaults draws the kinds that happen, and how often. A planted fault is looked for
// in the worlds in which it is known to come out.
func (w *World) chooseFaults() (list []fault) {
	later := rand.New(rand.NewPCG(w.o.Seed, 0x6c61746572))
	for _, f := range allFaults() {
		r := w.r
		if f.added {
			r = later
		}
		chosen := r.IntN(2) == 0 && !(f.added && w.o.Planted != "")
		if f.name == compacting || f.name == operating || f.name == transacting { // these worlds take longer, and leave faults out
			chosen = chosen && r.IntN(2) == 0
		}
		if wanted := w.wantedFaults(); wanted != nil || f.name == growing || f.name == progressing {
			chosen = slices.Contains(wanted, f.name)
		}
		if chosen {
			f.every = f.every/2 + time.Duration(r.Int64N(int64(2*f.every-f.every/2)+1))
			list = append(list, f)
		}
	}
	return list
}

// notInPageCache are the faults after which a topic in page-cache mode may have lost
// what it acknowledged: more than one broker ends without order, or the only one that
// has everything.
var notInPageCache = []string{"power cut in a write", "power cut of all", "power cut of the in-sync", "failed sync", "failed write", "short write",
	"full disk", "wiped disk in the dark", hangingDisk}

// mayEnd reports whether a process can end without order now: always, where records
// are on stable storage before they count, and else while others have them.
func (w *World) mayEnd(n *node) bool {
	if !w.plan.pageCache || w.isWhole() {
		return true
	}
	for _, t := range w.check.newest.Topics() {
		for _, p := range t.Partitions {
			if (p.InSync(n.id) || slices.Contains(p.ELR, n.id)) && !(w.plan.has(durabilityChange) && w.anotherHas(p, n)) {
				return false
			}
		}
	}
	return true
}

// anotherHas reports whether a replica beside n is in sync, in the memory of a process that
// runs, too. Where nobody decides, or it is not heard by who does, a change of the ISR may be
// on its way that nobody has seen.
func (w *World) anotherHas(p meta.Partition, n *node) bool {
	return slices.ContainsFunc(p.ISR, func(id kafka.BrokerID) bool {
		other, b := w.node(id), w.check.newest.Broker(id)
		heard := func(by *node) bool {
			return !by.isDown() && by.quorum.Decides() && other.pausedUntil <= w.now && !w.isCut(other, by) && !w.isCut(by, other)
		}
		return other != n && !other.isDown() && slices.ContainsFunc(w.nodes, heard) && len(other.damage) == 0 && b.IsLive() && b.Epoch == other.epoch
	})
}

// wantedFaults are the kinds that happen, nil where the seed chooses.
func (w *World) wantedFaults() []string {
	if w.o.Faults == nil {
		return w.plant.faults
	}
	return w.o.Faults
}

// pace lets one fault happen in each such time: few kinds often, or many kinds seldom,
// so that the cluster works most of the time.
func (p *plan) pace(mean time.Duration) {
	perSecond := 0.0
	for _, f := range p.faults {
		perSecond += 1 / f.every.Seconds()
	}
	for i := range p.faults {
		p.faults[i].every = time.Duration(float64(p.faults[i].every) * perSecond * mean.Seconds())
	}
}

// has reports whether faults of the kind happen.
func (p *plan) has(kind string) bool {
	return slices.ContainsFunc(p.faults, func(f fault) bool { return f.name == kind })
}

func (p *plan) isOperated() bool { return len(p.actions) > 0 }

func (p *plan) hasTrials() bool { return len(p.trials) > 0 }

// downtime draws how long a process stays away.
func (p *plan) downtime(w *World) time.Duration {
	return w.between(50*time.Millisecond, p.downMax)
}

// armFaults lets the chosen kinds happen until the liveness phase.
func (w *World) armFaults() {
	if w.plan.compacted {
		w.count(compacting)
	}
	if w.plan.isOperated() {
		w.count(operating)
		w.armOperator()
	}
	if w.plan.growing {
		w.growth = armGrowth(w)
	}
	for _, f := range w.plan.faults {
		var again func()
		again = func() {
			if w.healing || w.trials != nil {
				return
			}
			f.inject(w)
			w.after(w.upTo(2*f.every), again)
		}
		w.after(time.Second+w.upTo(2*f.every), again)
	}
}

// happened counts a fault and writes it down.
func (w *World) happened(kind, format string, args ...any) {
	w.count(kind)
	w.note(kind+": "+format, args...)
}

func (w *World) kill() {
	if n := w.someNode(); n != nil && w.mayEnd(n) {
		w.happened("kill", "%s", n)
		n.die(death{kind: processEnd, back: w.plan.downtime(w)})
	}
}

func (w *World) powerCut() {
	if w.plan.transactional && w.chance(2) {
		w.load.transactions.trap = true
		return
	}
	if n := w.someNode(); n != nil && mayLosePower(n) {
		w.happened("power cut", "%s", n)
		n.die(death{kind: w.lossKind(), back: w.plan.downtime(w)})
	}
}

func (w *World) lossKind() deathKind {
	if w.chance(3) {
		return powerDrop
	}
	return powerLoss
}

func (w *World) powerCutInWrite() {
	if n := w.someNode(); n != nil {
		w.happened("power cut in a write", "%s", n)
		n.disk.CrashAfter(w.r.IntN(30))
	}
}

func (w *World) blackout() {
	w.happened("power cut of all", "")
	for _, n := range w.nodes {
		n.die(death{kind: w.lossKind(), back: w.plan.downtime(w)})
	}
}

func (w *World) pause() {
	if n := w.someNode(); n != nil {
		d := w.between(50*time.Millisecond, 1800*time.Millisecond)
		w.happened("pause", "%s for %s", n, d)
		n.pausedUntil = w.now + d
	}
}

// cutOff separates one node from some of the others, the clients perhaps included.
func (w *World) cutOff() {
	a, list := w.somePlaces()
	w.happened("cut", "%d from %v", a, list)
	w.setCut(a, list, true, true)
}

func (w *World) cutOneWay() {
	a, list := w.somePlaces()
	w.happened("one-way cut", "%d to %v", a, list)
	w.setCut(a, list, true, false)
}

func (w *World) somePlaces() (a int, list []int) {
	a = 1 + w.r.IntN(len(w.nodes))
	for b := range len(w.nodes) + 1 {
		if b != a && !w.chance(3) {
			list = append(list, b)
		}
	}
	return a, list
}

// setCut cuts a off for a while.
func (w *World) setCut(a int, list []int, out, in bool) {
	for _, b := range list {
		w.net.cut[a][b] = w.net.cut[a][b] || out
		w.net.cut[b][a] = w.net.cut[b][a] || in
	}
	w.after(w.between(100*time.Millisecond, 1800*time.Millisecond), func() {
		for _, b := range list {
			w.net.cut[a][b], w.net.cut[b][a] = false, false
		}
	})
}

// lose, delay and repeat trouble all messages for a while.
func (w *World) lose() {
	w.happened("loss", "")
	w.net.loss = 5 + w.r.IntN(100)
	w.after(w.upTo(2*time.Second), func() { w.net.loss = 0 })
}

func (w *World) delay() {
	w.happened("delay", "")
	w.net.delay, w.net.late = 2+w.r.IntN(40), w.between(5*time.Millisecond, 700*time.Millisecond)
	w.after(w.upTo(2*time.Second), func() { w.net.delay = 0 })
}

func (w *World) repeat() {
	w.happened("repetition", "")
	w.net.duplicate = 2 + w.r.IntN(40)
	w.after(w.upTo(2*time.Second), func() { w.net.duplicate = 0 })
}

func (w *World) slowDown() {
	if n := w.someNode(); n != nil {
		w.happened("slow disk", "%s", n)
		n.slow = true
		n.after(w.upTo(3*time.Second), func() { n.slow = false })
	}
}

func (w *World) failSync() {
	if n := w.someNode(); n != nil {
		w.happened("failed sync", "%s", n)
		n.faulty = true
		n.disk.Inject(vfs.Fault{Op: vfs.OpSync, After: w.r.IntN(10), Times: 1})
	}
}

// failWrite has one of the next writes of a disk fail.
func (w *World) failWrite() {
	if n := w.someNode(); n != nil {
		w.happened("failed write", "%s", n)
		n.failWrite(0)
	}
}

// cutWriteShort has one of the next writes of a disk fail in its middle.
func (w *World) cutWriteShort() {
	if n := w.someNode(); n != nil {
		short := 1 + w.r.IntN(2000)
		w.happened("short write", "%s, %d bytes", n, short)
		n.failWrite(short)
	}
}

func (n *node) failWrite(short int) {
	n.faulty = true
	n.disk.Inject(vfs.Fault{Op: vfs.OpWrite, After: n.w.r.IntN(20), Times: 1, Short: short})
}

// fill leaves a disk hardly any space for a while.
func (w *World) fill() {
	n := w.someNode()
	if n == nil {
		return
	}
	free, total, err := n.disk.Space(dataDir)
	if err != nil {
		return
	}
	left := w.r.Int64N(2 * reserveBytes)
	w.happened("full disk", "%s, %d bytes left", n, left)
	n.disk.SetCapacity(total - free + left)
	n.full = true
	w.after(w.upTo(3*time.Second), func() { n.makeRoom() })
}

func (n *node) makeRoom() {
	n.disk.SetCapacity(0)
	n.full = false
}

// skewMax keeps clocks near enough that brokers take each other's times for possible
// (message.timestamp.after.max.ms is an hour).
const skewMax = 55 * time.Minute

// jump moves a wall clock.
func (w *World) jump() {
	if n := w.someNode(); n != nil {
		d := w.between(-skewMax, skewMax) - n.skew
		if w.chance(2) {
			d = min(max(w.between(-5*time.Second, 5*time.Second), -skewMax-n.skew), skewMax-n.skew)
		}
		w.happened("clock jump", "%s by %s", n, d)
		n.clock.Jump(d)
		n.skew += d
	}
}

// leave begins a controlled shutdown.
func (w *World) leave() {
	n := w.someNode()
	if n == nil || n.epoch < 0 || n.farewell != nil || w.plan.has(durabilityChange) && !w.mayEnd(n) {
		return
	}
	w.happened("controlled shutdown", "%s", n)
	f := lifecycle.NewFarewell(w.moment())
	n.farewell = &f
	n.beats.wake()
	n.after(2*time.Second, func() { n.stop() })
}

// alterMinISR changes min.insync.replicas of the topic.
func (w *World) alterMinISR() {
	w.alterTopic("min ISR", "min.insync.replicas", func() string {
		return string(rune('0' + w.plan.minISRLeast + w.r.IntN(w.plan.replication-w.plan.minISRLeast+1)))
	})
}

// durabilityChange is the kind of fault that takes a topic out of page-cache mode and back.
// What was acknowledged before stays where the page caches had it.
const durabilityChange = "durability"

func (w *World) alterDurability() {
	w.alterTopic(durabilityChange, "durability", func() string {
		if w.chance(2) {
			return "page-cache"
		}
		return "fsync"
	})
}

// alterTopic has some node ask for another value of a setting.
func (w *World) alterTopic(kind, key string, draw func() string) {
	n := w.someNode()
	if n == nil || n.quorum.Image().TopicByName(topicName) == nil {
		return
	}
	value := draw()
	w.happened(kind, "%s", value)
	n.submit(controller.AlterConfigs{Resources: []controller.ResourceChange{{Resource: meta.TopicResource(topicName),
		Changes: []controller.ConfigChange{{Key: key, Op: controller.ConfigSet, Value: &value}}}}}, func(r controller.Reply, err error) {
		w.note("%s %s: %+v %v", kind, value, r.Configs, err)
	})
}

// isWhole reports whether nothing is missing anywhere, so that a disk can be lost.
func (w *World) isWhole() bool {
	if w.check.anyRotten() {
		return false
	}
	for _, n := range w.nodes {
		b := w.check.newest.Broker(n.id)
		if n.isDown() || b == nil || b.Epoch != n.epoch || b.Fenced || len(n.damage) > 0 {
			return false
		}
	}
	for _, t := range w.check.newest.Topics() {
		for _, p := range t.Partitions {
			if len(p.ISR) != len(p.Replicas) {
				return false
			}
		}
	}
	for _, n := range w.nodes {
		if n.quorum.Decides() {
			for _, v := range n.quorum.Describe().Voters {
				if b := w.check.newest.Broker(v.Node); b == nil || !b.HasDirectory(v.Directory) {
					return false
				}
			}
			return true
		}
	}
	return false
}

// wipe exchanges a node's disk for an empty one, where the others have everything.
func (w *World) wipe() {
	if n := w.someNode(); n != nil && w.isWhole() {
		w.happened("wiped disk", "%s", n)
		epoch := n.epoch
		n.die(death{kind: processEnd, back: w.plan.downtime(w)})
		n.disk, n.wiped = vfs.NewMem(w.r.Uint64()), true
		w.check.wiped(n, epoch)
	}
}

// wipeAlone exchanges the disk of a replica, and takes the power from all others of its
// partition while it is away.
func (w *World) wipeAlone() {
	p, ok := w.somePartition()
	if !ok || !w.isWhole() {
		return
	}
	empty := w.node(p.Replicas[w.r.IntN(len(p.Replicas))])
	w.happened("wiped disk in the dark", "%s of %v", empty, p.Replicas)
	epoch := empty.epoch
	empty.die(death{kind: processEnd, back: w.upTo(300 * time.Millisecond)})
	empty.disk, empty.wiped = vfs.NewMem(w.r.Uint64()), true
	w.check.wiped(empty, epoch)
	w.after(w.upTo(time.Second), func() {
		for _, id := range p.Replicas {
			if n := w.node(id); n != empty {
				n.die(death{kind: w.lossKind(), back: w.between(w.plan.downMax/2, w.plan.downMax)})
			}
		}
	})
}

// trapJoiner takes the power from the next replica that is proposed for an ISR, and
// cuts its leader off from the others for a moment: the proposal comes late.
func (w *World) trapJoiner() { w.trap = true }

// proposed is told of a proposal before it is sent.
func (w *World) proposed(by *node, isr []controller.Member, before []kafka.BrokerID) {
	for _, m := range isr {
		if joiner := w.node(m.ID); w.trap && joiner != by && !slices.Contains(before, m.ID) && mayLosePower(joiner) {
			w.trap = false
			w.happened("power cut of a joiner", "%s, that %s proposes", joiner, by)
			joiner.die(death{kind: powerDrop, back: w.upTo(50 * time.Millisecond)})
			for _, n := range w.nodes {
				if n != by {
					w.net.cut[by.id][n.id] = true
				}
			}
			w.after(w.upTo(time.Second), func() { w.net.cut[by.id] = [placesMax]bool{} })
		}
	}
}

// somePartition draws one that there is.
func (w *World) somePartition() (p meta.Partition, ok bool) {
	t := w.check.newest.TopicByName(topicName)
	if t == nil {
		return p, false
	}
	return t.Partitions[w.r.IntN(len(t.Partitions))], true
}

// cutInSync takes the power from the in-sync replicas of a partition, where there
// are others.
func (w *World) cutInSync() {
	p, ok := w.somePartition()
	if !ok || len(p.ISR) == len(p.Replicas) && !w.chance(4) {
		return
	}
	w.happened("power cut of the in-sync", "%v of partition %d", p.ISR, p.Index)
	for _, id := range p.ISR {
		w.node(id).die(death{kind: w.lossKind(), back: w.plan.downtime(w)})
	}
}

// cutLeader separates the leader of a partition from the other brokers; clients
// reach it.
func (w *World) cutLeader() {
	p, ok := w.somePartition()
	if !ok || p.Leader == kafka.NoBroker {
		return
	}
	var others []int
	for _, n := range w.nodes {
		if n.id != p.Leader && !w.chance(4) {
			others = append(others, int(n.id))
		}
	}
	w.happened("leader cut off", "%d from %v", p.Leader, others)
	in, out := !w.chance(4), !w.chance(4)
	w.setCut(int(p.Leader), others, out, in)
}

// reassign moves a partition to other brokers, or gives its replicas another order.
func (w *World) reassign() {
	p, ok := w.somePartition()
	n := w.someNode()
	if !ok || n == nil {
		return
	}
	var to []kafka.BrokerID
	for _, i := range w.r.Perm(len(w.nodes))[:w.plan.replication] {
		to = append(to, w.nodes[i].id)
	}
	w.happened("reassignment", "partition %d from %v to %v", p.Index, p.Replicas, to)
	n.submit(controller.AlterReassignments{Reassignments: []controller.Reassignment{{Topic: topicName, Partition: p.Index, Replicas: to}}},
		func(r controller.Reply, err error) { w.note("reassignment: %+v %v", r.Partitions, err) })
}

// mayFail reports whether a failure has a cause among the faults.
func (w *World) mayFail(n *node, err error) bool {
	return errors.Is(err, vfs.ErrCrashed) || errors.Is(err, vfs.ErrNoSpace) && n.full || n.faulty
}
