package copier

import (
	"context"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Network creates connections that occasionally delay a request. The client sees the connection break and retries
// on another connection. The broker receives the original request later, as if through a slow proxy.
type Network struct {
	oneIn int

	mu  sync.Mutex
	rng *rand.Rand

	// Delayed counts the delayed requests. Ends counts the EndTxn requests of each transaction version.
	Delayed atomic.Int64
	Ends    [Version2 + 1]atomic.Int64
}

// NewNetwork returns a Network that delays one in `oneIn` of the requests that transactions use.
func NewNetwork(seed uint64, oneIn int) *Network {
	return &Network{oneIn: oneIn, rng: rand.New(rand.NewPCG(seed, 0))}
}

var delayable = []kmsg.Key{kmsg.Produce, kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.EndTxn,
	kmsg.TxnOffsetCommit}

// Dial opens a connection that may delay requests. Pass it to kgo.Dialer.
func (n *Network) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: 2 * time.Second}).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return &lateConn{Conn: conn, network: n}, nil
}

// delay returns how long to delay a request: either 0, or 4 to 512 ms, which is the duration of one to a hundred
// transactions.
func (n *Network) delay(frame []byte) time.Duration {
	key, version := kmsg.Key(binary.BigEndian.Uint16(frame[4:])), binary.BigEndian.Uint16(frame[6:])
	if key == kmsg.EndTxn && version >= 5 {
		n.Ends[Version2].Add(1)
	} else if key == kmsg.EndTxn {
		n.Ends[Version1].Add(1)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if !slices.Contains(delayable, key) || n.rng.IntN(n.oneIn) != 0 {
		return 0
	}
	n.Delayed.Add(1)
	return 4 * time.Millisecond << n.rng.IntN(8)
}

type lateConn struct {
	net.Conn
	network *Network
	// held is true once the connection is reserved for a delayed request. The client can then not close it.
	held atomic.Bool
}

// Write sends or delays one request. franz-go passes one complete request in each call.
func (c *lateConn) Write(frame []byte) (int, error) {
	delay := c.network.delay(frame)
	if delay == 0 {
		return c.Conn.Write(frame)
	}
	c.held.Store(true)
	frame = slices.Clone(frame)
	time.AfterFunc(delay, func() {
		_, _ = c.Conn.Write(frame) // The error is ignored because the broker may be dead.
		time.AfterFunc(time.Second, func() { _ = c.Conn.Close() })
	})
	return 0, io.EOF
}

func (c *lateConn) Close() error {
	if c.held.Load() {
		return c.SetReadDeadline(time.Now())
	}
	return c.Conn.Close()
}
