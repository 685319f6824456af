package txnmarker

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/coordinator/txn"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/sizetest"
)

// metadata is a fake View with the leader of partition 0 of each topic. This broker coordinates every shard in
// epoch 0.
type metadata map[kafka.TopicID]Leader

func (m metadata) Leader(id kafka.TopicIDPartition) (Leader, bool) {
	leader, known := m[id.TopicID]
	return leader, known
}

func (metadata) Coordinates(_ kafka.PartitionIndex, epoch kafka.LeaderEpoch) bool { return epoch == 0 }

func decision(number int64, topics ...kafka.TopicID) txn.Marker {
	m := txn.Marker{TransactionalID: fmt.Sprint("id", number), Transaction: txn.Transaction{Number: number, Version: 1}, Commit: true}
	for _, id := range topics {
		m.Partitions = append(m.Partitions, txn.Partition{Topic: "t", ID: id})
	}
	return m
}

func all(r *Request, code kafka.ErrorCode) *wire.WriteMarkersResponse {
	return &wire.WriteMarkersResponse{Codes: slices.Repeat([]int16{int16(code)}, len(r.Body.Markers))}
}

func TestOutbox_OneRequestForEachBroker(t *testing.T) {
	var o Outbox
	view := metadata{{1}: {Broker: 1}, {2}: {Broker: 2}, {3}: {Broker: 1}}
	o.Add(0, decision(1, kafka.TopicID{1}, kafka.TopicID{2}))
	o.Add(1, decision(2, kafka.TopicID{3}))
	o.Add(1, decision(2, kafka.TopicID{3})) // a duplicate is ignored
	requests, _ := o.Take(0, view)
	if len(requests) != 2 || len(requests[0].Body.Markers) != 2 || len(requests[1].Body.Markers) != 1 {
		t.Fatalf("%+v", requests)
	}
	if done := o.Answered(0, requests[0], all(requests[0], kafka.ErrNone)); len(done) != 2 {
		t.Errorf("done: %+v", done)
	}
	if _, rests := o.Next(); rests {
		t.Error("something rests although nothing was refused")
	}
}

func TestOutbox_IsBoundedOnEachRoute(t *testing.T) {
	var o Outbox
	view := metadata{{1}: {Broker: 1}}
	for n := range int64(requestsMax*markersMax + 1) {
		o.Add(0, decision(n, kafka.TopicID{1}))
	}
	requests, _ := o.Take(0, view)
	if again, _ := o.Take(0, view); len(requests) != requestsMax || len(again) != 0 {
		t.Fatalf("%d requests, then %d", len(requests), len(again))
	}
	o.Answered(0, requests[0], all(requests[0], kafka.ErrNone))
	if last, _ := o.Take(0, view); len(last) != 1 || len(last[0].Body.Markers) != 1 {
		t.Errorf("the rest: %+v", last)
	}
}

func TestOutbox_DoesNotSpinOnTimeoutsThatComeAtOnce(t *testing.T) {
	var o Outbox
	o.Add(0, decision(1, kafka.TopicID{1}))
	for range 3 {
		requests, _ := o.Take(0, metadata{{1}: {Broker: 1}})
		if len(requests) == 0 {
			return
		}
		o.Answered(0, requests[0], all(requests[0], kafka.ErrRequestTimedOut))
	}
	t.Error("the marker is sent again and again, and no time passes")
}

func TestOutbox_RestsLongerAfterEachRefusal(t *testing.T) {
	var o Outbox
	o.Add(0, decision(1, kafka.TopicID{1}))
	var now kafka.Timestamp
	var rests []kafka.Timestamp
	for range 8 {
		requests, _ := o.Take(now, metadata{{1}: {Broker: 1}})
		o.Answered(now, requests[0], nil)
		next, _ := o.Next()
		rests, now = append(rests, next-now), next
	}
	if want := []kafka.Timestamp{5, 10, 20, 40, 80, 160, 250, 250}; !slices.Equal(rests, want) {
		t.Errorf("rests %v, want %v", rests, want)
	}
}

func TestOutbox_ForgetsTheMarkersOfAFormerCoordinator(t *testing.T) {
	var o Outbox
	m := decision(1, kafka.TopicID{1})
	m.CoordinatorEpoch = 7
	o.Add(0, m)
	if requests, _ := o.Take(0, metadata{{1}: {Broker: 1}}); len(requests) != 0 || len(o.all) != 0 {
		t.Errorf("%d requests, %d markers", len(requests), len(o.all))
	}
}

// outboxModel is a seeded simulation around an Outbox. Topics are created and deleted, leaders move, the local
// metadata lags, and messages are delayed or lost.
type outboxModel struct {
	dice   *rand.Rand
	now    kafka.Timestamp
	outbox Outbox
	// history has every version of the cluster's metadata. seen is the index of the version that the outbox's
	// broker has.
	history []metadata
	seen    int
	topics  byte

	requests []*Request
	confirm  *Confirmation
	needs    int // the metadata version needed to be current for `confirm`

	owed, committed, waited map[target]bool
	fault                   string
}

// target identifies one transaction's marker for one topic.
type target struct {
	topic  kafka.TopicID
	number int64
}

func (p *outboxModel) truth() metadata { return p.history[len(p.history)-1] }

func (p *outboxModel) change(topic kafka.TopicID, exists bool) {
	next := metadata{}
	for id, leader := range p.truth() {
		next[id] = leader
	}
	next[topic] = Leader{Broker: kafka.BrokerID(p.dice.IntN(3)), Epoch: kafka.LeaderEpoch(len(p.history))}
	if !exists {
		delete(next, topic)
	}
	p.history = append(p.history, next)
}

func (p *outboxModel) disturb() {
	some := kafka.TopicID{byte(p.dice.IntN(int(p.topics) + 1))}
	_, exists := p.truth()[some]
	switch n := p.dice.IntN(8); {
	case n == 0:
		p.topics++
		p.change(kafka.TopicID{p.topics}, true)
	case n <= 2 && exists:
		p.change(some, n == 1)
	case n == 3:
		p.seen = len(p.history) - 1
	case exists:
		number := int64(len(p.owed) + 1)
		p.owed[target{some, number}] = true
		p.outbox.Add(0, decision(number, some))
	}
}

// step sends the requests that are due, and completes one request or the pending metadata confirmation.
func (p *outboxModel) step(calm bool) error {
	p.now += 100
	requests, confirm := p.outbox.Take(p.now, p.history[p.seen])
	if confirm != nil {
		p.confirm, p.needs = confirm, len(p.history)-1
	}
	p.requests = append(p.requests, requests...)
	if err := p.checkRequests(requests); err != nil {
		return err
	}
	var done []Marker
	switch i := p.dice.IntN(len(p.requests) + 1); {
	case i < len(p.requests):
		r := p.requests[i]
		p.requests = slices.Delete(p.requests, i, i+1)
		done = p.outbox.Answered(p.now, r, p.answer(r, calm))
	case p.confirm != nil:
		done = p.outbox.Confirmed(p.now, p.confirm, p.current(calm))
		p.confirm = nil
	}
	for _, m := range done {
		x := target{m.Partition.ID, m.Transaction.Number}
		if _, exists := p.truth()[x.topic]; exists && !p.committed[x] {
			return fmt.Errorf("left open: %v is done without a committed marker", x)
		}
		p.owed[x] = false
	}
	return nil
}

func (p *outboxModel) checkRequests(fresh []*Request) error {
	for _, r := range fresh {
		for _, m := range r.Body.Markers {
			if p.waited[target{m.TopicID, m.Number}] != r.Overdue {
				return fmt.Errorf("held up: transaction %d is on the wrong connection", m.Number)
			}
		}
	}
	underWay := map[target]bool{}
	for _, r := range p.requests {
		for _, m := range r.Body.Markers {
			if underWay[target{m.TopicID, m.Number}] {
				return fmt.Errorf("twice: transaction %d is in two requests", m.Number)
			}
			underWay[target{m.TopicID, m.Number}] = true
		}
	}
	return nil
}

func (p *outboxModel) current(calm bool) View {
	failed := !calm && p.dice.IntN(3) == 0
	switch {
	case p.fault == "any metadata is current", failed && p.fault == "a failed confirmation counts":
	case failed:
		return nil
	default:
		p.seen = max(p.seen, p.needs)
	}
	return p.history[p.seen]
}

func (p *outboxModel) answer(r *Request, calm bool) *wire.WriteMarkersResponse {
	if !calm && p.dice.IntN(5) == 0 {
		return nil
	}
	out := all(r, kafka.ErrNone)
	for i, m := range r.Body.Markers {
		x := target{m.TopicID, m.Number}
		code := kafka.ErrNone
		switch leader, exists := p.truth()[m.TopicID]; {
		case !exists, !calm && p.dice.IntN(6) == 0: // a new leader may not know the topic yet
			code = kafka.ErrUnknownTopicID
		case leader != Leader{Broker: r.Broker, Epoch: kafka.LeaderEpoch(m.LeaderEpoch)}:
			code = kafka.ErrNotLeaderOrFollower
		case !calm && p.dice.IntN(3) == 0:
			code, p.waited[x] = kafka.ErrRequestTimedOut, true
		default:
			p.committed[x] = true
		}
		out.Codes[i] = int16(p.misread(code))
	}
	return out
}

func (p *outboxModel) misread(code kafka.ErrorCode) kafka.ErrorCode {
	switch {
	case code == kafka.ErrRequestTimedOut && p.fault == "not yet counts as done",
		code == kafka.ErrUnknownTopicID && p.fault == "a leader's word that the topic is gone counts":
		return kafka.ErrNone
	case code == kafka.ErrRequestTimedOut && p.fault == "overdue markers go with new ones":
		return kafka.ErrNotLeaderOrFollower
	}
	return code
}

// exploreOutbox runs one simulation per seed, and returns the first invariant violation.
func exploreOutbox(fault string) error {
	for seed := range uint64(sizetest.Pick(40, 4000)) {
		p := &outboxModel{dice: rand.New(rand.NewPCG(seed, 1)), history: []metadata{{}}, fault: fault,
			owed: map[target]bool{}, committed: map[target]bool{}, waited: map[target]bool{}}
		for i := range 250 {
			calm := i >= 100
			if calm {
				p.seen = len(p.history) - 1
			} else {
				p.disturb()
			}
			if err := p.step(calm); err != nil {
				return fmt.Errorf("seed %d: %w", seed, err)
			}
		}
		for x, owed := range p.owed {
			if owed {
				return fmt.Errorf("seed %d: never done: %v", seed, x)
			}
		}
	}
	return nil
}

// Every marker is eventually reported as done, and only after it is committed or its topic is deleted.
func TestOutbox_Model(t *testing.T) {
	if err := exploreOutbox(""); err != nil {
		t.Error(err)
	}
}

func TestOutbox_RefutesMutants(t *testing.T) {
	for fault, want := range map[string]string{
		"any metadata is current":                       "left open",
		"a failed confirmation counts":                  "left open",
		"not yet counts as done":                        "left open",
		"a leader's word that the topic is gone counts": "left open",
		"overdue markers go with new ones":              "held up",
	} {
		if err := exploreOutbox(fault); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", fault, err, want)
		}
	}
}
