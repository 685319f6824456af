package sim

import (
	"fmt"
	"time"

	"holdfast/internal/coordinator/host"
	"holdfast/internal/protocol/kafka"
)

// The features that add a group each. Its consumers come and go, read the topic, and commit.
const (
	classicGroup  = "classic group"
	consumerGroup = "KIP-848 group"
	assigning     = "assign" // one consumer at a time, which is no member
)

var groupKinds = []string{classicGroup, consumerGroup, assigning}

const (
	commitsOf     = "commits: " // and the kind of group
	memberSession = 1500 * time.Millisecond
	memberBeat    = 200 * time.Millisecond
	churnEvery    = 800 * time.Millisecond
	membersMax    = 3
)

func shapeGroups(_ *World, p *plan) {
	p.grouped = true
	p.partitions = max(p.partitions, 2)
	p.producers = max(p.producers, p.partitions)
	p.makeRoom()
}

// groups is what the groups of a world share.
type groups struct {
	w       *World
	topic   kafka.TopicID // __consumer_offsets
	all     []*readers
	commits []*offsetCommit // by number
	members int             // that there have been
}

// shard is the only partition of the internal topic.
func (x *groups) shard() kafka.TopicIDPartition { return kafka.TopicIDPartition{TopicID: x.topic} }

func (x *groups) begin(topic kafka.TopicID) {
	x.topic = topic
	x.w.load.jobs.begin()
	for _, kind := range groupKinds {
		if x.w.plan.hasGroup(kind) {
			x.w.count(kind)
			g := &readers{w: x.w, name: kind}
			g.book = offsetBook{of: g, partitions: make([]bookmark, x.w.plan.partitions)}
			x.all = append(x.all, g)
			g.launch()
			x.w.after(x.w.upTo(churnEvery), g.churn)
		}
	}
}

// unrest says which group has not committed the end of a partition, and been told so; empty: none.
func (x *groups) unrest() string {
	for _, g := range x.all {
		for i, p := range g.book.partitions {
			if end := x.w.check.historyOf(x.w.load.partition(i)).end(); p.told != end && !x.w.load.isPurged() {
				return fmt.Sprintf("the group %q is at %d of partition %d, which ends at %d", g.name, p.told, i, end)
			}
		}
	}
	return ""
}

// readers is one group. It has the name of its kind.
type readers struct {
	w       *World
	name    string
	members []*member // whose processes run
	book    offsetBook
}

func (g *readers) launch() {
	x := &g.w.load.groups
	x.members++
	m := &member{w: g.w, of: g, name: fmt.Sprint("reader-", x.members), link: link{w: g.w}, epoch: -1,
		claims: make([]*claim, g.w.plan.partitions)}
	g.members = append(g.members, m)
	switch g.name {
	case classicGroup:
		m.protocol = classic{m}
	case consumerGroup:
		m.protocol = &incremental{member: m}
	default:
		m.protocol = alone{m}
	}
	m.later(m.protocol.join)
	m.later(m.work)
}

// churn has a consumer come, leave, die, or stand still for about a session.
func (g *readers) churn() {
	w := g.w
	if w.healing {
		return
	}
	w.after(w.upTo(2*churnEvery), g.churn)
	if g.isStopped() {
		return
	}
	m := g.members[w.r.IntN(len(g.members))]
	switch draw := w.r.IntN(8); {
	case draw < 4 && len(g.members) < membersMax && g.name != assigning:
		g.launch()
	case draw < 6:
		w.happened("consumers left", "%s", m.name)
		m.end()
		m.protocol.leave()
	case draw < 7:
		w.happened("consumers died", "%s", m.name)
		m.end()
	default:
		w.happened("consumers paused", "%s", m.name)
		m.pausedUntil = w.now + w.upTo(2*memberSession)
	}
	if len(g.members) == 0 {
		g.launch()
	}
}

// commitIn has a transaction commit where some consumer is. It reports false if that one has nothing to commit.
func (x *groups) commitIn(p *txnProducer, next func()) bool {
	w, g := x.w, x.all[x.w.r.IntN(len(x.all))]
	if g.isStopped() {
		return false
	}
	c := g.members[w.r.IntN(len(g.members))].newCommit()
	if c == nil {
		return false
	}
	c.batch = &txnBatch{of: p, work: p.work, to: x.shard(), producer: p.producer, written: w.moment()}
	p.add(c.batch, func() {
		(&link{w: w}).ask(requestLimit, func(h *groupHost, reply func(host.Outcome)) { h.commitInTransaction(c, c.batch, reply) },
			func(a groupAnswer) {
				if g.book.answered(c, a.Outcome) {
					w.count("commits in transactions")
					next()
					return
				}
				p.work.unsure = true
				p.end(false)
			})
	})
	return true
}

// link is a client's way to the coordinator. As on a connection, no request comes twice, or after a later one.
type link struct {
	w             *World
	to            *node
	sent, arrived int
}

// groupAnswer has a Code where the call has failed as a whole.
type groupAnswer struct {
	host.Outcome
	// lease is until when a session lasts that the request has renewed. A coordinator that is deposed renews none.
	lease time.Duration
}

func (l *link) ask(limit time.Duration, handle func(*groupHost, func(host.Outcome)), done func(groupAnswer)) {
	w := l.w
	failure := groupAnswer{Outcome: host.Outcome{Code: kafka.ErrCoordinatorNotAvailable}}
	if l.to == nil {
		l.to, _ = w.load.believed(w.load.groups.shard())
	}
	if l.to == nil {
		done(failure)
		return
	}
	l.sent++
	to, number, lease := l.to, l.sent, w.now+memberSession-time.Millisecond // a coordinator counts whole milliseconds
	ask(w, rpc[groupAnswer]{to: to, limit: limit, handle: func(reply func(groupAnswer)) {
		if number <= l.arrived || to.hang.turnsAway() {
			return
		}
		l.arrived = number
		if to.groups.isDeposed() {
			lease = 0
		}
		handle(to.groups, func(o host.Outcome) { reply(groupAnswer{o, lease}) })
	}, done: func(a groupAnswer, ok bool) {
		if !ok {
			a = failure
		}
		if a.Code != kafka.ErrNone {
			l.to = nil
		}
		done(a)
	}})
}
