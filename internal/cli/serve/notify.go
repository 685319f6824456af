package serve

import (
	"fmt"
	"log/slog"
	"net"
	"time"
)

// notify tells systemd how the broker is doing, where systemd asks for that: a unit with
// Type=notify has NOTIFY_SOCKET in its environment. A broker goes on without it.
func (a *app) notify(logger *slog.Logger, state string) {
	address := a.Streams.Getenv("NOTIFY_SOCKET")
	if address == "" {
		return
	}
	if err := tell(address, state); err != nil {
		logger.Warn("systemd does not learn how this broker is doing, and may stop it: check NOTIFY_SOCKET",
			"address", address, "state", state, "error", err)
	}
}

// tell sends a datagram. An address that begins with @ is no file, which net knows.
func tell(address, state string) error {
	c, err := net.Dial("unixgram", address)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Write([]byte(state))
	return err
}

const notifyReady = "READY=1"

// notifyStopping also asks for the time that a stop may take, whatever the unit allows.
func notifyStopping(most time.Duration) string {
	return fmt.Sprintf("STOPPING=1\nEXTEND_TIMEOUT_USEC=%d", most.Microseconds())
}
