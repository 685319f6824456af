package server_test

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Every closed connection must be logged or counted, even if the handler gives no reason. The log lines are
// rate-limited.
func TestClosings_EachIsSaidOrCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, nil)
		defer w.stop()
		closeSome := func(n int) (lines int) {
			for range n {
				c := w.dial(t)
				sendAll(t, c, request(2, 0, 0))
				if _, err := io.Copy(io.Discard, c); err != nil || c.Close() != nil {
					t.Fatal(err)
				}
			}
			synctest.Wait()
			return strings.Count(w.said.String(), "closing connection: its request is refused")
		}
		if lines := closeSome(70); lines != 50 {
			t.Errorf("%d lines for 70 connections, want 50", lines)
		}
		<-time.After(62 * time.Second)
		if lines := closeSome(1); lines != 51 || !strings.Contains(w.said.String(), `connections=20 reason="its request is refused"`) {
			t.Errorf("a minute later the log has %d lines, and no count of the others: %s", lines, &w.said)
		}
	})
}
