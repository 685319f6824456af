package shares_test

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var scenes = []scene{
	{"sessions", sessions}, // This scenario runs first, because Kafka never drops a session of the scenario "endings".
	{"heartbeats", heartbeats}, {"subscriptions", subscriptions}, {"names", names}, {"classic", classic}, {"consumer", consumer},
	{"epochs", epochs}, {"endings", endings}, {"partitions", partitions}, {"strangers", strangers},
	{"acks", goodAcks}, {"bad-acks", badAcks}, {"renew", renewals}, {"expiry", expiry},
	{"batches", batches}, {"record-limit", recordLimit}, {"counts", counts},
	{"in-flight", inFlight}, {"large-batch", largeBatch}, {"halves", halves},
	{"uncommitted", isolation("read_uncommitted")}, {"committed", isolation("read_committed")},
	{"latest", startAt("latest")}, {"earliest", startAt("earliest")}, {"duration", startAt("by_duration:PT1H")},
	{"removed", removed}, {"resets", resets}, {"deletions", deletions}, {"settings", groupSettings},
	{"letters", letters}, {"no-letters", noLetters},
}

var unknownTopic = [16]byte{1, 2, 3}

func heartbeats(s *stage) {
	a := s.member("a")
	s.note("a heartbeat without a group", a.heartbeat(5))
	s.note("leave without a group", a.heartbeat(-1))
	s.note("join without topics", a.heartbeat(0))
	s.note("join with an empty list", a.heartbeat(0, []string{}...))
	topics := []string{s.name}
	s.note("join without a group id", a.beat(&kmsg.ShareGroupHeartbeatRequest{MemberID: a.id, SubscribedTopicNames: topics}))
	s.note("join without a member id", a.beat(&kmsg.ShareGroupHeartbeatRequest{GroupID: s.name, SubscribedTopicNames: topics}))
	s.note("join with an empty rack",
		a.beat(&kmsg.ShareGroupHeartbeatRequest{GroupID: s.name, MemberID: a.id, RackID: new(""), SubscribedTopicNames: topics}))
	s.note("epoch -2", a.heartbeat(-2))
	s.note("describe no group", s.describe(s.name))
	s.note("describe an empty id", s.describe(""))
	s.note("join", a.heartbeat(0, s.name))
	a.awaitAssignment(2)
	s.note("describe", s.describe(s.name))
	s.note("a heartbeat", a.heartbeat(a.epoch))
	s.note("a later epoch", a.heartbeat(a.epoch+7))
	s.note("join again", a.heartbeat(0, s.name))
	s.note("an unknown member", s.member("x").heartbeat(a.epoch))
	s.note("an unknown member leaves", s.member("x").heartbeat(-1))
	s.note("a second member", s.member("b").heartbeat(0, s.name))
	s.note("a third member", s.member("c").heartbeat(0, s.name))
	s.note("one too many", s.member("d").heartbeat(0, s.name))
	s.note("join a full group again", s.member("c").heartbeat(0, s.name))
	s.note("leave", s.member("c").heartbeat(-1))
	s.note("join after one has left", s.member("d").heartbeat(0, s.name))
	for _, name := range []string{"a", "b", "d"} {
		s.member(name).heartbeat(-1)
	}
	s.note("describe when all have left", s.describe(s.name))
}

func subscriptions(s *stage) {
	a, later := s.join("a"), s.name+"-later"
	s.note("a topic that is missing", a.heartbeat(a.epoch, s.name, later))
	s.note("describe with it", s.describe(s.name))
	id := s.createTopic(later, 1)
	a.awaitAssignment(3)
	s.note("describe when it is there", s.describe(s.name))
	s.note("fetch from it", a.fetch(of(id, 0)))
	_, err := s.admin.UpdatePartitions(s.t.Context(), 3, s.name)
	s.must(err)
	a.awaitAssignment(4)
	s.note("describe with one more partition", s.describe(s.name))
	s.client.ForceMetadataRefresh()
	settle()
	s.batch(s.client, 2, 3)
	s.note("what was written to it before the first fetch", a.fetch(of(s.topic, 2)))
	s.note("subscribe to nothing", a.heartbeat(a.epoch, []string{}...))
	a.awaitAssignment(0)
	s.note("describe without topics", s.describe(s.name))
	s.note("a name that no topic can have", a.heartbeat(a.epoch, "a b"))
	b := s.join("b")
	s.member("a").heartbeat(-1)
	b.awaitAssignment(3)
	s.note("describe another member", s.describe(s.name))
}

func names(s *stage) {
	a := s.worker("a")
	s.asOtherKinds("with a member")
	s.note("list", s.listed(kmsg.ListGroupsRequest{Version: 5}))
	s.note("list in version 3", s.listed(kmsg.ListGroupsRequest{Version: 3}))
	s.note("list share groups", s.listed(kmsg.ListGroupsRequest{Version: 5, TypesFilter: []string{"Share"}}))
	s.note("list other types", s.listed(kmsg.ListGroupsRequest{Version: 5, TypesFilter: []string{"classic", "consumer"}}))
	s.note("list empty groups", s.listed(kmsg.ListGroupsRequest{Version: 5, StatesFilter: []string{"Empty"}}))
	a.leave()
	s.note("list when empty", s.listed(kmsg.ListGroupsRequest{Version: 5}))
	s.asOtherKinds("empty")
	s.note("delete", s.deleteGroup())
	s.note("commit after the deletion", s.commit())
}

func classic(s *stage) {
	s.note("commit", s.commit())
	s.asShareGroup("with offsets")
}

func consumer(s *stage) {
	s.note("join", s.consumerHeartbeat(0))
	s.asShareGroup("with a member")
	s.note("leave", s.consumerHeartbeat(-1))
	s.note("join as a share member when it is empty", s.member("b").heartbeat(0, s.name))
}

func epochs(s *stage) {
	a := s.join("a")
	s.note("fetch without a session", a.fetch(atEpoch(1)))
	s.note("acknowledge without a session", a.acknowledge(atEpoch(1), with(acks(0, 0, accept))))
	s.note("close no session by fetch", a.fetch(atEpoch(-1)))
	s.note("close no session", a.acknowledge(atEpoch(-1), unnamed))
	s.note("open by acknowledging", a.acknowledge(atEpoch(0), with(acks(0, 0, accept))))
	s.note("open with acknowledgements", a.fetch(atEpoch(0), with(acks(0, 0, accept))))
	s.note("open", a.fetch(atEpoch(0)))
	s.note("the next epoch", a.fetch())
	s.note("the same epoch again", a.fetch(atEpoch(1)))
	s.note("a later epoch", a.fetch(atEpoch(9)))
	s.note("epoch -2", a.fetch(atEpoch(-2)))
	s.note("acknowledge with a later epoch", a.acknowledge(atEpoch(9), with(acks(0, 0, accept))))
	s.note("acknowledge with epoch 0", a.acknowledge(atEpoch(0), with(acks(0, 0, accept))))
	s.produce(3)
	s.note("the right epoch after wrong ones", a.fetch())
	s.note("acknowledge nothing", a.acknowledge(unnamed))
	s.note("a partition without acknowledgements", a.acknowledge())
	s.note("acknowledgements use up epochs", a.fetch(atEpoch(a.session-1)))
	s.note("open again while it holds records", a.fetch(atEpoch(0)))
	s.note("accept them in the new session", a.ack(acks(0, 2, accept)))
	s.produce(2)
	s.note("fetch in version 1", a.fetch(version1))
	s.note("acknowledge in version 1", a.acknowledge(version1, with(acks(3, 4, accept))))
	s.note("no group id", a.fetch(atEpoch(0), func(q *kmsg.ShareFetchRequest) { q.GroupID = nil }))
	s.note("an empty group id", a.fetch(atEpoch(0), inGroup("")))
	s.note("no member id", a.fetch(atEpoch(0), func(q *kmsg.ShareFetchRequest) { q.MemberID = nil }))
	s.note("an empty member id", a.fetch(atEpoch(0), func(q *kmsg.ShareFetchRequest) { q.MemberID = new("") }))
	s.note("a long member id", a.fetch(atEpoch(0), func(q *kmsg.ShareFetchRequest) { q.MemberID = new(strings.Repeat("m", 100)) }))
}

func endings(s *stage) {
	a, b := s.worker("a"), s.worker("b")
	s.produce(4)
	s.note("fetch", a.fetch())
	s.note("close, and accept one", a.acknowledge(atEpoch(-1), with(acks(0, 0, accept))))
	s.note("fetch in the closed session", a.fetch(atEpoch(3)))
	s.note("another gets the rest", b.fetch())
	s.note("close by fetch, and accept one", b.fetch(atEpoch(-1), with(acks(1, 1, accept))))
	settle()
	s.note("a new session gets the rest", a.fetch(atEpoch(0), exactly(500)))
	s.note("accept", a.ack(acks(2, 2, accept)))
	a.ack(acks(3, 3, accept))
	s.note("open another", b.fetch(atEpoch(0)))
	s.produce(2)
	s.note("fetch before the connection ends", a.fetch())
	s.must(a.Close())
	settle()
	a.conn = s.connect()
	s.note("go on over a new connection", a.ack(acks(4, 5, accept)))
	s.note("another gets them", b.fetch())
	s.note("leave the group", b.heartbeat(-1))
	settle()
	s.note("they stay locked", a.fetch(atEpoch(0)))
	s.note("accept after leaving", b.ack(acks(4, 5, accept)))
	s.produce(1)
	s.note("fetch once more", a.fetch())
	a.conn = s.connect()
	s.note("a second connection while the first lives", a.ack(acks(6, 6, accept)))
}

func partitions(s *stage) {
	a := s.worker("a")
	s.note("add a partition", a.fetch(of(s.topic, 1)))
	s.batch(s.client, 0, 2)
	s.batch(s.client, 1, 3)
	s.note("both, without naming them", a.fetch(unnamed))
	s.batch(s.client, 1, 1)
	s.note("forget one", a.fetch(forgetting(1)))
	s.note("accept in the forgotten one", a.acknowledge(of(s.topic, 1), with(acks(0, 2, accept))))
	s.note("it stays forgotten", a.fetch(unnamed))
	s.note("add it again", a.fetch(of(s.topic, 1)))
	s.note("name it and forget it, with an acknowledgement", a.fetch(of(s.topic, 1), with(acks(3, 3, release)), forgetting(1)))
	s.note("name it twice", a.fetch(of(s.topic, 1, 1)))
	s.note("acknowledge in an unknown partition", a.acknowledge(of(s.topic, 7), with(acks(0, 0, accept))))
	s.note("acknowledge in an unknown topic", a.acknowledge(of(unknownTopic, 0), with(acks(0, 0, accept))))
	s.note("an unknown partition", a.fetch(of(s.topic, 7)))
	s.note("it is reported again", a.fetch(unnamed))
	s.note("forget it", a.fetch(forgetting(7)))
	s.note("a negative partition", a.fetch(atEpoch(0), of(s.topic, -1)))
	s.note("an unknown topic", a.fetch(atEpoch(0), of(unknownTopic, 0)))
	s.note("an unknown topic with an acknowledgement", a.fetch(of(unknownTopic, 0), with(acks(0, 0, accept))))
	s.note("a session without partitions", a.fetch(atEpoch(0), unnamed))
	a.fetch(atEpoch(0), exactly(500))
	_, err := s.admin.DeleteTopic(s.t.Context(), s.name)
	s.must(err)
	settle()
	s.note("acknowledge in a deleted topic", a.ack(acks(0, 1, accept)))
	s.note("a deleted topic", a.fetch())
	s.note("its offsets", s.offsets(s.name, ""))
}

func strangers(s *stage) {
	s.note("fetch without a group", s.member("x").fetch())
	s.note("no group has come of it", s.describe(s.name))
	a := s.worker("a")
	other := s.createTopic(s.name+"-other", 1)
	s.note("a topic that nobody subscribes to", s.member("a2").fetch(of(other, 0)))
	s.produce(2)
	y := s.member("y")
	s.note("fetch without being a member", y.fetch())
	s.note("accept without being a member", y.ack(acks(0, 1, accept)))
	s.note("acknowledge in a partition that nobody has fetched", a.acknowledge(of(s.topic, 1), with(acks(0, 0, accept))))
}

func sessions(s *stage) {
	a := s.worker("a")
	for i := 2; i <= 6; i++ {
		s.note(fmt.Sprint("session ", i), s.member(fmt.Sprint(i)).fetch())
	}
	late := s.member("late")
	s.note("one too many", late.fetch())
	s.note("open one again at the limit", a.fetch(atEpoch(0)))
	s.note("close one", a.acknowledge(atEpoch(-1), unnamed))
	s.note("there is room", late.fetch())
}

func goodAcks(s *stage) {
	a := s.worker("a")
	s.produce(10)
	s.note("fetch", a.fetch())
	s.note("while they are acquired", s.lag())
	s.note("accept in the middle", a.ack(acks(4, 5, accept)))
	s.note("after it", s.lag())
	s.note("one type for each", a.ack(acks(0, 3, accept, reject, release, gap)))
	s.note("after them", s.lag())
	s.note("the released one comes again", a.fetch())
	s.note("two ranges", a.ack(acks(2, 2, accept), acks(6, 7, reject)))
	s.note("after both", s.startAndLag())
	s.note("release, and fetch at once", a.fetch(with(acks(8, 9, release))))
	s.produce(2, 2)
	s.note("accept, and fetch at once", a.fetch(with(acks(8, 9, accept))))
	s.note("accept across batches", a.ack(acks(10, 13, accept)))
	s.note("at the end", s.lag())
	q := a.request([]change{func(q *kmsg.ShareFetchRequest) { q.MaxWaitMillis = 60_000 }})
	a.send(q)
	settle()
	s.produce(1)
	r := receive[*kmsg.ShareFetchResponse](a.conn, q)
	s.note("a record ends the wait", a.fetched(q, r))
	s.note("the lock's duration", fmt.Sprint(r.AcquisitionLockTimeoutMillis))
}

func badAcks(s *stage) {
	a, b := s.worker("a"), s.worker("b")
	s.note("before any record", a.ack(acks(0, 0, accept)))
	s.produce(10)
	s.note("before any fetch", a.ack(acks(0, 0, accept)))
	s.note("fetch", a.fetch())
	s.produce(5)
	s.note("another fetches", b.fetch())
	s.note("the first offset above the last", a.ack(acks(3, 2, accept)))
	s.note("no type", a.ack(acks(0, 1)))
	s.note("too few types", a.ack(acks(0, 2, accept, accept)))
	s.note("too many types", a.ack(acks(0, 1, accept, accept, accept)))
	s.note("type 5", a.ack(acks(0, 0, 5)))
	s.note("type -1", a.ack(acks(0, 0, -1)))
	s.note("ranges that descend", a.ack(acks(4, 5, accept), acks(0, 1, accept)))
	s.note("ranges that overlap", a.ack(acks(0, 3, accept), acks(2, 5, accept)))
	s.note("ranges that share an offset", a.ack(acks(0, 3, accept), acks(3, 5, accept)))
	s.note("another's record", a.ack(acks(10, 10, accept)))
	s.note("its own and another's", a.ack(acks(8, 11, accept)))
	s.note("beyond all that is acquired", a.ack(acks(20, 21, accept)))
	s.note("up to beyond it", b.ack(acks(14, 15, accept)))
	s.note("up to the largest offset", b.ack(acks(14, 1<<63-1, accept)))
	s.note("a negative offset", a.ack(acks(-5, -5, accept)))
	s.note("a good range and a bad one", a.ack(acks(0, 1, accept), acks(10, 10, accept)))
	s.note("accept", a.ack(acks(0, 1, accept), acks(5, 5, accept), acks(6, 6, release), acks(7, 7, reject)))
	s.note("again, below the start", a.ack(acks(0, 1, accept)))
	s.note("release below the start", a.ack(acks(0, 1, release)))
	s.note("again, above the start", a.ack(acks(5, 5, accept)))
	s.note("a released one", a.ack(acks(6, 6, accept)))
	s.note("a rejected one", a.ack(acks(7, 7, accept)))
	s.note("from below the start to its own", a.ack(acks(1, 2, accept)))
	s.note("a bad one in a fetch", a.fetch(with(acks(10, 10, accept))))
	s.note("a malformed one in a fetch", a.fetch(with(acks(4, 3, accept))))
	s.note("a bad one at the close", a.acknowledge(atEpoch(-1), with(acks(10, 10, accept))))
	s.note("the session has ended", a.fetch(atEpoch(1)))
}

func renewals(s *stage) {
	s.set("share.record.lock.duration.ms=6000")
	a, b := s.worker("a"), s.worker("b")
	s.produce(4)
	s.note("fetch", a.fetch())
	began := time.Now()
	s.note("without the flag", a.ack(acks(3, 3, renew)))
	s.note("in version 1", a.acknowledge(version1, with(acks(3, 3, renew))))
	s.note("another's record", b.acknowledge(renewFlag, with(acks(3, 3, renew))))
	s.note("the flag without a renewal", a.acknowledge(renewFlag, with(acks(2, 2, accept))))
	time.Sleep(time.Until(began.Add(4 * time.Second)))
	s.note("renew", a.acknowledge(renewFlag, with(acks(0, 0, renew))))
	s.produce(1)
	s.note("renew by fetch", a.fetch(renewing, with(acks(1, 1, renew))))
	time.Sleep(time.Until(began.Add(7 * time.Second)))
	s.note("only the other has expired", b.fetch())
	s.note("accept and renew", a.acknowledge(renewFlag, with(acks(0, 1, accept, renew))))
	s.note("an expired one", a.acknowledge(renewFlag, with(acks(3, 3, renew))))
	s.note("a fetch that renews and would wait", a.fetch(renewFlag, with(acks(1, 1, renew))))
	a.leave()
	b.leave()
	s.set("share.renew.acknowledge.enable=false")
	c := s.join("c")
	c.fetch(exactly(500))
	s.note("where it is switched off", c.acknowledge(renewFlag, with(acks(1, 1, renew))))
}

func expiry(s *stage) {
	s.set("share.record.lock.duration.ms=2000", "share.delivery.count.limit=2")
	a, b := s.worker("a"), s.worker("b")
	s.produce(1)
	s.note("fetch", a.fetch())
	s.note("it is locked", b.fetch())
	time.Sleep(2500 * time.Millisecond)
	s.note("accept too late", a.ack(acks(0, 0, accept)))
	s.note("another gets it", b.fetch())
	s.note("accept while the other has it", a.ack(acks(0, 0, accept)))
	time.Sleep(3 * time.Second)
	s.note("after the last attempt", a.fetch())
	s.note("it is finished", s.lag())
	s.note("accept after that", b.ack(acks(0, 0, accept)))
}

func batches(s *stage) {
	a := s.worker("a")
	s.produce(5, 5, 5, 5, 5, 5, 5, 5)
	s.note("fewer than a batch", a.fetch(atMost(2)))
	s.note("a batch", a.fetch(atMost(5)))
	s.note("a batch and a half", a.fetch(atMost(7)))
	s.note("one byte", a.fetch(func(q *kmsg.ShareFetchRequest) { q.MaxBytes = 1 }))
	s.note("bytes for one batch and a half", a.fetch(func(q *kmsg.ShareFetchRequest) { q.MaxBytes = 280 }))
	s.note("release parts of two batches", a.ack(acks(1, 2, release), acks(6, 8, release)))
	s.note("one of them", a.fetch(atMost(1)))
	s.note("no record", a.fetch(atMost(0)))
	s.note("no byte", a.fetch(func(q *kmsg.ShareFetchRequest) { q.MaxBytes = 0 }))
	s.note("an unknown mode", s.member("b").fetch(func(q *kmsg.ShareFetchRequest) { q.ShareAcquireMode = 7 }))
}

func recordLimit(s *stage) {
	a, b := s.worker("a"), s.worker("b")
	s.produce(5, 5, 5)
	s.note("fewer than a batch", a.fetch(exactly(2)))
	s.note("another goes on in the batch", b.fetch(exactly(2)))
	s.note("across batches", a.fetch(exactly(4)))
	s.note("release", a.ack(acks(0, 1, release), acks(4, 4, accept), acks(5, 5, release)))
	s.note("released ones first", b.fetch(exactly(4)))
	s.note("the rest", a.fetch(exactly(100)))
}

func counts(s *stage) {
	a := s.worker("a")
	s.produce(8)
	// Each round releases every record that it acquires, until a fetch returns no records.
	var rounds []string
	for range 40 {
		got := a.fetch()
		if got == "nothing" {
			break
		}
		rounds = append(rounds, got)
		for part := range strings.SplitSeq(got, ", ") {
			var first, last int64
			_, err := fmt.Sscanf(part, "%d-%d", &first, &last)
			s.must(err)
			a.ack(acks(first, last, release))
		}
	}
	s.note("the first two deliveries", strings.Join(rounds[:2], "; "))
	s.note("the later ones", strings.Join(rounds[2:], "; "))
	s.note("all are finished", s.lag())
}

func inFlight(s *stage) {
	s.set("share.partition.max.record.locks=100")
	a := s.worker("a")
	s.produce(50, 50, 50)
	s.note("up to the limit", a.fetch())
	s.note("at the limit", a.fetch())
	s.note("release at the limit", a.ack(acks(0, 9, release)))
	s.note("they come again", a.fetch())
	s.note("accept all but the first", a.ack(acks(1, 99, accept)))
	s.note("while the first is held", a.fetch(atMost(50)))
}

func largeBatch(s *stage) {
	s.set("share.partition.max.record.locks=100")
	a := s.worker("a")
	s.produce(150)
	s.note("a batch above the limit", a.fetch())
}

func halves(s *stage) {
	s.set("share.partition.max.record.locks=100")
	a, b := s.worker("a"), s.worker("b")
	s.produce(50, 50)
	s.note("one of two workers", a.fetch())
	s.note("the other", b.fetch())
}

func isolation(level string) func(*stage) {
	return func(s *stage) {
		s.set("share.isolation.level=" + level)
		a, cl := s.worker("a"), s.newClient(kgo.TransactionalID(s.name))
		write := func(n int) {
			s.must(cl.BeginTransaction())
			s.batch(cl, 0, n)
		}
		end := func(how kgo.TransactionEndTry) {
			s.must(cl.EndTransaction(s.t.Context(), how))
			settle()
		}
		write(2)
		s.note("an open transaction", a.fetch())
		end(kgo.TryCommit)
		s.note("after its commit", a.fetch())
		s.note("accept its records", a.ack(acks(0, 1, accept)))
		a.fetch()
		s.note("with a marker at the end", s.lag())
		write(2)
		end(kgo.TryAbort)
		s.produce(1)
		s.note("an aborted one, and a plain record", a.fetch())
		s.note("the marker as a gap", a.ack(acks(5, 5, gap)))
		s.note("accept the plain record", a.ack(acks(6, 6, accept)))
		s.note("at the end", s.lag())
	}
}

func startAt(where string) func(*stage) {
	return func(s *stage) {
		s.set("share.auto.offset.reset=" + where)
		s.produce(3)
		a := s.join("a")
		s.note("before the first fetch", s.lag())
		s.produce(2)
		s.note("the first fetch", a.fetch())
	}
}

func removed(s *stage) {
	a := s.worker("a")
	s.produce(5, 5, 5)
	s.note("fetch", a.fetch(atMost(5)))
	var below kadm.Offsets
	below.AddOffset(s.name, 0, 7, -1)
	deleted, err := s.admin.DeleteRecords(s.t.Context(), below)
	s.must(err)
	s.must(deleted.Error())
	a.fetch(atMost(0))
	s.note("accept removed records", a.ack(acks(0, 2, accept)))
	s.note("release removed records", a.ack(acks(3, 4, release)))
	s.note("fetch from the middle of a batch", a.fetch()+"; "+a.fetch())
	s.note("at the end", s.lag())
}

func resets(s *stage) {
	s.produce(10)
	s.note("offsets of no group", s.offsets(s.name, s.name, 0))
	s.note("all offsets of no group", s.offsets(s.name, ""))
	s.note("offsets of an empty id", s.offsets("", s.name, 0))
	s.note("an empty id", s.reset("", s.name, 0, 0))
	s.note("no group", s.reset(s.name, s.name, 0, 4))
	settle()
	s.note("it has been created", s.describe(s.name))
	s.note("all offsets", s.offsets(s.name, ""))
	s.note("offsets of the other partition", s.offsets(s.name, s.name, 1))
	s.note("offsets of an unknown partition", s.offsets(s.name, s.name, 7))
	s.note("offsets of an unknown topic", s.offsets(s.name, "nosuch", 0))
	s.note("an unknown topic", s.reset(s.name, "nosuch", 0, 0))
	s.note("an unknown partition", s.reset(s.name, s.name, 7, 0))
	a := s.join("a")
	s.note("fetch", a.fetch())
	s.note("accept and release", a.ack(acks(4, 7, accept), acks(8, 9, release)))
	s.note("with a member", s.reset(s.name, s.name, 0, 0))
	a.leave()
	s.note("back", s.reset(s.name, s.name, 0, 2))
	s.note("after it", s.startAndLag())
	b := s.join("b")
	s.note("counts begin anew", b.fetch()+"; "+b.fetch())
	b.leave()
	s.note("beyond the end", s.reset(s.name, s.name, 0, 50))
	s.note("after that", s.startAndLag())
	s.note("to -1", s.reset(s.name, s.name, 0, -1))
	s.note("after -1", s.startAndLag())
	s.note("to -5", s.reset(s.name, s.name, 0, -5))
}

func deletions(s *stage) {
	s.note("no group", s.deleteGroup())
	s.note("offsets of no group", s.deleteOffsets(s.name, s.name))
	s.note("offsets of an empty id", s.deleteOffsets("", s.name))
	s.set("share.auto.offset.reset=earliest")
	a := s.worker("a")
	s.produce(3)
	a.fetch()
	s.note("accept", a.ack(acks(0, 2, accept)))
	s.note("with a member", s.deleteGroup())
	s.note("offsets with a member", s.deleteOffsets(s.name, s.name))
	a.leave()
	s.createTopic(s.name+"-other", 1)
	s.note("offsets of no topic", s.deleteOffsets(s.name))
	s.note("offsets of an unknown topic", s.deleteOffsets(s.name, "nosuch"))
	s.note("offsets of a topic that it has not read", s.deleteOffsets(s.name, s.name+"-other"))
	s.note("offsets", s.deleteOffsets(s.name, s.name))
	s.note("offsets again", s.deleteOffsets(s.name, s.name))
	s.note("what is left", s.offsets(s.name, ""))
	s.note("the group is left", s.describe(s.name))
	b := s.join("b")
	s.note("it begins anew", b.fetch())
	b.ack(acks(0, 2, accept))
	b.leave()
	s.note("the group", s.deleteGroup())
	s.note("describe it", s.describe(s.name))
	s.note("its offsets", s.startAndLag())
	s.note("a new group of that name", s.join("c").fetch())
}

func groupSettings(s *stage) {
	s.createTopic("dlq.settings", 1, "errors.deadletterqueue.group.enable=true")
	s.createTopic("dlq.not-enabled", 1)
	for _, kv := range []string{
		"share.auto.offset.reset=none", "share.auto.offset.reset=EARLIEST", "share.auto.offset.reset=by_duration:P1DT2H",
		"share.auto.offset.reset=by_duration:-PT1H", "share.auto.offset.reset=by_duration:1h", "share.isolation.level=serializable",
		"share.record.lock.duration.ms=999", "share.record.lock.duration.ms=60000", "share.record.lock.duration.ms=60001",
		"share.delivery.count.limit=1", "share.delivery.count.limit=10", "share.delivery.count.limit=11",
		"share.partition.max.record.locks=99", "share.partition.max.record.locks=4000", "share.partition.max.record.locks=4001",
		"share.session.timeout.ms=44999", "share.session.timeout.ms=60000", "share.heartbeat.interval.ms=4999",
		"share.heartbeat.interval.ms=15000", "share.renew.acknowledge.enable=maybe", "share.assignment.interval.ms=500",
		"share.assignor.offload.enable=false", "share.nosuch=1", "errors.deadletterqueue.topic.name=__own",
		"errors.deadletterqueue.topic.name=settings", "errors.deadletterqueue.topic.name=dlq.nosuch",
		"errors.deadletterqueue.topic.name=dlq.not-enabled", "errors.deadletterqueue.topic.name=dlq.settings",
		"errors.deadletterqueue.topic.name=",
	} {
		s.note(kv, s.trySet(kv))
	}
	settle()
	s.note("a member gets the interval", s.member("a").heartbeat(0, s.name))
}

func letters(s *stage) {
	const topic = "dlq.letters"
	s.createTopic(topic, 1, "errors.deadletterqueue.group.enable=true")
	s.set("errors.deadletterqueue.topic.name="+topic, "share.delivery.count.limit=2")
	a := s.worker("a")
	s.produce(4)
	s.note("fetch", a.fetch())
	s.note("reject", a.ack(acks(0, 0, reject)))
	s.note("the letter by default", list(s.letters(topic, 1)))
	s.set("errors.deadletterqueue.copy.record.enable=true")
	s.note("reject another", a.ack(acks(1, 1, reject)))
	s.note("the letter with a copy", list(s.letters(topic, 2)[1:]))
	s.note("release", a.ack(acks(2, 2, release)))
	s.note("the last attempt", a.fetch())
	s.note("release it", a.ack(acks(2, 2, release)))
	s.note("the letter at the limit", list(s.letters(topic, 3)[2:]))
	s.set("errors.deadletterqueue.copy.record.enable=false")
	s.note("reject the last", a.ack(acks(3, 3, reject)))
	s.note("the letter without a copy", list(s.letters(topic, 4)[3:]))
	s.note("all are finished", s.lag())
}

func noLetters(s *stage) {
	const topic = "dlq.deleted"
	s.createTopic(topic, 1, "errors.deadletterqueue.group.enable=true")
	s.set("errors.deadletterqueue.topic.name=" + topic)
	a := s.worker("a")
	s.produce(2)
	s.note("fetch", a.fetch())
	_, err := s.admin.DeleteTopic(s.t.Context(), topic)
	s.must(err)
	settle()
	s.note("reject while the topic is missing", a.ack(acks(0, 0, reject)))
	s.note("accept the next", a.ack(acks(1, 1, accept)))
	s.note("after both", s.lag())
}
