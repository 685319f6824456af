package ops

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/verdict"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// unpackedMax bounds what a batch that is read for its time may take of a broker's memory. A larger one has no known time.
const unpackedMax = 4 << 20

// Dialer connects to the broker at an address. One that is too old for that is kafka.ErrUnsupportedVersion.
type Dialer func(ctx context.Context, address string) (net.Conn, error)

// Through is a Conn whose connections dial makes: they need no TLS and no login. It reads no
// profile and no environment. The caller closes its Client.
func Through(dial Dialer, seed, clientID string, now clock.Clock, more ...kgo.Opt) (*Conn, error) {
	a := &Conn{Clock: now}
	noting := func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := dial(ctx, address)
		if errors.Is(err, kafka.ErrUnsupportedVersion) {
			a.older.Store(address, true)
		} else {
			a.older.Delete(address)
		}
		return conn, err
	}
	c := DefaultClient()
	c.Brokers, c.Secured, c.ClientID = []string{seed}, Secured{through: noting}, clientID
	// The page behind a change has to show it, so the client remembers metadata for as short as it can.
	own := []kgo.Opt{kgo.MaxDecompressBatchBytes(unpackedMax),
		kgo.RequestRetries(3), kgo.RetryTimeout(DialMax), kgo.MetadataMinAge(10 * time.Millisecond),
		kgo.RetryBackoffFn(func(tries int) time.Duration { return time.Duration(tries) * 30 * time.Millisecond })} // somebody waits
	cl, err := kgo.NewClient(slices.Concat(c.Options(), own, more)...)
	if err != nil {
		return nil, err
	}
	a.Config, a.Client, a.Target = &c, cl, c.Target()
	return a, nil
}

// guestDoor is findDoor for a Conn made by Through. Its own broker passes questions on to one that is too old, and only
// to those: answers on a connection come in order, so a frozen broker would hold up those of all others.
func (a *Conn) guestDoor(ctx context.Context, b kadm.BrokerDetail) *Door {
	began := a.Clock.Now()
	d := doorThrough(ctx, a.Client.Broker(int(b.NodeID)), b)
	if _, older := a.older.Load(Address(b.Host, b.Port)); older {
		d = doorThrough(ctx, a.Client.SeedBrokers()[0], b)
	}
	switch {
	case !d.IsShut():
		d.took = a.Clock.Since(began)
	case d.why == verdict.Paused && ctx.Err() != nil:
		d.why = Late
	}
	return d
}

func doorThrough(ctx context.Context, via *kgo.Broker, b kadm.BrokerDetail) *Door {
	body, why := askPort(ctx, via, b.NodeID, admin.IntroductionRoute)
	if why != "" {
		return &Door{Broker: b.NodeID, why: why, Older: why == olderVersion}
	}
	var said admin.Introduction
	if json.Unmarshal(body, &said) != nil || said.ClusterID == "" {
		return &Door{Broker: b.NodeID, Via: via, why: "its admin listener answers something else"}
	}
	if int32(said.Broker) != b.NodeID {
		return &Door{Broker: b.NodeID, Via: via, why: fmt.Sprintf("broker %d answers in its place", said.Broker)}
	}
	return &Door{Broker: b.NodeID, Via: via, Cluster: said.ClusterID, members: said.Members}
}
