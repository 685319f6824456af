package worlds_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	streamsGroup     = "word-count"
	streamsChangelog = streamsGroup + "-counts-changelog"
)

func streamsGroupSettings(*world) []string {
	return []string{"group.streams.initial.rebalance.delay.ms", "500", "group.streams.num.standby.replicas", "1",
		"group.streams.min.heartbeat.interval.ms", "1000", "group.streams.heartbeat.interval.ms", "1000",
		"group.streams.min.session.timeout.ms", "6000", "group.streams.session.timeout.ms", "6000"}
}

// beginStreamsGroups makes three threads of two processes repeatedly join and leave a streams group. They commit only what
// they have processed, so the group must skip no record. No response may have an error or a status that stops Kafka Streams.
func beginStreamsGroups(w *world) func() {
	s, done := w.lasting("words", 3), newWork()
	s.load()
	var threads atomic.Int32
	run := func(ctx context.Context, process string) {
		x := &streamsThread{stream: s, done: done, id: fmt.Sprint("thread-", threads.Add(1)), process: process}
		x.run(ctx)
	}
	for i, process := range []string{"P", "P", "Q"} {
		w.repeat(fmt.Sprint("streams thread ", i), time.Second, func(dice *rand.Rand) {
			ctx, cancel := context.WithTimeout(w.loading, between(dice, 2*time.Second, 30*time.Second))
			defer cancel()
			run(ctx, process)
		})
	}
	return func() {
		s.judge()
		w.during(func(ctx context.Context) { run(ctx, "R") }, func() {
			w.insist("the streams group reads every record",
				func(context.Context) error { return done.covers(s.acknowledgedBefore(time.Now())) })
		})
		w.meet("streams-groups")
	}
}

// streamsThread is a member of a streams group whose topology reads one topic and has one store.
type streamsThread struct {
	*stream
	done            *work
	id, process     string
	client          *kgo.Client
	epoch           int32
	active, standby []kmsg.TaskIDs
}

func (x *streamsThread) run(ctx context.Context) {
	x.client = x.site.client(kgo.MaxVersions(nil))
	defer x.client.Close()
	for ; ctx.Err() == nil; <-time.After(300 * time.Millisecond) {
		err := x.heartbeat(ctx)
		for _, tasks := range x.active {
			for _, p := range tasks.Partitions {
				err = cmp.Or(err, x.processOnce(ctx, p))
			}
		}
		if err != nil {
			x.w.record("%s of %s: %v", x.id, streamsGroup, err)
		}
	}
	leaving, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	x.epoch = -1
	x.w.record("%s leaves %s: %v", x.id, streamsGroup, x.heartbeat(leaving))
}

func (x *streamsThread) heartbeat(ctx context.Context) error {
	q := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	q.Group, q.MemberID, q.MemberEpoch = streamsGroup, x.id, x.epoch
	none := []kmsg.TaskIDs{}
	q.ActiveTasks, q.StandbyTasks, q.WarmupTasks = append(none, x.active...), append(none, x.standby...), none
	if x.epoch == 0 {
		q.ProcessID, q.RebalanceTimeoutMillis = &x.process, 20_000
		q.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{x.topic}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: streamsChangelog}}}}}
	}
	coordinator := kadm.NewClient(x.client).FindGroupCoordinators(ctx, streamsGroup)[streamsGroup]
	if coordinator.Err != nil {
		return coordinator.Err
	}
	answer, err := q.RequestWith(ctx, x.client.Broker(int(coordinator.NodeID)))
	if err != nil {
		return err
	}
	return x.obey(answer)
}

func (x *streamsThread) obey(answer *kmsg.StreamsGroupHeartbeatResponse) error {
	switch err := kerr.ErrorForCode(answer.ErrorCode); {
	case errors.Is(err, kerr.UnknownMemberID), errors.Is(err, kerr.FencedMemberEpoch):
		x.epoch, x.active, x.standby = 0, nil, nil
		return err
	case errors.Is(err, kerr.NotCoordinator), errors.Is(err, kerr.CoordinatorNotAvailable), errors.Is(err, kerr.CoordinatorLoadInProgress):
		return err
	case err != nil:
		x.w.fail("%s gets %v, which stops Kafka Streams", x.id, err)
	}
	for _, s := range answer.Status {
		if missingInternalTopics, delayed := int8(3), int8(5); s.StatusCode != missingInternalTopics && s.StatusCode != delayed {
			x.w.fail("%s gets the status %d, which stops Kafka Streams: %s", x.id, s.StatusCode, s.StatusDetail)
		}
	}
	if x.epoch = answer.MemberEpoch; answer.ActiveTasks != nil {
		x.active, x.standby = answer.ActiveTasks, answer.StandbyTasks
	}
	return nil
}

// processOnce processes one fetch from the committed offset of a partition, and commits.
func (x *streamsThread) processOnce(ctx context.Context, partition int32) error {
	offsets, err := kadm.NewClient(x.client).FetchOffsets(ctx, streamsGroup)
	from, _ := offsets.Lookup(x.topic, partition)
	if err = cmp.Or(err, from.Err); err != nil {
		return err
	}
	t, leader, err := x.site.leaderOf(ctx, x.topic, partition)
	if err != nil {
		return err
	}
	got, next, err := fetch(ctx, leader, t, partition, max(from.At, 0))
	if err != nil || len(got.Records) == 0 {
		return err
	}
	for _, r := range got.Records {
		x.done.add(x.identify("a streams thread", r))
	}
	q := kmsg.NewPtrOffsetCommitRequest()
	q.Group, q.MemberID, q.Generation = streamsGroup, x.id, x.epoch
	q.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: x.topic, TopicID: t.TopicID,
		Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: partition, Offset: next, LeaderEpoch: -1}}}}
	answer, err := q.RequestWith(ctx, x.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(answer.Topics[0].Partitions[0].ErrorCode)
}
