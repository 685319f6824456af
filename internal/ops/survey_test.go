package ops

import (
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/wire"
)

// listenAs returns an address that answers everything with the BrokerHello of broker `id`, so that TLS fails there.
func listenAs(t *testing.T, id int32) *net.TCPAddr {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	hello := wire.BrokerHelloResponse{BrokerID: id}
	body := hello.Append(make([]byte, 5), 0)
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_, _ = conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
			_, _ = io.Copy(io.Discard, conn)
			_ = conn.Close()
		}
	}()
	return l.Addr().(*net.TCPAddr)
}

// A broker's own TLS error must still reach the user.
func TestSkipUnresponsive_SkipsARefusalOfTLSOnlyByAnotherBroker(t *testing.T) {
	own, taken := listenAs(t, 1), listenAs(t, 1)
	fake, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer fake.Close()
	fake.ControlKey(kmsg.Metadata.Int16(), func(q kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		answer := q.ResponseKind().(*kmsg.MetadataResponse)
		answer.Brokers = []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "127.0.0.1", Port: int32(own.Port)},
			{NodeID: 2, Host: "127.0.0.1", Port: int32(taken.Port)}}
		return answer, nil, true
	})
	cl, err := kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	a := &Conn{Client: cl, Links: NewLinks(clock.Real{}, Secured{TLS: &tls.Config{MinVersion: tls.VersionTLS12}})}
	if got, want := a.SkipUnresponsive(t.Context()), []string{taken.String()}; !slices.Equal(got, want) {
		t.Errorf("the skipped addresses are %v, want %v", got, want)
	}
}

func TestExamineFenced_KeepsTheClientAwayFromAFrozenBroker(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	a := &Conn{Config: &ClientConfig{}, Links: NewLinks(clock.Real{}, Secured{})}
	b := healthcheck.Broker{ID: 3, Address: l.Addr().String(), Fenced: true}
	a.examineFenced(t.Context(), &survey{}, &b)
	if isAside := a.Links.isAside(b.Address); b.State() != healthcheck.Unresponsive || !isAside {
		t.Errorf("the broker is %s, and blocked: %t; want it unresponsive and blocked", b.State(), isAside)
	}
}

func TestLiveBrokers_LeavesOutDeadBrokersThatNoControllerHasFenced(t *testing.T) {
	var s survey
	s.Brokers = []healthcheck.Broker{{ID: 1}, {ID: 2, Silent: io.EOF}, {ID: 3, Silent: healthcheck.ErrNoAnswer, Listens: true},
		{ID: 4, Fenced: true}, {ID: 5, OnlyController: true}}
	if got := s.LiveBrokers(); got != 1 {
		t.Errorf("LiveBrokers() = %d, want 1", got)
	}
}
