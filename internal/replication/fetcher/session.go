package fetcher

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
)

// fetchVersion is the version of Fetch that followers speak.
const fetchVersion = 18

// callMax is how much longer than its wait a fetch may take. A leader that is
// silent for so long is asked anew.
const callMax = 10 * time.Second

// wanted is one partition of a request, with the position that is asked for.
type wanted struct {
	n   *follower
	pos partition.FetchPosition
	// durable is the progress that the request carries; NoOffset: none.
	durable kafka.Offset
}

func byID(a, b wanted) int {
	if c := bytes.Compare(a.n.id.TopicID[:], b.n.id.TopicID[:]); c != 0 {
		return c
	}
	return cmp.Compare(a.n.id.Partition, b.n.id.Partition)
}

// session is the fetch that is always at work. Whoever drives its lane owns it.
type session struct {
	l        *leader
	ask      Ask
	id       int32 // 0: none is open
	epoch    int32 // of the next request
	list     []wanted
	request  wire.FetchRequest
	response wire.FetchResponse
	answers  []answer
	forgets  []kafka.TopicIDPartition
	failures int       // in a row
	began    time.Time // of the last request
	read     int       // bytes of records in the last answer
	window   int       // bytes that the next request may ask for; see nextWindow
	poor     int       // answers in a row without a record, which came at once
	quiet    int       // answers in a row that had nothing to tell
	missed   int       // requests in a row that were made while some were fetched beside
}

// next implements steps.
func (s *session) next(now time.Time) (*Ask, time.Duration) {
	if wait, ok := s.compose(now); !ok {
		s.read = 0
		s.l.repay()
		return nil, wait
	}
	s.began, s.read = now, 0
	s.ask = Ask{Call: peer.Call{Key: wire.KeyFetch, Version: fetchVersion, Request: &s.request, Response: &s.response, Here: true},
		Limit: time.Duration(s.request.MaxWaitMillis)*time.Millisecond + callMax, Parks: true, Bytes: int(s.request.MaxBytes)}
	return &s.ask, 0
}

// take implements steps.
func (s *session) take(err error) (rest time.Duration) {
	s.l.mu.Lock()
	s.l.mu.parked = false
	s.l.mu.Unlock()
	code := kafka.ErrNone
	if err == nil {
		code = kafka.ErrorCode(s.response.ErrorCode)
	}
	took := s.l.clock().Since(s.began)
	switch {
	case s.settle(code, err):
		s.window = min(nextWindow(s.window, s.read, took), s.l.f.o.responseBytes())
		s.failures = 0
		if s.barren() {
			return barrenPause
		}
		return 0
	case err == nil && isSessionError(code):
		return 0
	}
	s.failures++
	s.window = windowAfterFailure(s.window, took)
	return backoff(s.failures)
}

// A leader that answers at once again and again, and never with records, is broken
// or about to be told something. It is not asked as fast as it answers.
const (
	barrenMost  = 32
	barrenTime  = time.Millisecond
	barrenPause = 5 * time.Millisecond
)

// barren judges the last answer.
func (s *session) barren() bool {
	if s.read > 0 || s.l.clock().Since(s.began) > barrenTime {
		s.poor = 0
		return false
	}
	s.poor++
	return s.poor > barrenMost
}

func isSessionError(code kafka.ErrorCode) bool {
	return code == kafka.ErrFetchSessionIDNotFound || code == kafka.ErrInvalidFetchSessionEpoch || code == kafka.ErrFetchSessionTopicIDError
}

// compose makes the next request: everything for a new session, else what has
// changed. It is false where there is nothing to fetch for as long as it says.
//
// A partition that enters an epoch, or comes back, may be known to the leader's side of
// the session from before. What that remembers must not keep the first answer in an epoch,
// or after a cut, from being spelled out: the partition leaves with this request and
// comes in with a later one. Where that is so of many, a new session is opened.
func (s *session) compose(now time.Time) (wait time.Duration, ok bool) {
	l := s.l
	broker := l.f.o.Epoch()
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.speakLocked()
	if broker < 0 {
		return unregistered, false
	}
	fresh := l.takeLocked(now, true)
	for _, n := range fresh {
		n.place = inSession
	}
	s.list = s.list[:0]
	whole, held := s.id == 0, false
	if !whole {
		whole, held = s.continueLocked(now)
	}
	if whole {
		s.list = s.list[:0]
		for _, n := range l.mu.followers {
			s.addLocked(n, now)
		}
	} else {
		for _, n := range fresh {
			s.addLocked(n, now)
		}
	}
	if len(s.list) == 0 && (whole || !l.anyInSessionLocked()) {
		l.mu.touched = l.mu.touched[:0]
		return l.nextLocked(now), false // those that left are taken out with the next request
	}
	s.forgetLocked(whole)
	l.mu.touched = l.mu.touched[:0]
	s.encodeLocked(whole, broker)
	if wait = s.waitLocked(); held {
		wait = missedWait
	}
	s.request.MaxWaitMillis = int32(wait.Milliseconds())
	l.mu.parked = true
	if len(l.mu.waiting) > 0 {
		l.aside.wake()
	}
	return 0, true
}

// continueLocked lists what the last answer has touched, and holds those partitions back that
// have to leave first. One request cannot take a partition out of the session and put it in
// again: the leader forgets last. whole says that a new session costs no more.
func (s *session) continueLocked(now time.Time) (whole, held bool) {
	l := s.l
	var back []*follower
	for _, n := range l.mu.leaving {
		if again := l.mu.followers[n.id]; again != nil && again.place == inSession {
			back, again.place = append(back, again), waiting
		}
	}
	for _, n := range l.mu.touched {
		s.addLocked(n, now)
	}
	s.list = slices.DeleteFunc(s.list, func(w wanted) bool {
		if w.pos.Epoch == w.n.sent.Epoch {
			return false
		}
		back, w.n.place = append(back, w.n), waiting
		return true
	})
	whole = len(back) > 0 && (2*len(back) >= len(l.mu.followers) || !l.anyInSessionLocked())
	for _, n := range back {
		if whole {
			n.place = inSession
		} else {
			l.waitLocked(n, now, true)
		}
	}
	return whole, len(back) > 0 && !whole
}

// missedWait is how long the first fetch waits that could not take partitions over
// because they were being fetched beside; each one after it waits twice as long.
const missedWait = time.Millisecond

// After idleAfter answers without news, a fetch waits idleWaits times as long. News ends the wait at once. It stays below
// partition.InTouchWithin.
const (
	idleAfter = 4
	idleWaits = 3
)

// waitLocked is how long the leader may hold the next request. It is short while
// others are fetched beside: a whole wait later they could be under way again, and so
// for ever, since both lanes keep time.
func (s *session) waitLocked() time.Duration {
	if s.l.mu.hurries = s.l.mu.beside; !s.l.mu.hurries {
		s.missed = 0
		if s.quiet >= idleAfter && len(s.list)+len(s.l.mu.waiting) == 0 {
			return idleWaits * s.l.f.o.Wait
		}
		return s.l.f.o.Wait
	}
	s.missed++
	return min(s.l.f.o.Wait, missedWait<<min(s.missed-1, 16))
}

// unregistered is how soon one looks again whether this broker is registered.
const unregistered = 20 * time.Millisecond

// addLocked adds a partition of the session to the request.
func (s *session) addLocked(n *follower, now time.Time) {
	if n.place != inSession {
		return
	}
	if pos, ok := s.l.positionLocked(n, now); ok {
		s.list = append(s.list, wanted{n, pos, kafka.NoOffset})
	}
}

// forgetLocked lists the partitions that the leader shall take out of the session.
func (s *session) forgetLocked(whole bool) {
	s.forgets = s.forgets[:0]
	for _, n := range s.l.mu.leaving {
		if !whole {
			s.forgets = append(s.forgets, n.id)
		}
		n.registered, n.left = false, false
	}
	clear(s.l.mu.leaving)
	s.l.mu.leaving = s.l.mu.leaving[:0]
}

// encodeLocked fills in the request.
func (s *session) encodeLocked(whole bool, broker kafka.BrokerEpoch) {
	o := &s.l.f.o
	q := &s.request
	if whole {
		s.epoch = 0
		s.l.f.stats.Sessions.Add(1)
	}
	topics, forgotten := q.Topics[:0], q.ForgottenTopics[:0]
	q.Default()
	q.ReplicaState = wire.FetchRequestReplicaState{ID: int32(o.Self), Epoch: int64(broker)}
	q.MinBytes, q.MaxBytes = 1, int32(s.l.f.budget.renew(&s.l.mu.loan, s.read, s.window))
	q.SessionID, q.SessionEpoch = s.id, s.epoch
	q.TakesPushes, q.TakesCompactedPushes = o.TakesPushes, o.TakesPushes
	o.describeSelf(q)
	slices.SortFunc(s.list, byID)
	s.l.carryLocked(s.list)
	q.Topics = appendTopics(topics, s.list, o.partitionBytes(s.list, int(q.MaxBytes)))
	for _, id := range s.forgets {
		q.ForgottenTopics = append(forgotten, wire.FetchRequestForgottenTopic{TopicID: id.TopicID, Partitions: []int32{int32(id.Partition)}})
		forgotten = q.ForgottenTopics
	}
	if whole {
		for _, n := range s.l.mu.followers {
			n.registered = false
		}
	}
	for _, w := range s.list {
		w.n.sent, w.n.registered, w.n.left = w.pos, true, false
	}
}

// appendTopics appends the partitions of a sorted list by topic. It uses what dst
// has room for again.
func appendTopics(dst []wire.FetchRequestTopic, list []wanted, limits partitionLimits) []wire.FetchRequestTopic {
	for i := range list {
		n, pos, bytesMax := list[i].n, &list[i].pos, limits.of(list[i].n)
		if len(dst) == 0 || i == 0 || dst[len(dst)-1].TopicID != n.id.TopicID {
			if len(dst) < cap(dst) {
				dst = dst[:len(dst)+1]
			} else {
				dst = append(dst, wire.FetchRequestTopic{})
			}
			t := &dst[len(dst)-1]
			t.TopicID, t.Partitions = n.id.TopicID, t.Partitions[:0]
		}
		t := &dst[len(dst)-1]
		p := wire.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.LogStartOffset = int32(n.id.Partition), int64(pos.From), int64(pos.LogStart)
		p.CurrentLeaderEpoch, p.LastFetchedEpoch, p.PartitionMaxBytes = int32(pos.Epoch), int32(pos.LastEpoch), int32(bytesMax)
		if list[i].durable != kafka.NoOffset {
			p.DurableEnd = int64(list[i].durable)
		}
		if pos.Room > 0 {
			p.PartitionMaxBytes = int32(min(bytesMax, pos.Room))
		}
		t.Partitions = append(t.Partitions, p)
	}
	return dst
}

// shortAnswer is as many bytes of records as one write of the journal takes of a log.
const shortAnswer = 256 << 10

// flush has the round begun that makes durable what the last answer brought. A short answer
// is flushed here and now: the next fetch then carries the progress, and each write costs a
// follower one request instead of two. With more, fetching and flushing had better overlap,
// and topics in page-cache mode wait for no disk. It runs whatever ctx says: nobody else
// begins this round.
func (s *session) flush() {
	switch {
	case s.read == 0:
		return
	case s.read <= shortAnswer && !s.l.anyCached():
		s.l.hush()
		s.l.f.o.Flusher.FlushHere()
	default:
		s.l.f.o.Flusher.Flush()
	}
}

// settle takes the answer over. It is false where there is none: the session is
// opened anew then.
func (s *session) settle(code kafka.ErrorCode, err error) bool {
	l := s.l
	if err == nil && code != kafka.ErrNone {
		err = code
	}
	if err != nil {
		s.id, s.quiet = 0, 0
		if isSessionError(code) {
			l.reportAll() // the request may have carried progress
		} else {
			l.lost(err)
		}
		return false
	}
	if s.epoch == 0 {
		s.id = s.response.SessionID
	}
	if s.id != 0 {
		s.epoch = kafka.NextSessionEpoch(s.epoch)
	}
	l.f.stats.Fetches.Add(1)
	s.answers = l.resolve(s.answers[:0], &s.response, nil)
	if s.quiet++; len(s.answers) > 0 {
		s.quiet = 0
	}
	var early []*follower
	l.applyAll(&s.request, s.answers)
	for i := range s.answers {
		s.read += s.answers[i].read
		if code := kafka.ErrorCode(s.answers[i].part.ProgressCode); isEarly(code) {
			early = append(early, s.answers[i].n)
		}
	}
	l.reportLater(early)
	l.noteSession(s.answers)
	clear(s.answers)
	dropRecords(&s.response)
	s.flush()
	return true
}
