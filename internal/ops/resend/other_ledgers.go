package resend

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// A dead letter topic that was restored under another name has the same dead letters as the original, but a ledger
// of its own. Nothing that a client can read links the two topics, so a plan searches all other ledgers.

// plannedLetter is what a planning run remembers of a dead letter that it would send.
type plannedLetter struct {
	written   kafka.Timestamp
	mayBeSent bool
}

// noteMaybeSent counts a planned dead letter as possibly sent before, unless it is counted already.
func (r *run) noteMaybeSent(f fingerprint) {
	if l := r.planned[f]; !l.mayBeSent {
		r.planned[f] = plannedLetter{l.written, true}
		r.report.MaybeSent++
		r.report.MaybeSentUntil = max(r.report.MaybeSentUntil, l.written)
	}
}

// searchOtherLedgers counts the planned dead letters that a run has claimed from another dead letter topic as
// possibly sent. It skips the ledgers that the user may not read, and notes any other failure in the report.
func (r *run) searchOtherLedgers(ctx context.Context) {
	if len(r.planned) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, r.timeout/2)
	defer cancel()
	topics, failed := kadm.NewClient(r.Client).ListTopics(ctx)
	for _, name := range topics.Names() {
		if !strings.HasSuffix(name, LedgerOf("")) || name == LedgerOf(r.deadLetterTopic.name) {
			continue
		}
		if err := r.searchLedger(ctx, name); failed == nil && err != nil && !isGone(err) && !errors.Is(err, kerr.TopicAuthorizationFailed) {
			failed = fmt.Errorf("read topic %s: %w", name, err)
		}
	}
	if failed != nil {
		r.report.OtherLedgersUnknown = display.Clean(failed.Error())
	}
}

func (r *run) searchLedger(ctx context.Context, name string) error {
	x, silent, err := r.offsetsOf(ctx, name)
	if err = errors.Join(err, silent[0]); err != nil || len(x.ends) == 0 {
		return err
	}
	return r.eachBatch(ctx, topicRef{name, x.id}, span{0, x.starts[0], x.ends[0]}, func(_ record.Header, batch []byte) error {
		return record.Iterate(batch, r.plan.limits.Unpacked, func(x record.Record) error {
			if string(x.Key) == r.plan.Group {
				r.noteOtherClaim(x)
			}
			return nil
		})
	})
}

// noteOtherClaim applies one record of another ledger, and ignores the record unless it is a claim.
func (r *run) noteOtherClaim(x record.Record) {
	e, err := parseEntry(x.Value)
	if err != nil || e.Claim == nil {
		return
	}
	for _, p := range e.Claim.Batches {
		for one := range slices.Chunk(p.Fingerprints, len(fingerprint{})) {
			if l, isPlanned := r.planned[fingerprint(one)]; isPlanned && l.written <= x.Timestamp {
				r.noteMaybeSent(fingerprint(one))
			}
		}
	}
}
