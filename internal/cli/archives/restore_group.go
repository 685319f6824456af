package archives

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/resume"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/position"
	"holdfast/internal/ops/restore"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// groupResult is the JSON or YAML output of `archive restore --group`.
type groupResult struct {
	restore.Plan
	Group  string      `json:"group"`
	Resets []offsetRow `json:"resets"`
	// keepsOffsets is true if the group keeps committed offsets that the restore point does not have.
	keepsOffsets bool
	// atStart counts the partitions in which neither the restore point nor the group has an offset within the log.
	atStart int
}

// offsetRow is the change of a group's committed offset in one partition.
type offsetRow struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"` // From is -1 if the group has no committed offset.
	To        int64  `json:"to"`
	Again     int64  `json:"again"`   // Again counts the records that the group will read a second time.
	Skipped   int64  `json:"skipped"` // Skipped counts the records that the group will never read.
	Error     string `json:"error,omitempty"`
}

func (o *restoreRun) prepareGroup(cmd *cobra.Command) error {
	if o.group == "" {
		return failure.Usagef("--group is empty; name a group")
	}
	if len(o.request.Topics) > 0 || o.request.Options != (archivecall.RestoreOptions{}) || o.throttle != "" || o.id != "" || o.noWait {
		return failure.Usagef("--group restores only the offsets of one group; leave out the flags for topics and schemas")
	}
	err := o.parseSelection(cmd, o.Streams)
	o.request.Choice = o.choice
	o.request.Choice.Group = o.group
	return err
}

// restoreGroup sets a group's committed offsets to those of a restore point, after confirmation. It connects
// twice, because the broker secret may be needed to read the backup, but permits no access to groups.
func (o *restoreRun) restoreGroup(cmd *cobra.Command) error {
	var found restore.Plan
	err := o.withCluster(cmd, func(ctx context.Context, c restore.Cluster) (err error) {
		found, err = c.Plan(ctx, o.request)
		return err
	})
	if err != nil {
		return err
	}
	connect.SecretNever.For(cmd) // The secret permits no access to groups.
	return o.withCluster(cmd, func(ctx context.Context, c restore.Cluster) error { return o.commitOffsets(ctx, c, found) })
}

func (o *restoreRun) commitOffsets(ctx context.Context, c restore.Cluster, found restore.Plan) error {
	result := groupResult{Plan: found, Group: o.group, Resets: []offsetRow{}}
	if len(found.Obstacles) > 0 {
		return display.CmpOr(o.Show(result, o.groupWriter(result)), refusal(found))
	}
	adm := kadm.NewClient(c.Conn.Client)
	reset, err := result.planReset(ctx, adm)
	if err != nil {
		return err
	}
	question := fmt.Sprintf("This sets %s of group %s on %s.", units.Plural(len(reset.Steps), "offset"), display.Clean(o.group), o.Target)
	if agreed, err := o.confirmPlan(result, o.groupWriter(result), question); err != nil {
		return err
	} else if !agreed {
		return o.groupStatus(result)
	}
	ctx, cancel := context.WithTimeout(ctx, ops.RequestTimeout)
	defer cancel()
	if err := reset.Apply(ctx, adm); err != nil {
		return err
	}
	var failed error
	for i, s := range reset.Steps {
		if s.Err != nil {
			result.Resets[i].Error = s.Err.Error()
			failed = display.CmpOr(failed, failure.WithFix(
				fmt.Errorf("the offset in %s-%d is not restored: %w", s.Topic, s.Partition, s.Err),
				"Other offsets of the group may be restored. Run the command again."))
		}
	}
	err = o.Show(result, func(p *page, _ bool) {
		if failed != nil {
			return
		}
		restored := units.Plural(len(reset.Steps)-result.atStart, "partition")
		p.Line("Group %s has its offsets of point %s in %s.", o.group, found.Point.Point, restored)
		if result.atStart > 0 {
			p.Line("It begins at the log start in %s where the point has no offset.", units.Plural(result.atStart, "partition"))
		}
	})
	if err = display.CmpOr(failed, err); err != nil {
		return err
	}
	return o.groupStatus(result)
}

// groupStatus returns the exit status 11 if some offsets of the group are not those of the restore point.
func (o *restoreRun) groupStatus(r groupResult) error {
	if err := o.missingStatus(r.Plan); err != nil || !r.keepsOffsets {
		return err
	}
	o.Say("warning: the group keeps offsets that the point does not have; the plan names their partitions")
	return command.Exit(command.ExitUnknown)
}

// warnOfKeptOffsets warns of the partitions in which the group has an offset today, and had none in the restore
// point. A mistaken reset creates such offsets, but so does a consumer that has since read its first records there.
// An offset of 0 skips no record.
func (r *groupResult) warnOfKeptOffsets(current, restored plan.Offsets) {
	for _, topic := range slices.Sorted(maps.Keys(current)) {
		if slices.ContainsFunc(r.Skipped, func(x archivecall.SkippedTopic) bool { return x.Name == topic }) {
			continue
		}
		var kept []string
		for _, partition := range slices.Sorted(maps.Keys(current[topic])) {
			if _, has := restored[topic][partition]; !has && current[topic][partition] > 0 {
				kept = append(kept, fmt.Sprint(partition))
			}
		}
		r.keepsOffsets = r.keepsOffsets || len(kept) > 0
		if len(kept) > 0 && len(r.Warnings) < archivecall.ItemsMax {
			seek := shell.Holdfast("group seek", r.Group).With("--topic", topic, "--partitions", strings.Join(kept, ","), "--to", "start")
			r.Warnings = append(r.Warnings, fmt.Sprintf("the point has no offset of the group in %s of %s, so the group keeps its "+
				"current offsets there. If a mistaken reset has set them, the group skips records; to read those, use `%s`",
				units.Plural(len(kept), "partition"), topic, seek))
		}
	}
}

// savedOffsets returns the offsets of the restore point, without the log starts that it implies in added partitions. Those
// are missing offsets. In a recreated topic, where the group has no other offset, they count as committed.
func (r *groupResult) savedOffsets() []mirrorsource.Commit {
	hasCommitted := map[string]bool{}
	for _, x := range r.GroupOffsets {
		hasCommitted[x.Topic] = hasCommitted[x.Topic] || !x.Unstarted
	}
	return slices.DeleteFunc(slices.Clone(r.GroupOffsets), func(x mirrorsource.Commit) bool { return x.Unstarted && hasCommitted[x.Topic] })
}

// planReset plans the reset of the group to the offsets of the restore point, and fills in r.Resets.
func (r *groupResult) planReset(ctx context.Context, adm *kadm.Client) (reset plan.OffsetReset, _ error) {
	ctx, cancel := context.WithTimeout(ctx, ops.RequestTimeout)
	defer cancel()
	wanted, saved, isShare := plan.Offsets{}, map[string]map[int32]mirrorsource.Commit{}, false
	commits := r.savedOffsets()
	for _, x := range commits {
		display.Put(saved, x.Topic, int32(x.Partition), x)
		isShare = x.Share
	}
	state, err := plan.OffsetStateOf(ctx, adm, r.Group)
	if err == nil && isShare {
		state, err = state.AsShare(ctx, adm)
	}
	switch name := display.Clean(r.Group); {
	case err != nil:
		return reset, err
	case state.Busy != nil:
		return reset, failure.WithFix(fmt.Errorf("group %s has members, which would overwrite the restored offsets", name),
			"Stop its consumers first; `%s` shows them.", shell.Holdfast("group describe", r.Group))
	case state.IsShare != isShare:
		return reset, failure.WithFix(fmt.Errorf("group %s is a share group here, and a consumer group in the restore point", name),
			"Delete the share group first, with `%s`.", shell.Holdfast("group delete", r.Group))
	}
	starts, err := state.At(ctx, adm, position.Point{Kind: position.PointStart}, slices.Sorted(maps.Keys(saved)))
	if err != nil {
		return reset, err
	}
	current := plan.Shifted(state.Committed, 0)
	for _, x := range resume.WithMissing(commits, func(topic string) int { return len(starts[topic]) }) {
		number := int32(x.Partition)
		// The broker has compared the logs, and PlanReset knows their ends.
		f := resume.Facts{Offset: x.Offset, Current: resume.None, Start: kafka.Offset(starts[x.Topic][number]), End: resume.Unbounded,
			SharedBelow: resume.Unbounded, MayLower: true}
		if offset, has := current[x.Topic][number]; has {
			f.Current = kafka.Offset(offset)
		}
		if step := resume.Decide(f); step.To != resume.None {
			display.Put(wanted, x.Topic, number, int64(step.To))
		}
	}
	r.warnOfKeptOffsets(current, wanted)
	reset, err = state.PlanReset(ctx, adm, wanted, nil)
	for i, s := range reset.Steps {
		x, isSaved := saved[s.Topic][s.Partition]
		reset.Steps[i].Metadata = x.Metadata
		if !isSaved {
			r.atStart++
		}
		if s.From < 0 { // The group has no position, so the restore takes it past no record that it has yet to read.
			s.Skipped = 0
		}
		r.Resets = append(r.Resets, offsetRow{Topic: s.Topic, Partition: s.Partition, From: s.From, To: s.To, Again: s.Again,
			Skipped: s.Skipped})
		if isSaved && s.To != int64(x.Offset) && len(r.Warnings) < archivecall.ItemsMax {
			r.Warnings = append(r.Warnings, fmt.Sprintf("the group was at offset %d in %s-%d, which is outside the log; it gets offset %d",
				x.Offset, s.Topic, s.Partition, s.To))
		}
	}
	return reset, err
}

func (o *restoreRun) groupWriter(r groupResult) func(*page, bool) {
	return func(p *page, _ bool) {
		p.Line("The offsets of group %s, from point %s in archive %s:", r.Group, o.pointText(r.Point), r.Archive)
		var rows [][]any
		for _, x := range r.Resets {
			from := "-"
			if x.From >= 0 {
				from = command.Offset(x.From)
			}
			rows = append(rows, []any{x.Topic, fmt.Sprint(x.Partition), from, fmt.Sprint(x.To), fmt.Sprint(x.Again), fmt.Sprint(x.Skipped)})
		}
		p.Grid([]any{"TOPIC", "PARTITION", "FROM", "TO", "AGAIN", "SKIPPED"}, rows)
		for _, x := range r.Skipped {
			p.Line("left out: %s: %s", x.Name, x.Why)
		}
		for _, text := range r.Warnings {
			p.Line("warning: %s", text)
		}
	}
}
