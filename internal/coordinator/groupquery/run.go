// Package groupquery carries queries between partition leaders and group coordinators. A leader asks for the
// committed offsets of the groups that a topic lists in retention.groups. A coordinator asks leaders for log start
// offsets, and for the end offsets of leader epochs in order to detect truncations. Each broker runs one Querier,
// which both sends and serves these requests.
//
// The package neither evaluates nor caches the replies. Packages groupretention and group evaluate them.
package groupquery

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/groupretention"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
)

// A coordinator replies to FindPositions once its appended records are committed. commitTimeout limits that wait,
// and positionsTimeout limits the sender's wait for the response.
const (
	commitTimeout    = 2 * time.Second
	positionsTimeout = 2 * commitTimeout
)

// Partitions gives access to this broker's partitions. *broker.Broker implements it.
type Partitions interface {
	ByID(kafka.TopicID, kafka.PartitionIndex) (*partition.Partition, kafka.ErrorCode)
}

// Querier sends FindPositions, FindStarts and FindCuts requests to brokers, and serves these requests. All fields
// must be set before the first use. Querier is safe for concurrent use.
type Querier struct {
	Self       kafka.BrokerID
	Groups     *groupsvc.Coordinator
	Partitions Partitions
	Image      func() *meta.Image
	Send       func(ctx context.Context, to kafka.BrokerID, purpose peer.Purpose, request, response wire.Message) error
	Clock      clock.Clock
	Log        *slog.Logger
}

// Positions implements broker.GroupQuerier. It asks the group coordinators concurrently for the committed offsets that
// the questions name.
func (a *Querier) Positions(ctx context.Context, image *meta.Image, questions []groupretention.OffsetQuery) [][]groupretention.GroupOffset {
	ctx, cancel := clock.Within(ctx, a.Clock, positionsTimeout)
	defer cancel()
	inquiry := NewInquiry(image, questions)
	var all sync.WaitGroup
	for to, q := range inquiry.Requests {
		all.Go(func() {
			if response, ok := a.request(ctx, to, peer.Position, q).(*wire.FindPositionsResponse); ok {
				inquiry.AddResponse(to, response)
			}
		})
	}
	all.Wait()
	return inquiry.Answers
}

// Starts asks the partitions' leaders for their log start offsets. The result has no entry for a partition whose
// leader has not replied by the time ctx is done.
func (a *Querier) Starts(ctx context.Context, image *meta.Image, ids []kafka.TopicIDPartition) map[kafka.TopicIDPartition]kafka.Offset {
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
			response, ok := a.request(ctx, to, peer.Control, &wire.FindStartsRequest{Partitions: list}).(*wire.FindStartsResponse)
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

// request sends q to the broker `to`, or handles q locally if `to` is this broker. It returns nil if no response
// arrives.
func (a *Querier) request(ctx context.Context, to kafka.BrokerID, purpose peer.Purpose, q wire.Request) wire.Message {
	if to == a.Self {
		return a.Handle(ctx, q)
	}
	response := wire.NewResponse(q.Key())
	if err := a.Send(ctx, to, purpose, q, response); err != nil {
		a.Log.Debug("a broker has not answered", "broker", to, "request", wire.Name(q.Key()), "error", err)
		return nil
	}
	return response
}

// Handle serves a FindPositions, FindStarts or FindCuts request from a broker.
func (a *Querier) Handle(ctx context.Context, request wire.Request) wire.Message {
	switch q := request.(type) {
	case *wire.FindPositionsRequest:
		return a.handlePositions(ctx, q)
	case *wire.FindCutsRequest:
		return a.handleTruncations(q)
	}
	return a.handleStarts(request.(*wire.FindStartsRequest))
}

func (a *Querier) handlePositions(ctx context.Context, q *wire.FindPositionsRequest) *wire.FindPositionsResponse {
	answered := make(chan struct{})
	waiter := purgatory.New(len(q.Groups)+1, func() { close(answered) })
	response := a.Groups.Positions(waiter, q)
	if waiter.Arrive(); !waiter.Done() {
		clock.Wait(ctx, a.Clock, commitTimeout, answered)
		waiter.Finish()
	}
	return response()
}

func (a *Querier) handleStarts(q *wire.FindStartsRequest) *wire.FindStartsResponse {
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

// checkEvery is how often Run looks for committed offsets that need a truncation check.
const checkEvery = time.Second

// Run periodically checks committed offsets whose log may have been truncated, until ctx is done. Retention,
// backups and metrics rely on those offsets even while no consumer triggers a check by fetching them.
func (a *Querier) Run(ctx context.Context) {
	for clock.Wait(ctx, a.Clock, clock.ToNext(a.Clock, checkEvery), nil) {
		bounded, cancel := clock.Within(ctx, a.Clock, positionsTimeout)
		a.Check(bounded, a.Groups.AllTruncationChecks())
		cancel()
	}
}

// Check sends truncation checks to the partitions' leaders, and passes the results to the groups. An offset stays
// unverified if its leader has not replied by the time ctx is done.
func (a *Querier) Check(ctx context.Context, checks []group.TruncationCheck) {
	var all sync.WaitGroup
	for to, list := range byLeader(a.Image(), checks) {
		all.Go(func() {
			if response, ok := a.request(ctx, to, peer.Control, truncationRequest(list)).(*wire.FindCutsResponse); ok {
				a.Groups.ApplyTruncations(a.withStarts(ctx, truncationResults(list, response)))
			}
		})
	}
	all.Wait()
}
