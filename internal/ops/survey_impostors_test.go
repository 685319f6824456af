package ops

import (
	"encoding/binary"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/auth"
)

// answerHello returns the details of broker 1, at an address that replies to one BrokerHello with `frame`.
func answerHello(t *testing.T, frame []byte) kadm.BrokerDetail {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	received := make(chan []byte, 1)
	go func() {
		defer close(received)
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer func() { _ = conn.Close() }()
		_, _ = conn.Write(frame)
		all, _ := io.ReadAll(conn)
		received <- all
	}()
	t.Cleanup(func() {
		defer func() { _ = l.Close() }()
		all := <-received
		if len(all) < 4 || int(binary.BigEndian.Uint32(all)) != len(all)-4 {
			t.Fatalf("the address received %x, want one request", all)
		}
		if header, _, err := wire.ParseRequestHeader(all[4:]); err != nil || header.Key != wire.KeyBrokerHello {
			t.Errorf("the address received the request %d (%v), want BrokerHello", header.Key, err)
		}
	})
	return kadm.BrokerDetail{NodeID: 1, Host: "127.0.0.1", Port: int32(l.Addr().(*net.TCPAddr).Port)}
}

func TestMarkImpostors(t *testing.T) {
	secret, err := auth.ParseSecret(strings.Repeat("0123456789abcdef", 4))
	if err != nil {
		t.Fatal(err)
	}
	framed := func(p wire.BrokerHelloResponse) []byte {
		body := p.Append(make([]byte, 5), 0) // after the correlation id and the header's tags
		return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
	}
	for name, c := range map[string]struct {
		response []byte
		want     string
	}{
		"the broker itself": {framed(wire.BrokerHelloResponse{BrokerID: 1}), ""},
		"another broker":    {framed(wire.BrokerHelloResponse{BrokerID: 2}), "broker 2"},
		"a refusal":         {framed(wire.BrokerHelloResponse{ErrorCode: 58, BrokerID: -1}), ""},
		"a web server":      {[]byte("HTTP/1.1 400 Bad Request\r\n\r\n"), ""},
		"silence":           {nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			m := kadm.Metadata{Brokers: kadm.BrokerDetails{answerHello(t, c.response)}}
			endpoints := []Door{{Broker: 1}}
			(&Conn{Secret: secret}).markImpostors(t.Context(), endpoints, m)
			if d := endpoints[0]; d.impostor != c.want || d.IsShut() {
				t.Errorf("got the impostor %q and the error %v, want %q and no error", d.impostor, d.err, c.want)
			}
		})
	}
}
