package seal_test

import (
	"bytes"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/vnet"
	"holdfast/internal/security/auth/seal"
)

// The sender stays silent after its last record, as a broker does after a response. Some reads end exactly with a record.
func TestConn_ReadDoesNotWaitWhileRecordsHaveArrived(t *testing.T) {
	inBubble(t, func(t *testing.T, _ *vnet.Mem, near, far *seal.Conn) {
		for _, size := range []int{2, 100, 16 << 10, 32 << 10, seal.BatchBytes} {
			for _, step := range []int{size / 2, size - 1, size, size + 1, 2 * size} {
				sent := bytes.Repeat([]byte("abc"), size)
				go func() {
					if err := seal.WriteAll(near, [][]byte{sent[:size], sent[size : 2*size], sent[2*size:]}); err != nil {
						t.Error(err)
					}
				}()
				synctest.Wait()
				got, err := make([]byte, len(sent)), far.SetReadDeadline(time.Now().Add(time.Second))
				for at := 0; err == nil && at < len(got); at += step {
					_, err = io.ReadFull(far, got[at:min(at+step, len(got))])
				}
				if synctest.Wait(); err != nil || !bytes.Equal(got, sent) {
					t.Fatalf("writes of %d bytes, reads of %d: %v", size, step, err)
				}
			}
		}
	})
}
