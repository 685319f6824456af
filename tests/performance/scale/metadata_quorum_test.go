//go:build rig

package scale_test

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/polling"
)

// paperQuorum is a quorum of real voters on the real disk, which pass their messages in memory.
type paperQuorum struct {
	t       testing.TB
	voters  []quorum.Voter
	dirs    []string
	members [3]atomic.Pointer[quorum.Quorum]
	leader  *quorum.Quorum
}

func newPaperQuorum(t testing.TB, voters int) *paperQuorum {
	w := &paperQuorum{t: t}
	for n := range voters {
		w.voters = append(w.voters, quorum.Voter{Node: kafka.BrokerID(1000 + n), Directory: kafka.DirectoryID{2, byte(n)}})
		w.dirs = append(w.dirs, t.TempDir())
	}
	for n := range voters {
		w.open(n)
		t.Cleanup(func() { w.close(n) })
	}
	w.await("a leader", func() bool {
		node := w.members[0].Load().Leader()
		if node != kafka.NoBroker {
			w.leader = w.members[node-1000].Load()
		}
		return w.leader != nil
	})
	return w
}

func (w *paperQuorum) open(n int) {
	settings := config.Default()
	settings.Role = kafka.RoleController // In the broker role, the node would apply its own open file limit to all brokers.
	q, err := quorum.Open(quorum.Options{Env: env.NewReal(), Dir: w.dirs[n], Self: w.voters[n].Node, DirectoryID: w.voters[n].Directory,
		ClusterID: kafka.ClusterID{1}, Voters: w.voters, Transport: paperTransport{w, n}, Config: settings,
		Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		w.t.Fatal(err)
	}
	w.members[n].Store(q)
	q.Start()
}

func (w *paperQuorum) close(n int) {
	if q := w.members[n].Swap(nil); q != nil {
		if err := q.Close(); err != nil {
			w.t.Error(err)
		}
	}
}

func (w *paperQuorum) await(what string, is func() bool) {
	polling.Within(5*time.Minute).Every(10*time.Millisecond).Until(w.t, what, is)
}

func (w *paperQuorum) image() *meta.Image { return w.leader.Image() }

// submit executes a command on the original leader. It fails once that leader is deposed, because commands are not
// forwarded.
func (w *paperQuorum) submit(command controller.Command) (controller.Reply, time.Duration, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	began := time.Now()
	reply, err := w.leader.Submit(ctx, command)
	return reply, time.Since(began), err
}

// longestStall returns the longest time that a call waited for the leader's event loop while f ran.
func (w *paperQuorum) longestStall(f func()) (longest time.Duration) {
	ctx, cancel := context.WithCancel(context.Background())
	var probe sync.WaitGroup
	probe.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(2 * time.Millisecond) {
			began := time.Now()
			// This call changes nothing, but passes through the event loop.
			_ = w.leader.LeaderAlive(context.Background(), kafka.NoBroker)
			longest = max(longest, time.Since(began))
		}
	})
	defer cancel()
	f()
	cancel()
	probe.Wait()
	return longest
}

type paperTransport struct {
	w    *paperQuorum
	from int
}

func (x paperTransport) Send(messages []quorum.Message) {
	for _, m := range messages {
		to := x.w.members[m.To-1000].Load()
		if m.Snapshot {
			go x.sendSnapshot(to, m)
		} else if to != nil {
			_ = to.Receive(m.Bytes) // Decoding cannot fail, because a quorum encoded the message.
		}
	}
}

func (x paperTransport) sendSnapshot(to *quorum.Quorum, m quorum.Message) {
	arrived := to != nil
	for piece := range m.Pieces() {
		arrived = arrived && to.Receive(piece) == nil
	}
	if from := x.w.members[x.from].Load(); from != nil {
		from.ReportSnapshot(m, arrived)
	}
}
