package planpages

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

type growthForm struct {
	Topic string
	Now   int
	Total string
}

// addPartitions asks for the new total, and not for the number to add, so that a repeated confirmation adds nothing.
func addPartitions(r *console.Request) (dialog.Dialog, error) {
	t, err := topicOf(r)
	if err := cmp.Or(err, r.NeedOnTopic(t, kadm.OpAlter)); err != nil {
		return dialog.Dialog{}, err
	}
	f := growthForm{Topic: t.Topic, Now: len(t.Partitions), Total: dialog.Field(r.URL.Query(), "total")}
	return dialog.Dialog{Title: "Add partitions to " + t.Topic, Section: topicsURL, Back: console.TopicURL(t.Topic), Name: "grow", Form: f,
		Propose: func() (dialog.Proposal, error) { return proposeGrowth(r, f) }}, nil
}

func proposeGrowth(r *console.Request, f growthForm) (dialog.Proposal, error) {
	total, err := strconv.ParseInt(f.Total, 10, 32)
	if err != nil || int(total) <= f.Now {
		return dialog.Proposal{}, failure.Usagef("the topic has %s, and partitions cannot be removed: expected a larger "+
			"total, but got %q", units.Plural(f.Now, "partition"), f.Total)
	}
	g, err := plan.GrowTopics(r.Context(), r.Conn, plan.GrowthRequest{Topics: []string{f.Topic}, Total: int(total)})
	if err := plan.FirstError(g.Topics, err); err != nil {
		return dialog.Proposal{}, err
	}
	t := g.Topics[0]
	return dialog.Proposal{Plan: t, LossKinds: t.Kinds(), Unknown: g.Unknown, Unchecked: g.Unchecked,
		Command: shell.Holdfast("topic alter", t.Topic).With("-p", total), Button: "Add the partitions",
		Destructive: t.IsCompacted || len(t.Skips)+len(g.StoppedGroups()) > 0, Next: console.TopicURL(t.Topic) + "/partitions",
		Notice: fmt.Sprintf("Topic %s has %s.", t.Topic, units.Plural(total, "partition")),
		Apply:  func() error { return plan.FirstError(g.Apply(r.Context())) }}, nil
}
