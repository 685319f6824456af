package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/rig"
)

// manyMembers is the number of members in the group benchmark, and also the number of partitions of their topic.
const manyMembers = 1000

// formGroup measures how long a group on the KIP-848 consumer protocol takes until every member has exactly one
// partition. The members only send heartbeats, so that the result reflects the coordinator alone.
func formGroup(ctx context.Context, s *system, topic string, _ time.Duration) (measurement, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	remove, err := s.makeTopic(ctx, rig.Topic{Name: topic, Partitions: manyMembers, Replicas: 1})
	if err != nil {
		return measurement{}, err
	}
	defer remove()
	var clients []*kgo.Client
	for range manyMembers {
		client, err := kgo.NewClient(rig.Options(s.addr, kgo.RequestTimeoutOverhead(30*time.Second))...)
		if err != nil {
			return measurement{}, err
		}
		defer client.Close()
		if err := awaitCoordinator(ctx, client, topic); err != nil {
			return measurement{}, err
		}
		clients = append(clients, client)
	}
	forming, end := context.WithCancelCause(ctx)
	defer end(nil)
	g := &formingGroup{group: topic, single: map[int]bool{}, formed: func() { end(errFormed) }}
	began := time.Now()
	var running sync.WaitGroup
	for i, client := range clients {
		running.Go(func() { end(g.runMember(forming, client, i)) })
	}
	<-forming.Done()
	took := time.Since(began)
	running.Wait()
	if err := context.Cause(forming); !errors.Is(err, errFormed) {
		return measurement{}, fmt.Errorf("%d members have one partition: %w", len(g.single), err)
	}
	return measurement{values: map[string]float64{"seconds": took.Seconds()}}, nil
}

var errFormed = errors.New("the group has formed")

// formingGroup tracks the assignments of a consumer group while it forms. The group subscribes to the topic of the
// same name.
type formingGroup struct {
	group  string
	formed func()

	mu     sync.Mutex
	single map[int]bool // single is the set of members that have exactly one partition.
}

func (g *formingGroup) setAssigned(member, partitions int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.single, member)
	if partitions == 1 {
		g.single[member] = true
	}
	if len(g.single) == manyMembers {
		g.formed()
	}
}

// runMember sends the heartbeats of one group member. Like the Java client, it acknowledges a new assignment
// immediately, and otherwise waits for the heartbeat interval that the coordinator returns.
func (g *formingGroup) runMember(ctx context.Context, client *kgo.Client, member int) error {
	q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	q.Group, q.MemberID, q.RebalanceTimeoutMillis = g.group, fmt.Sprintf("member-%d", member), 300_000
	q.SubscribedTopicNames, q.Topics = []string{g.group}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for {
		got, err := q.RequestWith(ctx, client)
		if err == nil {
			err = kerr.ErrorForCode(got.ErrorCode)
		}
		if err != nil {
			return err
		}
		q = kmsg.NewPtrConsumerGroupHeartbeatRequest()
		q.Group, q.MemberID, q.MemberEpoch = g.group, fmt.Sprintf("member-%d", member), got.MemberEpoch
		if got.Assignment != nil {
			owned := 0
			q.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
			for _, t := range got.Assignment.Topics {
				q.Topics = append(q.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: t.TopicID, Partitions: t.Partitions})
				owned += len(t.Partitions)
			}
			g.setAssigned(member, owned)
			continue
		}
		pause(ctx, time.Duration(got.HeartbeatIntervalMillis)*time.Millisecond)
	}
}
