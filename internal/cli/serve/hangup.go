package serve

import (
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"holdfast/internal/platform/clock"
)

// hangups turns SIGHUP into wishes to read certificates again, until stop. Hooks send it after a
// renewal, and systemd would not restart a broker that it has ended. Only dev in a terminal ends
// with that terminal.
func hangups(logger *slog.Logger, endsWithTerminal bool) (reloads <-chan struct{}, stop func()) {
	if endsWithTerminal {
		return nil, func() {}
	}
	signals, wishes := make(chan os.Signal, 1), make(chan struct{}, 1)
	signal.Notify(signals, syscall.SIGHUP)
	go func() {
		for range signals {
			logger.Info("SIGHUP: looking for new certificates; other settings need a restart")
			clock.Signal(wishes)
		}
	}()
	return wishes, func() {
		signal.Stop(signals)
		close(signals)
	}
}
