package planpages

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/shell"
	"holdfast/internal/serving/report"
)

const deletedURL = "/deleted"

// undeletion is the template data of both the form and the plan for undeleting a topic.
type undeletion struct {
	reassignment.DeletedTopic
	As    string
	Force bool
	// Warning is the brokers' warning about the topic's settings, for example that it is below the cluster's floor.
	Warning string
}

// When returns the time at which the topic was deleted.
func (u undeletion) When() time.Time { return time.UnixMilli(int64(u.DeletedAt)) }

// IsRenamed reports whether the topic is restored under a different name.
func (u undeletion) IsRenamed() bool { return u.As != u.Topic }

// IsForced reports whether the topic is forced back under its old name although another topic has used that name
// since. The force checkbox is ignored when it is not needed.
func (u undeletion) IsForced() bool { return u.Force && u.Reused && !u.IsRenamed() }

// deletedTopicOf returns the current state of the deleted topic whose id is in the URL query.
func deletedTopicOf(r *console.Request) (reassignment.DeletedTopic, error) {
	id := r.URL.Query().Get("id")
	if id == "" {
		return reassignment.DeletedTopic{}, failure.Usagef("the address names no deleted topic")
	}
	if err := r.MustSeeCluster(); err != nil {
		return reassignment.DeletedTopic{}, err
	}
	kept, err := report.DeletedRoute.Read(r.Context(), r.Reports())
	if err != nil {
		return reassignment.DeletedTopic{}, fmt.Errorf("ask for the deleted topics: %w", err)
	}
	at := slices.IndexFunc(kept.Topics, func(t reassignment.DeletedTopic) bool { return t.ID == id })
	if at < 0 {
		return reassignment.DeletedTopic{}, console.NotFound("No deleted topic has the id %s: it was purged, or is back already.",
			display.Clean(id))
	}
	return kept.Topics[at], nil
}

func undeleteTopic(r *console.Request) (dialog.Dialog, error) {
	t, err := deletedTopicOf(r)
	q := r.URL.Query()
	u := undeletion{DeletedTopic: t, As: t.Topic, Force: q.Get("force") != ""}
	if q.Has("as") {
		u.As = dialog.Field(q, "as")
	}
	return dialog.Dialog{Title: "Undelete topic " + t.Topic, Section: topicsURL, Back: deletedURL, Name: "undelete", Form: u,
		Propose: func() (dialog.Proposal, error) { return u.propose(r) }}, err
}

func (u undeletion) propose(r *console.Request) (dialog.Proposal, error) {
	if u.As == "" {
		return dialog.Proposal{}, failure.Usagef("the topic needs a name")
	}
	order := ops.Undeletion{ID: u.ID, Name: u.As, Force: u.IsForced()}
	check := order
	check.DryRun = true
	if err := u.send(r, check); err != nil {
		return dialog.Proposal{}, err
	}
	// The deletion time distinguishes this deletion from a later deletion of the same topic.
	p := dialog.Proposal{Plan: u, LossKinds: []plan.Kind{{What: plan.Basis, Of: fmt.Sprint(u.DeletedAt)}}, Command: u.command(),
		Button: "Undelete the topic", Next: console.TopicURL(u.As), Notice: "Topic " + u.As + " is back.",
		Apply: func() error { return u.send(r, order) }}
	if u.IsForced() {
		p.Destructive, p.Retype = true, u.As
	}
	return p, nil
}

// send sends the undeletion, and stores the brokers' warning in u.
func (u *undeletion) send(r *console.Request, order ops.Undeletion) error {
	resp, err := order.Send(r.Context(), r.Conn)
	if err != nil {
		return err
	}
	u.Warning = display.Deref(resp.ErrorMessage)
	err = ops.BrokerErrorOf(kerr.ErrorForCode(resp.ErrorCode), display.Deref(resp.ErrorMessage))
	if errors.Is(err, kerr.TopicAlreadyExists) && !u.IsRenamed() {
		return failure.WithFix(err, "To have both topics, choose another name. To put this one in the place of the other, "+
			"stop that topic's clients, delete it, and come back here.")
	}
	return err
}

func (u undeletion) command() shell.Command {
	// The "=" form is needed because a topic id may begin with a dash.
	line := shell.Holdfast("topic undelete", u.Topic).With("--id=" + u.ID)
	switch {
	case u.IsRenamed():
		return line.With("--as=" + u.As)
	case u.IsForced():
		return line.With("--force")
	}
	return line
}
