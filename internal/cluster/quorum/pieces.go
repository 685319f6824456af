package quorum

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// A large snapshot is sent in pieces, because it may not fit in one frame. The leader sends each piece as a message
// of this form:
//
//	+------+---------+------+-----+--------+--------------------------+------+
//	| 0xfe | version | size | at  | length | the library's message,   | data |
//	| u8   | u8      | u32  | u32 | u32    | without the snapshot     |      |
//	+------+---------+------+-----+--------+--------------------------+------+
//
// No message of the Raft library begins with 0xfe. An observer requests the pieces one at a time.
const (
	pieceMark    = 0xfe
	pieceVersion = 1
	pieceHead    = 2 + 3*4
	pieceBytes   = PullBytesMax
	// assemblyTicks is how long a partly received snapshot is kept in memory after its last piece arrived.
	assemblyTicks = 600
)

// Pieces iterates over the frames that carry the message; only a large snapshot has several. The frames must reach
// Receive in order. If one is lost, the leader sends all of them again.
func (m Message) Pieces() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		if m.data == nil {
			yield(m.Bytes)
			return
		}
		at := 0
		for data := range slices.Chunk(m.data, pieceBytes) {
			b := append(make([]byte, 0, pieceHead+len(m.Bytes)+len(data)), pieceMark, pieceVersion)
			for _, n := range [...]int{len(m.data), at, len(m.Bytes)} {
				b = binary.BigEndian.AppendUint32(b, uint32(n))
			}
			if !yield(append(append(b, m.Bytes...), data...)) {
				return
			}
			at += len(data)
		}
	}
}

// piece is one decoded part of a snapshot that the leader is sending.
type piece struct {
	message  *pb.Message
	head     []byte // head is the encoded form of `message`, which identifies the sender, term and index.
	size, at int
	data     []byte
}

// decodePiece decodes one snapshot piece. The result does not share memory with b.
func decodePiece(b []byte) (*piece, error) {
	if len(b) < pieceHead || b[1] != pieceVersion {
		return nil, fmt.Errorf("piece of a snapshot of %d bytes: %w", len(b), errValue)
	}
	number := func(at int) int64 { return int64(binary.BigEndian.Uint32(b[at:])) }
	size, at, length, rest := number(2), number(6), number(10), b[pieceHead:]
	if data := int64(len(rest)) - length; data <= 0 || size > snapshotBytesMax || at+data > size {
		return nil, fmt.Errorf("%d bytes at %d of a snapshot of %d: %w", data, at, size, errSize)
	}
	m, err := decodeMessage(rest[:length])
	if err != nil {
		return nil, err
	}
	if m.GetType() != pb.MsgSnap || m.GetSnapshot() == nil {
		return nil, fmt.Errorf("raft message of type %s in pieces: %w", m.GetType(), errValue)
	}
	rest = slices.Clone(rest)
	return &piece{message: m, head: rest[:length], size: int(size), at: int(at), data: rest[length:]}, nil
}

// assembly collects the pieces of an incoming snapshot. The zero value means that no snapshot is arriving.
type assembly struct {
	head   []byte
	size   int
	parts  [][]byte
	have   int
	grewAt uint64 // grewAt is the tick at which the last piece arrived.
}

// add appends a snapshot piece. It returns the leader's complete message after the last piece, and nil before that.
// An out-of-order piece is dropped.
func (a *assembly) add(p *piece, tick uint64) *pb.Message {
	if p.at == 0 {
		*a = assembly{head: p.head, size: p.size}
	}
	if p.at != a.have || p.size != a.size || !bytes.Equal(p.head, a.head) {
		return nil
	}
	a.parts, a.have, a.grewAt = append(a.parts, p.data), a.have+len(p.data), tick
	if a.have < a.size {
		return nil
	}
	p.message.Snapshot.Data = slices.Concat(a.parts...)
	*a = assembly{}
	return p.message
}

// expire discards a partly received snapshot if no piece has arrived for assemblyTicks.
func (a *assembly) expire(tick uint64) {
	if tick > a.grewAt+assemblyTicks {
		*a = assembly{}
	}
}

// Piece returns the reply for an observer that already has the first `at` bytes of the snapshot. The result shares
// memory with p.
func (p Pulled) Piece(at int) Pulled {
	if size := len(p.Snapshot); size > pieceBytes {
		at = min(max(at, 0), size)
		p.SnapshotSize, p.SnapshotSum = size, binary.BigEndian.Uint32(p.Snapshot[size-4:])
		p.Snapshot = p.Snapshot[at:min(at+pieceBytes, size)]
	}
	return p
}

// pullWhole pulls metadata from a node and, if the reply is a snapshot, fetches all of its pieces. The timeout
// applies to each request, so a snapshot of any size can be transferred.
func (q *Quorum) pullWhole(ctx context.Context, node kafka.BrokerID, from kafka.Offset, timeout time.Duration) (Pulled, error) {
	ask := func(at int) (Pulled, error) {
		ctx, cancel := clock.Within(ctx, q.o.Env.Clock, timeout)
		defer cancel()
		return q.o.Puller.Pull(ctx, node, from, at)
	}
	p, err := ask(0)
	if err != nil || p.SnapshotSize == 0 {
		return p, err
	}
	if p.SnapshotSize < 0 || p.SnapshotSize > snapshotBytesMax {
		return Pulled{}, fmt.Errorf("a snapshot of %d bytes: %w", p.SnapshotSize, errPulled)
	}
	p.Snapshot = append(make([]byte, 0, p.SnapshotSize), p.Snapshot...)
	for len(p.Snapshot) < p.SnapshotSize {
		next, err := ask(len(p.Snapshot))
		if err != nil {
			return Pulled{}, err
		}
		if next.Start != p.Start || next.SnapshotSize != p.SnapshotSize || next.SnapshotSum != p.SnapshotSum || len(next.Snapshot) == 0 {
			return Pulled{}, fmt.Errorf("node %d has another snapshot by now: %w", node, errPulled)
		}
		p.Snapshot = append(p.Snapshot, next.Snapshot...)
	}
	return p, nil
}
