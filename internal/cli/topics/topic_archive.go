package topics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/erasure"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// archiveOutline fetches a summary of the cluster's backup archive. It returns the zero value if the cluster is an
// older version, is not Holdfast, or denies this user the request.
func (a *App) archiveOutline(ctx context.Context) archivecall.Summary {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(a.AnswerTimeout, ops.TimeoutOverhead))
	defer cancel()
	s, _ := ops.Archive(ctx, a.Conn)
	return s.Summary
}

// backupOf describes which offsets of a partition the newest restore point has, and how to restore them. It returns
// "" if the cluster has no archive or the user may not query it.
func (a *App) backupOf(ctx context.Context, t kadm.TopicDetail, partition int32) string {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(a.AnswerTimeout, ops.TimeoutOverhead))
	defer cancel()
	if t.IsInternal {
		return ""
	}
	now, outline := a.Streams.Clock.Now(), a.archiveOutline(ctx)
	if outline.Archive == "" {
		return ""
	}
	restore := commandHere(a, "archive restore").With("--topic", t.Topic, "--as", t.Topic+"-restored")
	answer, err := ops.CallArchive(ctx, a.Conn, archivecall.Call{Kind: archivecall.Show, Topics: []string{t.Topic}})
	saved := answer.Topic(t.Topic)
	switch {
	case answer.Error != nil && answer.Error.Cause == archivecall.Refused:
		return "The archive: " + display.Clean(answer.Error.Text) + "."
	case err != nil || answer.Point == nil || saved == nil:
		// The restore points that are made after the recovery lack the lost records, so the command must exclude them.
		restore = restore.With("--time", now.UTC().Format("2006-01-02T15:04:05.000Z"))
		return fmt.Sprintf("The archive may have these records. This shows what it has, and brings them back as another topic:\n  %s",
			allowingIncomplete(restore, outline.Lacking > 0))
	}
	has := saved.Partition(kafka.PartitionIndex(partition))
	point := fmt.Sprintf("Restore point %s of %s", display.Clean(answer.Point.Point),
		time.UnixMilli(int64(answer.Point.Began)).UTC().Format(time.RFC3339))
	if kadm.TopicID(saved.ID) != t.ID || has.From == has.To {
		return point + " has no record of this partition."
	}
	return fmt.Sprintf("%s has offsets %d to %d of this partition. This brings them back as another topic:\n  %s",
		point, has.From, has.To-1, allowingIncomplete(restore.With("--point", answer.Point.Point), saved.IsIncomplete()))
}

// allowingIncomplete adds --allow-incomplete to a restore command if its restore point is incomplete. Every point
// that is made while a partition has no leader is incomplete, but has all records that were uploaded before.
func allowingIncomplete(restore shell.Command, isIncomplete bool) shell.Command {
	if isIncomplete {
		return restore.With("--allow-incomplete")
	}
	return restore
}

// addArchiveHint takes the error for a deleted topic that is not kept any more. If the cluster has a backup
// archive, it adds the hint to restore the topic from there.
func (a *App) addArchiveHint(ctx context.Context, err error, topic string) error {
	if f, is := errors.AsType[*failure.Failure](err); is && f.Code == failure.Failed && a.archiveOutline(ctx).Archive != "" {
		f.Fix += fmt.Sprintf("\nThe archive may still have it: `%s`.", commandHere(a, "archive restore").With("--topic", topic))
	}
	return err
}

// noteArchivedCopy points out that backups keep a purged topic's records, for users who purge in order to erase
// data.
func (a *App) noteArchivedCopy(ctx context.Context) {
	if a.archiveOutline(ctx).Archive != "" {
		a.Talk("What was backed up stays in the archive until its restore points expire; `%s` shows them.", commandHere(a, "archive list"))
	}
}

// noteSplitChunks says which offsets below the log start offsets `starts` stay in new restore points.
func (a *App) noteSplitChunks(ctx context.Context, topic string, starts map[kafka.PartitionIndex]kafka.Offset) {
	short, cancel := context.WithTimeout(ctx, cmp.Or(a.AnswerTimeout, ops.TimeoutOverhead))
	defer cancel()
	r, err := ops.CallErasure(short, a.Conn, erasure.Call{Topic: topic, Step: erasure.PreviewTrim, Starts: starts})
	if err != nil && a.archiveOutline(ctx).Archive != "" {
		r.Notes = []string{"The backup store keeps trimmed records whose object also has later records. Their offsets are unknown: " +
			err.Error()}
	}
	for _, text := range r.Notes {
		a.Talk("%s", display.Clean(text))
	}
}
