package machine

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"syscall"
	"time"

	"holdfast/internal/config"
)

// advertisedWait bounds the look at one advertised address, with the search for its name.
const advertisedWait = 3 * time.Second

// warnUnheard names the listeners that send their clients to another port of this machine, on which nobody listens.
func warnUnheard(ctx context.Context, logger *slog.Logger, listeners []config.Listener) {
	for _, l := range listeners {
		if l.Advertised.Port != l.Bind.Port && refusesHere(ctx, l.Advertised) {
			logger.Warn("clients are told to connect to a port of this machine on which nobody listens; unless that port is mapped from "+
				"outside a container, use the same one in listeners and advertised.listeners",
				"listener", l.Name, "listens", l.Bind.String(), "advertised", l.Advertised.String())
		}
	}
}

// refusesHere reports whether the address is of this machine, and refuses connections. No other machine is connected to.
func refusesHere(ctx context.Context, at config.Endpoint) bool {
	ctx, cancel := context.WithTimeout(ctx, advertisedWait)
	defer cancel()
	addresses, err := net.DefaultResolver.LookupNetIP(ctx, "ip", at.Host)
	if err != nil || slices.ContainsFunc(addresses, isElsewhere) {
		return false
	}
	refused := false
	for _, a := range addresses {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(a.Unmap().String(), strconv.Itoa(at.Port)))
		if err == nil {
			_ = conn.Close() // nothing was sent
			return false
		}
		refused = refused || errors.Is(err, syscall.ECONNREFUSED)
	}
	return refused
}

func isElsewhere(a netip.Addr) bool {
	own, _ := net.InterfaceAddrs() // without them, only loopback is known to be here
	return !a.IsLoopback() && !slices.ContainsFunc(own, func(o net.Addr) bool {
		network, ok := o.(*net.IPNet)
		return ok && network.IP.Equal(a.AsSlice())
	})
}
