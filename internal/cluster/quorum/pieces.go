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

// A large snapshot travels in pieces, because it may not fit one frame. A leader sends each as a message:
//
//	+------+---------+------+-----+--------+--------------------------+------+
//	| 0xfe | version | size | at  | length | the library's message,   | data |
//	| u8   | u8      | u32  | u32 | u32    | without the snapshot     |      |
//	+------+---------+------+-----+--------+--------------------------+------+
//
// No message of the library begins with that mark. An observer asks for one piece after the other.
const (
	pieceMark    = 0xfe
	pieceVersion = 1
	pieceHead    = 2 + 3*4
	pieceBytes   = PullBytesMax
	// assemblyTicks is how long a snapshot of which no further piece comes takes memory.
	assemblyTicks = 600
)

// Pieces are what carries the message. They must reach Receive in their order; after a gap, the leader sends all of them again.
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

// piece is a part of a leader's snapshot.
type piece struct {
	message  *pb.Message
	head     []byte // the encoding of message, which names sender, term and index
	size, at int
	data     []byte
}

// decodePiece keeps nothing of b.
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

// assembly is the snapshot that is arriving. The zero value has none.
type assembly struct {
	head   []byte
	size   int
	parts  [][]byte
	have   int
	grewAt uint64 // tick
}

// add returns the leader's message when its last piece has come, and nil before. A piece that is not the next one is dropped.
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

// expire gives up a snapshot whose sender has.
func (a *assembly) expire(tick uint64) {
	if tick > a.grewAt+assemblyTicks {
		*a = assembly{}
	}
}

// Piece is the answer for an observer that has the bytes of the snapshot below at. It shares them with p.
func (p Pulled) Piece(at int) Pulled {
	if size := len(p.Snapshot); size > pieceBytes {
		at = min(max(at, 0), size)
		p.SnapshotSize, p.SnapshotSum = size, binary.BigEndian.Uint32(p.Snapshot[size-4:])
		p.Snapshot = p.Snapshot[at:min(at+pieceBytes, size)]
	}
	return p
}

// pullWhole pulls from a node, with all pieces of a snapshot. The patience is for each request, so a snapshot of any size gets through.
func (q *Quorum) pullWhole(ctx context.Context, node kafka.BrokerID, from kafka.Offset, patience time.Duration) (Pulled, error) {
	ask := func(at int) (Pulled, error) {
		ctx, cancel := clock.Within(ctx, q.o.Env.Clock, patience)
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
