package plan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
)

// Cost is a setting that lets acknowledged records be lost.
type Cost struct {
	Key, Value string
	Why        string // as config.Cost says it
}

// Costs lists the settings that cost the promise something, by key.
func Costs(settings map[string]*string) (list []Cost) {
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		if settings[key] == nil {
			continue
		}
		if why := config.Cost(key, *settings[key]); why != "" {
			list = append(list, Cost{Key: key, Value: *settings[key], Why: why})
		}
	}
	return list
}

func costKinds(costs []Cost) (kinds []Kind) {
	for _, c := range costs {
		kinds = append(kinds, Kind{UnsafeSetting, c.Key})
	}
	return kinds
}

// NewTopic is a topic as it is asked for. -1 leaves a number to the brokers.
type NewTopic struct {
	Name       string
	Partitions int32
	Replicas   int16
	Settings   map[string]*string
}

// FewCopies tells of a topic that gets too few copies. The broker knows best, because it applies
// the defaults and counts brokers that are down; older ones and Apache Kafka say nothing.
type FewCopies struct {
	Warning string // the broker's
	Single  bool   // the broker has none, and each partition gets one copy
}

// CopiesOf reads the broker's answer about a new topic. factor and settings are what was asked for.
func CopiesOf(r kadm.CreateTopicResponse, factor int16, settings map[string]*string) FewCopies {
	_, asked := settings[config.MinISRKey]
	switch {
	case r.Err != nil:
		return FewCopies{}
	case asked && strings.HasPrefix(r.ErrMessage, config.MinISRKey): // it is among the Costs
		return FewCopies{}
	case r.ErrMessage != "":
		return FewCopies{Warning: r.ErrMessage}
	}
	return FewCopies{Single: factor == 1 || r.ReplicationFactor == 1}
}

// Creation is what a new topic would be like.
type Creation struct {
	Answer  kadm.CreateTopicResponse // with the numbers that it would get, or the refusal
	Costs   []Cost
	Copies  FewCopies
	Missing []string // names in retention.groups that no group has
}

// Create lets the brokers check a new topic.
func Create(ctx context.Context, adm *kadm.Client, t NewTopic) (Creation, error) {
	answers, err := adm.ValidateCreateTopics(ctx, t.Partitions, t.Replicas, t.Settings, t.Name)
	if err != nil {
		return Creation{}, err
	}
	r, answered := answers[t.Name]
	if !answered {
		return Creation{}, fmt.Errorf("topic %q: %w", t.Name, errNoAnswer)
	}
	return Creation{Answer: r, Costs: Costs(t.Settings), Copies: CopiesOf(r, t.Replicas, t.Settings),
		Missing: MissingGroups(ctx, adm, NamedIn(t.Settings))}, nil
}

// Kinds are those of the plan.
func (c Creation) Kinds() []Kind {
	kinds := costKinds(c.Costs)
	if c.Copies != (FewCopies{}) {
		kinds = append(kinds, Kind{TooFewCopies, fmt.Sprint(c.Answer.ReplicationFactor)})
	}
	return kinds
}
