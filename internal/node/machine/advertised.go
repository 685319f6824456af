package machine

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vnet"
)

// advertisedWait is the timeout for checking one advertised address, including the DNS lookup.
const advertisedWait = 3 * time.Second

// warnUnboundPorts logs a warning for each listener that advertises another port of this machine on which nothing
// is listening.
func warnUnboundPorts(ctx context.Context, logger *slog.Logger, listeners []config.Listener) {
	for _, l := range listeners {
		if l.Advertised.Port != l.Bind.Port && isClosedLocalPort(ctx, l.Advertised) {
			logger.Warn("clients are told to connect to a port of this machine on which nobody listens; unless that port is mapped from "+
				"outside a container, use the same one in listeners and advertised.listeners",
				"listener", l.Name, "listens", l.Bind.String(), "advertised", l.Advertised.String())
		}
	}
}

// isClosedLocalPort reports whether the address belongs to this machine and refuses connections. It never connects
// to another machine.
func isClosedLocalPort(ctx context.Context, at config.Endpoint) bool {
	ctx, cancel := context.WithTimeout(ctx, advertisedWait)
	defer cancel()
	addresses, err := net.DefaultResolver.LookupNetIP(ctx, "ip", at.Host)
	if err != nil || slices.ContainsFunc(addresses, isRemoteAddr) {
		return false
	}
	var local []string
	for _, a := range addresses {
		local = append(local, netip.AddrPortFrom(a.Unmap(), uint16(at.Port)).String())
	}
	open, _, failures := env.NewReal().Dialer(advertisedWait).First(ctx, local, net.Conn.Close)
	return open == nil && slices.ContainsFunc(failures, vnet.IsRefused)
}

func isRemoteAddr(a netip.Addr) bool {
	own, _ := net.InterfaceAddrs() // If this fails, only loopback addresses count as local.
	return !a.IsLoopback() && !slices.ContainsFunc(own, func(o net.Addr) bool {
		network, ok := o.(*net.IPNet)
		return ok && network.IP.Equal(a.AsSlice())
	})
}
