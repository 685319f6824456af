package peer_test

import (
	"bytes"
	"testing"
	"testing/synctest"

	"holdfast/internal/cluster/quorum"
	"holdfast/internal/platform/env"
)

// A member pulls a large metadata snapshot in pieces.
func TestMembers_PullASnapshotInPieces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := env.NewTest(1)
		a, b := start(t, network, 1, x, secretOf(1)), start(t, network, 2, x, secretOf(1))
		a.peers.Name([]string{"b2:9092"})
		b.snapshot = make([]byte, 2*quorum.PullBytesMax+5)
		network.Rand.Read(b.snapshot)
		var got []byte
		for range 3 {
			p, err := a.peers.Members(nil).Pull(t.Context(), 2, 0, len(got))
			if want := (quorum.Pulled{Snapshot: b.snapshot}).Piece(0); err != nil || p.SnapshotSize != len(b.snapshot) ||
				p.SnapshotSum != want.SnapshotSum || len(p.Snapshot) > quorum.PullBytesMax {
				t.Fatalf("%d of %d bytes with the sum %x: %v", len(p.Snapshot), p.SnapshotSize, p.SnapshotSum, err)
			}
			got = append(got, p.Snapshot...)
		}
		if !bytes.Equal(got, b.snapshot) {
			t.Errorf("the pieces, of %d bytes, are not the snapshot of %d", len(got), len(b.snapshot))
		}
	})
}
