package vnet

import (
	"errors"
	"io"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
)

// With a packet size limit, small writes pass and a large write stalls its connection. All data must arrive once
// the limit is lifted.
func TestMem_LosesLargePackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		m := NewMem(clock.Real{}, 1)
		l, err := m.Host("b").Listen(":1")
		check(err)
		m.LimitPackets("a", "b", 100)
		near, err := m.Host("a").Dial("b:1", time.Second)
		check(err)
		far, err := l.Accept()
		check(err)
		pass := func(written, read int) error {
			_, err := near.Write(make([]byte, written))
			check(err)
			check(far.SetReadDeadline(time.Now().Add(time.Minute)))
			_, err = io.ReadFull(far, make([]byte, read))
			return err
		}
		check(pass(100, 100))
		for _, size := range []int{101, 1} {
			if err := pass(size, 1); !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Fatalf("after a write of %d bytes, the read ends with %v", size, err)
			}
		}
		m.LimitPackets("a", "b", 0)
		check(pass(1, 103))
	})
}
