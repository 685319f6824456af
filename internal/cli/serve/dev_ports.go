package serve

import (
	"fmt"
	"net"
	"runtime"
	"syscall"

	"holdfast/internal/config"
	"holdfast/internal/ops"
)

// checkUnused returns EADDRINUSE if another program accepts connections at `address`. macOS lets dev listen on 127.0.0.1
// while a program such as Kafka has the same port on all interfaces, and then sends that program's local clients to dev.
// Linux refuses the second listener, and needs no check. `system` is runtime.GOOS.
func checkUnused(system, address string) error {
	if system != "linux" && ops.Listens(address) {
		return fmt.Errorf("listen on %s: %w", address, syscall.EADDRINUSE)
	}
	return nil
}

// checkPortsUnused calls checkUnused for the Kafka listeners and the admin listener of a broker.
func checkPortsUnused(system string, b *config.Broker) error {
	for _, l := range b.Listeners {
		if err := checkUnused(system, l.Bind.String()); err != nil {
			return err
		}
	}
	if b.AdminListen == "" {
		return nil
	}
	return checkUnused(system, b.AdminListen)
}

// listenExclusive listens on `address`, but fails if another program has that port on all interfaces.
func listenExclusive(address string) (net.Listener, error) {
	if err := checkUnused(runtime.GOOS, address); err != nil {
		return nil, err
	}
	return net.Listen("tcp", address)
}
