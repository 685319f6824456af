package serve

import (
	"log/slog"
	"os"
	"syscall"
	"testing"
)

// SIGHUP does not end the process, and each signal triggers a reload.
func TestHangups(t *testing.T) {
	reloads, stop := hangups(slog.New(slog.DiscardHandler), false)
	defer stop()
	for range 2 {
		if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
		<-reloads
	}
}
