package resend

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/scan"
	"holdfast/internal/ops/sharesettings"
)

// AddCounts is part of commands and pages that must answer quickly. countTimeout limits one call, and countBytesMax
// limits what is read for one group.
const (
	countTimeout  = 3 * time.Second
	countBytesMax = 32 << 20
)

var countLimits = Limits{DeadLetters: 100_000, Unpacked: scan.UnpackedMax, Timeout: countTimeout}

// AddCounts sets DeadLetterCounts in each share group of the list that has or had dead letters, or whose dead letters
// cannot be counted. It skips a group whose Settings are nil or name no dead letter topic.
func AddCounts(ctx context.Context, conn *ops.Conn, list []lag.Group) {
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	for i := range list {
		g := &list[i]
		if g.Settings == nil || g.Settings.DeadLetterTopic == "" {
			continue
		}
		p := &Plan{Report: Report{Group: g.Group, DeadLetterTopic: g.Settings.DeadLetterTopic}, conn: conn, limits: countLimits}
		counts, err := p.count(ctx, totalOf(*g))
		switch {
		case errors.Is(err, kerr.TopicAuthorizationFailed):
			counts = lag.UnknownDeadLetters("you may not read the dead letter topic, or the topic that notes what was resent")
		case errors.Is(err, ErrTooMany), err != nil && ctx.Err() != nil:
			counts = lag.UnknownDeadLetters("they are too many or too slow to read here; " +
				"`holdfast group resend GROUP --dry-run` counts them")
		case err != nil:
			counts = lag.UnknownDeadLetters(display.Clean(err.Error()))
		}
		// A total of 0 omits the dead letters from before a failover, so a failed count is reported even then. Only a
		// topic that does not exist is known to have none.
		hasFailed := counts.Unknown != "" && !isGone(err)
		if g.LeastQueue.DeadLetters > 0 || counts.Unsent > 0 || counts.Resent > 0 || hasFailed {
			g.DeadLetterCounts = &counts
		}
	}
}

func (p *Plan) count(ctx context.Context, total int64) (_ lag.DeadLetterCounts, err error) {
	if p.offsets, p.partitionErrs, err = p.newRun().offsetsOf(ctx, p.DeadLetterTopic); err != nil {
		return lag.DeadLetterCounts{}, err
	}
	r := p.newRun()
	r.fetchedMax = countBytesMax
	err = r.openLedger(ctx)
	for partition := 0; err == nil && partition < len(p.offsets.ends); partition++ {
		err = r.eachSelected(ctx, int32(partition), func(context.Context, *deadLetter) error { return nil })
		if r.fetched > r.fetchedMax {
			err = ErrTooMany
		}
	}
	return r.counts(total), err
}

// fetchTotal returns the group's own count of its dead letters. It returns lag.Unknown if the request names a dead
// letter topic that is not known to be the group's current one, because the count includes those of later topics.
func (p *Plan) fetchTotal(ctx context.Context) int64 {
	ctx, cancel := context.WithTimeout(ctx, min(p.limits.Timeout, countTimeout))
	defer cancel()
	if p.DeadLetterTopic != "" && sharesettings.SettingsOf(ctx, p.conn.Client, p.Group)[p.Group].DeadLetterTopic != p.DeadLetterTopic {
		return lag.Unknown
	}
	return totalOf(lag.Source{Conn: p.conn, Timeout: countTimeout}.Lags(ctx, []string{p.Group})[0])
}

// totalOf returns the number of dead letters that a share group has written since it began, or lag.Unknown.
func totalOf(g lag.Group) int64 {
	if g.Err != nil || g.Queue == nil || !g.Queue.IsKnown() {
		return lag.Unknown
	}
	return g.Queue.DeadLetters
}

// counts returns the counts after the run has read the whole dead letter topic. `total` is the group's own count of
// its dead letters. Those that the topic lacks have expired, as far as the topic has deleted any offsets.
func (r *run) counts(total int64) lag.DeadLetterCounts {
	if len(r.report.Unread) > 0 {
		return lag.UnknownDeadLetters("a part of the dead letter topic cannot be read: " + display.Clean(r.report.Unread[0].Why))
	}
	c := lag.DeadLetterCounts{Unsent: r.unsent, Resent: r.resent}
	var deletedOffsets int64
	for _, start := range r.plan.offsets.starts {
		deletedOffsets += start
	}
	switch missing := total - r.unsent - r.resent; {
	case total != lag.Unknown && missing >= 0:
		c.Expired = min(missing, deletedOffsets)
		c.ExpiredUnsent, c.Elsewhere = max(0, c.Expired-r.ledger.sentAndDeleted), missing-c.Expired
	case deletedOffsets > 0: // The total is unknown or too low, as after a failover or after the group was deleted.
		c.Expired, c.ExpiredUnsent, c.Elsewhere = lag.Unknown, lag.Unknown, lag.Unknown
	}
	return c
}
