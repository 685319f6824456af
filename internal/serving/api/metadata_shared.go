package api

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
)

// A large Metadata response reserves its memory before it is built, and clients that get the same topic list share
// one encoding. This memory is separate from that of other responses, so only large Metadata requests wait for it.
// They wait in the connection's reader goroutine, so that a later request cannot overtake them with an older
// metadata image.

const (
	// ownPartitionsMax is the most partitions that a Metadata response may list without using shared memory. Each
	// partition takes about 50 bytes.
	ownPartitionsMax = 1000
	// sharedBytesMax limits the total size of all shared topic lists. A single larger list is built only when no
	// other list is in memory.
	sharedBytesMax = 128 << 20
	// sharedBuilders is the number of topic lists that may be built concurrently.
	sharedBuilders = 2
	// sharedKept is how long an encoded topic list is kept for reuse after it has been sent.
	sharedKept = 5 * time.Second
	// sharedHoldTimeout is how long a client may take to read a shared topic list while another request waits for
	// the memory. A slower client is disconnected.
	sharedHoldTimeout = 5 * time.Second
	// sharedWaitMax limits how long a Metadata request waits for shared memory. Clients have timed out by then.
	sharedWaitMax = 30 * time.Second
)

// sharedBytesIn returns sharedBytesMax, or an eighth of a container's memory if that is less. 0 means no container.
func sharedBytesIn(memory int64) int {
	if memory <= 0 {
		return sharedBytesMax
	}
	return int(min(sharedBytesMax, memory/8))
}

// sharedListings caches the large encoded topic lists that are being sent, or were sent recently.
type sharedListings struct {
	clock      clock.Clock
	max        int
	buildSlots chan struct{} // Limits concurrent builds. A slot is never held while waiting for a client.
	first      chan struct{} // Held by the first of the requests that wait for memory.
	freed      chan struct{} // Signals to the first waiting request that memory may be free.

	mu    sync.Mutex
	all   []*sharedListing
	bytes int
	image *meta.Image // The metadata image from which all topics were last listed.
	sweep clock.Timer // Drops unreferenced lists. It is nil until first needed.
}

type sharedListing struct {
	of    *topicListing // Nil if no further response may share this list.
	size  int           // The number of bytes reserved.
	built chan struct{}
	bytes []byte // The encoding, which is valid once `built` is closed.
	holds map[*listingRef]struct{}
}

// listingRef is one response's reference to a shared topic list.
type listingRef struct {
	in    *sharedListings
	on    *sharedListing
	conn  *Conn
	since time.Time
}

func newSharedListings(c clock.Clock, bytes int) *sharedListings {
	return &sharedListings{clock: c, max: bytes, buildSlots: make(chan struct{}, sharedBuilders), first: make(chan struct{}, 1),
		freed: make(chan struct{}, 1)}
}

// imageFor returns the metadata image from which to list all topics, for a request that arrived when the image
// `since` was current. Any image at least that new is correct. Reusing the previous list's image lets many clients
// share one encoding while the metadata keeps changing.
func (s *sharedListings) imageFor(since, newest *meta.Image) *meta.Image {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.image == nil || s.image.Offset() < since.Offset() || s.image.Offset() > newest.Offset() {
		s.image = newest
	}
	s.sweepLaterLocked()
	return s.image
}

// respond builds the Metadata response from the result of `list`, and waits for shared memory if necessary. It
// calls `list` while holding a build slot, and again after each wait.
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
	again := s.clock.NewTimer(sharedHoldTimeout)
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

// try makes one attempt to build the response. It returns nil if there is not enough shared memory.
func (s *sharedListings) try(r *Request, list func() metadataAnswer) *Reply {
	r.waits(true)
	s.buildSlots <- struct{}{}
	defer func() { <-s.buildSlots }()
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

// join returns a reference to a cached topic list that equals l, or nil if there is none.
func (s *sharedListings) join(c *Conn, l *topicListing) *listingRef {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.joinLocked(c, l)
}

func (s *sharedListings) joinLocked(c *Conn, l *topicListing) *listingRef {
	at := slices.IndexFunc(s.all, func(x *sharedListing) bool { return x.of != nil && x.of.equals(l) })
	if at < 0 {
		return nil
	}
	h := &listingRef{in: s, on: s.all[at], conn: c, since: s.clock.Now()}
	h.on.holds[h] = struct{}{}
	return h
}

// build encodes a new shared topic list and returns a reference to it, or to an equal list that another request has
// added meanwhile. It returns nil if there is not enough memory.
func (s *sharedListings) build(c *Conn, l *topicListing) *listingRef {
	x := &sharedListing{of: l, size: l.maxEncodedSize(), built: make(chan struct{}), holds: map[*listingRef]struct{}{}}
	h := s.reserve(c, x)
	if h != nil && h.on == x {
		x.bytes = l.append(make([]byte, 0, x.size))
		close(x.built)
	}
	return h
}

func (s *sharedListings) reserve(c *Conn, x *sharedListing) *listingRef {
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

// endSlowHolders closes the connections that have held a shared topic list for longer than sharedHoldTimeout. It
// returns the time until the next connection reaches that limit.
func (s *sharedListings) endSlowHolders() (next time.Duration) {
	var slow []*listingRef
	next = sharedHoldTimeout
	s.mu.Lock()
	for _, x := range s.all {
		for h := range x.holds {
			if left := sharedHoldTimeout - s.clock.Since(h.since); left > 0 {
				next = min(next, left)
				continue
			}
			slow = append(slow, h)
			x.of = nil // Stop sharing the list, or new references could keep it in memory forever.
		}
	}
	s.mu.Unlock()
	slices.SortFunc(slow, func(a, b *listingRef) int { return cmp.Compare(a.conn.Number, b.conn.Number) })
	for _, h := range slow {
		h.conn.End("it does not read its list of topics, and others need the memory", "bytes", h.on.size)
	}
	return next
}

// release drops the reference after the response has been sent or abandoned.
func (h *listingRef) release() {
	s := h.in
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(h.on.holds, h)
	if len(h.on.holds) == 0 {
		s.sweepLaterLocked()
		clock.Signal(s.freed)
	}
}
