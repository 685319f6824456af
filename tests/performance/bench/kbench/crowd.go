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

// greetEvery is how often a connection of a crowd asks something: as seldom as a client that
// only shows that it is alive.
const greetEvery = 10 * time.Second

// crowd is connections that are open beside a load.
type crowd []net.Conn

// gather opens so many connections, to each broker in turn. Each has had an answer when it returns.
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
		_ = c.Close() // nothing is under way
	}
}

// murmur has one connection after the other ask, until ctx ends, and counts those without an answer.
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

// greet asks which requests the broker knows, and reads the answer.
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
