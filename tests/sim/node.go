package sim

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/cluster/walltime"
	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
	"holdfast/internal/replication/compactionsvc"
	"holdfast/internal/replication/fetcher"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
)

// node is one broker: its disk, which outlives it, and the process of the moment.
type node struct {
	w     *World
	id    kafka.BrokerID
	disk  *vfs.Mem
	clock *clock.Sim
	rand  *env.SeededRand

	life        int // counts processes
	running     bool
	pausedUntil time.Duration
	wiped       bool   // the disk is a new one: it joins and founds nothing
	sick        int    // counts damage to this disk that recovery may find
	full        bool   // the disk has hardly any space
	faulty      string // the last kind of fault that has failed a write or a sync, or will
	skew        time.Duration
	restored    restoredCopy
	away        bool           // left behind by a majority: down for good, or cut off from everybody
	votes       *votesInLog    // planted
	nextFile    *config.Broker // what its next process starts with
	limit       int            // see plan.firstLimit

	process
}

// process is what a death takes away.
type process struct {
	livenessState
	file        *config.Broker
	time        *walltime.Clock
	runs        runNotes
	readings    walltime.Readings // of all clocks, where the quorum is led
	stating     bool              // what the file says is on its way to the controller
	stated      *meta.Image       // the last that was seen to have it
	compared    *meta.Image       // the last that the checker has seen
	settings    settingsCache
	dir         *datadir.Dir
	gate        *gate
	quorum      *quorum.Stepped
	failed      error // of the quorum: the process ends
	incarnation kafka.UUID
	epoch       kafka.BrokerEpoch // -1: not registered yet
	asking      bool              // a registration is under way
	wanted      bool              // metadata has moved, and reconcile is on its way
	applied     kafka.Offset      // metadata that the partitions are brought to
	replicas    map[kafka.TopicIDPartition]*replica
	fetcher     *fetcher.Fetcher
	lateAnswers lateAnswers                     // planted
	sessions    map[kafka.BrokerID]*openSession // of followers
	pushings    map[kafka.BrokerID]*pushDriver  // to followers
	sessionID   int32                           // the last one
	order       []*replica
	leftovers   leftovers
	proposals   broker.Proposals
	asksISR     *loop // sends them
	damage      broker.DamagedReplicas
	telling     bool         // the controller of damage
	coordinator *coordinator // nil in a world without transactions
	groups      *groupHost
	dispatcher  *dispatcher
	slow        bool                // the disk takes long to sync
	pace        *partition.Throttle // of the planner's moves; nil in a world without growth

	fills   *partition.DiskFills
	rooms   followerRooms
	misread groupFaults // planted

	fullFollowers *partition.FullFollowers
	lag           time.Duration // that every sync takes at least
	hang          *diskHang     // nil: the disk works
	relief        *slowBrokerHandler
	moving        *reassigner
}

// The brokers' times, short ones: a world does not last long.
const (
	tickEvery      = quorum.TickInterval
	heartbeatEvery = 200 * time.Millisecond
	sessionTimeout = time.Second
	lagMax         = 1500 * time.Millisecond
	registerEvery  = 100 * time.Millisecond
	commandLimit   = 500 * time.Millisecond
)

const (
	dataDir      = "/data"
	journalBytes = 512 << 10
	reserveBytes = 256 << 10
)

var theCluster = kafka.ClusterID{1, 2, 3}

func newNode(w *World, id kafka.BrokerID) *node {
	seed := w.o.Seed<<8 + uint64(id)
	n := &node{w: w, id: id, disk: vfs.NewMem(seed), clock: clock.NewMonotonicSim(epochOfWorld), rand: env.NewSeededRand(seed)}
	n.limit = w.plan.firstLimit(id)
	n.nextFile = w.drawFile(n.limit)
	return n
}

func (n *node) String() string { return string(rune('A' - 1 + n.id)) }

func (n *node) isDown() bool { return !n.running }

func (n *node) ground() env.Env { return env.Env{Clock: n.clock, FS: n.disk, Rand: n.rand} }

func (n *node) log() *slog.Logger {
	if n.w.o.Trace == nil {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(lines{n}, &slog.HandlerOptions{Level: slog.LevelInfo, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}}))
}

// lines writes a broker's log into the trace.
type lines struct{ n *node }

// Write implements io.Writer.
func (l lines) Write(b []byte) (int, error) {
	l.n.w.note("%s says %s", l.n, b[:max(len(b)-1, 0)])
	return len(b), nil
}

// found starts every node for the first time; together they found the cluster.
func (w *World) found() {
	var voters []quorum.Voter
	for _, n := range w.nodes {
		if err := n.openDir(); err != nil {
			w.find("the data directory of a new node does not open: %v", err)
		}
		voters = append(voters, quorum.Voter{Node: n.id, Directory: n.dir.Identity().DirectoryID})
	}
	for _, n := range w.nodes {
		if err := n.openQuorum(voters); err != nil {
			w.find("the quorum of a new node does not open: %v", err)
		}
		n.begin()
	}
}

// boot starts a process on the disk as it is.
func (n *node) boot() {
	err := n.openDir()
	if err == nil {
		err = n.openQuorum(nil)
	}
	if err == nil {
		n.w.note("%s starts, start %d, previous epoch %d", n, n.dir.Identity().Starts, n.dir.PreviousEpoch())
		n.begin()
		n.w.reconnect()
		return
	}
	n.w.note("%s does not start: %v", n, err)
	if !n.disk.Crashed() && !n.w.mayFail(n, err) {
		n.w.find("%s does not start: %v", n, err)
	}
	n.die(death{kind: powerLoss, back: n.w.between(200*time.Millisecond, time.Second)})
}

func (n *node) openDir() error {
	n.life++
	n.running = true
	n.process = process{epoch: -1, applied: kafka.NoOffset, replicas: map[kafka.TopicIDPartition]*replica{},
		damage:   broker.DamagedReplicas{},
		sessions: map[kafka.BrokerID]*openSession{}, proposals: broker.Proposals{}, asksISR: n.loop(n.sendProposals)}
	n.pushings = map[kafka.BrokerID]*pushDriver{}
	n.fullFollowers = &partition.FullFollowers{}
	n.livenessState, n.file = n.newLivenessState(), n.nextFile
	n.time = walltime.New(n.clock, n.log(), true)
	n.incarnation = kafka.NewUUID(n.rand)
	var err error
	o := datadir.Options{Env: n.ground(), Dir: dataDir, NodeID: n.id, ClusterID: theCluster,
		JournalBytes: journalBytes, ReserveBytes: reserveBytes, Log: n.log(), Stepped: true, Stamp: n.time.Stamp}
	o.OlderCopy = n.restored.found
	n.dir, err = datadir.Open(o)
	if err == nil {
		n.gate = &gate{Dir: n.dir, n: n}
		n.fills, n.rooms = partition.NewDiskFills(n.diskSpace(), func() int { return n.file.Growth.GroupsFill }), followerRooms{}
		n.fetcher = n.newFetcher()
		n.restored.found = false
		err = n.runs.open(n)
	}
	return err
}

func (n *node) openQuorum(voters []quorum.Voter) error {
	id := n.dir.Identity()
	ground := n.ground()
	if n.w.plant.voteInLog {
		ground.FS = n.votesInLog()
	}
	o := quorum.Options{Env: ground, Dir: dataDir, Self: n.id, ClusterID: id.ClusterID, DirectoryID: id.DirectoryID, Founded: id.Founded, Starts: id.Starts,
		Config: n.file, Log: n.log(), Voters: voters, Founders: voters, Join: n.wiped, Transport: n, Led: n.led, Replaces: id.Replaces}
	if n.w.plan.isOperated() || n.w.plan.has(restoredOne) {
		o.ComparesFirst, o.Rounds = true, func() uint64 { return n.dir.Usage().Next - 1 }
	}
	for _, m := range n.w.nodes {
		if m != n {
			o.Sources = append(o.Sources, m.id)
		}
	}
	var err error
	n.quorum, err = quorum.OpenStepped(o, n.w.plant.decide, func(delta meta.Delta, image *meta.Image) {
		n.w.check.applied(n, image)
		n.metadataChanged(delta, image)
		n.leftovers.note(n, delta.From(), image)
		n.groups.metadataChanged(delta, image)
		n.heard()
	})
	if err != nil {
		return err
	}
	if n.votes != nil {
		n.votes.runs = true
	}
	return n.dir.MarkFounded()
}

// begin starts what the process does by itself.
func (n *node) begin() {
	if n.w.plan.transactional {
		n.coordinator = newCoordinator(n)
	}
	if n.w.plan.grouped {
		n.groups = newGroupHost(n)
	}
	if n.w.plan.has(shareGroup) {
		n.dispatcher = newDispatcher(n)
	}
	n.every(tickEvery, n.tick)
	for _, x := range []*loop{n.beats, n.quorumNotices, n.deathProbes, n.reports, n.asksISR} {
		x.in(n.w.upTo(heartbeatEvery))
	}
	n.every(200*time.Millisecond, n.keepUp)
	n.every(500*time.Millisecond, n.controllerUpkeep)
	if n.w.plan.compacted {
		n.every(cleanEvery, n.clean)
	}
	if n.w.plan.isOperated() {
		n.every(expireEvery, n.expire)
	}
	if n.w.plan.growing || n.w.plan.has(undeleted) || n.w.plan.hasTrials() {
		n.beginReassigning()
	}
	if n.w.plan.has(demotion) || n.w.plan.hasTrials() {
		n.relief = newSlowBrokerHandler(n)
	}
	if n.wiped || n.w.plan.isOperated() || n.w.plan.growing { // there a voter may lose its vote
		n.every(50*time.Millisecond, n.pull)
	}
	n.heard()
}

// tick lets the parts that count time do so.
func (n *node) tick() {
	if !n.hang.blocksMember() {
		n.note(n.quorum.Tick())
	}
	if n.epoch < 0 {
		if (n.w.healing || n.w.trials != nil) && !n.wiped {
			n.pull() // a real one always does: the leader may be one that it does not know yet
		}
		n.register()
		return
	}
	now := n.clock.Now()
	for _, r := range n.order {
		r.p.Tick(now)
	}
	n.tellDamage()
	n.reportDefaults()
	n.endSessions()
	n.updateIsolation()
}

// keepUp does the upkeep of the data directory.
func (n *node) keepUp() {
	if n.hang.blocks() {
		return
	}
	all := n.w.chance(40)
	n.dir.Upkeep(all)
	n.scrub()
	n.runs.checkpoint(n)
	n.reportTails()
	if err := n.dir.LookAtSpace(); err != nil {
		n.w.note("%s: %v", n, err)
	}
	if n.dir.Full() {
		n.w.count(fullLooks)
	}
}

// note keeps the first failure of the quorum.
func (n *node) note(err error) {
	if err != nil && n.failed == nil {
		n.failed = err
	}
}

// look finds out whether the process can go on after what it did.
func (n *node) look() {
	if n.isDown() {
		return
	}
	switch err := errors.Join(n.failed, n.dir.Err()); {
	case n.disk.Crashed():
		n.w.note("%s loses power in the middle of a write", n)
		n.w.count(tornWrites)
		n.die(death{kind: powerLoss, back: n.w.plan.downtime(n.w)})
	case n.restored.explains(n, err):
		n.die(death{kind: processEnd})
	case err != nil:
		if !n.w.mayFail(n, err) {
			n.w.find("%s fails without a reason: %v", n, err)
		}
		n.w.note("%s ends: %v", n, err)
		if !errors.Is(err, vfs.ErrNoSpace) {
			n.w.count(endedBy + n.faulty)
		}
		n.disk.Heal()
		n.die(death{kind: processEnd, back: n.w.plan.downtime(n.w)})
	default:
		n.lookAtReplicas()
	}
}

// lookAtReplicas finds those that went offline without a reason.
func (n *node) lookAtReplicas() {
	for _, r := range n.order {
		if err := r.p.Err(); err != nil && !n.w.mayFail(n, err) {
			n.w.find("%s is offline: %v", r, err)
		}
	}
}

// bend lets a planted rule edit what the leaders here have decided.
func (n *node) bend() {
	if n.w.plant.isr == nil {
		return
	}
	for _, r := range n.order {
		r.p.Bend(n.w.plant.isr)
	}
}

// Send implements quorum.Transport.
func (n *node) Send(messages []quorum.Message) {
	for _, m := range messages {
		to, arrived := n.w.node(m.To), false
		n.w.send(n, to, anyLife, func() {
			if n.hang.blocksMember() || to.hang.blocksMember() {
				return
			}
			arrived = true
			to.members[n.id] = n.w.moment()
			to.note(to.quorum.Receive(m.Bytes))
		})
		if m.Snapshot {
			n.after(100*time.Millisecond, func() { n.note(n.quorum.ReportSnapshot(m, arrived)) })
		}
	}
}

// pull gets committed metadata where nobody sends it.
func (n *node) pull() {
	needed, from, nodes := n.quorum.Sight()
	if !needed || len(nodes) == 0 || n.hang.blocksMember() {
		return
	}
	to := n.w.node(nodes[n.w.r.IntN(len(nodes))])
	ask(n.w, rpc[quorum.Pulled]{from: n, to: to, limit: commandLimit, handle: func(reply func(quorum.Pulled)) {
		if p, err := to.quorum.Pull(from); err == nil {
			reply(p)
		}
	}, done: func(p quorum.Pulled, ok bool) {
		if ok {
			n.note(n.quorum.TakePulled(from, p))
		}
	}})
}

// replica is a partition here.
type replica struct {
	n  *node
	id kafka.TopicIDPartition
	l  *log.Log
	p  *partition.Partition

	follows  int               // counts what the fetcher was told
	seen     partition.Offsets // by the checker
	inSync   []kafka.BrokerID  // as it was told last
	minISR   int               // as it was told last
	scrubbed log.ScrubPlace
	rot      *log.CorruptionError // that was found and is not mended
	round    *compactionsvc.Round
	mending  bool // another replica was asked
}

func (r *replica) String() string {
	if r.isInternal() {
		return fmt.Sprintf("%s-%s-%d", r.n, r.p.Topic(), r.id.Partition)
	}
	return fmt.Sprintf("%s-%d", r.n, r.id.Partition)
}

// isOpen is false once the replica has been given up.
func (r *replica) isOpen() bool { return r.n.replicas[r.id] == r }

func (r *replica) isInternal() bool { return isOfBrokers(r.p.Topic()) }

// isOfBrokers reports whether no producer writes to a topic, and no retention applies to it.
func isOfBrokers(topic string) bool { return kafka.IsInternalTopic(topic) || topic == deadLetterTopic }
