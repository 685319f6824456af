package lag

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/coordinator/groupassignor"
	"holdfast/internal/ops/display"
)

// Assignment maps topic names to sorted partition numbers.
type Assignment map[string][]int32

func assignmentOf(a kmsg.Assignment) Assignment {
	out := Assignment{}
	for _, t := range a.TopicPartitions {
		if len(t.Partitions) > 0 {
			out[t.Topic] = slices.Sorted(slices.Values(t.Partitions))
		}
	}
	return out
}

// without returns the partitions of a that are not in `other`.
func (a Assignment) without(other Assignment) Assignment {
	out := Assignment{}
	for topic, partitions := range a {
		for _, p := range partitions {
			if _, has := slices.BinarySearch(other[topic], p); !has {
				out[topic] = append(out[topic], p)
			}
		}
	}
	return out
}

// Partitions returns the assigned partitions, sorted by topic and number.
func (a Assignment) Partitions() (list []TopicPartition) {
	for _, topic := range slices.Sorted(maps.Keys(a)) {
		for _, p := range a[topic] {
			list = append(list, TopicPartition{topic, p})
		}
	}
	return list
}

// Reconciling holds the current and the target assignment of a member of a KIP-848 consumer group.
type Reconciling struct {
	Protocol string     `json:"protocol"` // Protocol is this member's group protocol: Classic, Consumer or Streams.
	Epoch    int32      `json:"member_epoch"`
	Current  Assignment `json:"assignment"`
	Target   Assignment `json:"target_assignment"`
	// Releasing are the partitions that the member has yet to revoke, and that other members wait for. ReleasingMs
	// is how long the revocation has been pending, or -1 if that is unknown or nothing is pending.
	Releasing   Assignment `json:"releasing"`
	ReleasingMs int64      `json:"releasing_ms"`
}

// revokingTag is the number of Holdfast's tagged field in a ConsumerGroupDescribe member. The field says for how
// many milliseconds the member has had partitions to revoke.
const revokingTag = 100

// findAssignments adds the state, members and assignments from ConsumerGroupDescribe to the KIP-848 groups in the
// list. Other groups are left unchanged. It returns the lookups that failed.
func (s Source) findAssignments(ctx context.Context, list []Group) (gaps []FailedLookup) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	q := kmsg.NewPtrConsumerGroupDescribeRequest()
	byName := map[string]*Group{}
	for i := range list {
		q.Groups, byName[list[i].Group] = append(q.Groups, list[i].Group), &list[i]
	}
	shards := s.Conn.Client.RequestSharded(ctx, q)
	if ctx.Err() != nil {
		gaps = append(gaps, FailedLookup{What: LookupAssignments, Err: explainTimeout(ctx.Err())})
	}
	for _, shard := range shards {
		answer, ok := shard.Resp.(*kmsg.ConsumerGroupDescribeResponse)
		if !ok || shard.Err != nil { // A broker without KIP-848 support does not know this request.
			continue
		}
		for i := range answer.Groups {
			d := &answer.Groups[i]
			switch err := kerr.ErrorForCode(d.ErrorCode); {
			case byName[d.Group] == nil, err == kerr.GroupIDNotFound, err == kerr.UnsupportedVersion:
			case err != nil:
				gaps = append(gaps, FailedLookup{What: LookupAssignments, Group: d.Group, Err: err, Message: display.Deref(d.ErrorMessage)})
			default:
				byName[d.Group].applyDescription(d)
			}
		}
	}
	return gaps
}

// applyDescription replaces the state and the members from DescribeGroups with those from a ConsumerGroupDescribe
// response.
func (g *Group) applyDescription(d *kmsg.ConsumerGroupDescribeResponseGroup) {
	g.Type, g.State, g.Assignor, g.Epoch, g.Members = Consumer, d.State, d.AssignorName, d.Epoch, []Member{}
	if d.AssignorName == groupassignor.NameSticky { // The response has no field for the type.
		g.Type = Streams
	}
	for i := range d.Members {
		m := &d.Members[i]
		r := &Reconciling{Protocol: g.Type, Epoch: m.MemberEpoch, Current: assignmentOf(m.Assignment),
			Target: assignmentOf(m.TargetAssignment), ReleasingMs: -1}
		if m.MemberType == 0 {
			r.Protocol = Classic
		}
		r.Releasing = r.Current.without(r.Target)
		m.UnknownTags.Each(func(tag uint32, value []byte) {
			if tag == revokingTag && len(r.Releasing) > 0 {
				r.ReleasingMs = (&kbin.Reader{Src: value}).Int64()
			}
		})
		row := Member{Member: m.MemberID, Instance: display.Deref(m.InstanceID), Client: m.ClientID, Host: m.ClientHost,
			Reconciling: r}
		for _, partitions := range r.Current {
			row.Partitions += len(partitions)
		}
		g.Members = append(g.Members, row)
	}
	slices.SortFunc(g.Members, func(x, y Member) int { return strings.Compare(x.Member, y.Member) })
	owners := map[string]map[int32]*Member{}
	for i := range g.Members {
		for topic, partitions := range g.Members[i].Current {
			for _, p := range partitions {
				display.Put(owners, topic, p, &g.Members[i])
			}
		}
	}
	for i := range g.Offsets {
		p := &g.Offsets[i]
		// A member that has been asked to revoke the partition still counts as its owner.
		if m := owners[p.Topic][p.Partition]; m != nil {
			p.Member, p.Client, p.Host = m.Member, m.Client, m.Host
		}
	}
}

// StateOf returns the state of a group under the name that Explain uses. It sends a further request, because
// DescribeGroups reports only the classic state names, even for KIP-848 groups.
func (s Source) StateOf(ctx context.Context, g kadm.DescribedGroup) (state string, gaps []FailedLookup) {
	list := []Group{{Group: g.Group, State: g.State}}
	if len(g.Members) > 0 {
		gaps = s.findAssignments(ctx, list)
	}
	return list[0].State, gaps
}
