package lifecycle

import (
	"errors"
	"net"
	"strings"
	"testing"

	"holdfast/internal/cluster/peer"
)

// TestHiddenPods: only a name that nobody knows may be one that Kubernetes holds back.
func TestHiddenPods(t *testing.T) {
	unknown := &peer.UnreachableError{Broker: 2, Cause: &net.OpError{Op: "dial", Err: &net.DNSError{Err: "no such host", IsNotFound: true}}}
	if got := HiddenPods(unknown); !strings.Contains(got, "publishNotReadyAddresses") {
		t.Errorf("an unknown name: %q", got)
	}
	for _, err := range []error{errors.New("connection refused"), &net.DNSError{Err: "server misbehaving", IsTemporary: true}} {
		if got := HiddenPods(err); got != "" {
			t.Errorf("%v: %q", err, got)
		}
	}
}
