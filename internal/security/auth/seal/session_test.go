package seal_test

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/vnet"
	"holdfast/internal/security/auth"
	"holdfast/internal/security/auth/seal"
)

type countedWrites struct {
	net.Conn
	count int
}

func (c *countedWrites) Write(p []byte) (int, error) {
	c.count++
	return len(p), nil
}

func TestConn_GathersRecordsIntoOneWrite(t *testing.T) {
	inBubble(t, func(t *testing.T, _ *vnet.Mem, near, _ *seal.Conn) {
		for _, list := range []net.Buffers{{{1}, {2}, {}}, {make([]byte, 17<<10)}, {make([]byte, seal.BatchBytes)}} {
			below := &countedWrites{Conn: near.Conn}
			near.Conn = below
			if err := seal.WriteAll(near, list); err != nil || below.count != 1 {
				t.Errorf("%d buffers, the first of %d bytes, take %d writes: %v", len(list), len(list[0]), below.count, err)
			}
		}
	})
}

// A push stream uses read deadlines as its timer.
func TestConn_ContinuesAfterADeadlineInsideARecord(t *testing.T) {
	inBubble(t, func(t *testing.T, m *vnet.Mem, near, far *seal.Conn) {
		var rest []byte
		m.SetLink("a", "b", vnet.Link{Relay: func(sent []byte) []byte { rest = append(rest, sent[9:]...); return sent[:9] }})
		_, errWrite := near.Write([]byte("whole"))
		errSet := far.SetReadDeadline(time.Now().Add(time.Second))
		got := make([]byte, 5)
		if _, err := far.Read(got); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatal(err, errWrite, errSet)
		}
		m.SetLink("a", "b", vnet.Link{})
		_, errWrite = near.Conn.Write(rest)
		errSet = far.SetReadDeadline(time.Time{})
		if _, err := io.ReadFull(far, got); string(got) != "whole" {
			t.Fatal(got, err, errWrite, errSet)
		}
	})
}

// crypto/tls sends an alert for a bad record, under the mutex of its writer.
func TestConn_ABlockedWriterDoesNotBlockTheReader(t *testing.T) {
	inBubble(t, func(t *testing.T, _ *vnet.Mem, near, far *seal.Conn) {
		go func() {
			for seal.WriteAll(near, net.Buffers{make([]byte, 1<<20)}) == nil {
			}
		}()
		synctest.Wait()
		_, errWrite := far.Conn.Write([]byte("\x17\x03\x03\x00\x06forged"))
		if _, err := near.Read(make([]byte, 1)); !errors.Is(err, auth.ErrAltered) {
			t.Error(err, errWrite)
		}
	})
}

// Whatever arrives in place of a record, nothing is read, and the reader does not hang.
func FuzzRead(f *testing.F) {
	for _, seed := range []string{"", "\x17\x03\x03\x00\x00", "\x17\x03\x03\xff\xff", "\x14\x03\x03\x00\x01\x01",
		"\x15\x03\x03\x00\x02ab"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, sent []byte) {
		inBubble(t, func(t *testing.T, _ *vnet.Mem, near, far *seal.Conn) {
			go func() {
				_, _ = far.Conn.Write(sent) // The reader may leave first.
				_ = far.Close()
			}()
			if got, _ := io.ReadAll(near); len(got) > 0 {
				t.Errorf("read %q", got)
			}
		})
	})
}
