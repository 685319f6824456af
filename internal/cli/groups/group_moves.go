package groups

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/position"
	"holdfast/internal/cli/transactions"
)

// The types of groups.
const (
	typeClassic  = "classic"
	typeConsumer = "consumer" // KIP-848
)

// assignment lists partitions by topic.
type assignment map[string][]int32

func assignmentOf(a kmsg.Assignment) assignment {
	out := assignment{}
	for _, t := range a.TopicPartitions {
		if len(t.Partitions) > 0 {
			out[t.Topic] = slices.Sorted(slices.Values(t.Partitions))
		}
	}
	return out
}

// without are its partitions that the other does not have.
func (a assignment) without(other assignment) assignment {
	out := assignment{}
	for topic, partitions := range a {
		for _, p := range partitions {
			if _, has := slices.BinarySearch(other[topic], p); !has {
				out[topic] = append(out[topic], p)
			}
		}
	}
	return out
}

// String is such as "orders:0,1 refunds:2".
func (a assignment) String() string {
	var words []string
	for _, topic := range slices.Sorted(maps.Keys(a)) {
		words = append(words, command.Clean(topic)+":"+command.Joined(a[topic], ","))
	}
	return command.Dash(strings.Join(words, " "))
}

// reconciling is what a member of a group of the consumer protocol has, and is to have.
type reconciling struct {
	Protocol string     `json:"protocol"` // that the member itself speaks
	Epoch    int32      `json:"member_epoch"`
	Current  assignment `json:"assignment"`
	Target   assignment `json:"target_assignment"`
	// Releasing are partitions that others wait for, and ReleasingMs for how long; -1: unknown, or there are none.
	Releasing   assignment `json:"releasing"`
	ReleasingMs int64      `json:"releasing_ms"`
}

// holdingTag is the tagged field of a described member that says for how long it has had partitions to give up.
const holdingTag = 100

// findAssignments adds what the coordinators know of groups of the consumer protocol. The others stay classic.
func (a *app) findAssignments(ctx context.Context, list []describedGroup) {
	q := kmsg.NewPtrConsumerGroupDescribeRequest()
	byName := map[string]*describedGroup{}
	for i := range list {
		q.Groups, byName[list[i].Group] = append(q.Groups, list[i].Group), &list[i]
	}
	for _, shard := range a.Client.RequestSharded(ctx, q) {
		answer, ok := shard.Resp.(*kmsg.ConsumerGroupDescribeResponse)
		if !ok || shard.Err != nil { // a broker without the protocol does not know the request
			continue
		}
		for i := range answer.Groups {
			d := &answer.Groups[i]
			switch err := kerr.ErrorForCode(d.ErrorCode); {
			case byName[d.Group] == nil, err == kerr.GroupIDNotFound, err == kerr.UnsupportedVersion:
			case err != nil:
				a.Talk("warning: the assignments of group %s are unknown: %s", command.Clean(d.Group),
					command.Detailed(err, command.Deref(d.ErrorMessage)))
			default:
				byName[d.Group].learn(d)
			}
		}
	}
}

// learn replaces what the classic description has said of state and members.
func (g *describedGroup) learn(d *kmsg.ConsumerGroupDescribeResponseGroup) {
	g.Type, g.State, g.Assignor, g.Epoch, g.Members = typeConsumer, d.State, d.AssignorName, d.Epoch, []groupMember{}
	for i := range d.Members {
		m := &d.Members[i]
		r := &reconciling{Protocol: typeConsumer, Epoch: m.MemberEpoch, Current: assignmentOf(m.Assignment),
			Target: assignmentOf(m.TargetAssignment), ReleasingMs: -1}
		if m.MemberType == 0 {
			r.Protocol = typeClassic
		}
		r.Releasing = r.Current.without(r.Target)
		m.UnknownTags.Each(func(tag uint32, value []byte) {
			if tag == holdingTag && len(r.Releasing) > 0 {
				r.ReleasingMs = (&kbin.Reader{Src: value}).Int64()
			}
		})
		row := groupMember{Member: m.MemberID, Instance: command.Deref(m.InstanceID), Client: m.ClientID, Host: m.ClientHost,
			reconciling: r}
		for _, partitions := range r.Current {
			row.Partitions += len(partitions)
		}
		g.Members = append(g.Members, row)
	}
	slices.SortFunc(g.Members, func(x, y groupMember) int { return strings.Compare(x.Member, y.Member) })
	owners := map[string]map[int32]*groupMember{}
	for i := range g.Members {
		for topic, partitions := range g.Members[i].Current {
			for _, p := range partitions {
				command.Put(owners, topic, p, &g.Members[i])
			}
		}
	}
	for i := range g.Offsets {
		p := &g.Offsets[i]
		if m := owners[p.Topic][p.Partition]; m != nil { // also one that has been told to give it up
			p.Member, p.Client, p.Host = m.Member, m.Client, m.Host
		}
	}
}

// stateOf is the state of a group as group describe has it. The classic description has only classic names.
func (a *app) stateOf(ctx context.Context, g kadm.DescribedGroup) string {
	list := []describedGroup{{Group: g.Group, State: g.State}}
	if len(g.Members) > 0 {
		a.findAssignments(ctx, list)
	}
	return list[0].State
}

// heldUpText has a line for each of the first few members that others wait for.
func (g *describedGroup) heldUpText() string {
	var lines []string
	for _, m := range g.Members {
		if m.reconciling == nil || len(m.Releasing) == 0 {
			continue
		}
		line := fmt.Sprintf("Move held up by: %s (%s at %s), which has yet to give up %s", command.Clean(m.Member),
			command.Clean(command.Dash(m.Client)), command.Clean(command.Dash(m.Host)), m.Releasing)
		if m.ReleasingMs >= 0 {
			line += ", for " + transactions.Spell(m.ReleasingMs)
		}
		lines = append(lines, line+"\n")
	}
	if more := len(lines) - command.SomeShown; more > 0 {
		lines = append(lines[:command.SomeShown], fmt.Sprintf("Move held up by: %d more\n", more))
	}
	return strings.Join(lines, "")
}

// printAssignments prints the members of a group of the consumer protocol.
func (a *app) printAssignments(g describedGroup, wide bool) error {
	header := []any{"MEMBER", "CLIENT", "HOST", "CURRENT", "TARGET"}
	if wide || slices.ContainsFunc(g.Members, func(m groupMember) bool { return m.Protocol == typeClassic }) {
		header = append(header, "INSTANCE", "EPOCH", "PROTOCOL")
	}
	var grid [][]any
	for _, m := range g.Members {
		row := []any{m.Member, command.Dash(m.Client), command.Dash(m.Host), m.Current.String(), m.Target.String(),
			command.Dash(m.Instance), m.Epoch, m.Protocol}
		grid = append(grid, row[:len(header)])
	}
	return a.Grid(header, grid)
}

// consumerGroups are those of the consumer protocol, as far as brokers tell. One that is too old for the filter names all its groups.
func (a *app) consumerGroups(ctx context.Context) map[string]bool {
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	q := kmsg.NewPtrListGroupsRequest()
	q.TypesFilter = []string{typeConsumer}
	found := map[string]bool{}
	for _, shard := range a.Client.RequestSharded(ctx, q) {
		if answer, ok := shard.Resp.(*kmsg.ListGroupsResponse); ok && shard.Err == nil {
			for _, g := range answer.Groups {
				found[g.Group] = strings.EqualFold(g.GroupType, typeConsumer)
			}
		}
	}
	return found
}
