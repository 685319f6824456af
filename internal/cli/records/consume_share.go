package records

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/position"
	"holdfast/internal/ops/sharesettings"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// checkShare rejects the flags that cannot be used with --share-group.
func (o *consumeOptions) checkShare(span position.OffsetRange) error {
	if len(o.partitions) > 0 {
		return failure.Usagef("-p cannot be combined with --share-group: every worker takes records from all partitions")
	}
	if !isStartOrEnd(span) {
		return failure.Usagef("-o %s cannot be combined with --share-group, where it can only be start or end, for a topic that is new "+
			"to the group; `holdfast group seek` resets a group's offsets, and -n stops after some records", o.offset)
	}
	return nil
}

// checkOutput validates the command of --exec. Without --exec, it warns if a share consumer writes to a pipe, where
// records count as accepted even if never read.
func (c *consuming) checkOutput(ctx context.Context) error {
	if c.exec != nil {
		catchBrokenPipes()
		return c.exec.check(ctx)
	}
	if c.o.shareGroup != "" && isPipe(c.app.Streams.Out) {
		c.app.Talk("warning: stdout is a pipe: a job is accepted as soon as it is in there, also if nobody ever reads it. " +
			"With --exec COMMAND, a job is accepted when the command has done it")
	}
	return nil
}

// planShare checks that the share group can be joined, and sets its start offsets in topics that it has not
// consumed before. It sets none if the group has members, or if the group has its own share.auto.offset.reset and
// -o was not given.
func (c *consuming) planShare(ctx context.Context, adm *kadm.Client, from position.Point) error {
	s, err := plan.OffsetStateOf(ctx, adm, c.o.shareGroup)
	if err == nil {
		s, err = s.AsShare(ctx, adm)
	}
	if err != nil {
		return err
	}
	settings := sharesettings.SettingsOf(ctx, c.app.Client, s.Group)[s.Group]
	c.forbidsRenewal = settings.ForbidsRenewal
	if err := c.checkIsolation(settings); err != nil {
		return err
	}
	fresh := slices.DeleteFunc(slices.Clone(c.chosen), func(topic string) bool { return len(s.Committed[topic]) > 0 })
	if len(fresh) == 0 || settings.OwnOffsetReset != "" && !c.o.hasOffset {
		return nil
	}
	if err = c.setShareStart(ctx, adm, s, from, fresh); !errors.Is(err, kerr.NonEmptyGroup) {
		return err
	}
	// Check again, because another share consumer may have just set the start offsets.
	if now, err := plan.ProgressOf(ctx, adm, s.Group); err == nil {
		fresh = slices.DeleteFunc(fresh, func(topic string) bool { return len(now.Committed[topic]) > 0 })
	}
	for _, topic := range fresh {
		c.app.Talk("share group %s has members, so it begins topic %s where its share.auto.offset.reset says: by default at the end. "+
			"For the records before that, stop its workers, and see the plan of `%s`", display.Clean(s.Group), topic,
			shell.Holdfast("group seek", s.Group).With("--topic", topic, "--to", "start"))
	}
	return nil
}

// checkIsolation rejects --read-committed unless the group has share.isolation.level=read_committed, because the
// group's config applies to all its members. Without the flag, it adopts the group's level.
func (c *consuming) checkIsolation(s sharesettings.Settings) error {
	switch {
	case !c.o.committed:
		c.o.committed = s.ReadsCommitted
	case s.Err != nil:
		return fmt.Errorf("--read-committed: find share.isolation.level of group %s: %w", display.Clean(c.o.shareGroup), s.Err)
	case !s.ReadsCommitted:
		return failure.WithFix(fmt.Errorf("--read-committed: share group %s gets uncommitted records, too", display.Clean(c.o.shareGroup)),
			"%s.", c.readCommittedHint())
	}
	return nil
}

// readCommittedHint tells the user how to read only committed records.
func (c *consuming) readCommittedHint() string {
	if c.o.shareGroup == "" {
		return "add --read-committed"
	}
	return fmt.Sprintf("`%s` changes that for all workers",
		shell.Holdfast("group config set", c.o.shareGroup, "share.isolation.level=read_committed"))
}

// setShareStart sets the share group's start offsets in the given topics. The brokers would start at the log end,
// so that records produced before the first consumer joined would never be delivered.
func (c *consuming) setShareStart(ctx context.Context, adm *kadm.Client, s plan.GroupOffsetState, from position.Point,
	topics []string) error {
	if s.Busy != nil {
		return kerr.NonEmptyGroup
	}
	wanted, err := s.At(ctx, adm, from, topics)
	if err != nil {
		return err
	}
	// Internal topics are exempt, because the client omits them from its listing.
	isUnlisted := func(topic string) bool { return len(wanted[topic]) == 0 && !kafka.IsInternalTopic(topic) }
	if i := slices.IndexFunc(topics, isUnlisted); i >= 0 {
		return failure.WithFix(fmt.Errorf("no partition of topic %s was listed, so the group's start there cannot be set", topics[i]),
			"Run the command again.")
	}
	move, err := s.PlanReset(ctx, adm, wanted, nil)
	if err == nil {
		err = move.Apply(ctx, adm)
	}
	if err != nil {
		return err
	}
	for _, step := range move.Steps {
		if step.Err != nil {
			return position.InPartition(step.Topic, step.Partition, step.Err)
		}
	}
	return nil
}
