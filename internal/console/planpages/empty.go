package planpages

import (
	"cmp"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/position"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

type emptyingPlan struct {
	plan.Trim
	Readers unreadGroups
	Open    int    // Open counts the partitions in which an open transaction keeps records.
	Forced  string // Forced is the command that also deletes the records that wait for retention.groups.
}

func emptyTopic(r *console.Request) (dialog.Dialog, error) {
	t, err := topicOf(r)
	if err := cmp.Or(err, r.NeedOnTopic(t, kadm.OpDelete)); err != nil {
		return dialog.Dialog{}, err
	}
	return dialog.Dialog{Title: "Empty topic " + t.Topic, Section: topicsURL, Back: console.TopicURL(t.Topic), Name: "empty",
		Propose: func() (dialog.Proposal, error) { return proposeEmptying(r, t) }}, nil
}

func proposeEmptying(r *console.Request, t kadm.TopicDetail) (dialog.Proposal, error) {
	trim, err := plan.TrimTopic(r.Context(), r.Conn, plan.TrimRequest{Topic: t.Topic})
	if errors.Is(err, plan.ErrNoTrim) {
		err = failure.Usagef("topic %w", err)
	}
	if err := cmp.Or(err, trim.LikelyRefusal); err != nil {
		return dialog.Proposal{}, err
	}
	line := shell.Holdfast("topic trim", t.Topic).With("-o", "end")
	shown := emptyingPlan{Trim: trim, Readers: firstUnread(trim.Unread), Forced: line.With("--force").String()}
	for _, s := range trim.Steps {
		if s.StopsAtTransaction {
			shown.Open++
		}
	}
	notice := "Topic " + t.Topic + " was emptied."
	if shown.Open > 0 {
		notice = "The records of topic " + t.Topic + " were deleted up to its open transactions."
	}
	return dialog.Proposal{Plan: shown, LossKinds: trim.Kinds(), Unknown: trim.Unknown, Unchecked: trim.Unchecked,
		IsBlocked: trim.Refusal != nil || trim.IsEmpty(), Command: line, Button: "Empty the topic", Destructive: true,
		Retype: t.Topic, Next: console.TopicURL(t.Topic), Notice: notice, Apply: func() error { return applyTrim(r, trim) }}, nil
}

// applyTrim deletes the records. Its error says in how many partitions the deletion was not confirmed, and why.
func applyTrim(r *console.Request, trim plan.Trim) error {
	results, err := trim.Apply(r.Context())
	if err != nil {
		return err
	}
	var first error
	failed := 0
	for _, done := range results {
		if done.Err != nil {
			failed++
			first = cmp.Or(first, position.InPartition(trim.Topic, done.Partition, done.Err))
		}
	}
	if failed == len(results) {
		return first
	}
	return failure.WithFix(console.PartlyMade(first), "Records may remain in %d of %s. The other partitions were emptied.",
		failed, units.Plural(len(trim.Steps), "partition"))
}
