package ops

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

type saysNothing struct{}

func (saysNothing) Request(_ context.Context, q kmsg.Request) (kmsg.Response, error) {
	return q.ResponseKind(), nil
}

func TestGiveUpReplicas_AnEmptyAnswerIsNoSuccess(t *testing.T) {
	if ForceRemoveReplicas(t.Context(), saysNothing{}, "orders", 0, []int32{1}) == nil {
		t.Error("it has succeeded")
	}
}
