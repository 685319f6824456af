package brokers_test

import (
	"errors"
	"net/http"
	"syscall"
	"testing"
	"time"
)

// TestMetricsPort_InUse: a start waits some seconds for a port that the process before it may
// still have, and says no when it does not become free.
func TestMetricsPort_InUse(t *testing.T) {
	for _, x := range []struct {
		name  string
		freed time.Duration // 0: never
	}{{"for a moment", 3 * time.Second}, {"for ever", 0}} {
		t.Run(x.name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				r := newRig(t, 1, "admin.listen", adminAddress)
				old, err := r.world.Network.Host("broker").Listen(adminAddress)
				if err != nil {
					t.Fatal(err)
				}
				defer old.Close()
				if x.freed > 0 {
					time.AfterFunc(x.freed, func() { _ = old.Close() })
				}
				began := time.Now()
				err = r.start()
				defer func() { _ = r.stop() }()
				took := time.Since(began)
				if x.freed == 0 {
					if !errors.Is(err, syscall.EADDRINUSE) || took < 5*time.Second || took > 20*time.Second {
						t.Fatalf("%v after %v", err, took)
					}
					return
				}
				if err != nil || took < x.freed || took > x.freed+time.Second {
					t.Fatalf("%v after %v, and the port was free after %v", err, took, x.freed)
				}
				if code, _ := r.getFrom("client", "/readyz"); code != http.StatusOK {
					t.Errorf("/readyz: %d", code)
				}
			})
		})
	}
}
