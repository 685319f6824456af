package ops

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/clock"
)

func TestConsoleConn_TimeoutsOfAHungBrokerDoNotAddUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, err := ConsoleConn(func(context.Context, string) (net.Conn, error) {
			time.Sleep(time.Second)
			return nil, &net.OpError{Op: "dial", Err: fmt.Errorf("authenticate: %w", os.ErrDeadlineExceeded)}
		}, "127.0.0.1:1", "test", clock.Real{})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Client.Close()
		for range 2 { // The second round shows that the broker is dialed again.
			began := time.Now()
			for range 5 {
				_, err := conn.Client.SeedBrokers()[0].Request(t.Context(), kmsg.NewPtrListGroupsRequest())
				if cause, is := errors.AsType[net.Error](err); !is || !cause.Timeout() {
					t.Errorf("not a timeout: %v", err)
				}
			}
			if took := time.Since(began); took != time.Second {
				t.Errorf("five requests took %v, want the time of one dial", took)
			}
			time.Sleep(TimeoutOverhead)
		}
	})
}
