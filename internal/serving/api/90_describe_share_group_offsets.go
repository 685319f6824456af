package api

// DescribeShareGroupOffsets, key 90, versions 0 and 1 (KIP-932).
//
//	1 the lag (KIP-1226)
//
// Behaviours: the coordinator asks the leaders of the partitions. Tagged field 100 has all their figures, for our own tools.
// That of a group has the topics that it reads and that have no entry, since they need not exist.
//
// Deviations from Apache Kafka:
//   - The start offset is that of this moment, and never below the log start. Kafka tells the one before its last write.
//   - Where a leader does not answer within 2 s, the stored start offset comes with the lag -1.
//   - A partition of the group's topics in which it has not begun is listed, with the start offset -1.

import (
	"context"
	"slices"

	"holdfast/internal/coordinator/coord"
	"holdfast/internal/coordinator/share"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

type (
	shareOffsetsTopic     = wire.DescribeShareGroupOffsetsResponseGroupTopic
	shareOffsetsPartition = wire.DescribeShareGroupOffsetsResponseGroupTopicPartition
)

func describeShareOffsets(a *API, r *Request) (*Reply, Pending) {
	q := wire.NewDescribeShareGroupOffsetsRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	groups := firsts(q.Groups, func(g *wire.DescribeShareGroupOffsetsRequestGroup) string { return g.GroupID })
	kept := &Request{Conn: r.Conn, Received: r.Received, Header: r.Header}
	return nil, a.later(r, groupWait, func(ctx context.Context) wire.Message {
		out := &wire.DescribeShareGroupOffsetsResponse{Groups: make([]wire.DescribeShareGroupOffsetsResponseGroup, len(groups))}
		var d shareOffsets
		for i := range groups {
			one := &out.Groups[i]
			one.GroupID = groups[i].GroupID
			states, no := a.shareStates(ctx, kept, one.GroupID)
			var subscriptions []string
			if no == nil && groups[i].Topics == nil {
				subscriptions, no = askOfShareGroup[[]string](ctx, a.o.Coord.ShareSubscriptions, one.GroupID)
			}
			if no != nil {
				a.fail(kept)
				one.ErrorCode, one.ErrorMessage = int16(no.Code), messageOf(no.Why)
				continue
			}
			one.Topics = d.describe(a, r.Conn, groups[i].Topics, states)
			one.Subscriptions = a.unlisted(r.Conn, subscriptions, one.Topics)
		}
		for i, f := range a.o.Dispatcher.Measure(ctx, d.states) {
			switch p := d.places[i]; {
			case f.Known:
				p.StartOffset, p.Lag, p.Queue = f.Start, f.Lag(), f
			case wire.QueueTrouble(f.Trouble) != wire.NoTrouble:
				p.Queue = wire.QueueFigures{Trouble: f.Trouble, Why: f.Why}
			}
		}
		return out
	})
}

func (a *API) shareStates(ctx context.Context, r *Request, group string) ([]share.State, *share.Refusal) {
	if no := a.shareRefusal(r, "Groups", group); no != nil {
		return nil, no
	}
	return a.storedShareStates(ctx, group)
}

// storedShareStates checks no right.
func (a *API) storedShareStates(ctx context.Context, group string) ([]share.State, *share.Refusal) {
	return askOfShareGroup[[]share.State](ctx, a.o.Coord.ShareStates, group)
}

func askOfShareGroup[T any](ctx context.Context, ask func(*purgatory.Waiter, string) *coord.Ticket,
	group string) (none T, _ *share.Refusal) {
	o := coord.Await(ctx, func(w *purgatory.Waiter) *coord.Ticket { return ask(w, group) })
	if o.Code == kafka.ErrRequestTimedOut { // the client looks for the coordinator, and asks again
		o.Code = kafka.ErrNotCoordinator
	}
	if o.Code != kafka.ErrNone {
		return none, &share.Refusal{Code: o.Code}
	}
	return o.Value.(T), nil
}

// unlisted are the subscriptions that the client may see, and that a reply has no entry for.
func (a *API) unlisted(c *Conn, subscriptions []string, topics []shareOffsetsTopic) []string {
	listed := map[string]bool{}
	for _, t := range topics {
		listed[t.Topic] = true
	}
	return slices.DeleteFunc(subscriptions, func(name string) bool {
		return listed[name] || !a.sees(c, wire.KeyDescribeShareGroupOffsets, "Topics", name)
	})
}

// shareOffsets are the states that a reply tells of, and where.
type shareOffsets struct {
	states []share.State
	places []*shareOffsetsPartition
}

// describe answers for the topics that were asked for; without any, for all that the client may see.
func (d *shareOffsets) describe(a *API, c *Conn, asked []wire.DescribeShareGroupOffsetsRequestGroupTopic,
	states []share.State) (topics []shareOffsetsTopic) {
	const key = wire.KeyDescribeShareGroupOffsets
	image, all := a.o.Quorum.Image().Served(), asked == nil
	stored := make(map[kafka.TopicIDPartition]share.State, len(states))
	places := map[kafka.TopicID]int{} // in asked
	for _, x := range states {
		stored[x.TopicIDPartition] = x
		t := image.TopicByID(x.TopicID)
		if !all || t == nil || !a.sees(c, key, "Topics", t.Name) {
			continue
		}
		at, isListed := places[t.ID]
		if !isListed {
			at, places[t.ID] = len(asked), len(asked)
			asked = append(asked, wire.DescribeShareGroupOffsetsRequestGroupTopic{Topic: t.Name})
		}
		asked[at].Partitions = append(asked[at].Partitions, int32(x.Partition))
	}
	for _, in := range firsts(asked, func(t *wire.DescribeShareGroupOffsetsRequestGroupTopic) string { return t.Topic }) {
		numbers := slices.Compact(slices.Sorted(slices.Values(in.Partitions)))
		out, code := shareOffsetsTopic{Topic: in.Topic}, a.refusal(c, key, "Topics", in.Topic)
		if t := image.TopicByName(in.Topic); t != nil && code == kafka.ErrNone {
			out.TopicID = t.ID
		}
		out.Partitions = make([]shareOffsetsPartition, len(numbers))
		for i, n := range numbers {
			p := &out.Partitions[i]
			*p = shareOffsetsPartition{Partition: n, StartOffset: -1, LeaderEpoch: -1, Lag: -1, ErrorCode: int16(code)}
			if x, found := stored[kafka.TopicIDPartition{TopicID: out.TopicID, Partition: kafka.PartitionIndex(n)}]; found {
				if x.HasBegun() {
					p.StartOffset, p.LeaderEpoch = int64(x.Start), int32(x.Epoch)
				}
				d.states, d.places = append(d.states, x), append(d.places, p)
			}
		}
		topics = append(topics, out)
	}
	return topics
}
