package serve

import (
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"holdfast/internal/platform/clock"
)

// hangups turns each SIGHUP into a request to reload certificates and keytabs, until `stop` is called. Certificate renewal
// hooks send SIGHUP, and systemd would not restart a broker that this signal had ended. If endsWithTerminal is set,
// as for `holdfast dev` in a terminal, SIGHUP still ends the process.
func hangups(logger *slog.Logger, endsWithTerminal bool) (reloads <-chan struct{}, stop func()) {
	if endsWithTerminal {
		return nil, func() {}
	}
	signals, wishes := make(chan os.Signal, 1), make(chan struct{}, 1)
	signal.Notify(signals, syscall.SIGHUP)
	go func() {
		for range signals {
			logger.Info("SIGHUP: looking for new certificates and keytabs; other settings need a restart")
			clock.Signal(wishes)
		}
	}()
	return wishes, func() {
		signal.Stop(signals)
		close(signals)
	}
}
