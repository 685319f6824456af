package labcluster

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// fetchWait is the consumer's fetch.max.wait.ms.
const fetchWait = 500 * time.Millisecond

// LogRecord identifies one record in a log by its offset and its number.
type LogRecord struct {
	Offset kafka.Offset `json:"offset"`
	Number int          `json:"number"` // Number is the record's position in the producer's send order, starting at 1.
}

// batchOf builds a batch with one record, whose value is `number`. If `large` is true, the record gets a key that
// fills a whole packet.
func batchOf(number int, large bool, from *record.Producer, at time.Time) ([]byte, error) {
	var key []byte
	if large {
		key = make([]byte, PacketBytesMax)
	}
	builder := record.NewBuilder(record.Options{Producer: from})
	builder.Append(kafka.Timestamp(at.UnixMilli()), key, []byte(strconv.Itoa(number)))
	return builder.Build(nil)
}

// recordsOf decodes the records of all complete batches. It ignores a partial batch at the end, which a full fetch
// response may contain.
func recordsOf(batches []byte) (records []LogRecord, err error) {
	for len(batches) >= record.HeaderSize {
		h, err := record.ParseHeader(batches)
		if err != nil {
			return nil, err
		}
		if h.Size() > len(batches) {
			break
		}
		batch := batches[:h.Size()]
		if err := record.Verify(batch); err != nil {
			return nil, err
		}
		err = record.Iterate(batch, 0, func(r record.Record) error {
			number, err := strconv.Atoi(string(r.Value))
			records = append(records, LogRecord{Offset: r.Offset, Number: number})
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("the record at offset %d: %w", h.BaseOffset, err)
		}
		batches = batches[len(batch):]
	}
	return records, nil
}

// reader is a consumer without a group. After any fetch error or leader change it reads the log again from the
// start, because a record that it has read once may have been lost since.
type reader struct {
	*client
	tally *tally
}

func (r *reader) run(ctx context.Context) {
	defer r.close()
	for r.pause(ctx) {
		if r.findLeader(); r.leader != kafka.NoBroker {
			r.follow(ctx)
		}
	}
}

// follow reads the log from offset 0 on the current leader, until a fetch fails or the leader epoch changes.
func (r *reader) follow(ctx context.Context) {
	defer r.tally.reading(kafka.NoBroker)
	leader, epoch := r.leader, r.epoch
	for next := kafka.Offset(0); ctx.Err() == nil && r.epoch == epoch; {
		records, err := r.fetch(leader, next)
		if err != nil {
			return
		}
		r.tally.reading(leader)
		r.tally.found(next == 0, records)
		if len(records) == 0 {
			r.findLeader() // Refresh the metadata, because an isolated leader does not know that it was replaced.
			continue
		}
		next = records[len(records)-1].Offset + 1
	}
}

func (r *reader) fetch(from kafka.BrokerID, next kafka.Offset) ([]LogRecord, error) {
	p := kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.CurrentLeaderEpoch, p.PartitionMaxBytes = int64(next), r.epoch, responseBytesMax/2
	q := kmsg.NewPtrFetchRequest()
	q.Version, q.MinBytes, q.MaxWaitMillis = 11, 1, int32(fetchWait.Milliseconds())
	q.Topics = []kmsg.FetchRequestTopic{{Topic: Topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp, err := request[*kmsg.FetchResponse](r.client, from, q, fetchWait+quickLimit)
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) == 0 {
		return nil, errorOf(resp.ErrorCode)
	}
	got := resp.Topics[0].Partitions[0]
	if err := errorOf(got.ErrorCode); err != nil {
		return nil, err
	}
	return recordsOf(got.RecordBatches)
}
