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

// Cost is a topic setting that allows acknowledged records to be lost.
type Cost struct {
	Key, Value string
	Why        string // Why is the explanation that config.Cost returns.
}

// Costs returns the settings that allow acknowledged records to be lost, sorted by key.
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

// NewTopic is a request to create a topic. A Partitions or Replicas of -1 selects the brokers' default.
type NewTopic struct {
	Name       string
	Partitions int32
	Replicas   int16
	Settings   map[string]*string
}

// LowReplication warns that a new topic gets too few replicas. The broker's warning is preferred, because the
// broker applies the defaults and also counts brokers that are down. Older versions and Apache Kafka send no
// warning.
type LowReplication struct {
	Warning string // Warning is the broker's warning text.
	Single  bool   // Single is true if the broker sent no warning and the replication factor is 1.
}

// LowReplicationOf derives the warning about too few replicas from a CreateTopics response. `factor` and `settings`
// are the values that were requested.
func LowReplicationOf(r kadm.CreateTopicResponse, factor int16, settings map[string]*string) LowReplication {
	_, asked := settings[config.MinISRKey]
	switch {
	case r.Err != nil:
		return LowReplication{}
	// The warning is about min.insync.replicas, which Costs already reports.
	case asked && strings.HasPrefix(r.ErrMessage, config.MinISRKey):
		return LowReplication{}
	case r.ErrMessage != "":
		return LowReplication{Warning: r.ErrMessage}
	}
	return LowReplication{Single: factor == 1 || r.ReplicationFactor == 1}
}

// Creation describes a topic as it would be created, with any warnings.
type Creation struct {
	// Answer is the broker's validation result: the partition count and replication factor, or an error.
	Answer  kadm.CreateTopicResponse
	Costs   []Cost
	Copies  LowReplication
	Missing []string // Missing holds the names in retention.groups for which no group exists.
}

// Create has the brokers validate a new topic, without creating it.
func Create(ctx context.Context, adm *kadm.Client, t NewTopic) (Creation, error) {
	answers, err := adm.ValidateCreateTopics(ctx, t.Partitions, t.Replicas, t.Settings, t.Name)
	if err != nil {
		return Creation{}, err
	}
	r, answered := answers[t.Name]
	if !answered {
		return Creation{}, fmt.Errorf("topic %q: %w", t.Name, errNoAnswer)
	}
	return Creation{Answer: r, Costs: Costs(t.Settings), Copies: LowReplicationOf(r, t.Replicas, t.Settings),
		Missing: MissingGroups(ctx, adm, RetentionGroupsIn(t.Settings))}, nil
}

// Kinds returns the kinds of loss that the new topic's settings and replication factor allow.
func (c Creation) Kinds() []Kind {
	kinds := costKinds(c.Costs)
	if c.Copies != (LowReplication{}) {
		kinds = append(kinds, Kind{TooFewReplicas, fmt.Sprint(c.Answer.ReplicationFactor)})
	}
	return kinds
}
