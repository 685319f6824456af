package serve

import (
	"fmt"
	"log/slog"
	"net"
	"time"
)

// notify sends the broker's state to systemd if NOTIFY_SOCKET is set, as it is in a unit with Type=notify. A
// failure is only logged.
func (a *app) notify(logger *slog.Logger, state string) {
	address := a.Streams.Getenv("NOTIFY_SOCKET")
	if address == "" {
		return
	}
	if err := sendNotification(address, state); err != nil {
		logger.Warn("systemd does not learn how this broker is doing, and may stop it: check NOTIFY_SOCKET",
			"address", address, "state", state, "error", err)
	}
}

// sendNotification sends `state` as a datagram to a Unix socket. Package net treats an address that starts with @
// as an abstract socket.
func sendNotification(address, state string) error {
	c, err := net.Dial("unixgram", address)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Write([]byte(state))
	return err
}

const notifyReady = "READY=1"

// notifyStopping returns the systemd notification that the broker is stopping. It also extends the unit's stop
// timeout to `most`.
func notifyStopping(most time.Duration) string {
	return fmt.Sprintf("STOPPING=1\nEXTEND_TIMEOUT_USEC=%d", most.Microseconds())
}
