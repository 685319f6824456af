package flock

import (
	"context"
	"errors"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vnet"
)

// seedPrefix marks a broker address as a bootstrap address. Like a load balancer, a bootstrap address connects to
// another broker when its own broker is down.
const seedPrefix = "seed."

// Seeds returns the franz-go options with which a client on the simulated `host` bootstraps from `addresses`, even
// if some of these brokers are down.
func Seeds(host vnet.Net, addresses []string) []kgo.Opt {
	var seeds []string
	for _, a := range addresses {
		seeds = append(seeds, seedPrefix+a)
	}
	dial := func(_ context.Context, _, to string) (net.Conn, error) {
		to, isSeed := strings.CutPrefix(to, seedPrefix)
		conn, err := host.Dial(to, time.Second)
		for i := 0; isSeed && errors.Is(err, syscall.ECONNREFUSED) && i < len(addresses); i++ {
			conn, err = host.Dial(addresses[i], time.Second)
		}
		if errors.Is(err, syscall.ECONNREFUSED) {
			err = &net.OpError{Op: "dial", Net: "tcp", Err: temporaryRefusal(to)}
		}
		return conn, err
	}
	return []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.Dialer(dial)}
}

// temporaryRefusal is a "connection refused" error that franz-go retries. After a plain ECONNREFUSED, franz-go
// fails some requests without a retry.
type temporaryRefusal string

func (r temporaryRefusal) Error() string { return string(r) + ": connection refused" }
func (temporaryRefusal) Temporary() bool { return true }
