package connect

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"holdfast/internal/ops/failure"
)

func TestExplainConnected_NamesOnlyTheBrokerThatClosedTheConnection(t *testing.T) {
	closed := &net.OpError{Op: "read", Net: "tcp", Addr: &net.TCPAddr{IP: net.IPv4(10, 0, 0, 2), Port: 9092}, Err: io.EOF}
	got := explainConnected([]string{"10.0.0.1:9092", "10.0.0.2:9092", "10.0.0.3:9092"}, closed).Error()
	if !strings.HasPrefix(got, "10.0.0.2:9092 closed the connection") {
		t.Error(got)
	}
}

func TestExplain_BlamesTheDNSForALookupThatTimedOut(t *testing.T) {
	lookup := &net.OpError{Op: "dial", Net: "tcp", Err: &net.DNSError{Err: "i/o timeout", Name: "c.test", IsTimeout: true}}
	explained, _ := errors.AsType[*failure.Failure](Explain([]string{"c.test:9092"}, lookup))
	got := fmt.Sprint(explained, ": ", explained.Fix)
	if !strings.Contains(got, `the DNS lookup of "c.test" timed out`) || strings.Contains(got, "advertised.listeners") {
		t.Errorf("the error is %q, want the timeout, and no advice about advertised.listeners", got)
	}
}
