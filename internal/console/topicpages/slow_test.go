package topicpages_test

import (
	"bytes"
	"context"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/overview"
	"holdfast/internal/console/topicpages"
	"holdfast/internal/ops"
	"holdfast/internal/serving/admin"
)

// busyHost delays one broker's status requests beyond the timeout of the console's first attempt.
type busyHost struct {
	admin.Host
	address *atomic.Value
}

func (h busyHost) Dial(ctx context.Context, address string, who admin.User, from netip.AddrPort) (net.Conn, error) {
	conn, err := h.Host.Dial(ctx, address, who, from)
	if err != nil || address != h.address.Load() {
		return conn, err
	}
	return busyConn{conn}, nil
}

type busyConn struct{ net.Conn }

func (c busyConn) Write(request []byte) (int, error) {
	if bytes.Contains(request, []byte("/v1/status")) {
		time.Sleep(ops.DoorAnswerMax + 50*time.Millisecond)
	}
	return c.Conn.Write(request)
}

func TestASlowBrokerIsHeard(t *testing.T) {
	t.Parallel()
	var slow atomic.Value
	host := func(h admin.Host) admin.Host { return busyHost{h, &slow} }
	c := consoletest.Start(t, consoletest.Options{Brokers: 3, Host: host}, topicpages.Pages(), overview.Pages())
	slow.Store(c.Addresses[2])
	b := c.Browser()
	c.Await("all three have told of their disks", func() bool { return strings.Count(b.Get("/brokers").Text(), "free of") == 3 })
	b.Await("/", "Brokers up 3 of 3")
}
