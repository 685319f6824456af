package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
)

// ErrRecreated means that a topic's name belongs to another topic than the one in the plan.
var ErrRecreated = errors.New("was deleted and created again after the plan was made")

// ErrUnanswered is the result of a topic or group that a response does not mention.
var ErrUnanswered = errors.New("the broker's answer leaves it out")

// describeTopics fetches the metadata of topics with the user's permissions on them, which bypasses the client's cache.
func describeTopics(ctx context.Context, conn *ops.Conn, topics ...string) (kadm.TopicDetails, error) {
	if len(topics) == 0 {
		return nil, nil // The client would treat an empty list as all topics.
	}
	m, err := conn.Metadata(kadm.WithAuthorizedOps(ctx), kadm.NewClient(conn.Client), topics...)
	return m.Topics, err
}

// checkIDs fails if one of the names belongs to a topic with another id now. It skips the topics whose id the plan does
// not have, and leaves a missing topic for the brokers to report.
func checkIDs(ctx context.Context, conn *ops.Conn, planned map[string]kadm.TopicID) error {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(planned)), func(name string) bool { return planned[name] == kadm.TopicID{} })
	now, err := describeTopics(ctx, conn, names...)
	if err != nil {
		return fmt.Errorf("check the id of %s before the change: %w", display.SomeNames(names), err)
	}
	for _, name := range names {
		if err := checkID(now[name], planned[name]); err != nil {
			return err
		}
	}
	return nil
}

func checkID(now kadm.TopicDetail, planned kadm.TopicID) error {
	if now.ID == planned || now.ID == (kadm.TopicID{}) || planned == (kadm.TopicID{}) {
		return nil
	}
	return failure.WithFix(fmt.Errorf("topic %s %w", display.Clean(now.Topic), ErrRecreated),
		"The change was not made. Start again to see its effects on the new topic.")
}

// refuseInternal returns the likely refusal of a change to an internal topic, and nil for any other topic.
func refuseInternal(t kadm.TopicDetail, participle string) error {
	if !t.IsInternal {
		return nil
	}
	return failure.Usagef("%s cannot be %s in Holdfast: the brokers keep their own state there", display.Clean(t.Topic), participle)
}

// CheckPartitions refuses the first of the `named` partitions that a topic with `count` partitions lacks.
func CheckPartitions(topic string, count int, named []int32) error {
	for _, p := range named {
		if p < 0 || int(p) >= count {
			return failure.Usagef("topic %s has no partition %d: it has %s", display.Clean(topic), p, units.Plural(count, "partition"))
		}
	}
	return nil
}

// FirstError takes what an Apply has returned, and returns its error or else the first error among its results.
func FirstError[R interface{ failure() error }](results []R, err error) error {
	for _, r := range results {
		err = cmp.Or(err, r.failure())
	}
	return err
}
