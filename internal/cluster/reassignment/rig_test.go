package reassignment_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

const (
	mib   = int64(1) << 20
	ample = int64(1) << 50
)

var defaults = config.Default()

type ids = []kafka.BrokerID

// violation is the panic value that ends a simulation. It describes the broken invariant.
type violation string

func failf(format string, args ...any) { panic(violation(fmt.Sprintf(format, args...))) }

// catch runs f and returns the invariant violation that f panicked with, or "".
func catch(f func()) (found violation) {
	defer func() {
		what := recover()
		var is bool
		if found, is = what.(violation); what != nil && !is {
			panic(what)
		}
	}()
	f()
	return ""
}

// cluster is a simulation with the real controller logic, and brokers modeled only as byte counts.
type cluster struct {
	r        *rand.Rand
	image    *meta.Image
	settings config.Growth
	sizes    map[kafka.TopicIDPartition]int64
	held     map[reassignment.Replica]int64 // bytes that each replica has on disk
	disks    map[kafka.BrokerID]*disk
	down     map[kafka.BrokerID]time.Duration
	arrived  map[reassignment.Replica]bool
	copied   int64
	seen     map[string]int // counts of the events that have occurred
	mutant   mutant
	kept     *reassignment.Plan // the last plan, valid while only copying has happened since

	traffic    reassignment.Traffic
	continuous reassignment.ContinuousInput
	onStart    func(reassignment.Move) // if set, called for each move that the controller has accepted
}

type disk struct {
	total, foreign int64
	silent         bool
	reserve        int64 // the disk is full below this many free bytes; 0 means never
}

func newCluster(seed uint64) *cluster {
	c := &cluster{r: rand.New(rand.NewPCG(seed, 0)), image: meta.Empty(), settings: defaults.Growth, seen: map[string]int{},
		sizes: map[kafka.TopicIDPartition]int64{}, held: map[reassignment.Replica]int64{}, disks: map[kafka.BrokerID]*disk{},
		down: map[kafka.BrokerID]time.Duration{}, arrived: map[reassignment.Replica]bool{}}
	c.apply(controller.Found(kafka.ClusterID{1}, meta.FeatureLevelMax))
	return c
}

func (c *cluster) apply(records []meta.Record) {
	next, _, err := c.image.Apply(c.image.Offset()+1, records)
	if err != nil {
		failf("records do not apply: %v", err)
	}
	c.image = next
}

// try runs a controller command, which may be rejected.
func (c *cluster) try(command controller.Command) (controller.Reply, error) {
	decide := controller.Decide
	if c.mutant.decide != nil {
		decide = c.mutant.decide
	}
	newID := func() kafka.UUID { return kafka.UUID{1, byte(c.r.Uint32()), byte(c.r.Uint32()), byte(c.r.Uint32())} }
	records, reply, err := decide(c.image,
		controller.Inputs{Now: kafka.Timestamp(c.image.Offset()), Config: defaults, NewID: newID}, command)
	c.apply(records)
	return reply, err
}

func (c *cluster) do(command controller.Command) controller.Reply {
	reply, err := c.try(command)
	if err != nil {
		failf("%+v: %v", command, err)
	}
	return reply
}

// add starts a new broker in each of the racks. The empty string means no rack.
func (c *cluster) add(total int64, racks ...string) {
	for _, rack := range racks {
		id := kafka.BrokerID(len(c.disks) + 1)
		c.disks[id] = &disk{total: total}
		c.start(id, rack)
	}
}

func (c *cluster) start(id kafka.BrokerID, rack string) {
	start := uint64(c.image.Offset() + 1)
	c.do(controller.RegisterBroker{ID: id, Incarnation: kafka.UUID{1, byte(start), byte(start >> 8)}, Starts: start, Rack: rack,
		Directories: []kafka.DirectoryID{{byte(id)}}, PreviousEpoch: -1, Features: meta.FeatureLevelMax,
		Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: 1}}})
	c.do(controller.Heartbeat{Broker: id, Epoch: c.image.Broker(id).Epoch, Applied: c.image.Offset()})
	delete(c.down, id)
}

// stop fences the brokers and records them as down for at least the duration `since`.
func (c *cluster) stop(since time.Duration, brokers ...kafka.BrokerID) {
	for _, id := range brokers {
		c.do(controller.FenceBroker{Broker: id, Epoch: c.image.Broker(id).Epoch})
		c.down[id] = max(c.down[id], since)
	}
}

func (c *cluster) mark(stage meta.Stage, brokers ...kafka.BrokerID) {
	c.do(controller.MarkBrokers{Brokers: brokers, Stage: stage})
}

// create creates a topic whose partitions get their sizes from `size`. It does nothing if the controller rejects
// the topic.
func (c *cluster) create(t controller.NewTopic, size func() int64) {
	t.Name = fmt.Sprintf("t%d", c.image.Offset())
	c.do(controller.CreateTopics{Topics: []controller.NewTopic{t}})
	if made := c.image.TopicByName(t.Name); made != nil {
		for _, p := range made.Partitions {
			c.sizes[idOf(p)] = size()
			for _, id := range p.ISR {
				c.held[reassignment.Replica{Of: idOf(p), Broker: id}] = c.sizes[idOf(p)]
			}
		}
	}
}

// place creates a topic whose partitions all have the given size and replicas.
func (c *cluster) place(partitions int, size int64, brokers ...kafka.BrokerID) {
	t := controller.NewTopic{Partitions: controller.Default, ReplicationFactor: controller.Default}
	for n := range partitions {
		t.Assignments = append(t.Assignments, controller.Assignment{Partition: kafka.PartitionIndex(n), Brokers: brokers})
	}
	c.create(t, func() int64 { return size })
}

func idOf(p meta.Partition) kafka.TopicIDPartition {
	return kafka.TopicIDPartition{TopicID: p.TopicID, Partition: p.Index}
}

func (c *cluster) partitions() (list []meta.Partition) {
	for t := range c.image.EachTopic() {
		list = append(list, t.Partitions...)
	}
	return list
}

func (c *cluster) isLive(id kafka.BrokerID) bool { return c.image.Broker(id).IsLive() }

func (c *cluster) stays(id kafka.BrokerID) bool { return c.image.DepartureOf(id).Stage == meta.Staying }

// report returns the disk report that broker `id` would send.
func (c *cluster) report(id kafka.BrokerID) *reassignment.Disk {
	d := &reassignment.Disk{Total: c.disks[id].total, Free: c.disks[id].total - c.disks[id].foreign, Applied: c.image.Offset()}
	for t := range c.image.EachTopic() {
		sizes := reassignment.TopicSizes{ID: t.ID}
		for _, p := range t.Partitions {
			if p.HasReplica(id) {
				n := c.held[reassignment.Replica{Of: idOf(p), Broker: id}]
				sizes.Partitions, sizes.Bytes, d.Free = append(sizes.Partitions, p.Index), append(sizes.Bytes, n), d.Free-n
			}
		}
		d.Topics = append(d.Topics, sizes)
	}
	d.Full = c.disks[id].reserve > 0 && d.Free < c.disks[id].reserve
	return d
}

func (c *cluster) input() reassignment.Input {
	in := reassignment.Input{Image: c.image, Settings: c.settings, Down: c.down, Arrived: c.arrived,
		Disks: map[kafka.BrokerID]*reassignment.Disk{}, Traffic: c.traffic, Continuous: c.continuous}
	for id, d := range c.disks {
		if c.isLive(id) && !d.silent {
			in.Disks[id] = c.report(id)
		}
	}
	if c.mutant.input != nil {
		c.mutant.input(&in)
	}
	return in
}

func (c *cluster) plan() *reassignment.Plan { return reassignment.Make(c.input()) }

// planOnce runs one planning round, as package reassignmentsvc does on the controller. It reports whether anything
// changed.
func (c *cluster) planOnce() bool {
	in, before := c.input(), c.image
	plan := reassignment.Make(in)
	if len(plan.Moves) > 0 && !reassignment.HasWork(in) {
		failf("the planner has no work, and %d moves", len(plan.Moves))
	}
	if c.r.IntN(20) == 0 && !reflect.DeepEqual(plan.Status(), c.plan().Status()) {
		failf("equal inputs give different plans")
	}
	for _, s := range plan.Stuck {
		c.seen[fmt.Sprint("obstacle ", s.Why)]++
	}
	if c.kept != nil && c.r.IntN(4) > 0 {
		// otherwise use the new plan, as reassignmentsvc soon would
		if rest := c.kept.Resume(in); rest != nil && len(rest.Next()) > 0 {
			plan = rest
			c.seen["resumed"]++
		}
	}
	c.kept = plan
	next := plan.Next()
	if c.mutant.next != nil {
		next = c.mutant.next(plan, next)
	}
	if c.image.IsBalancing() && plan.IsBalanced() {
		c.do(controller.SetBalancing{})
	}
	if !c.image.IsBalancing() {
		clear(c.arrived)
	}
	c.begin(next)
	return len(next) > 0 || c.image.IsBalancing() != before.IsBalancing()
}

// begin checks the reassignments against the invariants and submits them to the controller.
func (c *cluster) begin(moves []reassignment.Move) {
	if len(moves) == 0 {
		return
	}
	var start controller.StartReassignments
	for _, m := range moves {
		c.checkMove(m)
		start.Moves = append(start.Moves, controller.PlannedReassignment{Of: m.ID(), Epoch: m.Partition.PartitionEpoch,
			To: m.To, Cause: m.Cause, Narrowed: m.Narrowed})
	}
	c.checkBusy(moves)
	for n, r := range c.do(start).Partitions {
		if r.Code != kafka.ErrNone {
			failf("the controller refuses %v for %s: %s", moves[n].To, moves[n].Partition, r.Message)
		}
		c.checkInSync(moves[n].Partition)
		if c.onStart != nil {
			c.onStart(moves[n])
		}
	}
	c.forget()
	c.checkRoom(moves)
}

// forget frees the disk space of replicas that are no longer assigned.
func (c *cluster) forget() {
	maps.DeleteFunc(c.held, func(at reassignment.Replica, _ int64) bool {
		p, ok := c.image.Partition(at.Of)
		return !ok || !p.HasReplica(at.Broker)
	})
}

// replicate lets out-of-sync followers copy some data, and join the ISR once caught up. It reports whether any
// follower had work to do.
func (c *cluster) replicate() (busy bool) {
	for _, p := range c.partitions() {
		isr := slices.Clone(p.ISR)
		for _, id := range p.Replicas {
			if p.Leader == kafka.NoBroker || p.InSync(id) || !c.isLive(id) || c.disks[id].reserve > 0 && c.report(id).Full {
				continue
			}
			at, size := reassignment.Replica{Of: idOf(p), Broker: id}, c.sizes[idOf(p)]
			more := min(size-c.held[at], size*c.r.Int64N(4)/2)
			c.copied, busy = c.copied+more, true
			if c.held[at] += more; c.held[at] == size {
				isr = append(isr, id)
			}
		}
		if len(isr) > len(p.ISR) {
			c.admit(p, isr)
		}
	}
	c.forget()
	return busy
}

func (c *cluster) admit(p meta.Partition, isr ids) {
	change := controller.ISRChange{TopicID: p.TopicID, Partition: p.Index, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch}
	for _, id := range isr {
		change.ISR = append(change.ISR, controller.Member{ID: id, Epoch: c.image.Broker(id).Epoch})
	}
	c.do(controller.AlterISR{Broker: p.Leader, Epoch: c.image.Broker(p.Leader).Epoch, Changes: []controller.ISRChange{change}})
	c.checkInSync(p)
}

// settle alternates planning and replication until neither makes progress.
func (c *cluster) settle() {
	for range 500 {
		if planned, copied := c.planOnce(), c.replicate(); !planned && !copied {
			c.checkRest()
			return
		}
	}
	failf("the plans do not end: %+v", c.plan().Status().Planned)
}

func (c *cluster) balance() {
	c.do(controller.SetBalancing{On: true})
	c.settle()
}
