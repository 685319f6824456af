package lag

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// confirmExpired fetches the offsets again of the groups that seem to be below a log start offset. Kafka Streams
// deletes records as soon as it has committed them, which may be after Lags has fetched its offsets, or while the
// commit still waits for its transaction marker. Without an answer, the records count as expired.
func (s Source) confirmExpired(ctx context.Context, list []Group) {
	var names []string
	for i := range list {
		if list[i].Unread > 0 {
			names = append(names, list[i].Group)
		}
	}
	if len(names) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	again := s.admin().FetchManyOffsets(kadm.RequireStable(ctx), names...)
	for i := range list {
		if g := &list[i]; g.Unread > 0 {
			g.applyLaterOffsets(again[g.Group].Fetched)
		}
	}
}

func (g *Group) applyLaterOffsets(later kadm.OffsetResponses) {
	for i := range g.Offsets {
		p := &g.Offsets[i]
		switch commit, ok := later.Lookup(p.Topic, p.Partition); {
		case !ok || p.Expired() == 0 || p.Lag == Unknown:
		case errors.Is(commit.Err, kerr.UnstableOffsetCommit):
			p.isCommitPending = true
		case commit.Err == nil && commit.At > p.Committed:
			// The end offset is older than this commit, and must not appear to be below it.
			p.Committed, p.End = commit.At, max(p.End, commit.At)
			p.Lag = p.End - p.Committed
			if p.Stable >= 0 && p.Lag == 0 {
				p.Stable = p.End
			}
		}
	}
	g.sumUp()
}
