package push

import (
	"encoding/binary"
	"fmt"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// The leader sends pieces, and the follower reports. Numbers are big-endian.
//
//	piece:   topic id 16, partition 4, leader epoch 4, first offset 8, high watermark 8, length 4, so many bytes of batches
//	report:  topic id 16, partition 4, leader epoch 4, broker epoch 8, durable end 8
//
// A report with the durable end -1 refuses a piece. Frames of another form need another version of BeginPushes.
const (
	pieceHead  = 44
	atHigh     = 32
	atLength   = 40
	reportSize = 40
	// recordsMax bounds the batches of one piece, in bytes: as many as a write of the journal takes of one log.
	recordsMax = 256 << 10
)

// piece is a partition.Piece with its address.
type piece struct {
	id kafka.TopicIDPartition
	partition.Piece
}

// report is what a follower has on stable storage.
type report struct {
	id      kafka.TopicIDPartition
	epoch   kafka.LeaderEpoch
	broker  kafka.BrokerEpoch
	durable kafka.Offset // NoOffset: a piece was refused
}

func appendPlace(dst []byte, id kafka.TopicIDPartition, epoch kafka.LeaderEpoch) []byte {
	dst = bin.AppendUUID(dst, id.TopicID)
	dst = bin.AppendInt32(dst, int32(id.Partition))
	return bin.AppendInt32(dst, int32(epoch))
}

func readPlace(r *bin.Reader) (kafka.TopicIDPartition, kafka.LeaderEpoch) {
	return kafka.TopicIDPartition{TopicID: r.UUID(), Partition: kafka.PartitionIndex(r.Int32())}, kafka.LeaderEpoch(r.Int32())
}

func (p piece) append(dst []byte) []byte {
	dst = appendPlace(dst, p.id, p.Epoch)
	dst = bin.AppendInt64(dst, int64(p.From))
	dst = bin.AppendInt64(dst, int64(p.HighWatermark))
	dst = bin.AppendInt32(dst, int32(len(p.Records)))
	return append(dst, p.Records...)
}

// extend adds the batches of next to the last piece of dst, which begins at at and ends where next begins.
func extend(dst []byte, at int, next partition.Piece) []byte {
	dst = append(dst, next.Records...)
	binary.BigEndian.PutUint64(dst[at+atHigh:], uint64(next.HighWatermark))
	binary.BigEndian.PutUint32(dst[at+atLength:], uint32(len(dst)-at-pieceHead))
	return dst
}

// readPiece reads the piece that b begins with; its records are a part of b. size is 0 while it is not whole.
func readPiece(b []byte) (p piece, size int, err error) {
	if len(b) < pieceHead {
		return piece{}, 0, nil
	}
	r := bin.NewReader(b)
	p.id, p.Epoch = readPlace(&r)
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
	dst = appendPlace(dst, r.id, r.epoch)
	dst = bin.AppendInt64(dst, int64(r.broker))
	return bin.AppendInt64(dst, int64(r.durable))
}

// readReport reads the report that b begins with, and has whole.
func readReport(b []byte) (x report) {
	r := bin.NewReader(b)
	x.id, x.epoch = readPlace(&r)
	x.broker, x.durable = kafka.BrokerEpoch(r.Int64()), kafka.Offset(r.Int64())
	return x
}
