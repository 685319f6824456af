package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/copier"
	"holdfast/tests/harness/rig"
)

// transactions is a workload in which each producer commits transactions back to back.
type transactions struct {
	producers int
	offsets   bool // offsets makes each transaction commit a consumer offset too.
}

// Each transaction has transactionRecords records of 100 bytes, spread over transactionPartitions partitions.
const (
	transactionRecords    = 100
	transactionPartitions = 6
)

func (t transactions) row(name, title string) row {
	return row{name: name, title: title, brokers: []int{3}, partitions: transactionPartitions, coordinated: t.measure,
		systems: []string{"holdfast", "kafka", "kafkaf"},
		figures: []figure{
			{"transactions/s", "txn/s", "", floors{3: {least("kafkaf", 1.5), least("kafka", 0.8)}}},
			{"p99", "p99", "ms", nil},
		}}
}

// measure returns the rate and p99 latency of the transactions that commit within d. The measurement starts after
// one second, in which the clients connect.
func (t transactions) measure(ctx context.Context, s *system, topic string, d time.Duration) (measurement, error) {
	ctx, cancel := context.WithTimeout(ctx, d+2*time.Minute)
	defer cancel()
	remove, err := s.makeTopic(ctx, rig.Topic{Name: topic, Partitions: transactionPartitions, Replicas: 3, Configs: s.configs})
	if err != nil {
		return measurement{}, err
	}
	defer remove()
	var producers []*copier.Transactor
	for i := range t.producers {
		p, err := copier.NewTransactor(ctx, s.addr, fmt.Sprintf("bench-%d", i), copier.Version2)
		if err != nil {
			return measurement{}, err
		}
		defer p.Close()
		producers = append(producers, p)
	}
	if err := s.syncInternalTopics(ctx, producers[0].Client); err != nil {
		return measurement{}, err
	}
	from := time.Now().Add(time.Second)
	took, errs := make([][]time.Duration, len(producers)), make([]error, len(producers))
	var running sync.WaitGroup
	for i, p := range producers {
		running.Go(func() { took[i], errs[i] = t.commitUntil(ctx, p, topic, from, from.Add(d)) })
	}
	running.Wait()
	all := slices.Sorted(slices.Values(slices.Concat(took...)))
	if err := errors.Join(errs...); err != nil || len(all) == 0 {
		return measurement{}, errors.Join(err, fmt.Errorf("%d transactions were committed", len(all)))
	}
	return measurement{values: map[string]float64{
		"txn/s": float64(len(all)) / d.Seconds(),
		"p99":   float64(all[len(all)*99/100].Microseconds()) / 1000,
	}}, nil
}

// commitUntil runs transactions until the time `to`, and returns the duration of each transaction that ended in
// [from, to).
func (t transactions) commitUntil(ctx context.Context, p *copier.Transactor, topic string, from, to time.Time) ([]time.Duration, error) {
	var took []time.Duration
	value := make([]byte, 100)
	for offset := int64(0); ; offset++ {
		began := time.Now()
		records := make([]*kgo.Record, transactionRecords)
		for i := range records {
			records[i] = &kgo.Record{Topic: topic, Partition: int32(i % transactionPartitions), Value: value}
		}
		err := errors.Join(p.BeginTransaction(), p.ProduceSync(ctx, records...).FirstErr())
		if err == nil && t.offsets {
			err = p.CommitOffset(ctx, kafka.TopicPartition{Topic: topic}, offset)
		}
		if err == nil {
			err = p.EndTransaction(ctx, kgo.TryCommit)
		}
		now := time.Now()
		if err != nil || !now.Before(to) {
			return took, err
		}
		if now.After(from) {
			took = append(took, now.Sub(began))
		}
	}
}

// syncInternalTopics makes Apache Kafka fsync __consumer_offsets and __transaction_state if, and only if, it is
// configured to fsync the benchmark's topics.
func (s *system) syncInternalTopics(ctx context.Context, client *kgo.Client) error {
	admin := kadm.NewClient(client)
	if err := awaitCoordinator(ctx, client, "bench"); err != nil || s.maker != apacheKafka {
		return err
	}
	change := kadm.AlterConfig{Op: kadm.DeleteConfig, Name: "flush.messages"}
	if value, syncs := s.configs[change.Name]; syncs {
		change.Op, change.Value = kadm.SetConfig, &value
	}
	results, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{change}, kafka.OffsetsTopic, kafka.TransactionsTopic)
	for _, r := range results {
		err = errors.Join(err, r.Err)
	}
	return err
}

// awaitCoordinator waits until the group has a coordinator. Apache Kafka has none while it creates
// __consumer_offsets.
func awaitCoordinator(ctx context.Context, client *kgo.Client, group string) error {
	for {
		err := kadm.NewClient(client).FindGroupCoordinators(ctx, group).Error()
		if !kerr.IsRetriable(err) || ctx.Err() != nil {
			return err
		}
		pause(ctx, 100*time.Millisecond)
	}
}

// warmCoordinators runs a transactional workload on Apache Kafka for d, so that the JVM compiles the coordinators'
// code before the measurement.
func (f *field) warmCoordinators(ctx context.Context, d time.Duration) error {
	i := slices.IndexFunc(f.systems, func(s *system) bool { return s.maker == apacheKafka })
	if i < 0 || d == 0 {
		return nil
	}
	if err := f.switchTo(ctx, f.systems[i]); err != nil {
		return err
	}
	fmt.Printf("warming the coordinators of Apache Kafka for %v\n", d)
	_, err := transactions{producers: 32, offsets: true}.measure(ctx, f.systems[i], "warm-transactions", d)
	return err
}
