package txnsvc

import (
	"fmt"
	"slices"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

// upgrade models two brokers that an operator restarts with the old or the new version, in any order. Every
// transaction needs __transaction_state, so an old broker that runs while that topic exists could serve aborted
// records.
type upgrade struct {
	image *meta.Image
	old   [2]bool // whether each broker runs a version without transactions
	steps []string
}

// decider is the model's controller.Decide, or a mutant of it.
type decider func(*meta.Image, controller.Command) []meta.Record

var defaults = config.Default()

func decide(image *meta.Image, command controller.Command) []meta.Record {
	drawn := byte(0)
	in := controller.Inputs{Now: 1000, Config: defaults, NewID: func() kafka.UUID {
		drawn++
		return kafka.UUID{0x10, byte(image.Offset()), drawn}
	}}
	records, _, _ := controller.Decide(image, in, command) // a rejected command yields no records
	return records
}

func applied(t *testing.T, image *meta.Image, records ...meta.Record) *meta.Image {
	next, _, err := image.Apply(image.Offset()+1, records)
	if err != nil {
		t.Fatal(err)
	}
	return next
}

func (u upgrade) do(t *testing.T, d decider, step string, command controller.Command) upgrade {
	if records := d(u.image, command); len(records) > 0 {
		u.image = applied(t, u.image, records...)
	}
	u.steps = append(slices.Clip(u.steps), step)
	return u
}

// start restarts a broker with the old or the new version. A broker whose registration is rejected does not run.
func (u upgrade) start(t *testing.T, d decider, i int, old bool) upgrade {
	id, starts := kafka.BrokerID(i+1), len(u.steps)+1
	r := controller.RegisterBroker{ID: id, Incarnation: kafka.UUID{byte(id), byte(starts)}, Starts: uint64(starts), PreviousEpoch: -1,
		Directories: []kafka.DirectoryID{{0xd1, byte(id)}}, Features: meta.LevelTransactions,
		Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Host: fmt.Sprint("host", id), Port: 9092}}}
	if old {
		r.Features--
	}
	u = u.do(t, d, fmt.Sprintf("broker %d starts at level %d", id, r.Features), r)
	b := u.image.Broker(id)
	if u.old[i] = old && b.Incarnation == r.Incarnation; b.Incarnation != r.Incarnation {
		return u
	}
	return u.do(t, d, "and is live", controller.Heartbeat{Broker: id, Epoch: b.Epoch, Applied: u.image.Offset()})
}

// explore tries every sequence of `depth` steps, and returns the first in which an old broker runs while
// __transaction_state exists. It counts the states with that topic in *topics.
func (u upgrade) explore(t *testing.T, d decider, depth int, topics *int) []string {
	if u.image.TopicByName(kafka.TransactionsTopic) != nil {
		if *topics++; u.old != [2]bool{} {
			return u.steps
		}
	}
	if depth == 0 {
		return nil
	}
	create := controller.CreateTransactionsTopic(config.Transactions{Partitions: 1, SegmentBytes: 1 << 20})
	for _, next := range []upgrade{
		u.start(t, d, 0, false), u.start(t, d, 1, false), u.start(t, d, 0, true), u.start(t, d, 1, true),
		u.do(t, d, "cluster upgrade", controller.FinalizeLevel{Level: meta.LevelTransactions}), u.do(t, d, "a transaction", create),
	} {
		if steps := next.explore(t, d, depth-1, topics); steps != nil {
			return steps
		}
	}
	return nil
}

// No broker version without transaction support can run in a cluster that has had a transaction.
func TestLevel_Model(t *testing.T) {
	explore := func(d decider) (steps []string, topics int) {
		u := upgrade{image: applied(t, meta.Empty(), controller.Found(kafka.ClusterID{1}, meta.LevelTransactions-1)...)}
		steps = u.start(t, d, 0, false).start(t, d, 1, false).explore(t, d, sizetest.Pick(3, 6), &topics)
		return steps, topics
	}
	if steps, topics := explore(decide); steps != nil || topics == 0 {
		t.Fatalf("%d clusters have had a transaction: %q", topics, steps)
	}
	raised := &meta.FeatureLevelRecord{Level: meta.LevelTransactions}
	for name, d := range map[string]decider{
		"a transaction needs no level": func(image *meta.Image, c controller.Command) []meta.Record {
			if _, is := c.(controller.CreateTopics); is {
				image = applied(t, image, raised)
			}
			return decide(image, c)
		},
		"the level does not wait for old brokers": func(image *meta.Image, c controller.Command) []meta.Record {
			if _, is := c.(controller.FinalizeLevel); is {
				return []meta.Record{raised}
			}
			return decide(image, c)
		},
		"an old broker may come back": func(image *meta.Image, c controller.Command) []meta.Record {
			if r, is := c.(controller.RegisterBroker); is {
				r.Features = max(r.Features, image.FeatureLevel())
				c = r
			}
			return decide(image, c)
		},
	} {
		steps, _ := explore(d)
		if steps == nil {
			t.Errorf("mutant %q was not refuted", name)
		}
		t.Logf("mutant %q: %q", name, steps)
	}
}
