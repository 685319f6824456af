package sharepartitionsvc

import (
	"fmt"
	"math"
	"slices"
	"sync/atomic"

	"holdfast/internal/coordinator/sharegroup"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// EpochOpen and EpochClose are the share session epochs with which a request opens and closes its session.
const (
	EpochOpen  = 0
	EpochClose = -1
)

// These limits apply to all share sessions of a broker together. membershipsMax limits the sessionPartition
// entries, of about 100 bytes each, and partitionsMax the share-partitions in memory.
const (
	membershipsMax = 2_000_000
	partitionsMax  = 200_000
)

type sessionKey struct {
	group, member string
	principal     kafka.Principal
}

// session is the share session of one consumer on this broker.
type session struct {
	key           sessionKey
	holder        sharepartition.Holder
	conn          *Connection // conn is nil once the session has ended.
	epoch         int32       // epoch is the session epoch that the next request must carry.
	partitions    []*sessionPartition
	byID          map[kafka.TopicIDPartition]*sessionPartition
	nextPartition int       // nextPartition is the index in partitions at which the next fetch begins.
	waiting       *Exchange // waiting is the session's fetch that is waiting for records, or nil.

	brokers     int // brokers estimates how many brokers lead the partitions of the session's topics.
	pace        consumerPace
	overdue     overdueAcks
	reservation *localReservation // reservation is nil unless this broker has reserved the consumer to test a suspected poison record.
}

// sessionPartition is the membership of one share-partition in one share session.
type sessionPartition struct {
	session     *session
	p           *sharePartition
	ready       sharepartition.Revision // ready is the state revision that must be stored before the session gets records.
	seenChanges uint64                  // seenChanges is the value of sharePartition.changes when the session last tried to fetch.
	lastError   kafka.ErrorCode         // lastError is the partition's error code in the session's last response.
	// fetches is false if the client has removed the partition from the session, and the entry remains only for its
	// locks.
	fetches bool
	holds   bool // holds is true if the session may hold locks in the partition.
}

// Connection tracks the share sessions that were opened on one client connection, and that end when it closes. The
// zero value is ready to use.
type Connection struct {
	d        atomic.Pointer[Dispatcher]
	closed   atomic.Bool
	sessions []*session
}

// Close ends the connection's share sessions and releases their acquisition locks.
func (c *Connection) Close() {
	c.closed.Store(true)
	d := c.d.Load()
	if d == nil {
		return
	}
	d.mu.Lock()
	defer d.unlock()
	for len(c.sessions) > 0 {
		d.endSession(c.sessions[0])
	}
}

// Refusal is a top-level error, which fails a whole request.
type Refusal = sharegroup.Refusal

func refuse(code kafka.ErrorCode, format string, args ...any) *Refusal {
	return &Refusal{Code: code, Why: fmt.Sprintf(format, args...)}
}

// sessionFor opens or finds the share session of a request. It validates and increments the session epoch.
func (d *Dispatcher) sessionFor(r *Request) (*session, *Refusal) {
	key := sessionKey{r.Group, r.Member, r.Principal}
	s := d.sessions[key]
	switch {
	case r.Epoch == EpochOpen:
		return d.openSession(key, r.Connection)
	case s == nil:
		return nil, refuse(kafka.ErrShareSessionNotFound, "the member has no share session on this broker: open a new one")
	case r.Epoch != EpochClose && r.Epoch != s.epoch:
		return nil, refuse(kafka.ErrInvalidShareSessionEpoch, "the share session has epoch %d, not %d: open a new one", s.epoch, r.Epoch)
	}
	s.epoch = s.epoch%math.MaxInt32 + 1
	return s, nil
}

func (d *Dispatcher) openSession(key sessionKey, c *Connection) (*session, *Refusal) {
	if old := d.sessions[key]; old != nil {
		d.endSession(old)
	}
	c.d.Store(d)
	switch most := d.o.Settings().ShareGroups.MaxSessions; {
	case c.closed.Load():
		return nil, refuse(kafka.ErrShareSessionNotFound, "the connection has ended")
	case len(d.sessions) >= most:
		return nil, refuse(kafka.ErrShareSessionLimitReached,
			"this broker has %s: raise group.share.max.share.sessions, or run fewer workers", units.Plural(most, "share session"))
	}
	d.lastHolder++
	s := &session{key: key, holder: d.lastHolder, conn: c, epoch: 1, byID: map[kafka.TopicIDPartition]*sessionPartition{}, brokers: 1}
	d.sessions[key] = s
	c.sessions = append(c.sessions, s)
	return s, nil
}

func (d *Dispatcher) endSession(s *session) {
	if s.conn == nil {
		return
	}
	delete(d.sessions, s.key)
	s.conn.sessions = slices.DeleteFunc(s.conn.sessions, func(x *session) bool { return x == s })
	s.conn = nil
	s.interrupt()
	entries, now := s.partitions, d.now()
	s.partitions, s.byID = nil, nil
	d.recentlyClosed.add(s.key, now)
	for _, x := range entries {
		if t := x.p.leader; x.holds && t != nil && t.lease.State() != nil {
			t.lease.State().ReleaseAll(s.holder, t.limits(), now, t.failureKind(s, now))
			t.reserveAfter = 0
		}
		x.leave()
	}
	s.reservation.end(d)
}

// interrupt makes the session's waiting fetch, if any, respond without waiting for more records.
func (s *session) interrupt() {
	if x := s.waiting; x != nil {
		x.stopFetching()
		x.wake()
	}
}

// wakeFetch wakes the session's waiting fetch, if any, so that it tries to acquire records again.
func (s *session) wakeFetch() {
	if x := s.waiting; x != nil {
		x.wake()
	}
}

func (s *sessionPartition) leave() {
	p := s.p
	p.d.memberships--
	p.sessions = slices.DeleteFunc(p.sessions, func(x *sessionPartition) bool { return x == s })
	p.notifyChanged()
}

// add adds a partition to a session for fetching. It returns false if that would exceed membershipsMax or
// partitionsMax.
func (d *Dispatcher) add(s *session, id kafka.TopicIDPartition) bool {
	x := s.byID[id]
	if x == nil {
		key := partitionKey{s.key.group, id}
		if d.memberships >= membershipsMax || len(d.partitions) >= partitionsMax && d.partitions[key] == nil {
			return false
		}
		if n := len(s.partitions); n == 0 || s.partitions[n-1].p.id.TopicID != id.TopicID {
			s.brokers = max(s.brokers, d.leadersOf(id.TopicID))
		}
		x = &sessionPartition{session: s, p: d.partitionFor(key)}
		d.memberships++
		s.byID[id], s.partitions, x.p.sessions = x, append(s.partitions, x), append(x.p.sessions, x)
	}
	if t := x.p.leader; !x.fetches && t != nil {
		x.ready = t.revalidate()
		x.p.advance()
	}
	x.fetches = true
	return true
}

// leadersOf returns the number of distinct leaders of the first 64 partitions of a topic.
func (d *Dispatcher) leadersOf(id kafka.TopicID) int {
	var leaders []kafka.BrokerID
	if t := d.o.Image().TopicByID(id); t != nil {
		for _, p := range t.Partitions[:min(len(t.Partitions), 64)] {
			if !slices.Contains(leaders, p.Leader) {
				leaders = append(leaders, p.Leader)
			}
		}
	}
	return len(leaders)
}

// forget stops the session from fetching from the given partitions. A partition stays in the session as long as the
// session holds locks there.
func (s *session) forget(ids []kafka.TopicIDPartition) {
	for _, id := range ids {
		if x := s.byID[id]; x != nil {
			x.fetches = false
		}
	}
	s.partitions = slices.DeleteFunc(s.partitions, func(x *sessionPartition) bool {
		if x.fetches {
			return false
		}
		if n, _ := x.holding(); n > 0 {
			return false
		}
		delete(s.byID, x.p.id)
		x.leave()
		return true
	})
}

func (s *sessionPartition) holding() (records int, worst sharepartition.Attempt) {
	if t := s.p.leader; s.holds && t != nil && t.lease.State() != nil {
		records, worst = t.lease.State().Holding(s.session.holder, t.limits())
	}
	s.holds = records > 0
	return records, worst
}

// holding returns how many records the session holds in all its partitions, and the highest delivery attempt among
// them.
func (s *session) holding() (records int, worst sharepartition.Attempt) {
	for _, x := range s.partitions {
		n, attempt := x.holding()
		records, worst = records+n, max(worst, attempt)
	}
	return records, worst
}
