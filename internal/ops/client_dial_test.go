package ops

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
	"holdfast/tests/harness/sizetest"
)

// slowDNS answers each lookup later than DialTimeout, as a resolver does whose first name server is dead. The test's
// broker listens only at the second address.
type slowDNS struct{ vnet.TCP }

func (slowDNS) Lookup(ctx context.Context, _ string) ([]string, error) {
	clock.Wait(ctx, clock.Real{}, DialTimeout+100*time.Millisecond, nil)
	return []string{"127.0.0.2", "127.0.0.1"}, nil
}

func TestDial_OutlastsADeadNameServer(t *testing.T) {
	sizetest.Slow(t)
	usual := systemResolver
	systemResolver = vnet.NewResolver(slowDNS{}, clock.Real{})
	defer func() { systemResolver = usual }()
	defer systemResolver.Close()
	broker, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	_, port, _ := net.SplitHostPort(broker.ListenAddrs()[0])
	address := net.JoinHostPort("broker.test", port)

	conn, err := Secured{}.Dial(t.Context(), "tcp", address)
	if err != nil {
		t.Fatalf("the first connection fails: %v", err)
	}
	conn.Close()
	if got := Probe(address, Secured{}); got != SpokenKafka {
		t.Errorf("Probe = %v, want an answer without a second wait for the DNS", got)
	}
}
