package api

import (
	"container/list"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/session"
)

const (
	// sessionPartitionsMax bounds what all sessions together may remember.
	sessionPartitionsMax = 500_000
	// sessionPartitionBytes is about what a session takes for one.
	sessionPartitionBytes = 350
)

// sessionPartitionsIn is that bound for a process with so much memory, of which sessions get an eighth. 0 is no limit.
func sessionPartitionsIn(memory int64) int {
	if memory == 0 {
		return sessionPartitionsMax
	}
	return int(min(sessionPartitionsMax, memory/8/sessionPartitionBytes))
}

// openSession is a session among others.
type openSession struct {
	id    int32
	owner kafka.Principal
	in    *sessions
	conn  atomic.Pointer[Conn] // that has used it last

	mu      sync.Mutex // taken by the one request that is being answered
	of      *session.Session
	over    bool // closed: the partitions tell it nothing any more
	view    consumerContext
	mail    mailbox
	arrived []*session.Partition // room for what was in the mailbox
	counted int                  // of its partitions in the total; guarded by the sessions' mutex
	used    time.Time            // guarded likewise
}

// sessionRest is how long a consumer's session has to be unused before another one may take
// its place. Where all are in use, they would push each other out at every fetch.
const sessionRest = 2 * time.Minute

// sessions keeps the most recently used sessions.
type sessions struct {
	max           func() int // it may change while the broker runs
	partitionsMax int
	refused       atomic.Int64
	rest          time.Duration // see sessionRest
	clock         clock.Clock
	mu            struct {
		sync.Mutex
		next  int32
		byID  map[int32]*list.Element // of *openSession
		order *list.List              // most recently used first
		total int                     // partitions of all sessions
	}
}

func newSessions(limit func() int, partitions int, rest time.Duration, c clock.Clock) *sessions {
	s := &sessions{max: limit, partitionsMax: partitions, rest: rest, clock: c}
	s.mu.byID = make(map[int32]*list.Element)
	s.mu.order = list.New()
	return s
}

// open makes a session for the partitions, in place of the least recently used
// ones when there are too many. It returns nil for a list that no session may
// have, and where all are in use: the fetch is then answered without one.
func (s *sessions) open(owner kafka.Principal, version int16, wanted []session.Want) *openSession {
	n := &openSession{owner: owner, in: s, of: session.New(version, wanted)}
	slots := s.max()
	if n.of.Len() > s.partitionsMax || slots == 0 {
		s.refused.Add(1)
		return nil
	}
	n.used = s.clock.Now()
	var pushedOut []*openSession
	defer func() {
		for _, old := range pushedOut {
			old.end()
		}
	}()
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.mu.byID) >= slots || s.mu.total+n.of.Len() > s.partitionsMax {
		last := s.mu.order.Back()
		if n.used.Sub(last.Value.(*openSession).used) < s.rest {
			s.refused.Add(1)
			return nil
		}
		pushedOut = append(pushedOut, s.removeLocked(last))
	}
	n.counted = n.of.Len()
	s.mu.total += n.counted
	for {
		s.mu.next++
		if s.mu.next <= 0 {
			s.mu.next = 1
		}
		if s.mu.byID[s.mu.next] == nil {
			break
		}
	}
	n.id = s.mu.next
	s.mu.byID[n.id] = s.mu.order.PushFront(n)
	return n
}

// find returns the session with this id, or nil.
func (s *sessions) find(id int32, owner kafka.Principal) *openSession {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.mu.byID[id]
	if e == nil || e.Value.(*openSession).owner != owner {
		return nil
	}
	s.mu.order.MoveToFront(e)
	e.Value.(*openSession).used = s.clock.Now()
	return e.Value.(*openSession)
}

func (s *sessions) close(id int32, owner kafka.Principal) {
	var n *openSession
	s.mu.Lock()
	if e := s.mu.byID[id]; e != nil && e.Value.(*openSession).owner == owner {
		n = s.removeLocked(e)
	}
	s.mu.Unlock()
	if n != nil {
		n.end()
	}
}

// usedBy has the session end with a connection, unless another one uses it later. Its client is gone
// then, or asks for everything anew, and every write would be told to nobody.
func (n *openSession) usedBy(c *Conn) {
	n.conn.Store(c)
	c.session.Store(n)
}

func (c *Conn) endSession() {
	if n := c.session.Load(); n != nil && n.conn.Load() == c {
		n.in.close(n.id, n.owner)
	}
}

// removeLocked returns the session, which the caller ends when he has released mu.
func (s *sessions) removeLocked(e *list.Element) *openSession {
	n := e.Value.(*openSession)
	delete(s.mu.byID, n.id)
	s.mu.order.Remove(e)
	s.mu.total -= n.counted
	return n
}

// recount counts a session's partitions anew after it was changed; the caller
// holds the session. It reports false when there are too many: the session is
// then closed, and the caller ends it.
func (s *sessions) recount(n *openSession) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.mu.byID[n.id]
	if e == nil {
		return true // closed by somebody else: the next request is told so
	}
	s.mu.total += n.of.Len() - n.counted
	n.counted = n.of.Len()
	if s.mu.total > s.partitionsMax {
		s.refused.Add(1)
		s.removeLocked(e)
		return false
	}
	return true
}

// Len is the number of open sessions.
func (s *sessions) len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.mu.byID)
}
