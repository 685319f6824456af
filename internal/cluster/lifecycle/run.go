package lifecycle

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// Run takes part in the cluster until ctx ends: heartbeats, and the sessions of
// others where this node leads the quorum.
func (l *Lifecycle) Run(ctx context.Context) {
	var group sync.WaitGroup
	for _, run := range []func(context.Context){l.runHeartbeats, l.runSessions, l.runTellings, l.runQuestions, l.runDeaths,
		l.runUpkeep, l.Balance.run, l.runVoters, l.runMarks, hungDisk{l}.run, l.runResignation, l.Delays.run} {
		group.Go(func() { run(ctx) })
	}
	group.Go(func() { l.Links.run(ctx, group.Go) })
	l.Delays.nearest.run(ctx, l)
	group.Wait()
}

// gather calls f for every broker, side by side, and waits for all.
func gather(ask questions, f func(kafka.BrokerID, map[kafka.TopicID][]int32)) {
	var group sync.WaitGroup
	for id, topics := range ask {
		group.Go(func() { f(id, topics) })
	}
	group.Wait()
}

// eachAddress calls f for every address, side by side, and waits for all.
func eachAddress(addresses []string, f func(i int, address string)) {
	var group sync.WaitGroup
	for i, a := range addresses {
		group.Go(func() { f(i, a) })
	}
	group.Wait()
}

// eachQuestion calls f for every question, side by side, and waits for all.
func eachQuestion(questions []Question, f func(Question)) {
	var group sync.WaitGroup
	for _, q := range questions {
		group.Go(func() { f(q) })
	}
	group.Wait()
}

// first asks brokers side by side, waits for all, and says which one has answered first, and after what time.
func first(ids []kafka.BrokerID, c clock.Clock, answers func(kafka.BrokerID) bool) (who kafka.BrokerID, after time.Duration) {
	var group sync.WaitGroup
	var once sync.Once
	who, began := kafka.NoBroker, c.Now()
	for _, id := range ids {
		group.Go(func() {
			if answers(id) {
				once.Do(func() { who, after = id, c.Since(began) })
			}
		})
	}
	group.Wait()
	return who, after
}
