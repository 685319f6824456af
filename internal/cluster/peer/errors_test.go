package peer_test

import (
	"errors"
	"strings"
	"testing"

	"holdfast/internal/cluster/peer"
)

func TestUnreachableError_IsOneLine(t *testing.T) {
	err := &peer.UnreachableError{Broker: 2, Cause: errors.Join(errors.New("refused"), errors.New("no route"))}
	if want := ": refused; no route"; !strings.HasSuffix(err.Error(), want) {
		t.Errorf("the error is %q, want it to end with %q", err, want)
	}
}
