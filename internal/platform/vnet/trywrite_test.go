package vnet_test

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"testing"
	"time"

	"holdfast/internal/platform/vnet"
)

func TestTryWrite_TakesWhatFitsAndNeverWaits(t *testing.T) {
	onBoth(t, func(t *testing.T, n vnet.Net) {
		if _, isReal := n.(vnet.TCP); isReal && runtime.GOOS == "windows" {
			t.Skip("Windows has no write that does not wait")
		}
		l, err := n.Listen("127.0.0.1:0")
		must(t, err)
		near, err := n.Dial(l.Addr().String(), time.Minute)
		must(t, err)
		far, err := l.Accept()
		must(t, err)
		must(t, l.Close())
		piece := make([]byte, 100_003)
		_, _ = rand.NewChaCha8([32]byte{}).Read(piece)
		var want []byte
		for taken := 1; taken > 0; { // Nobody reads.
			taken = vnet.TryWrite(near, piece)
			want = append(want, piece[:taken]...)
		}
		must(t, near.Close())
		if taken := vnet.TryWrite(near, piece); taken != 0 {
			t.Errorf("a closed connection took %d bytes, want 0", taken)
		}
		got, err := io.ReadAll(far)
		must(t, err)
		must(t, far.Close())
		if len(want) == 0 || !bytes.Equal(got, want) {
			t.Errorf("%d bytes arrived, want the %d that were taken, and more than 0", len(got), len(want))
		}
	})
}

func TestTryWrite_AWrapperTakesNothing(t *testing.T) {
	inBubble(t, func(t *testing.T, m *vnet.Mem) {
		near, _ := pair(t, m)
		if taken := vnet.TryWrite(struct{ net.Conn }{near}, []byte("x")); taken != 0 {
			t.Errorf("TryWrite = %d, want 0", taken)
		}
	})
}
