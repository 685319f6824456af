package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// greetEvery is the interval between requests on each idle connection. It resembles a client that only sends
// keep-alives.
const greetEvery = 10 * time.Second

// crowd is a set of mostly idle connections that stay open during a workload.
type crowd []net.Conn

// gather opens n connections, round robin across the brokers. It returns once each connection has received a
// response.
func gather(ctx context.Context, addr string, n int) (all crowd, err error) {
	brokers := strings.Split(addr, ",")
	var dialer net.Dialer
	for i := range n {
		c, err := dialer.DialContext(ctx, "tcp", brokers[i%len(brokers)])
		if err == nil {
			all = append(all, c)
			err = greet(c)
		}
		if err != nil {
			all.close()
			return nil, fmt.Errorf("connection %d of %d: %w", i+1, n, err)
		}
	}
	return all, nil
}

func (all crowd) close() {
	for _, c := range all {
		_ = c.Close() // No request is in flight, so the error does not matter.
	}
}

// murmur sends a request on each connection in turn until ctx ends, and counts the failed requests in `failed`.
func (all crowd) murmur(ctx context.Context, failed *atomic.Int64) {
	began := time.Now()
	for i := 0; len(all) > 0 && ctx.Err() == nil; i++ {
		if greet(all[i%len(all)]) != nil {
			failed.Add(1)
		}
		wait(ctx, time.Until(began.Add(time.Duration(i+1)*greetEvery/time.Duration(len(all)))))
	}
}

var greeting = kmsg.NewRequestFormatter(kmsg.FormatterClientID("crowd")).AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), 1)

// greet sends an ApiVersions request, and reads the response.
func greet(c net.Conn) error {
	if err := c.SetDeadline(time.Now().Add(totalMax)); err != nil {
		return err
	}
	if _, err := c.Write(greeting); err != nil {
		return err
	}
	var size [4]byte
	if _, err := io.ReadFull(c, size[:]); err != nil {
		return err
	}
	_, err := io.CopyN(io.Discard, c, int64(binary.BigEndian.Uint32(size[:])))
	return err
}
