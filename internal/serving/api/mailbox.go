package api

import (
	"sync"
	"sync/atomic"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/security/access"
	"holdfast/internal/serving/session"
)

// mailbox is where the partitions of a session tell of their changes, and where its fetch waits.
type mailbox struct {
	mu     sync.Mutex // a leaf
	of     session.Mailbox
	waiter *purgatory.Waiter
}

func (m *mailbox) put(p *session.Partition, n session.News) {
	m.mu.Lock()
	var wake *purgatory.Waiter
	if m.of.Put(p, n) {
		wake, m.waiter = m.waiter, nil
	}
	m.mu.Unlock()
	if wake != nil {
		wake.Arrive()
	}
}

func (m *mailbox) empty(dst []*session.Partition) []*session.Partition {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.waiter = nil
	return m.of.Empty(dst)
}

// await registers w to be told of such news. It reports false, and does not register, when there
// are some already.
func (m *mailbox) await(n session.News, w *purgatory.Waiter) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.of.Await(n) {
		return false
	}
	m.waiter = w
	return true
}

// subscription is a session that hears of one partition. It implements partition.Subscriber and
// session.Source.
type subscription struct {
	mail     *mailbox
	at       *session.Partition
	to       *partition.Partition
	follower bool
	pushed   atomic.Bool // the last look has found that
}

// Changed implements partition.Subscriber.
func (s *subscription) Changed(c partition.Change) {
	switch {
	case c.IsPushed() && s.pushed.Load():
	case c&partition.Altered != 0, s.follower && c&(partition.Grown|partition.Unpushed) != 0, !s.follower && c&partition.Committed != 0:
		s.mail.put(s.at, session.Urgent)
	case s.follower:
		s.mail.put(s.at, session.Mark)
	}
}

// Waits implements partition.Subscriber.
func (s *subscription) Waits() bool {
	s.mail.mu.Lock()
	defer s.mail.mu.Unlock()
	return s.mail.waiter != nil && !s.mail.waiter.Done()
}

// Close implements session.Source.
func (s *subscription) Close() { s.to.Unsubscribe(s) }

// subscribe has the session hear of the partition that p is about. It comes before p is read.
func (n *openSession) subscribe(p *session.Partition, to *partition.Partition, follower bool) *subscription {
	if old, ok := p.Source.(*subscription); ok {
		if old.to == to {
			old.pushed.Store(false)
			return old
		}
		old.Close()
	}
	s := &subscription{mail: &n.mail, at: p, to: to, follower: follower}
	p.Source = s
	to.Subscribe(s)
	return s
}

// end ends a session that was taken out of the list. Its fetch, if one waits, is told so.
func (n *openSession) end() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.endLocked()
}

func (n *openSession) endLocked() {
	if n.over {
		return
	}
	n.over = true
	n.of.Close()
	n.mail.mu.Lock()
	wake := n.mail.waiter
	n.mail.waiter = nil
	n.mail.mu.Unlock()
	if wake != nil {
		wake.Arrive()
	}
}

// view is what the answers to a consumer depend on beside the partitions. When it changes, there
// may be another answer for each of them.
type view struct {
	rules     *access.Rules
	settings  *config.Broker
	client    string // HOST:PORT: rules may name hosts
	rack      string
	isolation int8
}

// due is what this fetch looks at.
func (f *fetching) due() []*session.Partition {
	n := f.session
	if !f.reader.isReplica() {
		now := view{rules: f.a.o.Quorum.Image().Rules(), settings: f.a.settings(), client: f.request.Conn.Client,
			rack: f.reader.rack, isolation: f.q.IsolationLevel}
		if now != n.view {
			n.view = now
			n.of.Renew()
		}
	}
	n.arrived = n.mail.empty(n.arrived[:0])
	due := n.of.Begin(n.arrived)
	clear(n.arrived)
	return due
}

// sample looks at a few partitions of which nobody has told anything. One that has changed all the
// same is answered like the others. If nobody tells of that later, there is a fault in the broker.
func (f *fetching) sample(b *building) {
	list, unheard := f.session.of.Sample(f.request.Received)
	if unheard != nil {
		id := unheard.Want.Key
		f.a.stats.Unheard.Add(1)
		f.a.o.Log.Error("a fetch session did not hear that a partition had changed, and went on late; please report this",
			"topic", id.Name, "topic_id", id.ID.TopicID, "partition", id.ID.Partition, "replica", f.reader.replica)
	}
	for _, p := range list {
		res := f.look(b, p.Want, p)
		b.add(f, p.Want, p, res)
		if x := &b.seen[len(b.seen)-1]; (x.Told || x.Answer.More) && res.preferred == kafka.NoBroker {
			f.session.of.Suspect(p)
		}
	}
}
