//go:build rig

package copies_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/rig"
)

// readWithFranz does a job with a group consumer that marks each record, and commits the marks.
func readWithFranz(ctx context.Context, j job) error {
	topics, err := j.at.admin.ListTopics(ctx, j.topics()...)
	if err != nil {
		return err
	}
	ends, err := j.at.admin.ListCommittedOffsets(ctx, j.topics()...)
	if err != nil {
		return err
	}
	positions := &fetchOffsets{byTopic: map[kadm.TopicID]int64{}}
	options := []kgo.Opt{kgo.ConsumerGroup(j.group()), kgo.ConsumeTopics(j.topics()...), kgo.AutoCommitMarks(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(200 * time.Millisecond), kgo.Dialer(positions.dial)}
	if j.reader.keepsMarkers {
		options = append(options, kgo.KeepControlRecords())
	}
	cl, err := kgo.NewClient(rig.Options(j.at.addr, options...)...)
	if err != nil {
		return err
	}
	defer cl.Close()

	withEpoch0 := map[string]map[int32]kgo.EpochOffset{}
	for behind := j.topics(); len(behind) > 0; {
		if ctx.Err() != nil {
			return fmt.Errorf("the consumer has not reached the end of %v", behind)
		}
		for _, r := range poll(ctx, cl, j) {
			j.seen[r.Topic].add(r.Offset, contentOf(r))
			if j.reader.commitsEpoch0 {
				withEpoch0[r.Topic] = map[int32]kgo.EpochOffset{0: {Offset: r.Offset + 1}}
			} else {
				cl.MarkCommitRecords(r)
			}
		}
		behind = nil
		for topic, seen := range j.seen {
			seen.position = positions.of(topics[topic].ID)
			if seen.position < ends[topic][0].Offset {
				behind = append(behind, topic)
			}
		}
	}
	if j.reader.commitsEpoch0 {
		return commitOffsets(ctx, cl, withEpoch0)
	}
	return cl.CommitMarkedOffsets(ctx)
}

// poll returns the records that arrive within a short time, and notes the errors of partitions in the job.
func poll(ctx context.Context, cl *kgo.Client, j job) []*kgo.Record {
	ctx, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	fetches := cl.PollFetches(ctx)
	fetches.EachError(func(topic string, _ int32, err error) {
		seen, event := j.seen[topic], "("+err.Error()+")"
		if _, is := errors.AsType[*kgo.ErrDataLoss](err); is {
			event = "(ErrDataLoss)"
		}
		if seen != nil {
			seen.events = append(seen.events, event)
		}
	})
	return fetches.Records()
}

func commitOffsets(ctx context.Context, cl *kgo.Client, offsets map[string]map[int32]kgo.EpochOffset) (failed error) {
	cl.CommitOffsetsSync(ctx, offsets, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, response *kmsg.OffsetCommitResponse, err error) {
		failed = err
		if err != nil {
			return
		}
		for _, topic := range response.Topics {
			failed = errors.Join(failed, kerr.ErrorForCode(topic.Partitions[0].ErrorCode))
		}
	})
	return failed
}

// fetchOffsets learns a consumer's positions from its fetch requests, because franz-go has no method that returns them.
// franz-go fetches from an offset only after all earlier records have been polled.
type fetchOffsets struct {
	mu      sync.Mutex
	byTopic map[kadm.TopicID]int64
}

func (f *fetchOffsets) of(id kadm.TopicID) int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.byTopic[id]
}

func (f *fetchOffsets) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return watchedConn{conn, f}, nil
}

type watchedConn struct {
	net.Conn
	offsets *fetchOffsets
}

// Write relies on franz-go to pass one whole request in each call.
func (c watchedConn) Write(frame []byte) (int, error) {
	r := kbin.Reader{Src: frame}
	r.Int32() // the size
	if r.Int16() != kmsg.Fetch.Int16() {
		return c.Conn.Write(frame)
	}
	request := kmsg.FetchRequest{Version: r.Int16()}
	r.Int32()          // the correlation id
	r.NullableString() // the client id
	kmsg.SkipTags(&r)
	if err := request.ReadFrom(r.Src); err != nil {
		return 0, err
	}
	c.offsets.mu.Lock()
	for _, topic := range request.Topics {
		c.offsets.byTopic[topic.TopicID] = topic.Partitions[0].FetchOffset
	}
	c.offsets.mu.Unlock()
	return c.Conn.Write(frame)
}
