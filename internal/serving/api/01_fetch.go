package api

// Fetch, key 1, versions 4 to 18.
//
//	4  isolation level, last stable offset, aborted transactions
//	5  log start offset
//	7  sessions (KIP-227)
//	9  the client's leader epoch (KIP-320)
//	11 the client's rack (KIP-392)
//	12 flexible; last fetched epoch (KIP-595)
//	13 topic ids (KIP-516)
//	15 replica state as a tag; 16 leader hints (KIP-951); 17, 18 replica fields
//
// Behaviours: at least one whole batch even when it is larger than the limits; a
// fetch inside a batch returns the whole batch; nothing at or above the high
// watermark, or with read_committed the last stable offset; an offset between that and the log end
// is an empty answer. The request waits without polling: the partitions it names wake it. A
// broker fetches for its own replicas, to the end of the log; its position says what it
// has, and a tag of our own, which only brokers are heard with, what it has on its disk
// (decisions/0008). A high watermark that moves is told to it as well: with the
// next records, or alone when none come for a few milliseconds. Partitions whose
// records are pushed to it (decisions/0028) are left out for as long as that lasts.
//
// Deviations from Apache Kafka:
//   - A replica id of 0 or above closes a client's connection, and so does another
//     broker's id on a broker's.
//   - A consumer that names its rack is sent to an in-sync follower there without
//     replica.selector.class. A follower that is out of touch or out of sync sends it back (fetch_nearest.go).
//     A consumer that keeps ignoring the redirection is served by the leader.
//   - A leader without contact with the controller refuses a consumer that has caught up (isolated.go).
//   - A consumer that names its rack gets no leader hints (hints.go).
//   - A reply that has records and leaves committed ones behind does not wait for
//     fetch.min.bytes, whichever limit has cut it short.
//   - A consumer gets no two batches without records in a row. Where no record follows, it gets
//     the last of them, and waits for that as for an empty reply. With version 4 and read_uncommitted it gets none.
//     From version 11 on, it gets a commit marker without a producer at that batch's last offset instead.
//   - The records of an attached restore point have leader epoch -1.
//   - No aborted record is among the evicted records. A reply has fewer of them when memory is short.
//   - A fetch that has nothing to return but awaits a download ignores fetch.min.bytes=0, may exceed its maximum wait, and
//     then gets KAFKA_STORAGE_ERROR instead of an empty reply (fetch_evicted.go).
//   - A request waits for at most 5 minutes.
//   - Sessions make room only when they have not been used for 2 minutes; until
//     then new requests are answered without a session (session.go).
//   - A session ends with the connection that has used it last.

import (
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/groupretention"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/serving/session"
)

// fetchBytesMax bounds one reply in bytes, whatever the client asks for and
// fetch.max.bytes allows: the size of a reply has 31 bits.
const fetchBytesMax = 1 << 30

// fetchWaitMax bounds how long a fetch may be parked.
const fetchWaitMax = 5 * time.Minute

// copyBelow is the largest range that is copied into the reply; above it the
// range stays a file range for sendfile. Below about 32 KiB one write of a copied
// buffer is cheaper than two system calls.
const copyBelow = 32 << 10

// copyTotal bounds what is copied into one reply, so that a small request for
// many small ranges does not make a large buffer.
const copyTotal = 1 << 20

// fetching is a fetch request from its decoding to its reply.
type fetching struct {
	a       *API
	request Request
	q       wire.FetchRequest
	wait    session.Wait
	waiter  *purgatory.Waiter
	session *openSession        // locked from here to the reply only within Finish
	seen    []partition.Offsets // of the last look without a session, in reading order
	// downloads are the downloads of evicted records that the last look has found unfinished.
	downloads []<-chan struct{}
	evicted   partition.EvictedConsumer // nil for a follower
	store     storeWait
	full      bool // every partition is answered, not only what changed
	started   bool
	reader    reader
	pusher    partition.Pusher                           // the way to a follower that takes pushes
	refused   map[kafka.TopicIDPartition]kafka.ErrorCode // progress that was not taken
}

// reader is who fetches.
type reader struct {
	replica kafka.BrokerID // NoBroker: a consumer
	epoch   kafka.BrokerEpoch
	rack    string // of a consumer; empty: it has not said
}

func (r reader) isReplica() bool { return r.replica != kafka.NoBroker }

func (a *API) fetch(r *Request) (*Reply, Pending) {
	f := &fetching{a: a, request: Request{Conn: r.Conn, Received: r.Received, Header: r.Header, work: r.work}, q: wire.NewFetchRequest()}
	if err := r.decoded(f.q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	if !f.identify() {
		a.fail(r)
		claimed := max(f.q.ReplicaID, f.q.ReplicaState.ID)
		return r.drop("a client claims to be a replica", "principal", r.Conn.Principal, "replica", claimed), nil
	}
	wait := min(time.Duration(max(0, f.q.MaxWaitMillis))*time.Millisecond, fetchWaitMax)
	f.wait = session.NewWait(r.Received, wait, f.reader.isReplica())
	if f.reader.isReplica() {
		a.o.Broker.FullFollowers.Set(f.reader.replica, f.q.DiskFull)
		a.o.Broker.Fills.SetFollower(f.reader.replica, groupretention.Fill(f.q.DiskFill))
		f.takeProgress()
	} else {
		f.evicted = a.evictedConsumerOf(r.Conn)
	}
	// Only a fetch response can allow a follower with a full disk to use its reserve.
	if f.reader.isReplica() && f.q.TakesPushes && !f.q.DiskFull && a.o.Pushes != nil {
		f.pusher = a.o.Pushes.To(f.reader.replica)
	}
	return nil, f
}

// takeProgress takes what the follower has made durable, where the request says so. What is
// refused is answered at once.
func (f *fetching) takeProgress() {
	for i := range f.q.Topics {
		t := &f.q.Topics[i]
		for k := range t.Partitions {
			p := &t.Partitions[k]
			if p.DurableEnd < 0 {
				continue
			}
			if code := f.a.replicaDurable(f.reader, t.TopicID, p.Partition, kafka.LeaderEpoch(p.CurrentLeaderEpoch), kafka.Offset(p.DurableEnd)); code != kafka.ErrNone {
				if f.refused == nil {
					f.refused = make(map[kafka.TopicIDPartition]kafka.ErrorCode)
				}
				f.refused[kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(p.Partition)}] = code
			}
		}
	}
}

// identify says who fetches. It reports false where a client, or another broker,
// claims to be a replica (CVE-2018-1288).
func (f *fetching) identify() bool {
	f.reader = reader{replica: kafka.NoBroker, epoch: -1, rack: f.q.Rack}
	claimed := kafka.BrokerID(max(f.q.ReplicaID, f.q.ReplicaState.ID))
	if claimed < 0 {
		return true
	}
	if peer, ok := f.request.Conn.Peer(); !ok || peer.Broker != claimed {
		return false
	}
	f.reader = reader{replica: claimed, epoch: kafka.BrokerEpoch(f.q.ReplicaState.Epoch)}
	return true
}

// sessions are those of consumers or, never pushed out by these, those of brokers.
func (f *fetching) sessions() *sessions {
	if f.reader.isReplica() {
		return f.a.replicas
	}
	return f.a.sessions
}

// Finish implements Pending. It reads the partitions of which there may be something to
// say. When that is too little and there is time left, it waits until one of them changes.
func (f *fetching) Finish(expired bool) (*Reply, bool) {
	if f.waiter != nil && !f.waiter.Done() && !expired {
		return nil, false
	}
	f.request.waits(false)
	defer f.request.waits(true)
	if !f.started {
		if code := f.start(); code != kafka.ErrNone {
			return f.errorReply(code), true
		}
		f.started = true
	}
	if f.session != nil {
		f.session.mu.Lock()
		defer f.session.mu.Unlock()
		if f.session.over {
			return f.errorReply(kafka.ErrFetchSessionIDNotFound), true
		}
	}
	for {
		b := f.build()
		now := f.a.o.Clock.Now()
		isDue := b.enough(f, now) || !now.Before(f.wait.Until())
		awaitsStore := f.endEvictedScan(b, isDue, now)
		isOver := isDue && !awaitsStore || expired
		answered := isOver && !f.looksLikeGap(b)
		if f.session != nil {
			f.session.of.EndScan(b.seen, answered)
		}
		if answered {
			f.Abandon() // what has its answer waits at no partition any more
			return b.seal(f), true
		}
		b.reply.Release()
		if isOver {
			f.store.hasTimedOut = true // The next scan reports the unfinished downloads as errors.
		} else if f.park() {
			return nil, false
		}
	}
}

// Deadline implements Pending.
func (f *fetching) Deadline() time.Time {
	switch {
	case !f.started: // A fetch may spend its maximum wait in the connection's queue, and then still need a download.
		return f.request.Received.Add(fetchWaitMax)
	case f.store.delay > 0:
		return f.request.Received.Add(f.store.delay)
	}
	return f.wait.Until()
}

// Holds implements Pending.
func (f *fetching) Holds() bool { return true }

// Idle implements Pending.
func (f *fetching) Idle() bool { return true }

// Abandon implements Pending.
func (f *fetching) Abandon() {
	if f.waiter != nil {
		f.waiter.Finish()
	}
}

// start finds or opens the session that the request names.
func (f *fetching) start() kafka.ErrorCode {
	owner, version := f.request.Conn.Principal, f.request.Header.Version
	id, epoch := f.q.SessionID, f.q.SessionEpoch
	f.full = true
	if epoch <= 0 { // a full fetch: 0 asks for a new session, -1 for none
		if id != 0 {
			f.sessions().close(id, owner)
		}
		if epoch == 0 && version >= 7 {
			if f.reader.isReplica() { // A follower has one session on a connection, so it has given up any earlier one.
				f.request.Conn.endSession()
			}
			wanted := f.wanted()
			if len(wanted) > 0 {
				f.session = f.sessions().open(owner, version, wanted)
			}
			if f.session != nil {
				f.session.usedBy(f.request.Conn)
			}
		}
		return kafka.ErrNone
	}
	s := f.sessions().find(id, owner)
	if s == nil {
		return kafka.ErrFetchSessionIDNotFound
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if code := s.of.Continue(&f.q, version); code != kafka.ErrNone {
		return code
	}
	if !f.sessions().recount(s) {
		s.endLocked()
		return kafka.ErrFetchSessionIDNotFound
	}
	if f.reader.isReplica() {
		f.a.listening.sessionContinued(f.reader.replica, f.wait.Deadline())
	}
	f.session, f.full = s, false
	s.usedBy(f.request.Conn)
	return kafka.ErrNone
}

// wanted flattens the partitions that this request names.
func (f *fetching) wanted() []session.Want { return session.Wanted(&f.q, f.request.Header.Version) }

func (f *fetching) find(w session.Want) (*partition.Partition, kafka.ErrorCode) {
	if w.Key.Name == "" {
		return f.a.usableByID(f.request.Conn, wire.KeyFetch, w.Key.ID.TopicID, int32(w.Key.ID.Partition))
	}
	return f.a.usableByName(f.request.Conn, wire.KeyFetch, w.Key.Name, int32(w.Key.ID.Partition))
}

// park lets the request wait for something to tell. It reports false when there is
// something already.
func (f *fetching) park() bool {
	w := purgatory.New(1, f.request.Conn.Wake)
	parked := false
	switch {
	case f.session == nil:
		parked = f.awaitEach(w)
	case f.wait.RecordsOnly():
		parked = f.session.mail.await(session.Urgent, w)
	default:
		parked = f.session.mail.await(session.Urgent|session.HighWatermarkMoved, w)
	}
	if !parked {
		w.Finish()
		return false
	}
	f.waiter = w
	return true
}

// awaitEach registers w with every partition that a request without a session names.
func (f *fetching) awaitEach(w *purgatory.Waiter) bool {
	for i, want := range f.wanted() {
		part, code := f.find(want)
		if code != kafka.ErrNone {
			continue // answered as an error when the wait ends
		}
		if !part.Await(f.await(want, f.seen[i]), w) {
			return false
		}
	}
	for _, done := range f.downloads {
		select {
		case <-done: // The download ended before w was registered.
			return false
		default:
		}
	}
	return true
}

// await says what a partition has to wake this fetch for, after a look that saw
// these marks.
func (f *fetching) await(want session.Want, seen partition.Offsets) partition.Await {
	wait := partition.Await{From: want.From, Replica: f.reader.replica, HighWatermark: seen.HighWatermark,
		FromFollower: f.fromFollower(), Committed: f.committed(),
		SendsBack: !f.mends() && want.From >= f.visible(seen)}
	if f.q.MinBytes > 1 || !f.reader.isReplica() {
		// More than the first byte is asked for, or a batch without records was not enough: wake when there is more
		// than what the last look saw, and look again.
		saw := f.visible(seen)
		if f.reader.isReplica() {
			saw = seen.LogEnd
		}
		wait.From = max(wait.From, saw)
	}
	return wait
}

// errorReply answers the whole request with one code.
func (f *fetching) errorReply(code kafka.ErrorCode) *Reply {
	f.a.fail(&f.request)
	out := wire.NewFetchResponse()
	out.ErrorCode = int16(code)
	return respond(&f.request, &out)
}
