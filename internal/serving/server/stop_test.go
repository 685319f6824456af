package server_test

import (
	"context"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/api"
	"holdfast/internal/serving/server"
)

type patient struct {
	request  api.Request
	deadline time.Time
	mu       sync.Mutex
}

func (h *patient) Finish(expired bool) (*api.Reply, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !expired {
		return nil, false
	}
	return api.NewReply(&h.request), true
}
func (h *patient) Deadline() time.Time { return h.deadline }
func (h *patient) Abandon()            {}
func (h *patient) Holds() bool         { return true }
func (h *patient) Idle() bool          { return true }

// slowBegin is a processor that is taken away from the reader in Begin.
type slowBegin struct {
	n  atomic.Int64
	at int64
}

func (*slowBegin) Limits(*api.Conn, kafka.APIKey) (int, int) { return 64 << 10, 2 }
func (*slowBegin) Order(*api.Conn, kafka.APIKey) api.Order   { return api.Overlaps }
func (s *slowBegin) Begin(r *api.Request) (*api.Reply, api.Pending) {
	if s.n.Add(1) == s.at {
		<-time.After(10 * time.Millisecond)
	}
	return nil, &patient{request: *r, deadline: r.Received.Add(time.Minute)}
}

// What is parked while the server stops is answered at once.
func TestServer_StopAnswersWhatIsBeingParked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := vnet.NewMem(&clock.Wall{}, 1)
		s := server.New(server.Options{Handler: &slowBegin{at: 2}, Clock: &clock.Wall{}, Limits: server.DefaultLimits(), Log: slog.New(slog.DiscardHandler)})
		l, err := n.Listen("broker:9092")
		if err != nil {
			t.Fatal(err)
		}
		s.Serve(server.Listener{Name: "PLAINTEXT", Listener: l})
		c, err := n.Dial("broker:9092", time.Second)
		if err != nil {
			t.Fatal(err)
		}
		go io.Copy(io.Discard, c)
		c.Write(request(1, 1, 0))
		synctest.Wait()
		c.Write(request(1, 2, 0))
		synctest.Wait() // the reader stands in Begin
		began := time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		s.Stop(ctx)
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("the server took %v to stop", took)
		}
		c.Close()
	})
}
