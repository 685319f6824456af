package api

// DescribeShareGroupOffsets, key 90, versions 0 and 1 (KIP-932).
//
//	1 the lag (KIP-1226)
//
// Behaviours: the coordinator gets the current figures from the partition leaders. Tagged field 100 of a partition
// has all those figures, for Holdfast's own tools. Tagged field 100 of a group lists the subscribed topics that
// have no entry in the response, for example because they do not exist.
//
// Deviations from Apache Kafka:
//   - The start offset is current, and never below the log start offset. Kafka returns the start offset from before
//     its last state write.
//   - If a leader does not respond within 2 s, the stored start offset is returned with a lag of -1.
//   - A partition of a subscribed topic that the group has not started to consume is listed with start offset -1.

import (
	"context"
	"slices"

	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/coordinator/sharegroup"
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
			switch p := d.entries[i]; {
			case f.Known:
				p.StartOffset, p.Lag, p.Queue = f.Start, f.Lag(), f
			case wire.QueueProblem(f.Trouble) != wire.NoProblem:
				p.Queue = wire.QueueFigures{Trouble: f.Trouble, Why: f.Why}
			}
		}
		return out
	})
}

func (a *API) shareStates(ctx context.Context, r *Request, group string) ([]sharegroup.State, *sharegroup.Refusal) {
	if no := a.shareRefusal(r, "Groups", group); no != nil {
		return nil, no
	}
	return a.storedShareStates(ctx, group)
}

// storedShareStates returns the share-partition states that the coordinator has stored for the group. It does no
// authorization check.
func (a *API) storedShareStates(ctx context.Context, group string) ([]sharegroup.State, *sharegroup.Refusal) {
	return askOfShareGroup[[]sharegroup.State](ctx, a.o.Coord.ShareStates, group)
}

func askOfShareGroup[T any](ctx context.Context, ask func(*purgatory.Waiter, string) *groupsvc.Ticket,
	group string) (none T, _ *sharegroup.Refusal) {
	o := groupsvc.Await(ctx, func(w *purgatory.Waiter) *groupsvc.Ticket { return ask(w, group) })
	if o.Code == kafka.ErrRequestTimedOut { // NOT_COORDINATOR makes the client rediscover the coordinator and retry.
		o.Code = kafka.ErrNotCoordinator
	}
	if o.Code != kafka.ErrNone {
		return none, &sharegroup.Refusal{Code: o.Code}
	}
	return o.Value.(T), nil
}

// unlisted returns the subscribed topics that the client may describe and that have no entry in the response.
func (a *API) unlisted(c *Conn, subscriptions []string, topics []shareOffsetsTopic) []string {
	listed := map[string]bool{}
	for _, t := range topics {
		listed[t.Topic] = true
	}
	return slices.DeleteFunc(subscriptions, func(name string) bool {
		return listed[name] || !a.sees(c, wire.KeyDescribeShareGroupOffsets, "Topics", name)
	})
}

// shareOffsets pairs the share-partition states with their entries in the response, so that the entries can be
// updated with the leaders' figures.
type shareOffsets struct {
	states  []sharegroup.State
	entries []*shareOffsetsPartition
}

// describe builds the response entries for the requested topics. If `asked` is nil, it covers all of the group's
// topics that the client may describe.
func (d *shareOffsets) describe(a *API, c *Conn, asked []wire.DescribeShareGroupOffsetsRequestGroupTopic,
	states []sharegroup.State) (topics []shareOffsetsTopic) {
	const key = wire.KeyDescribeShareGroupOffsets
	image, all := a.o.Quorum.Image().Served(), asked == nil
	stored := make(map[kafka.TopicIDPartition]sharegroup.State, len(states))
	places := map[kafka.TopicID]int{} // Maps a topic id to its index in `asked`.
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
				if x.IsInitialized() {
					p.StartOffset, p.LeaderEpoch = int64(x.Start), int32(x.Epoch)
				}
				d.states, d.entries = append(d.states, x), append(d.entries, p)
			}
		}
		topics = append(topics, out)
	}
	return topics
}
