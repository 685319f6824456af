package listing

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/wire"
)

// Unstarted holds, by topic, the partitions in which a consumer group has no offset, and in which its members would begin at
// the log start, because the topic was recreated or the partition was added. A list of the group's offsets lacks them. Kafka
// and older brokers report none.
type Unstarted map[string][]int32

// WithUnstarted returns the part of an OffsetFetch request that asks for all offsets of a group, and for its Unstarted.
func WithUnstarted(group string) kmsg.OffsetFetchRequestGroup {
	g := kmsg.NewOffsetFetchRequestGroup()
	g.Group = group
	g.UnknownTags.Set(wire.UnstartedTag, []byte{1})
	return g
}

// UnstartedIn returns the Unstarted in one group of an OffsetFetch response.
func UnstartedIn(g *kmsg.OffsetFetchResponseGroup) (Unstarted, error) {
	if g.UnknownTags.Len() == 0 {
		return nil, nil
	}
	const version = 8 // the first with several groups
	carrier := kmsg.OffsetFetchResponse{Version: version, Groups: []kmsg.OffsetFetchResponseGroup{{UnknownTags: g.UnknownTags}}}
	var told wire.OffsetFetchResponse
	if err := told.Decode(carrier.AppendTo(nil), version); err != nil {
		return nil, err
	}
	all := Unstarted{}
	for _, t := range told.Groups[0].Unstarted {
		all[t.Topic] = t.Partitions
	}
	return all, nil
}

// FetchUnstarted returns the Unstarted of the groups, and the errors of those groups for which it is unknown.
func FetchUnstarted(ctx context.Context, cl Client, groups []string) (all map[string]Unstarted, failed map[string]error) {
	if len(groups) == 0 {
		return nil, nil
	}
	q := kmsg.NewPtrOffsetFetchRequest()
	for _, name := range groups {
		g := WithUnstarted(name)
		g.Topics = []kmsg.OffsetFetchRequestGroupTopic{} // An empty list asks for no offsets.
		q.Groups = append(q.Groups, g)
	}
	all, failed = map[string]Unstarted{}, map[string]error{}
	for _, shard := range cl.RequestSharded(ctx, q) {
		if shard.Err != nil {
			asked := shard.Req.(*kmsg.OffsetFetchRequest)
			for _, g := range asked.Groups { // It is empty only for a broker that is too old to report any.
				failed[g.Group] = shard.Err
			}
			continue
		}
		for _, g := range shard.Resp.(*kmsg.OffsetFetchResponse).Groups {
			err := kerr.ErrorForCode(g.ErrorCode)
			if err == nil {
				all[g.Group], err = UnstartedIn(&g)
			}
			if err != nil && g.ErrorCode != kerr.GroupIDNotFound.Code {
				failed[g.Group] = err
			}
		}
	}
	return all, failed
}
