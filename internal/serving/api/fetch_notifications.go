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

// mailbox collects the change notifications for the partitions of a fetch session, and wakes the session's waiting
// fetch.
type mailbox struct {
	mu     sync.Mutex // No other lock is acquired while this one is held.
	of     session.Mailbox
	waiter *purgatory.Waiter
}

func (m *mailbox) put(p *session.Partition, n session.ChangeKind) {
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
	return m.of.Drain(dst)
}

// await registers the waiter to be woken by a change of the kinds in n. It returns false without registering if
// such a change is already pending.
func (m *mailbox) await(n session.ChangeKind, w *purgatory.Waiter) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.of.Await(n) {
		return false
	}
	m.waiter = w
	return true
}

// subscription forwards the changes of one partition to a fetch session's mailbox. It implements
// partition.Subscriber and session.Source.
type subscription struct {
	mail     *mailbox
	at       *session.Partition
	to       *partition.Partition
	follower bool
	pushed   atomic.Bool // True if the last read found that the leader pushes this partition to the follower.
}

// Changed implements partition.Subscriber.
func (s *subscription) Changed(c partition.Change) {
	switch {
	case c.IsPushed() && s.pushed.Load(), c == partition.Downloaded && s.follower:
	case c == partition.Downloaded:
		s.mail.put(s.at, session.Urgent)
	case c&partition.Altered != 0, s.follower && c&(partition.Grown|partition.Unpushed) != 0, !s.follower && c&partition.Committed != 0:
		s.mail.put(s.at, session.Urgent)
	case s.follower:
		s.mail.put(s.at, session.HighWatermarkMoved)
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

// subscribe makes the session receive the change notifications of the partition `to`. It must be called before the
// partition is read, so that no change is missed.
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

// end closes a fetch session that has been removed from the session cache, and wakes its waiting fetch, if any.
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

// consumerContext holds everything besides the partitions' state that affects a consumer's fetch response. When it
// changes, all partitions of the session must be read again.
type consumerContext struct {
	rules     *access.Rules
	settings  *config.Broker
	groups    access.UserGroups
	client    string // The client's HOST:PORT, because ACLs can depend on the host.
	rack      string
	isolation int8
}

// due returns the session's partitions that may have changed, and that this fetch therefore has to read.
func (f *fetching) due() []*session.Partition {
	n := f.session
	if !f.reader.isReplica() {
		image, c := f.a.o.Quorum.Image(), f.request.Conn
		now := consumerContext{rules: image.Rules(), settings: f.a.settings(), groups: c.UserGroups(),
			client: c.Client, rack: f.reader.rack, isolation: f.q.IsolationLevel}
		if now != n.view {
			n.view = now
			n.of.MarkAllDue()
		}
	}
	n.arrived = n.mail.empty(n.arrived[:0])
	due := n.of.BeginScan(n.arrived)
	clear(n.arrived)
	return due
}

// sample reads a few partitions for which no change notification has arrived, as a safety net. A partition that has
// changed is included in the response. If its notification never arrives, the broker has a bug, which is logged.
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
		if x := &b.seen[len(b.seen)-1]; (x.Included || x.Answer.More) && res.preferred == kafka.NoBroker {
			f.session.of.Suspect(p)
		}
	}
}
