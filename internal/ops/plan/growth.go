package plan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/position"
)

// GrowthRequest asks for more partitions.
type GrowthRequest struct {
	// Alongside holds the new partition counts of topics that other plans of the same change enlarge. A streams group
	// may need the same count in several topics.
	Alongside map[string]int32
	Topics    []string
	Total     int // Total is the new number of partitions, unless Add is set.
	Add       int // Add is the number of partitions to add to each topic.
	// Pending holds the changes of settings that are made before Apply. They may remove the reason for a Refusal, so
	// Apply then asks the brokers again.
	Pending []kadm.AlterConfig
}

// Growth is the plan for adding partitions to topics.
type Growth struct {
	Gaps
	Topics []TopicGrowth

	conn      *ops.Conn
	asksAgain bool
}

// TopicGrowth describes the effects of adding partitions to one topic.
type TopicGrowth struct {
	Topic      string
	ID         kadm.TopicID
	Now, Total int
	// IsCompacted is true if the topic is compacted, and MayBeCompacted if its settings could not be read.
	IsCompacted, MayBeCompacted bool
	Skips                       []string // Skips holds the warnings about groups that may skip records.
	Warning                     string   // Warning is the brokers' warning about the new partitions.
	Streams                     []StreamsUse
	Refusal                     error

	skippers []string
}

// GrowTopics has the brokers validate new partitions, and finds the groups that may skip their first records or stop.
func GrowTopics(ctx context.Context, conn *ops.Conn, q GrowthRequest) (Growth, error) {
	details, err := describeTopics(ctx, conn, q.Topics...)
	if err != nil {
		return Growth{}, err
	}
	g := Growth{conn: conn}
	for _, topic := range q.Topics {
		d := details[topic]
		t := TopicGrowth{Topic: topic, ID: d.ID, Now: len(d.Partitions), Total: q.Total}
		if q.Add > 0 {
			t.Total, t.Refusal = t.Now+q.Add, d.Err
		}
		g.Topics = append(g.Topics, t)
	}
	if g.Topics, err = g.send(ctx, true); err != nil {
		return Growth{}, err
	}
	if g.asksAgain = len(q.Pending) > 0; slices.ContainsFunc(g.Topics, g.isSent) {
		g.findWarnings(ctx, details, q.Pending)
		g.addStreamsGroups(ctx, q.Alongside)
	}
	return g, nil
}

func (g Growth) isSent(t TopicGrowth) bool { return t.Refusal == nil || g.asksAgain }

func (g *Growth) findWarnings(ctx context.Context, details kadm.TopicDetails, pending []kadm.AlterConfig) {
	settings := g.readSettings(ctx, g.conn, details.Sorted()...)
	unprotected, unknown := lag.Source{Conn: g.conn, Timeout: position.OffsetsMax}.FindUnprotected(ctx, details.Names())
	if unknown != nil {
		g.addUnknown(fmt.Errorf("not every group could be checked for whether it may skip the first records of the new partitions: %w",
			unknown))
	}
	g.addUnlistedGroups(permissionsOf(ctx, g.conn))
	for i := range g.Topics {
		t := &g.Topics[i]
		if t.Total <= t.Now {
			continue
		}
		s := settings[t.Topic]
		t.IsCompacted, t.MayBeCompacted = s.IsCompactedAfter(pending), s.Err != nil
		t.Skips = lag.SkipWarnings(unprotected, t.Topic, s.Waiting().Groups)
		for _, u := range unprotected {
			if u.Topic == t.Topic {
				t.skippers = append(t.skippers, u.Group)
			}
		}
	}
}

func (g *Growth) addStreamsGroups(ctx context.Context, alongside map[string]int32) {
	grown := map[string]int32{}
	for _, t := range g.Topics {
		if g.isSent(t) && t.Total > t.Now {
			grown[t.Topic] = int32(min(t.Total, math.MaxInt32))
		}
	}
	names := slices.Collect(maps.Keys(grown))
	maps.Copy(grown, alongside)
	found := findStreamsGroups(ctx, g.conn, names, grown)
	g.Unchecked = append(g.Unchecked, found.unchecked...)
	for i, t := range g.Topics {
		g.Topics[i].Streams = found.byTopic[t.Topic]
	}
}

// StoppedGroups returns the sorted streams groups that cannot run with the new partitions. The user must confirm such a plan,
// also in a script.
func (g Growth) StoppedGroups() (groups []string) {
	for _, t := range g.Topics {
		groups = append(groups, t.stoppedGroups()...)
	}
	slices.Sort(groups)
	return slices.Compact(groups)
}

func (t TopicGrowth) stoppedGroups() (groups []string) {
	for _, use := range t.Streams {
		if use.Misfit != "" {
			groups = append(groups, use.Group)
		}
	}
	return groups
}

// Apply raises the number of partitions to the totals in the plan, so a repetition adds nothing. It returns g.Topics with
// the brokers' final answers.
func (g Growth) Apply(ctx context.Context) ([]TopicGrowth, error) {
	ids := map[string]kadm.TopicID{}
	for _, t := range g.Topics {
		ids[t.Topic] = t.ID
	}
	if err := checkIDs(ctx, g.conn, ids); err != nil {
		return nil, err
	}
	return g.send(ctx, false)
}

func (g Growth) send(ctx context.Context, validateOnly bool) ([]TopicGrowth, error) {
	q := kmsg.NewPtrCreatePartitionsRequest()
	q.ValidateOnly = validateOnly
	for _, t := range g.Topics {
		if g.isSent(t) {
			q.Topics = append(q.Topics, kmsg.CreatePartitionsRequestTopic{Topic: t.Topic, Count: int32(min(t.Total, math.MaxInt32))})
		}
	}
	if len(q.Topics) == 0 {
		return g.Topics, nil
	}
	answer, err := q.RequestWith(ctx, g.conn.Client)
	if err != nil {
		return nil, err
	}
	byName := map[string]kmsg.CreatePartitionsResponseTopic{}
	for _, r := range answer.Topics {
		byName[r.Topic] = r
	}
	results := slices.Clone(g.Topics)
	for i := range results {
		t := &results[i]
		switch r, isAnswered := byName[t.Topic]; {
		case !isAnswered:
			t.Warning, t.Refusal = "", cmp.Or(t.Refusal, ErrUnanswered)
		case r.ErrorCode != 0:
			t.Warning, t.Refusal = "", ops.BrokerErrorOf(kerr.ErrorForCode(r.ErrorCode), display.Deref(r.ErrorMessage))
		default:
			t.Warning, t.Refusal = display.Deref(r.ErrorMessage), nil
		}
	}
	return results, nil
}

func (t TopicGrowth) failure() error { return t.Refusal }

// Kinds returns the kinds of loss that the new partitions may cause.
func (t TopicGrowth) Kinds() []Kind {
	kinds := []Kind{{Basis, fmt.Sprint(t.ID, t.Now, t.IsCompacted)}}
	for _, group := range t.skippers {
		kinds = append(kinds, Kind{UnreadRecords, group})
	}
	for _, group := range t.stoppedGroups() {
		kinds = append(kinds, Kind{StoppedStreams, group})
	}
	return kinds
}
