package api

import (
	"errors"
	"testing"

	"holdfast/internal/cluster/quorum"
	"holdfast/internal/protocol/kafka"
)

func TestCodeOf_AnUnknownOutcomeIsNeverARefusal(t *testing.T) {
	// Quorum.Submit joins the error of the last attempt to that of an earlier attempt which may have succeeded.
	for _, last := range []error{&quorum.NotLeaderError{}, quorum.ErrNotSent, kafka.ErrPolicyViolation, kafka.ErrUnknownServerError} {
		if got := codeOf(markUnknownOutcome(errors.Join(quorum.ErrOutcomeUnknown, last))); got != kafka.ErrRequestTimedOut {
			t.Errorf("an unknown outcome and then %q: %v", last, got)
		}
	}
	if got := codeOf(markUnknownOutcome(quorum.ErrClosed)); got != kafka.ErrRequestTimedOut {
		t.Errorf("the quorum closed before it answered: %v", got)
	}
}
