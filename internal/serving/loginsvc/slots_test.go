package loginsvc

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
)

func TestEnter_EndsWhenTheClientIsGone(t *testing.T) {
	l := New(Options{Rand: env.NewSeededRand(1)}, clock.Real{}, meta.Empty)
	for range slotsMax {
		l.Enter(kafka.ScramSHA256, nil)
	}
	gone := make(chan struct{})
	close(gone)
	if l.Enter(kafka.ScramSHA512, gone) {
		t.Error("there is a turn too many")
	}
	if !l.Enter(kafka.OAuthBearer, gone) {
		t.Error("a token waits for a turn")
	}
	if l.Leave(kafka.ScramSHA256); !l.Enter(kafka.ScramSHA512, nil) {
		t.Error("a turn that has ended is not free")
	}
}
