package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
)

// allowHistory asks for confirmation if the config changes shorten the archive's history enough to delete restore
// points; with --yes or without a terminal, it only prints a warning. It also warns if the history and the interval
// between restore points do not fit together.
func (a *app) allowHistory(ctx context.Context, changes []kadm.AlterConfig, brokers []int32, yes bool) error {
	history, setsHistory := newDuration(changes, config.ArchiveHistoryKey)
	interval, setsInterval := newDuration(changes, config.ArchiveIntervalKey)
	// The archive history is a cluster-wide setting, so a change for single brokers is ignored.
	if setsHistory = setsHistory && len(brokers) == 0; !setsHistory && !setsInterval {
		return nil
	}
	s, err := ops.Archive(ctx, a.Conn)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, ops.ErrNoSuchReport), err != nil && !setsHistory:
		return nil
	case err != nil:
		return a.Allow(yes, fmt.Sprintf("This may permanently delete restore points of %s, which cannot be counted: %v.", a.Target, err))
	}
	if !setsHistory {
		history = s.History
	}
	if !setsInterval {
		interval = s.Interval
	}
	if t, is := archivestatus.SettingsFinding(interval, history); is && interval > 0 {
		a.Talk("warning: %s. %s", t.Text, t.Fix)
	}
	if s.Archive == "" || history >= s.History {
		return nil
	}
	a.Talk("warning: %s goes from %s to %s", config.ArchiveHistoryKey, units.Duration(s.History), units.Duration(history))
	loss := a.historyLoss(ctx, s.Summary, history)
	if loss == "" && history < interval {
		loss = "each restore point soon after the next one is made"
	}
	if loss == "" || ctx.Err() != nil {
		return ctx.Err()
	}
	return a.Allow(yes, fmt.Sprintf("On %s, this permanently deletes %s.", a.Target, loss))
}

// newDuration returns the duration that the changes give the setting `name`. isSet is false if they do not touch
// the setting, or if the brokers would reject the value.
func newDuration(changes []kadm.AlterConfig, name string) (_ time.Duration, isSet bool) {
	i := slices.IndexFunc(changes, func(c kadm.AlterConfig) bool { return c.Name == name })
	if i < 0 {
		return 0, false
	}
	key, _ := config.BrokerKey(name) // The lookup cannot fail, because callers pass only Holdfast's own keys.
	text := key.Default
	if changes[i].Op != kadm.DeleteConfig {
		text = display.Deref(changes[i].Value)
	}
	value, err := key.Parse(text)
	return time.Duration(value.Int) * time.Millisecond, err == nil
}

// historyLoss describes the restore points that would expire at once with the given history. It returns "" if there
// are none.
func (a *app) historyLoss(ctx context.Context, o archivecall.Summary, history time.Duration) string {
	answer, err := ops.CallArchive(ctx, a.Conn,
		archivecall.Call{Kind: archivecall.PreviewExpiry, HistoryChange: archivecall.HistoryChange{History: history}})
	x := answer.Expiring
	switch {
	case err == nil && x != nil:
	case o.OldestAge < history && !o.Adopted:
		return ""
	default: // There is no exact forecast, for example because the object store is failing.
		return fmt.Sprintf("the restore points that are older than about %s, with every topic that only they have", units.Duration(history))
	}
	if x.Points == 0 {
		return ""
	}
	loss := fmt.Sprintf("%s from before %s",
		units.Plural(x.Points, "restore point"), time.UnixMilli(int64(x.Oldest)).UTC().Format(time.RFC3339))
	var names []string
	for _, t := range x.Topics {
		names = append(names, display.Clean(t.Name))
	}
	if len(names) > 0 {
		loss += ", with the only copy of the purged " + units.Noun(len(names), "topic") + " " + display.SomeNames(names)
	}
	if x.Partial {
		loss += ", and perhaps with the only copy of other purged topics"
	}
	return loss
}
