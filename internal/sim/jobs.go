package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/host"
	queued "holdfast/internal/coordinator/queue"
	"holdfast/internal/coordinator/share"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/purgatory"
)

// shareGroup is the feature, and the name, of a share group whose jobs are the topic's records.
const shareGroup = "share group"

// lettersTopic is its dead letter topic.
const lettersTopic = "dlq.jobs"

// Its counts.
const (
	acceptedJobs   = "jobs accepted"
	resetJobs      = "share group reset"
	lettersRefused = "dead letters refused"
)

const (
	jobLock     = 600 * time.Millisecond
	jobsAtOnce  = 120 // the in-flight limit
	resetsEvery = 3 * time.Second
)

// jobs is that group, and its operator. A world without it has nil.
type jobs struct {
	w        *World
	settings map[string]string
	workers  []*worker // whose processes run
	hired    int       // that there have been
	idle     []*line   // that were left open by workers which have gone
	book     jobBook
	planted  jobPlant
	// isOver: the workers have gone for good, and the book is closed.
	isOver bool
}

func newJobs(w *World) *jobs {
	if !w.plan.has(shareGroup) {
		return nil
	}
	x := &jobs{w: w, settings: map[string]string{config.ShareDeliveryLimitKey: []string{"2", "3", "4", "5", "5"}[w.r.IntN(5)],
		config.ShareResetKey: []string{"earliest", "earliest", "latest", "by_duration:PT0.2S"}[w.r.IntN(4)]}}
	if !w.chance(4) {
		x.settings[config.ShareIsolationKey] = "read_committed"
	}
	if !w.chance(4) {
		x.settings[config.DeadLetterTopicKey] = lettersTopic
	}
	x.book = newJobBook(w, groupSettings().ShareGroupInForce(x.settings))
	x.planted = jobPlant{jobFaults: w.plant.jobs}
	return x
}

// setUp has the group's settings and its dead letter topic made before next. So whoever knows a coordinator knows those, too.
func (x *jobs) setUp(next func()) {
	if x == nil {
		next()
		return
	}
	w, image := x.w, x.w.check.newest
	switch {
	case !maps.Equal(image.Config(meta.GroupResource(shareGroup)), x.settings):
		change := controller.ResourceChange{Resource: meta.GroupResource(shareGroup)}
		for _, key := range slices.Sorted(maps.Keys(x.settings)) {
			change.Changes = append(change.Changes,
				controller.ConfigChange{Key: key, Op: controller.ConfigSet, Value: new(x.settings[key])})
		}
		w.order("settings of the share group", controller.AlterConfigs{Resources: []controller.ResourceChange{change}})
	case x.book.settings.DeadLetterTopic != "" && image.TopicByName(lettersTopic) == nil:
		w.order("dead letter topic", keptTopic(lettersTopic, 2, 3, 2))
	default:
		next()
		return
	}
	w.after(50*time.Millisecond, func() { x.setUp(next) })
}

// keptTopic is one that takes dead letters and loses nothing, whatever an operator makes the defaults.
func keptTopic(name string, partitions, replicas, minISR int) controller.CreateTopics {
	topic := controller.NewTopic{Name: name, Partitions: partitions, ReplicationFactor: replicas}
	for _, s := range [][2]string{{config.DeadLettersKey, "true"}, {"cleanup.policy", ""}, {"durability", "fsync"},
		{"segment.bytes", "65536"}, {"min.insync.replicas", fmt.Sprint(minISR)}} {
		topic.Configs = append(topic.Configs, controller.Setting{Key: s[0], Value: &s[1]})
	}
	return controller.CreateTopics{Topics: []controller.NewTopic{topic}}
}

func (x *jobs) begin() {
	if x == nil {
		return
	}
	w := x.w
	w.count(shareGroup)
	x.hire()
	w.after(w.upTo(churnEvery), x.churn)
	if x.book.settings.DeadLetterTopic != "" {
		w.after(w.upTo(4*time.Second), x.meddle)
	}
	if w.plan.has(soughtBack) {
		w.after(w.between(time.Second, 2*resetsEvery), x.stopAndReset)
	}
}

// churn has a worker come, leave, die, or stand still for longer than a lock.
func (x *jobs) churn() {
	w := x.w
	if w.healing {
		return
	}
	w.after(w.upTo(2*churnEvery), x.churn)
	if len(x.workers) == 0 {
		return
	}
	k := x.workers[w.r.IntN(len(x.workers))]
	switch draw := w.r.IntN(8); {
	case draw < 4 && len(x.workers) < membersMax:
		x.hire()
	case draw < 5:
		w.happened("workers left", "%s", k.name)
		k.leave()
		k.hangUp()
		x.replace()
	case draw < 6:
		k.die()
	default:
		w.happened("workers stalled", "%s", k.name)
		k.pausedUntil = w.now + w.between(jobLock, 2*memberSession)
	}
}

func (x *jobs) replace() {
	if len(x.workers) == 0 {
		x.hire()
	}
}

// meddle has the dead letter topic refuse letters for a while, again and again. An order may be obeyed late, so it goes on looking.
func (x *jobs) meddle() {
	if x.isOver {
		return
	}
	w := x.w
	w.after(w.between(commandLimit, 3*commandLimit), x.meddle)
	set := func(kind, value string) {
		w.order(kind, controller.AlterConfigs{Resources: []controller.ResourceChange{{Resource: meta.TopicResource(lettersTopic),
			Changes: []controller.ConfigChange{{Key: config.DeadLettersKey, Op: controller.ConfigSet, Value: &value}}}}})
	}
	if w.check.newest.TopicByName(lettersTopic).Configs[config.DeadLettersKey] != "true" {
		set("dead letters taken again", "true")
	} else if !w.healing && w.chance(5) {
		set(lettersRefused, "false")
	}
}

// stop has all workers leave the group. Their sessions stay, so the leaders go on remembering where the group was.
func (x *jobs) stop() {
	for len(x.workers) > 0 {
		k := x.workers[0]
		k.leave()
		x.idle = append(x.idle, k.lines...)
	}
}

func (x *jobs) closeIdle() {
	for _, l := range x.idle {
		l.close(0)
	}
	x.idle = nil
}

func (x *jobs) stopAndReset() {
	w := x.w
	if w.healing {
		return
	}
	pause := w.between(2*memberBeat, 2*memberSession)
	w.happened("groups stopped", "%q", shareGroup)
	x.stop()
	if w.chance(3) {
		x.closeIdle()
	}
	x.reset(w.now+pause, func() {})
	w.after(pause, func() {
		x.replace()
		w.after(time.Second, x.closeIdle)
		w.after(w.between(time.Second, 2*resetsEvery), x.stopAndReset)
	})
}

// reset is `group seek`, to a little before the end. It is tried until it is stored, or its time is over.
func (x *jobs) reset(until time.Duration, done func()) {
	w := x.w
	if w.now >= until {
		return
	}
	var to []share.Target
	for i := range w.plan.partitions {
		id := w.load.partition(i)
		start := max(0, w.check.historyOf(id).end()-kafka.Offset(1+w.r.IntN(300)))
		to = append(to, share.Target{Position: share.Position{TopicIDPartition: id, Start: start}})
	}
	(&link{w: w}).ask(requestLimit, func(h *groupHost, reply func(host.Outcome)) {
		asked := x.book.resetting(to)
		h.call(func(waiter *purgatory.Waiter) *host.Ticket { return h.ResetShares(waiter, shareGroup, to) }, func(o host.Outcome) {
			asked.answered(o)
			reply(o)
		})
	}, func(a groupAnswer) {
		if a.Value != kafka.ErrNone {
			w.after(4*seekEvery, func() { x.reset(until, done) })
			return
		}
		w.happened(resetJobs, "to %v", to)
		done()
	})
}

// coordinator is nil unless the broker runs that the newest metadata names.
func (x *jobs) coordinator() *groupHost {
	p, _ := x.w.check.newest.Partition(x.w.load.groups.shard()) // without it there is no leader
	if n := x.w.node(p.Leader); n != nil {
		return n.groups
	}
	return nil
}

// stored is the state of a share-partition at the coordinator; nil: it has none, or is not there.
func (x *jobs) stored(id kafka.TopicIDPartition) *queued.Stored {
	state, ok := x.coordinator().stateOf(id)
	if !ok {
		return nil
	}
	s, err := queued.Decode(state.Stored)
	if err != nil {
		x.w.find("the state of partition %d is not read: %v", id.Partition, err)
	}
	return &s
}

// unrest says where jobs are unfinished; empty: nowhere.
func (x *jobs) unrest() string {
	if x == nil || x.isOver || x.w.load.isPurged() {
		return ""
	}
	for i := range x.w.plan.partitions {
		id := x.w.load.partition(i)
		if s, end := x.stored(id), x.w.check.historyOf(id).end(); s == nil || s.Start() < end {
			return fmt.Sprintf("the share group has %+v of partition %d, which ends at %d", s, i, end)
		}
	}
	return unless(len(x.workers) > 0, "the share group is stopped")
}

// rest closes the book, and has the workers go: what follows in a world needs logs that nobody writes to.
func (x *jobs) rest() {
	if x == nil {
		return
	}
	w := x.w
	x.judge()
	if w.plan.has(soughtBack) && !w.load.isPurged() { // no record comes any more that would make a leader ask
		isReset := false
		x.stop()
		x.reset(w.now+peaceMax, func() { isReset = true })
		w.await("the share group is not reset", func() string { return unless(isReset, "it is refused") })
		x.hire()
		w.await("UNDELIVERED after a reset", w.unrest)
		x.judge()
	}
	x.dismiss()
}

func (x *jobs) judge() {
	for i := range x.w.plan.partitions {
		if id := x.w.load.partition(i); !x.w.load.isPurged() {
			x.book.judge(id, x.stored(id))
		}
	}
}

func (x *jobs) dismiss() {
	x.isOver = true
	x.stop()
	x.closeIdle()
	x.w.await("the share group does not become empty", func() string {
		return unless(x.coordinator().isEmpty(), "it has members")
	})
	x.w.await("after the workers have gone", x.w.unrest)
}
