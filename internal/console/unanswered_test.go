package console_test

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/planpages"
	"holdfast/internal/console/txnpages"
	"holdfast/internal/console/userpages"
	"holdfast/internal/serving/admin"
)

// deafHost fails every DescribeCluster request, which the console uses to check the user's cluster permission.
type deafHost struct{ admin.Host }

func (h deafHost) Dial(ctx context.Context, address string, who admin.User, from netip.AddrPort) (net.Conn, error) {
	conn, err := h.Host.Dial(ctx, address, who, from)
	if err != nil {
		return nil, err
	}
	return deafConn{conn}, nil
}

type deafConn struct{ net.Conn }

func (c deafConn) Write(request []byte) (int, error) {
	const keyAt = 4
	if kmsg.Key(binary.BigEndian.Uint16(request[keyAt:])) == kmsg.DescribeCluster {
		return 0, errors.New("the question was lost")
	}
	return c.Conn.Write(request)
}

func TestAFailedQuestionIsNoMissingRight(t *testing.T) {
	t.Parallel()
	host := func(h admin.Host) admin.Host { return deafHost{h} }
	c := consoletest.Start(t, consoletest.Options{Host: host}, planpages.Pages(), txnpages.Pages(), userpages.Pages())
	if _, err := c.Admin.CreateTopic(t.Context(), 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	if err := c.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	b := c.Browser()
	b.Await("/change/delete-topic?topic=orders", "whether all groups can be seen")
	for _, path := range []string{"/rules/refused", "/transactions"} {
		if got := b.Get(path); got.Status < http.StatusInternalServerError {
			t.Errorf("%s has status %d: %s", path, got.Status, got.Text())
		}
	}
}
