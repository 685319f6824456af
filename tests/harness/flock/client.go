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

// seedPrefix makes a seed of a broker's address. Like a load balancer, a seed leads to the next broker when that one is down.
const seedPrefix = "seed."

// Seeds are the options with which a client on a host reaches brokers at these addresses, whichever of them are down.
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
			err = &net.OpError{Op: "dial", Net: "tcp", Err: refusedForNow(to)}
		}
		return conn, err
	}
	return []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.Dialer(dial)}
}

// refusedForNow is a refusal after which the client tries again. After a plain one it gives some requests up.
type refusedForNow string

func (r refusedForNow) Error() string { return string(r) + ": connection refused" }
func (refusedForNow) Temporary() bool { return true }
