package seal_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"testing"

	"holdfast/internal/platform/vnet"
	"holdfast/internal/security/auth/seal"
)

func TestTryWrite_ContinuesInTheMiddleOfARecord(t *testing.T) {
	for _, size := range []int{1000, 40_000, 300_000} {
		inBubble(t, func(t *testing.T, _ *vnet.Mem, near, far *seal.Conn) {
			var want []byte
			var rest seal.Unsent
			for i := byte(0); rest.IsEmpty(); i++ { // Nobody reads.
				p := bytes.Repeat([]byte{i}, size)
				want = append(want, p...)
				rest = seal.TryWrite(near, p)
			}
			if size < 64<<10 && len(want) < 200_000 {
				t.Errorf("writes of %d bytes stopped after %d, want them to fill the window", size, len(want))
			}
			done := make(chan error)
			go func() {
				done <- errors.Join(rest.Write(), seal.WriteAll(near, net.Buffers{[]byte("end")}), near.Close())
			}()
			got, err := io.ReadAll(far)
			if err := errors.Join(err, <-done); err != nil || string(got) != string(want)+"end" {
				t.Errorf("writes of %d bytes: %d arrived with error %v, want the %d that were written", size, len(got), err, len(want)+3)
			}
		})
	}
}

func TestTryWrite_LeavesTheErrorToWrite(t *testing.T) {
	inBubble(t, func(t *testing.T, _ *vnet.Mem, near, _ *seal.Conn) {
		err := errors.Join(near.Close(), seal.TryWrite(near, []byte("late")).Write())
		if !errors.Is(err, net.ErrClosed) {
			t.Errorf("the write after a close returned %v, want %v", err, net.ErrClosed)
		}
	})
}
