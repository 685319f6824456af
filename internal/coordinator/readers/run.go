// Package readers carries the questions between the leaders of partitions and the coordinators of the groups that their topics name
// in retention.groups: where a group stands, and where a log starts. For all groups, coordinators also ask where a log was cut.
//
// What it is not: it judges no answer (package unread does), and remembers none.
package readers

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/coord"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/replication/unread"
)

// A coordinator answers when what it has appended is committed.
const (
	commitLimit    = 2 * time.Second
	positionsLimit = 2 * commitLimit
)

// Partitions are those of this broker; *broker.Broker is the real one.
type Partitions interface {
	ByID(kafka.TopicID, kafka.PartitionIndex) (*partition.Partition, kafka.ErrorCode)
}

// Asker asks other brokers, and answers them. All fields are set before its first use. It is safe for concurrent use.
type Asker struct {
	Self       kafka.BrokerID
	Groups     *coord.Coordinator
	Partitions Partitions
	Image      func() *meta.Image
	Send       func(ctx context.Context, to kafka.BrokerID, purpose peer.Purpose, request, response wire.Message) error
	Clock      clock.Clock
	Log        *slog.Logger
}

// Positions implements broker.Readers.
func (a *Asker) Positions(ctx context.Context, image *meta.Image, questions []unread.Question) [][]unread.Position {
	ctx, cancel := clock.Within(ctx, a.Clock, positionsLimit)
	defer cancel()
	inquiry := NewInquiry(image, questions)
	var all sync.WaitGroup
	for to, q := range inquiry.Requests {
		all.Go(func() {
			if response, ok := a.ask(ctx, to, peer.Position, q).(*wire.FindPositionsResponse); ok {
				inquiry.Take(to, response)
			}
		})
	}
	all.Wait()
	return inquiry.Answers
}

// Starts asks the leaders where their logs start. A partition whose leader has not answered when ctx ends has no entry.
func (a *Asker) Starts(ctx context.Context, image *meta.Image, ids []kafka.TopicIDPartition) map[kafka.TopicIDPartition]kafka.Offset {
	led := map[kafka.BrokerID][]wire.FindStartsRequestPartition{}
	for _, id := range ids {
		if p, ok := image.Partition(id); ok && p.Leader != kafka.NoBroker {
			led[p.Leader] = append(led[p.Leader], wire.FindStartsRequestPartition{TopicID: id.TopicID, Partition: int32(id.Partition)})
		}
	}
	var (
		all    sync.WaitGroup
		mu     sync.Mutex
		starts = map[kafka.TopicIDPartition]kafka.Offset{}
	)
	for to, list := range led {
		all.Go(func() {
			response, ok := a.ask(ctx, to, peer.Control, &wire.FindStartsRequest{Partitions: list}).(*wire.FindStartsResponse)
			if !ok || len(response.Starts) != len(list) {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			for i, start := range response.Starts {
				id := kafka.TopicIDPartition{TopicID: list[i].TopicID, Partition: kafka.PartitionIndex(list[i].Partition)}
				if start >= 0 {
					starts[id] = kafka.Offset(start)
				}
			}
		})
	}
	all.Wait()
	return starts
}

// ask has a broker answer, which may be this one. The response is nil if none has come.
func (a *Asker) ask(ctx context.Context, to kafka.BrokerID, purpose peer.Purpose, q wire.Request) wire.Message {
	if to == a.Self {
		return a.Answer(ctx, q)
	}
	response := wire.NewResponse(q.Key())
	if err := a.Send(ctx, to, purpose, q, response); err != nil {
		a.Log.Debug("a broker has not answered", "broker", to, "request", wire.Name(q.Key()), "error", err)
		return nil
	}
	return response
}

// Answer answers FindPositions, FindStarts or FindCuts.
func (a *Asker) Answer(ctx context.Context, request wire.Request) wire.Message {
	switch q := request.(type) {
	case *wire.FindPositionsRequest:
		return a.positions(ctx, q)
	case *wire.FindCutsRequest:
		return a.cuts(q)
	}
	return a.starts(request.(*wire.FindStartsRequest))
}

func (a *Asker) positions(ctx context.Context, q *wire.FindPositionsRequest) *wire.FindPositionsResponse {
	answered := make(chan struct{})
	waiter := purgatory.New(len(q.Groups)+1, func() { close(answered) })
	response := a.Groups.Positions(waiter, q)
	if waiter.Arrive(); !waiter.Done() {
		clock.Wait(ctx, a.Clock, commitLimit, answered)
		waiter.Finish()
	}
	return response()
}

func (a *Asker) starts(q *wire.FindStartsRequest) *wire.FindStartsResponse {
	response := &wire.FindStartsResponse{Starts: make([]int64, len(q.Partitions))}
	for i, x := range q.Partitions {
		response.Starts[i] = int64(kafka.NoOffset)
		if p, _ := a.Partitions.ByID(x.TopicID, kafka.PartitionIndex(x.Partition)); p != nil {
			if o := p.Offsets(); o.Leading {
				response.Starts[i] = int64(o.LogStart)
			}
		}
	}
	return response
}

// checkEvery is how often Run looks for offsets in doubt.
const checkEvery = time.Second

// Run checks the offsets that are in doubt, until ctx ends. Retention, backups and metrics go by them while no consumer asks.
func (a *Asker) Run(ctx context.Context) {
	for clock.Wait(ctx, a.Clock, clock.ToNext(a.Clock, checkEvery), nil) {
		bounded, cancel := clock.Within(ctx, a.Clock, positionsLimit)
		a.Check(bounded, a.Groups.AllDoubts())
		cancel()
	}
}

// Check asks the leaders about offsets in doubt, and tells their groups. Those without an answer when ctx ends stay in doubt.
func (a *Asker) Check(ctx context.Context, doubts []group.Doubt) {
	var all sync.WaitGroup
	for to, list := range byLeader(a.Image(), doubts) {
		all.Go(func() {
			if response, ok := a.ask(ctx, to, peer.Control, cutsRequest(list)).(*wire.FindCutsResponse); ok {
				a.Groups.Settle(a.withStarts(ctx, cutsOf(list, response)))
			}
		})
	}
	all.Wait()
}
