package connect

import (
	"io"
	"net"
	"strings"
	"testing"
)

func TestExplainConnected_NamesOnlyTheBrokerThatClosedTheConnection(t *testing.T) {
	closed := &net.OpError{Op: "read", Net: "tcp", Addr: &net.TCPAddr{IP: net.IPv4(10, 0, 0, 2), Port: 9092}, Err: io.EOF}
	got := explainConnected([]string{"10.0.0.1:9092", "10.0.0.2:9092", "10.0.0.3:9092"}, closed).Error()
	if !strings.HasPrefix(got, "10.0.0.2:9092 closed the connection") {
		t.Error(got)
	}
}
