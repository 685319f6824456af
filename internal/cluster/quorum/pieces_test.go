package quorum

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
)

func randomBytes(index uint64, size int) []byte {
	b := make([]byte, size)
	env.NewSeededRand(index).Read(b)
	return b
}

func piecesAt(t testing.TB, index uint64, size int) [][]byte {
	snap := &pb.Snapshot{Data: randomBytes(index, size), Metadata: &pb.SnapshotMetadata{Index: &index}}
	members := membership{members: []member{{raftID: 5, node: 2}}}
	out, err := members.outgoing([]*pb.Message{{Type: pb.MsgSnap.Enum(), To: new(uint64(5)), Snapshot: snap}})
	if err != nil {
		t.Fatal(err)
	}
	return slices.Collect(out[0].Pieces())
}

// samplePieces returns a snapshot in three pieces, the last only a few bytes long.
func samplePieces(t testing.TB, index uint64) [][]byte {
	return piecesAt(t, index, 2*pieceBytes+9)
}

func TestPieces_MakeOneSnapshotOrNone(t *testing.T) {
	x, y := samplePieces(t, 7), samplePieces(t, 8)
	for name, c := range map[string]struct {
		pieces [][]byte
		whole  bool
	}{
		"in order":      {x, true},
		"repeated":      {[][]byte{x[0], x[1], x[1], x[2], x[2]}, true},
		"begun again":   {[][]byte{y[0], y[1], x[0], x[1], y[2], x[2]}, true},
		"a gap":         {[][]byte{x[0], x[2], x[1]}, false},
		"no beginning":  {x[1:], false},
		"two snapshots": {[][]byte{x[0], y[1], x[2]}, false},
	} {
		var a assembly
		var got, want [][]byte
		for _, b := range c.pieces {
			p, err := decodePiece(b)
			must(t, err)
			if m := a.add(p, 0); m != nil {
				got = append(got, m.GetSnapshot().GetData())
			}
		}
		if c.whole {
			want = append(want, randomBytes(7, 2*pieceBytes+9))
		}
		if !slices.EqualFunc(got, want, bytes.Equal) {
			t.Errorf("%s: %d snapshots, or another one", name, len(got))
		}
	}
}

// withBallast wraps controller.Decide to pad each CreateTopics with more than two snapshot pieces' worth of
// metadata.
func withBallast(i *meta.Image, in controller.Inputs, c controller.Command) ([]meta.Record, controller.Reply, error) {
	records, reply, err := controller.Decide(i, in, c)
	if _, is := c.(controller.CreateTopics); is {
		for n := range 9 {
			value := strings.Repeat(fmt.Sprint(n), pieceBytes/4)
			records = append(records, &meta.Config{Resource: meta.BrokerResource(99), Key: fmt.Sprint(n), Value: &value})
		}
	}
	return records, reply, err
}

// A snapshot in several pieces reaches a voter, and also an observer on a network so slow that the whole snapshot
// would exceed the longest pull timeout.
func TestPieces_ReachVotersAndObservers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTeam(t, 1)
		for id := range kafka.BrokerID(3) {
			w.open(id+1, func(o *Options) { o.Voters, o.decide = w.voters(1, 2, 3), withBallast })
		}
		leader := w.leader(time.Minute)
		leader.must(register(1))
		w.agree(1, 2, 3)
		away := leader.id%3 + 1
		w.kill(away)
		leader.outrun(create("ballast", 1))
		if p, err := leader.Quorum.Pull(t.Context(), 0, 1); err != nil || len(p.Snapshot) <= 2*pieceBytes {
			t.Fatalf("a snapshot of %d bytes: %v", len(p.Snapshot), err)
		}
		w.open(away, func(o *Options) { o.Puller = nil })
		w.agree(1, 2, 3)
		slow := pullerFunc(func(ctx context.Context, at int) (Pulled, error) {
			select {
			case <-time.After(pullTimeoutMax / 2):
			case <-ctx.Done():
				return Pulled{}, ctx.Err()
			}
			p, err := leader.Quorum.Pull(ctx, 0, PullBytesMax)
			return p.Piece(at), err
		})
		w.open(4, func(o *Options) { o.Join, o.Sources, o.Puller = true, []kafka.BrokerID{1}, slow })
		leader.clock.Sleep(2 * pullTimeoutMax)
		if got, want := w.seats[4].Image().TopicCount(), leader.Image().TopicCount(); got != want {
			t.Errorf("the observer has %d of %d topics", got, want)
		}
	})
}

type pullerFunc func(ctx context.Context, at int) (Pulled, error)

func (f pullerFunc) Pull(ctx context.Context, _ kafka.BrokerID, _ kafka.Offset, at int) (Pulled, error) {
	return f(ctx, at)
}

func TestPieces_OfTwoSnapshotsAreNotJoined(t *testing.T) {
	q := &Quorum{o: &Options{Env: env.NewTest(1).Env, Puller: pullerFunc(func(_ context.Context, at int) (Pulled, error) {
		return Pulled{Snapshot: randomBytes(uint64(at), pieceBytes+9)}.Piece(at), nil
	})}}
	if _, err := q.pullWhole(t.Context(), 1, 0, time.Hour); !errors.Is(err, errPulled) {
		t.Errorf("the snapshot has changed after its first piece: %v", err)
	}
}
