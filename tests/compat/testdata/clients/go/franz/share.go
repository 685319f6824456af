package main

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast.test/clients/proto"
)

func (franz) Share(r proto.Request, stop <-chan struct{}, emit proto.Emit) error {
	var failed sync.Map // the partitions with an acknowledgement that failed since the last poll
	opts, err := reach(r)
	if err != nil {
		return err
	}
	if r.Time > 0 { // what is fetched ahead cannot be renewed, and would expire during the long job
		opts = append(opts, kgo.MaxConcurrentFetches(0))
	}
	cl, err := kgo.NewClient(append(opts, kgo.ShareGroup(r.Group), kgo.ConsumeTopics(r.Topic),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			for _, result := range results {
				if result.Err != nil {
					failed.Store(result.Partition, true)
					emit(proto.Event{Event: "failed", Error: "commit: " + result.Err.Error()})
				}
			}
		}))...)
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		<-stop
		cancel()
	}()
	for ctx.Err() == nil {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil && ctx.Err() == nil {
			emit(proto.Event{Event: "failed", Error: "poll: " + err.Error()})
		}
		failed.Clear()
		accepted := work(cl, r, fetches.Records(), emit)
		if err := cl.FlushAcks(context.Background()); err != nil {
			return err
		}
		for _, m := range accepted {
			if _, unknown := failed.Load(m.Partition); !unknown {
				emit(job("accepted", m))
			}
		}
	}
	return nil
}

// work acknowledges the records of one poll.
func work(cl *kgo.Client, r proto.Request, records []*kgo.Record, emit proto.Emit) (accepted []*kgo.Record) {
	var slow []*kgo.Record
	for _, m := range records {
		emit(job("record", m))
		switch value := string(m.Value); {
		case r.Mode == "implicit":
			accepted = append(accepted, m)
		case value == "bad":
			m.Ack(kgo.AckReject)
		case value == "never", value == "again" && m.DeliveryCount() == 1:
			m.Ack(kgo.AckRelease)
		case value == "slow":
			slow = append(slow, m)
		default:
			m.Ack(kgo.AckAccept)
			accepted = append(accepted, m)
		}
	}
	for began := time.Now(); len(slow) > 0 && time.Since(began).Milliseconds() < r.Time; time.Sleep(200 * time.Millisecond) {
		cl.MarkAcks(kgo.AckRenew, slow...)
	}
	cl.MarkAcks(kgo.AckAccept, slow...) // without records: all that have no mark yet
	return append(accepted, slow...)
}

func job(event string, m *kgo.Record) proto.Event {
	return proto.Event{Event: event, Key: string(m.Key), Index: int(m.DeliveryCount())}
}
