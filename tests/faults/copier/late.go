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

// Network makes connections on which a request is now and then held up. Its client sees the connection
// break and tries again on another; the broker gets the first request later, as from a slow proxy.
type Network struct {
	oneIn int

	mu  sync.Mutex
	rng *rand.Rand

	// Delayed counts the requests that were held up, and Ends the EndTxn requests of each Version.
	Delayed atomic.Int64
	Ends    [Version2 + 1]atomic.Int64
}

// NewNetwork holds up one of so many requests of transactions.
func NewNetwork(seed uint64, oneIn int) *Network {
	return &Network{oneIn: oneIn, rng: rand.New(rand.NewPCG(seed, 0))}
}

var delayable = []kmsg.Key{kmsg.Produce, kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.EndTxn,
	kmsg.TxnOffsetCommit}

// Dial is for kgo.Dialer.
func (n *Network) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: 2 * time.Second}).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return &lateConn{Conn: conn, network: n}, nil
}

// delay is how long a request is held up: 0, or 4 to 512 ms, which is one to a hundred transactions.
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
	// held: the connection belongs to the late request, and the client cannot close it.
	held atomic.Bool
}

// Write gets one whole request from franz-go.
func (c *lateConn) Write(frame []byte) (int, error) {
	delay := c.network.delay(frame)
	if delay == 0 {
		return c.Conn.Write(frame)
	}
	c.held.Store(true)
	frame = slices.Clone(frame)
	time.AfterFunc(delay, func() {
		_, _ = c.Conn.Write(frame) // the broker may be dead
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
