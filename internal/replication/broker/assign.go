package broker

import (
	"maps"
	"slices"
	"sync"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// An assignment gives one open partition the settings and then the role that the newest metadata has for it.
// Assignments do not wait for reconcile, which creates and deletes logs, or for the assignments of other partitions.
// Four rules make that safe:
//
//  1. A partition has one assignment at a time, which reads the newest image when it begins. So no partition goes
//     back to an older image.
//  2. The assigner sees every image that reconcile works with, and reconcile waits for the assignments of that image
//     before it deletes a log or counts the image as applied.
//  3. A replica that an image has removed gets no role until reconcile adds it again. Otherwise it could rejoin the ISR
//     by a newer image, while reconcile deletes its log by the older one.
//  4. A partition enters page-cache mode only in an assignment that reconcile has asked for and waits for. Otherwise
//     forgetCached could take it off the list of such logs at the same moment.

// dueAssignments says which partitions need an assignment.
type dueAssignments struct {
	partitions map[kafka.TopicIDPartition]struct{}
	topics     map[kafka.TopicID]struct{} // These topics may have other settings, or are gone.
	all        bool                       // A broker setting has changed.
	leaders    bool                       // The candidates for the ISR have changed, or the broker's isolation.
}

func newDueAssignments() dueAssignments {
	return dueAssignments{partitions: map[kafka.TopicIDPartition]struct{}{}, topics: map[kafka.TopicID]struct{}{}}
}

// assigner runs the assignments of a broker's open partitions.
type assigner struct {
	b       *Broker
	kick    chan struct{}
	workers sync.WaitGroup

	// mu guards the fields below. It is taken before Broker.mu, and never held across a call that locks a partition.
	mu     sync.Mutex
	image  *meta.Image
	topics map[kafka.TopicID]*assignedTopic
	queue  []*assignee // These assignees are due and not running. Each is listed once.
	// isStarting is true while a worker has been started and has not looked at the queue yet.
	isStarting bool
	// batch counts the unfinished assignments that became due since the last call of await.
	batch *sync.WaitGroup
}

// assignedTopic is a topic with open partitions.
type assignedTopic struct {
	settings  topicSettings // zero if the topic is gone
	assignees map[kafka.PartitionIndex]*assignee
}

// topicSettings are the settings that the partitions of a topic share.
type topicSettings struct {
	wanted *config.Topic
	synced *config.Topic // the same in fsync mode
	// syncsCopies is true if the topic is in page-cache mode here, and may be in fsync mode on its leader.
	syncsCopies bool
}

// assignee is an open partition with the state of its assignments.
type assignee struct {
	p         *partition.Partition
	due       *sync.WaitGroup // the batch of the next assignment, or nil if none is due
	isRunning bool
	isRemoved bool // see rule 3
	mayCache  bool // see rule 4
}

// assignment is what an assignee gets. All of it is of one image.
type assignment struct {
	p                   *partition.Partition
	image               *meta.Image
	settings            topicSettings
	isRemoved, mayCache bool
}

// advance moves to the newest image, and starts the assignments that are due. It calls alsoLocked, if set, under
// Broker.mu at the moment when it takes the image. It never waits for a partition or the disk.
func (a *assigner) advance(alsoLocked func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	b := a.b
	b.mu.Lock()
	image, due := b.newest.Load(), b.mu.due
	if image == nil {
		b.mu.Unlock()
		return
	}
	a.image, b.mu.begun, b.mu.due = image, image, newDueAssignments()
	if alsoLocked != nil {
		alsoLocked()
	}
	b.mu.Unlock()
	if due.all {
		b.resettle(image)
	}
	a.enqueueDueLocked(due)
}

// enqueueDueLocked queues the partitions that have changed first, because a failover waits for those.
func (a *assigner) enqueueDueLocked(due dueAssignments) {
	for _, id := range slices.SortedFunc(maps.Keys(due.partitions), compareIDs) {
		if t := a.topics[id.TopicID]; t != nil && t.assignees[id.Partition] != nil {
			a.enqueueUnlessRemovedLocked(t.assignees[id.Partition])
		}
	}
	ids := maps.Keys(due.topics)
	if due.all || due.leaders {
		ids = maps.Keys(a.topics)
	}
	for _, id := range slices.SortedFunc(ids, compareTopicIDs) {
		t := a.topics[id]
		if t == nil {
			continue
		}
		_, isChanged := due.topics[id]
		if isChanged = isChanged || due.all; isChanged {
			t.settings = a.resolveLocked(id)
		}
		for _, index := range slices.Sorted(maps.Keys(t.assignees)) {
			x := t.assignees[index]
			if state, exists := a.image.Partition(x.p.ID()); isChanged || exists && state.Leader == a.b.o.Self {
				a.enqueueUnlessRemovedLocked(x)
			}
		}
	}
}

// resolveLocked returns the settings of a topic. Invalid ones are reported by reconcile.
func (a *assigner) resolveLocked(id kafka.TopicID) topicSettings {
	t := a.image.TopicByID(id)
	if t == nil {
		return topicSettings{}
	}
	wanted, _ := policy.InForce(a.b.Settings(), t)
	if wanted.Durability != config.DurabilityPageCache {
		return topicSettings{wanted: &wanted, synced: &wanted}
	}
	synced := wanted
	synced.Durability = config.DurabilityFsync
	return topicSettings{wanted: &wanted, synced: &synced, syncsCopies: policy.MayDifferInDurability(a.image, t)}
}

// add has a partition assigned from now on. It changes nothing for a partition that is assigned already, except that
// the partition may enter page-cache mode. Only reconcile calls add, for a replica that its image has on this broker,
// and calls await afterwards.
func (a *assigner) add(p *partition.Partition) {
	a.mu.Lock()
	defer a.mu.Unlock()
	id := p.ID()
	t := a.topics[id.TopicID]
	if t == nil {
		t = &assignedTopic{settings: a.resolveLocked(id.TopicID), assignees: map[kafka.PartitionIndex]*assignee{}}
		a.topics[id.TopicID] = t
	}
	x := t.assignees[id.Partition]
	if x == nil {
		x = &assignee{p: p, isRemoved: true}
		t.assignees[id.Partition] = x
	}
	if x.isRemoved || t.settings.wanted != t.settings.synced && p.Config() != t.settings.wanted {
		x.mayCache = true
		a.enqueueLocked(x)
	}
}

// forget drops a partition whose removal has been assigned and awaited. Only reconcile calls it.
func (a *assigner) forget(id kafka.TopicIDPartition) {
	a.mu.Lock()
	defer a.mu.Unlock()
	t := a.topics[id.TopicID]
	if x := t.assignees[id.Partition]; !x.isRemoved || x.isRunning || x.due != nil {
		invariant.Unreachable("the log of %s-%d is removed while the replica may have a role", x.p.Topic(), id.Partition)
	}
	if delete(t.assignees, id.Partition); len(t.assignees) == 0 {
		delete(a.topics, id.TopicID)
	}
}

// await waits for the assignments that are due or running. Later ones do not prolong the wait. Calls must not overlap.
func (a *assigner) await() {
	a.mu.Lock()
	batch := a.batch
	a.batch = new(sync.WaitGroup)
	a.mu.Unlock()
	batch.Wait()
}

func (a *assigner) enqueueUnlessRemovedLocked(x *assignee) {
	if !x.isRemoved {
		a.enqueueLocked(x)
	}
}

func (a *assigner) enqueueLocked(x *assignee) {
	state, exists := a.image.Partition(x.p.ID())
	x.isRemoved = !exists || !state.HasReplica(a.b.o.Self)
	if x.due != nil {
		return
	}
	x.due = a.batch
	x.due.Add(1)
	if !x.isRunning {
		a.queue = append(a.queue, x)
		a.startWorkerLocked()
	}
}

// work runs assignments until the queue is empty. Any assignment may wait for the disk, so a worker starts another
// before it leaves assignees in the queue. There is at most one worker for each partition, and one more.
func (a *assigner) work() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.isStarting = false
	for len(a.queue) > 0 {
		x := a.queue[0]
		if a.queue = a.queue[1:]; len(a.queue) > 0 {
			a.startWorkerLocked()
		} else {
			a.queue = nil
			a.b.tellRoles() // All other assignments have ended or are running, and this one may hang.
		}
		batch := x.due
		next := assignment{p: x.p, image: a.image, settings: a.topics[x.p.ID().TopicID].settings,
			isRemoved: x.isRemoved, mayCache: x.mayCache}
		x.due, x.isRunning, x.mayCache = nil, true, false
		a.mu.Unlock()
		a.b.assign(next)
		a.mu.Lock()
		if x.isRunning = false; x.due != nil {
			a.queue = append(a.queue, x)
		}
		if len(a.queue) == 0 {
			a.b.tellRoles()
		}
		batch.Done()
	}
}

// assign gives a partition its settings, and then its role.
func (b *Broker) assign(x assignment) {
	state, exists := x.image.Partition(x.p.ID())
	if exists {
		b.configure(x)
	}
	if !exists || x.isRemoved {
		b.retire(x.p)
		return
	}
	b.assume(x.p, state, x.image)
}

// configure gives a partition the settings of its topic, unless it has them. A partition in page-cache mode has to be
// on the data directory's list of such logs, and runs in fsync mode until it is.
func (b *Broker) configure(x assignment) {
	p, id, settings := x.p, x.p.ID(), x.settings.synced
	if (x.mayCache || p.Config().Durability == config.DurabilityPageCache) && b.o.Dir.IsCached(id) {
		settings = x.settings.wanted
	}
	if p.Config() == settings {
		return
	}
	c := LogConfig(settings)
	c.CopyEnd = x.image.TopicByID(id.TopicID).Mirror.End(id.Partition)
	p.Log().SetConfig(c)
	p.SetConfig(settings)
	if settings.Groups != "" {
		b.waiting.hasGroups.Store(true)
	}
	if settings.Tiering.Enabled {
		b.tiering.wasEnabled.Store(true)
	}
	p.SyncCopies(x.settings.syncsCopies)
	if b.o.Configured != nil {
		b.o.Configured(p)
	}
}

// assume gives a partition the role that the metadata says.
func (b *Broker) assume(p *partition.Partition, state meta.Partition, image *meta.Image) {
	b.proposals.settle(p.ID(), state)
	defer b.yields.ForgetEnded(p.ID(), state.LeaderEpoch) // when the old leadership has ended
	standing := LocalState{Self: b.o.Self, Isolated: b.isolated.Load(), Lost: b.mayNotLead(p.ID(), state, image)}
	standing.Lost = standing.Lost || b.awaitsTierRecovery(p, state, image)
	if b.mustVerifyFirst(p, state) {
		standing.ApplyRole(p, state, image, pausedFetch{b.o.Followers})
		return
	}
	standing.ApplyRole(p, state, image, b.o.Followers)
}

// tellRoles wakes those who work for the partitions that are led here. It never waits.
func (b *Broker) tellRoles() {
	if b.newest.Load().TierCount() > 0 || b.tiering.wasEnabled.Load() {
		b.tiering.wakeStarts()
	}
	if b.o.Reconciled != nil {
		b.o.Reconciled()
	}
}
