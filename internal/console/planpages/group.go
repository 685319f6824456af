package planpages

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/position"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

const groupsURL = "/groups"

// groupStateOf loads the state of the group that the URL query names. Forms send the name URL-escaped a second
// time, in the parameter "escaped", because a browser normalises line breaks in form fields and could thus name a
// different group.
func groupStateOf(r *console.Request) (plan.GroupOffsetState, error) {
	q := r.URL.Query()
	name, err := url.QueryUnescape(q.Get("escaped"))
	if q.Has("name") {
		name, err = q.Get("name"), nil
	}
	if err != nil || !q.Has("name") && !q.Has("escaped") {
		return plan.GroupOffsetState{}, failure.Usagef("the address names no group")
	}
	s, err := plan.OffsetStateOf(r.Context(), r.Admin, name)
	if err == nil && !s.Exists {
		err = console.NotFound("There is no group %s.", display.Clean(name))
	}
	return s, err
}

// busyForm is shown instead of the form when the group has active members.
type busyForm struct {
	Members []kadm.DescribedGroupMember
	More    int
}

// groupDialog builds a dialog for the group that the URL query names. It calls `fill` to add the form and the
// proposal, unless the group has active members.
func groupDialog(r *console.Request, verb, name string, fill func(*dialog.Dialog, plan.GroupOffsetState)) (dialog.Dialog, error) {
	s, err := groupStateOf(r)
	if err != nil {
		return dialog.Dialog{}, err
	}
	d := dialog.Dialog{Title: verb + " group " + display.Clean(s.Group), Section: groupsURL, Back: console.GroupURL(s.Group), Name: name,
		Group: s.Group}
	if s.Busy != nil {
		return refuseBusy(d, s.Busy), nil
	}
	fill(&d, s)
	return d, nil
}

// refuseBusy turns a dialog into one that only lists the group's active members and cannot be confirmed.
func refuseBusy(d dialog.Dialog, g *kadm.DescribedGroup) dialog.Dialog {
	shown := min(display.SomeShown, len(g.Members))
	d.Name, d.Form = "busy", busyForm{Members: g.Members[:shown], More: len(g.Members) - shown}
	d.Propose = func() (dialog.Proposal, error) { return dialog.Proposal{}, kerr.NonEmptyGroup }
	return d
}

type resetForm struct {
	Escaped                                           string
	Topics                                            []string
	To, Time, Offset, Shift, Other, Topic, Partitions string
}

type resetPlan struct {
	Group          string
	Steps          []plan.Step
	Pager          console.Pager
	Again, Skipped int64
	Open           int    // Open counts the partitions in which the reset skips the first records of an open transaction.
	Erased         int    // Erased counts the offsets whose metadata the reset erases.
	Export         string // Export is the CLI command that saves the current offsets to a file.
	IsShare        bool
	Date           string // Date is the target date, if the offsets are reset to a timestamp.
	Future         string // Future is the warning for a date in the future.
	IsToGroup      bool
}

func exportCommand(group string) string {
	return shell.Holdfast("group seek", group).With("--shift", 0, "--export").String() + " > offsets.csv"
}

func resetOffsets(r *console.Request) (dialog.Dialog, error) {
	return groupDialog(r, "Reset offsets of", "move", func(d *dialog.Dialog, s plan.GroupOffsetState) {
		q := r.URL.Query()
		field := func(name string) string { return dialog.Field(q, name) }
		f := resetForm{Escaped: url.QueryEscape(s.Group), Topics: s.Topics(), To: field("to"), Time: field("time"), Offset: field("offset"),
			Shift: field("shift"), Other: q.Get("other"), Topic: field("topic"), Partitions: field("partitions")}
		d.Form, d.Propose = f, func() (dialog.Proposal, error) { return proposeReset(r, s, f) }
	})
}

func proposeReset(r *console.Request, s plan.GroupOffsetState, f resetForm) (dialog.Proposal, error) {
	only, err := parsePartitions(f.Partitions)
	if err != nil {
		return dialog.Proposal{}, err
	}
	now := dialog.PlanTime(r)
	f.Time = position.Absolute(f.Time, now)
	wanted, line, err := f.target(r, s)
	if err != nil {
		return dialog.Proposal{}, err
	}
	if f.Topic != "" {
		maps.DeleteFunc(wanted, func(topic string, _ map[int32]int64) bool { return topic != f.Topic })
		line = line.With("--topic", f.Topic)
	}
	if len(only) > 0 {
		line = line.With("-p", display.Joined(only, ","))
	}
	m, err := s.PlanReset(r.Context(), r.Admin, wanted, only)
	if err != nil {
		return dialog.Proposal{}, err
	}
	if len(m.Steps) == 0 {
		return dialog.Proposal{}, failure.Usagef(
			"there is nothing to reset: no partition with such an offset matches the topic and partitions")
	}
	shown := resetPlan{Group: s.Group, IsShare: s.IsShare, Export: exportCommand(s.Group), IsToGroup: f.To == "group"}
	if at, err := position.ParseTarget("@"+f.Time, now); err == nil && f.To == "time" {
		shown.Date, shown.Future = at.Date(), at.FutureWarning(now)
	}
	shown.Steps, shown.Pager = console.Paginate(r, m.Steps)
	for _, step := range m.Steps {
		shown.Again, shown.Skipped = shown.Again+step.Again, shown.Skipped+step.Skipped
		if step.Open >= 0 {
			shown.Open++
		}
		if step.Erased != "" {
			shown.Erased++
		}
	}
	return dialog.Proposal{Plan: shown, LossKinds: m.Kinds(), Unknown: m.Unknown, Command: line, Button: "Reset the offsets",
		Destructive: shown.Skipped > 0 || shown.Erased > 0, Next: console.GroupURL(s.Group), Notice: "The offsets were reset.",
		Apply: func() error { return applyReset(r, m) }}, nil
}

// target returns the offsets that the form asks for, and the equivalent CLI command.
func (f resetForm) target(r *console.Request, s plan.GroupOffsetState) (plan.Offsets, shell.Command, error) {
	ctx, line := r.Context(), shell.Holdfast("group seek", s.Group)
	switch f.To {
	case "shift":
		n, err := strconv.ParseInt(f.Shift, 10, 48)
		if err != nil {
			return nil, line, failure.Usagef("expected a number of records, such as -100, but got %q", f.Shift)
		}
		return plan.Shifted(s.Committed, n), line.With("--shift", n), plan.Refresh(ctx, r.Conn.Client, s.Topics()...)
	case "group":
		name, err := dialog.Name(f.Other, func(name string) (bool, error) {
			other, err := plan.OffsetStateOf(ctx, r.Admin, name)
			return other.Exists, err
		})
		if err != nil {
			return nil, line, err
		}
		other, err := plan.ProgressOf(ctx, r.Admin, name)
		wanted := plan.Shifted(other.Committed, 0)
		if err == nil && len(wanted) == 0 {
			err = failure.Usagef("group %q has no committed offsets", name)
		}
		return wanted, line.With("--to-group", name), cmp.Or(err, plan.Refresh(ctx, r.Conn.Client, slices.Collect(maps.Keys(wanted))...))
	}
	to, known := map[string]string{"start": "start", "end": "end", "time": "@" + f.Time, "offset": f.Offset}[f.To]
	if !known {
		return nil, line, failure.Usagef("choose where to reset the offsets to")
	}
	place, err := position.ParseTarget(to, dialog.PlanTime(r))
	if err != nil {
		return nil, line, failure.Usagef("%v", err)
	}
	topics := s.Topics()
	if f.Topic != "" {
		topics = []string{f.Topic}
	}
	if err := plan.Refresh(ctx, r.Conn.Client, topics...); err != nil {
		return nil, line, err
	}
	wanted, err := s.At(ctx, r.Admin, place, topics)
	return wanted, line.With("--to", to), err
}

// applyReset commits the group's new offsets, and returns an error if that failed for any partition.
func applyReset(r *console.Request, m plan.OffsetReset) error {
	if err := m.Apply(r.Context(), r.Admin); err != nil {
		return err
	}
	failed := slices.DeleteFunc(slices.Clone(m.Steps), func(s plan.Step) bool { return s.Err == nil })
	if len(failed) == 0 {
		return nil
	}
	err := position.InPartition(failed[0].Topic, failed[0].Partition, failed[0].Err)
	if len(failed) == len(m.Steps) {
		return err
	}
	return failure.WithFix(console.PartlyMade(err), "%d of the %s reset. The group's page shows the offset of each.",
		len(m.Steps)-len(failed), units.PluralAs(len(m.Steps), "partition was", "partitions were"))
}

type groupDeletionPlan struct {
	plan.GroupDeletion
	Topics []string
	Pager  console.Pager
	Export string // Export is the CLI command that saves the current offsets to a file.
}

func deleteGroup(r *console.Request) (dialog.Dialog, error) {
	return groupDialog(r, "Delete", "delete-group", func(d *dialog.Dialog, s plan.GroupOffsetState) {
		d.Propose = func() (dialog.Proposal, error) { return proposeGroupDeletion(r, s) }
	})
}

func proposeGroupDeletion(r *console.Request, s plan.GroupOffsetState) (dialog.Proposal, error) {
	d, err := plan.DeleteGroups(r.Context(), r.Conn, s.Group)
	if err != nil {
		return dialog.Proposal{}, err
	}
	shown := groupDeletionPlan{GroupDeletion: d.Groups[0], Export: exportCommand(s.Group)}
	shown.Topics, shown.Pager = console.Paginate(r, slices.Sorted(maps.Keys(shown.ByTopic)))
	return dialog.Proposal{Plan: shown, LossKinds: shown.Kinds(), Command: shell.Holdfast("group delete", s.Group),
		Button: "Delete the group", Destructive: true, Next: groupsURL,
		Notice: fmt.Sprintf("Group %s was deleted.", display.Clean(s.Group)),
		Apply:  func() error { return plan.FirstError(d.Apply(r.Context())) }}, shown.LikelyRefusal
}
