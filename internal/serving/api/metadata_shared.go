package api

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
)

// A large reply to Metadata takes its memory before it is built, and clients that are told the same share it. That memory is not
// the one of other replies, so only requests for much metadata wait for it. They wait in their connection's reader: a later request
// cannot overtake them with an older image.

const (
	// ownPartitionsMax is how many partitions a reply may list in memory of its own, which is about 50 bytes each.
	ownPartitionsMax = 1000
	// sharedBytesMax bounds all shared listings. One that is larger is built when there is no other.
	sharedBytesMax = 128 << 20
	// sharedBuilders is how many are made at once.
	sharedBuilders = 2
	// sharedKept is how long a listing that has been sent waits for another client.
	sharedKept = 5 * time.Second
	// sharedPatience is how long a client may hold a listing while another one waits for the memory.
	sharedPatience = 5 * time.Second
	// sharedWaitMax bounds the wait for that memory. Clients have given up by then.
	sharedWaitMax = 30 * time.Second
)

// sharedListings are the large listings that are being sent, or were a moment ago.
type sharedListings struct {
	clock clock.Clock
	max   int
	turns chan struct{} // of those who make a listing; nobody waits for a client with one
	first chan struct{} // taken by the first of those who wait for memory
	freed chan struct{} // tells it to try again

	mu    sync.Mutex
	all   []*sharedListing
	bytes int
	image *meta.Image // from which all topics were listed last
	sweep clock.Timer // drops what nobody holds; nil before the first listing
}

type sharedListing struct {
	of    *listing // nil: it takes no new holders
	size  int      // reserved
	built chan struct{}
	bytes []byte // set when built is closed
	holds map[*hold]struct{}
}

// hold is one reply's claim on a shared listing.
type hold struct {
	in    *sharedListings
	on    *sharedListing
	conn  *Conn
	since time.Time
}

func newSharedListings(c clock.Clock, bytes int) *sharedListings {
	return &sharedListings{clock: c, max: bytes, turns: make(chan struct{}, sharedBuilders), first: make(chan struct{}, 1),
		freed: make(chan struct{}, 1)}
}

// imageFor is the image from which to list all topics, for a request that came at the image since. Any from then on is true, and
// with that of the last listing a crowd of clients shares one although the metadata keeps changing.
func (s *sharedListings) imageFor(since, newest *meta.Image) *meta.Image {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.image == nil || s.image.Offset() < since.Offset() || s.image.Offset() > newest.Offset() {
		s.image = newest
	}
	s.sweepLaterLocked()
	return s.image
}

// respond answers with what list returns. list is called in a turn, and again after a wait for memory.
func (s *sharedListings) respond(r *Request, list func() metadataAnswer) *Reply {
	if reply := s.try(r, list); reply != nil {
		return reply
	}
	r.waits(true)
	limit := s.clock.NewTimer(sharedWaitMax)
	defer limit.Stop()
	const late = "there is no memory for its list of topics, because other clients do not read theirs"
	select {
	case s.first <- struct{}{}:
		defer func() { <-s.first }()
	case <-limit.C():
		return r.drop(late)
	case <-r.Conn.Gone:
		return dropReply()
	}
	again := s.clock.NewTimer(sharedPatience)
	defer again.Stop()
	for {
		r.waits(false)
		if reply := s.try(r, list); reply != nil {
			return reply
		}
		r.waits(true)
		again.Reset(s.endSlowHolders())
		select {
		case <-s.freed:
		case <-again.C():
		case <-limit.C():
			return r.drop(late)
		case <-r.Conn.Gone:
			return dropReply()
		}
	}
}

// try returns nil where there is no memory.
func (s *sharedListings) try(r *Request, list func() metadataAnswer) *Reply {
	r.waits(true)
	s.turns <- struct{}{}
	defer func() { <-s.turns }()
	r.waits(false)
	answer := list()
	l := answer.topics
	if l.partitions <= ownPartitionsMax {
		return respond(r, answer)
	}
	h := s.join(r.Conn, l)
	if h == nil {
		h = s.build(r.Conn, l)
	}
	if h == nil {
		return nil
	}
	<-h.on.built
	answer.topics = nil
	reply := respond(r, answer)
	reply.shared, reply.sharedAt = h, len(reply.buf)-l.afterTopics()
	return reply
}

// join holds an equal listing; nil: there is none.
func (s *sharedListings) join(c *Conn, l *listing) *hold {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.joinLocked(c, l)
}

func (s *sharedListings) joinLocked(c *Conn, l *listing) *hold {
	at := slices.IndexFunc(s.all, func(x *sharedListing) bool { return x.of != nil && x.of.equals(l) })
	if at < 0 {
		return nil
	}
	h := &hold{in: s, on: s.all[at], conn: c, since: s.clock.Now()}
	h.on.holds[h] = struct{}{}
	return h
}

// build holds a new listing, or that of somebody who was faster; nil: there is no memory.
func (s *sharedListings) build(c *Conn, l *listing) *hold {
	x := &sharedListing{of: l, size: l.bytesMost(), built: make(chan struct{}), holds: map[*hold]struct{}{}}
	h := s.reserve(c, x)
	if h != nil && h.on == x {
		x.bytes = l.append(make([]byte, 0, x.size))
		close(x.built)
	}
	return h
}

func (s *sharedListings) reserve(c *Conn, x *sharedListing) *hold {
	s.mu.Lock()
	defer s.mu.Unlock()
	if h := s.joinLocked(c, x.of); h != nil {
		return h
	}
	s.dropUnheldLocked()
	if s.bytes > 0 && s.bytes+x.size > s.max {
		return nil
	}
	s.all, s.bytes = append(s.all, x), s.bytes+x.size
	return s.joinLocked(c, x.of)
}

func (s *sharedListings) dropUnheldLocked() {
	s.all = slices.DeleteFunc(s.all, func(x *sharedListing) bool {
		if len(x.holds) == 0 {
			s.bytes -= x.size
		}
		return len(x.holds) == 0
	})
}

func (s *sharedListings) sweepLaterLocked() {
	if s.sweep != nil {
		s.sweep.Reset(sharedKept)
		return
	}
	s.sweep = s.clock.AfterFunc(sharedKept, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.dropUnheldLocked()
		s.image = nil
	})
}

// endSlowHolders closes the connections that have held a listing for too long. It returns when the next one will have.
func (s *sharedListings) endSlowHolders() (next time.Duration) {
	var slow []*hold
	next = sharedPatience
	s.mu.Lock()
	for _, x := range s.all {
		for h := range x.holds {
			if left := sharedPatience - s.clock.Since(h.since); left > 0 {
				next = min(next, left)
				continue
			}
			slow = append(slow, h)
			x.of = nil // or new holders could keep it for ever
		}
	}
	s.mu.Unlock()
	slices.SortFunc(slow, func(a, b *hold) int { return cmp.Compare(a.conn.Number, b.conn.Number) })
	for _, h := range slow {
		h.conn.End("it does not read its list of topics, and others need the memory", "bytes", h.on.size)
	}
	return next
}

// release says that the reply has been sent, or never will.
func (h *hold) release() {
	s := h.in
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(h.on.holds, h)
	if len(h.on.holds) == 0 {
		s.sweepLaterLocked()
		clock.Signal(s.freed)
	}
}
