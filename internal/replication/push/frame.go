package push

import (
	"encoding/binary"
	"fmt"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// The leader sends piece frames, and the follower sends report frames. The layouts below give sizes in bytes.
// Numbers are big-endian.
//
//	piece:  topic id 16, partition 4, leader epoch 4, first offset 8, high watermark 8, length 4, `length` bytes of batches
//	report: topic id 16, partition 4, leader epoch 4, broker epoch 8, durable end 8
//
// A report with a durable end offset of -1 rejects a piece. Changing these layouts requires a new version of the
// BeginPushes request.
const (
	pieceHead  = 44
	atHigh     = 32
	atLength   = 40
	reportSize = 40
	recordsMax = partition.PushedMax
)

// piece is a frame from the leader: a partition.Piece and the partition to which it belongs.
type piece struct {
	id kafka.TopicIDPartition
	partition.Piece
}

// report is a frame from the follower that gives the offset up to which a partition is on stable storage.
type report struct {
	id      kafka.TopicIDPartition
	epoch   kafka.LeaderEpoch
	broker  kafka.BrokerEpoch
	durable kafka.Offset // durable is NoOffset if the follower rejected a piece.
}

func appendPartitionEpoch(dst []byte, id kafka.TopicIDPartition, epoch kafka.LeaderEpoch) []byte {
	dst = bin.AppendUUID(dst, id.TopicID)
	dst = bin.AppendInt32(dst, int32(id.Partition))
	return bin.AppendInt32(dst, int32(epoch))
}

func readPartitionEpoch(r *bin.Reader) (kafka.TopicIDPartition, kafka.LeaderEpoch) {
	return kafka.TopicIDPartition{TopicID: r.UUID(), Partition: kafka.PartitionIndex(r.Int32())}, kafka.LeaderEpoch(r.Int32())
}

func (p piece) append(dst []byte) []byte {
	dst = appendPartitionEpoch(dst, p.id, p.Epoch)
	dst = bin.AppendInt64(dst, int64(p.From))
	dst = bin.AppendInt64(dst, int64(p.HighWatermark))
	dst = bin.AppendInt32(dst, int32(len(p.Records)))
	return append(dst, p.Records...)
}

// extend appends the batches of `next` to the last frame in dst, and updates that frame's length and high
// watermark. The frame starts at byte `at`, and its records must end at next.From.
func extend(dst []byte, at int, next partition.Piece) []byte {
	dst = append(dst, next.Records...)
	binary.BigEndian.PutUint64(dst[at+atHigh:], uint64(next.HighWatermark))
	binary.BigEndian.PutUint32(dst[at+atLength:], uint32(len(dst)-at-pieceHead))
	return dst
}

// readPiece decodes the piece frame at the start of b. The returned records share memory with b. `size` is 0 if the
// frame is incomplete.
func readPiece(b []byte) (p piece, size int, err error) {
	if len(b) < pieceHead {
		return piece{}, 0, nil
	}
	r := bin.NewReader(b)
	p.id, p.Epoch = readPartitionEpoch(&r)
	p.From, p.HighWatermark = kafka.Offset(r.Int64()), kafka.Offset(r.Int64())
	length := r.Uint32()
	if length > recordsMax {
		return piece{}, 0, fmt.Errorf("a piece of %d bytes, at most %d", length, recordsMax)
	}
	if size = pieceHead + int(length); len(b) < size {
		return piece{}, 0, nil
	}
	p.Records = b[pieceHead:size]
	return p, size, nil
}

func (r report) append(dst []byte) []byte {
	dst = appendPartitionEpoch(dst, r.id, r.epoch)
	dst = bin.AppendInt64(dst, int64(r.broker))
	return bin.AppendInt64(dst, int64(r.durable))
}

// readReport decodes the report frame at the start of b, which must hold at least reportSize bytes.
func readReport(b []byte) (x report) {
	r := bin.NewReader(b)
	x.id, x.epoch = readPartitionEpoch(&r)
	x.broker, x.durable = kafka.BrokerEpoch(r.Int64()), kafka.Offset(r.Int64())
	return x
}
