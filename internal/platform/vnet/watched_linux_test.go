package vnet_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/platform/vnet"
)

type pauses struct{ isPaused atomic.Bool }

func (p *pauses) Pause()  { p.isPaused.Store(true) }
func (p *pauses) Resume() { p.isPaused.Store(false) }

func TestWatched_PausesWhileTheReceiverTakesNothing(t *testing.T) {
	content := bytes.Repeat([]byte("0123456"), 200_000)
	name := filepath.Join(t.TempDir(), "f")
	must(t, os.WriteFile(name, content, 0o600))
	f, err := os.Open(name)
	must(t, err)
	defer f.Close()
	for name, send := range map[string]func(net.Conn) error{
		"Write":     func(c net.Conn) error { _, err := c.Write(content); return err },
		"WriteMore": func(c net.Conn) error { return vnet.WriteMore(c, content) },
		"SendFile":  func(c net.Conn) error { return vnet.SendFile(c, f, 0, int64(len(content)), nil) },
	} {
		near, far := tcpPair(t)
		must(t, near.(*net.TCPConn).SetWriteBuffer(64<<10))
		var watcher pauses
		result := make(chan error, 1)
		go func() { result <- errors.Join(send(&vnet.Watched{Conn: near, Watcher: &watcher}), near.Close()) }()
		for began := time.Now(); !watcher.isPaused.Load(); time.Sleep(time.Millisecond) {
			if time.Since(began) > 30*time.Second {
				t.Fatalf("%s has not paused the watcher", name)
			}
		}
		got, err := io.ReadAll(far)
		must(t, errors.Join(err, <-result))
		if !bytes.Equal(got, content) || watcher.isPaused.Load() {
			t.Errorf("%s: %d bytes, paused %v; want all %d bytes, not paused", name, len(got), watcher.isPaused.Load(), len(content))
		}
	}
}

func TestWatched_FailsAsItsConnectionDoes(t *testing.T) {
	near, far := tcpPair(t)
	w := &vnet.Watched{Conn: near, Watcher: &pauses{}}
	must(t, w.SetReadDeadline(time.Now()))
	if _, err := w.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("read after the deadline: %v, want a timeout", err)
	}
	must(t, w.SetReadDeadline(time.Time{}))
	vnet.ResetOnClose(far)
	must(t, far.Close())
	_, readErr := w.Read(make([]byte, 1))
	_, writeErr := w.Write([]byte("x"))
	for _, err := range []error{readErr, writeErr} {
		if _, is := errors.AsType[*net.OpError](err); !is {
			t.Errorf("after a reset: %v, want a *net.OpError", err)
		}
	}
}
