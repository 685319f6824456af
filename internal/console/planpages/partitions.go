package planpages

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/position"
	"holdfast/internal/platform/shell"
)

type growthForm struct {
	Topic string
	Now   int
	Total string
}

type growthPlan struct {
	Now, Total int
	// IsCompacted is true if the topic is compacted, and MayBeCompacted if its settings could not be read.
	IsCompacted, MayBeCompacted bool
	Skips                       []string // Skips holds the warnings about groups that may skip records.
	Warning                     string   // Warning is the brokers' warning about the new partitions.
}

// addPartitions asks for the new total, and not for the number to add, so that a repeated confirmation adds nothing.
func addPartitions(r *console.Request) (dialog.Dialog, error) {
	t, err := topicOf(r)
	if err := cmp.Or(err, r.NeedOnTopic(t, kadm.OpAlter)); err != nil {
		return dialog.Dialog{}, err
	}
	f := growthForm{Topic: t.Topic, Now: len(t.Partitions), Total: strings.TrimSpace(r.URL.Query().Get("total"))}
	return dialog.Dialog{Title: "Add partitions to " + t.Topic, Section: topicsURL, Back: console.TopicURL(t.Topic), Name: "grow", Form: f,
		Propose: func() (dialog.Proposal, error) { return proposeGrowth(r, t, f) }}, nil
}

func proposeGrowth(r *console.Request, t kadm.TopicDetail, f growthForm) (dialog.Proposal, error) {
	total, err := strconv.ParseInt(f.Total, 10, 32)
	if err != nil || int(total) <= f.Now {
		return dialog.Proposal{}, failure.Usagef("the topic has %d partition(s), and partitions cannot be removed: expected a larger "+
			"total, but got %q", f.Now, f.Total)
	}
	shown := growthPlan{Now: f.Now, Total: int(total)}
	grow := func(send func(context.Context, int, ...string) (kadm.CreatePartitionsResponses, error)) (warning string, _ error) {
		responses, err := send(r.Context(), shown.Total, t.Topic)
		if err != nil {
			return "", err
		}
		resp, err := responses.On(t.Topic, nil)
		return resp.ErrMessage, cmp.Or(brokerErrorOf(resp.Err, resp.ErrMessage), err)
	}
	if shown.Warning, err = grow(r.Admin.ValidateUpdatePartitions); err != nil {
		return dialog.Proposal{}, err
	}
	all, err := plan.SettingsOf(r.Context(), r.Admin, t.Topic)
	settings := all[t.Topic]
	shown.IsCompacted, shown.MayBeCompacted = settings.IsCompacted(), cmp.Or(err, settings.Err) != nil
	unprotected, unknown := lag.Source{Conn: r.Conn, Timeout: position.OffsetsMax}.FindUnprotected(r.Context(), []string{t.Topic})
	shown.Skips = lag.SkipWarnings(unprotected, t.Topic, settings.Waiting().Groups)
	kinds := []plan.Kind{dialog.Basis(t.ID, f.Now, shown.IsCompacted)}
	for _, u := range unprotected {
		kinds = append(kinds, plan.Kind{What: plan.UnreadRecords, Of: u.Group})
	}
	return dialog.Proposal{Plan: shown, LossKinds: kinds, Unknown: cmp.Or(unknown, missingGroups(r)),
		Command: shell.Holdfast("topic alter", t.Topic).With("-p", total), Button: "Add the partitions",
		Destructive: shown.IsCompacted || len(shown.Skips) > 0, Next: console.TopicURL(t.Topic) + "/partitions",
		Notice: fmt.Sprintf("Topic %s has %d partitions.", t.Topic, total),
		Apply: func() error {
			_, err := grow(r.Admin.UpdatePartitions)
			return err
		}}, nil
}
