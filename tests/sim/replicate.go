package sim

import (
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/fetcher"
	"holdfast/internal/replication/follower"
	"holdfast/internal/replication/partition"
)

// Times of a follower.
const (
	fetchWait  = 300 * time.Millisecond // how long a leader keeps an empty fetch
	fetchLimit = 800 * time.Millisecond // how soon a follower notices that a connection is lost
	fetchBytes = 64 << 10
)

// newFetcher makes the product's own, which decides everything; its requests are events. One process in four only fetches.
func (n *node) newFetcher() *fetcher.Fetcher {
	return fetcher.New(fetcher.Options{Self: n.id, Epoch: func() kafka.BrokerEpoch { return n.epoch }, Clock: n.w.clock, Log: n.log(), Flusher: n.gate,
		Driver: n, DiskFull: n.dir.Full, Fill: n.fills.Own, Wait: fetchWait, PartitionBytes: fetchBytes,
		TakesPushes: !n.w.chance(4) && !n.w.plant.takeLateAnswer && !n.w.plant.forgetChange})
}

// Drive implements fetcher.Driver.
func (n *node) Drive(a *fetcher.Lane) (wake func()) {
	return n.loop(func(rest func(time.Duration)) {
		if a.Over() {
			return
		}
		q, d := a.Next()
		if q == nil {
			rest(d)
			return
		}
		n.askLeader(a.Leader(), q, func(err error) {
			a.Take(err)
			rest(0)
		})
	}).wake
}

// Begin implements fetcher.Driver.
func (n *node) Begin(work func()) { n.after(n.w.upTo(2*time.Millisecond), work) }

// askLeader sends what a lane asks. The request is used again, and may arrive late or twice:
// bytes travel.
func (n *node) askLeader(leader kafka.BrokerID, q *fetcher.Ask, done func(error)) {
	to, room := n.w.node(leader), n.room()
	key, version, body := q.Key, q.Version, q.Request.Append(nil, q.Version)
	ask(n.w, rpc[[]byte]{from: n, to: to, limit: fetchLimit,
		handle: func(reply func([]byte)) {
			if key == wire.KeyFetch {
				to.rooms[n.id] = room
				to.serve(n.id, version, body, reply)
			} else {
				to.hearProgress(body, reply)
			}
		},
		done: func(b []byte, ok bool) {
			err := errNoAnswer
			if ok {
				err = q.Response.Decode(b, q.Version)
			}
			if n.w.plant.takeLateAnswer && ok && key == wire.KeyFetch {
				n.lateAnswers.repeat(n, b, version)
			}
			done(err)
		}})
}

// lateAnswers are the last answers with records. A planted fault has them arrive once more, before each new one.
type lateAnswers []*wire.FetchResponse

func (x *lateAnswers) repeat(n *node, next []byte, version int16) {
	for _, a := range *x {
		n.takeLate(a)
	}
	a := new(wire.NewFetchResponse())
	hasRecords := func(t wire.FetchResponseTopic) bool { return len(t.Partitions[0].RecordBatches) > 0 }
	if a.Decode(next, version) == nil && slices.ContainsFunc(a.Topics, hasRecords) {
		*x = append((*x)[max(0, len(*x)-20):], a)
	}
}

// takeLate is what no follower may do: it takes an answer for one to what it would ask now.
func (n *node) takeLate(a *wire.FetchResponse) {
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			r := n.replicas[kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(p.Partition)}]
			if r == nil || len(p.RecordBatches) == 0 {
				continue
			}
			if at, ok := r.p.FetchPosition(); ok {
				late := follower.Response{Epoch: at.Epoch, From: at.From, Records: p.RecordBatches,
					HighWatermark: kafka.Offset(p.HighWatermark), LogStart: kafka.Offset(p.LogStartOffset)}
				_ = r.p.Replicate(partition.Replicated{Response: late})
			}
		}
	}
}
