package peer_test

import (
	"bytes"
	"testing"
	"testing/synctest"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/wire"
)

// A member pulls a large metadata snapshot in pieces. An older version, which does not request pieces, gets the
// whole snapshot.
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
		var whole wire.PullMetadataResponse
		err := a.peers.For(2, peer.Pull).Do(t.Context(), wire.KeyPullMetadata, 0, &wire.PullMetadataRequest{}, &whole)
		if err != nil || !bytes.Equal(got, b.snapshot) || !bytes.Equal(whole.Snapshot, b.snapshot) {
			t.Errorf("%d bytes in pieces, and %d whole, of %d: %v", len(got), len(whole.Snapshot), len(b.snapshot), err)
		}
	})
}
