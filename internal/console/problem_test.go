package console

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
)

func TestAFailedChangeSaysWhetherItWasMade(t *testing.T) {
	timeout := &net.OpError{Op: "read", Net: "pipe", Err: os.ErrDeadlineExceeded}
	for want, errs := range map[outcome][]error{
		maybeMade: {context.DeadlineExceeded, kerr.RequestTimedOut, kerr.UnknownServerError, kerr.TopicAlreadyExists, errors.New("other"),
			timeout, &kadm.ShardErrors{Name: "OffsetCommit", Errs: []kadm.ShardError{{Err: timeout}}}},
		notMade: {kerr.TopicAuthorizationFailed, &kadm.AuthError{Err: kerr.ClusterAuthorizationFailed}, kerr.PolicyViolation,
			failure.Usagef("no"), fmt.Errorf("topic %w", plan.ErrRecreated), NotMade(timeout)},
		partlyMade: {PartlyMade(kerr.TopicAuthorizationFailed)},
	} {
		for _, err := range errs {
			p := explainChange(err)
			if p.Outcome != want || strings.Contains(p.Text, "i/o") || strings.Contains(p.Text, "shard") {
				t.Errorf("after %v, the page says %q and %q, want %q and a plain cause", err, p.Outcome, p.Text, want)
			}
		}
	}
}
