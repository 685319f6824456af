package console

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestOnlyAFormWithoutAnAnswerMayHaveMadeAChange(t *testing.T) {
	for _, x := range []struct {
		method string
		err    error
		may    bool
	}{
		{http.MethodPost, context.DeadlineExceeded, true},
		{http.MethodPost, kerr.RequestTimedOut, true},
		{http.MethodPost, kerr.TopicAuthorizationFailed, false},
		{http.MethodGet, context.DeadlineExceeded, false},
	} {
		if p := explainForMethod(x.method, x.err); p.Fix == "" || strings.Contains(p.Fix, "may have been made") != x.may {
			t.Errorf("%s after %v: %q", x.method, x.err, p.Fix)
		}
	}
}
