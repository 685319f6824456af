package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
)

func catchUpRow() row {
	return row{name: "catchup", title: "new replicas catch up, 6 partitions", brokers: []int{3}, systems: withFsync,
		about: "each partition gets a second replica, which copies from the leader's page cache.",
		job:   catchUp, figures: jobFigures(1)}
}

// jobFigures are the figures that timeJob measures. The CPU time must be at most `cpuShare` of Kafka's.
func jobFigures(cpuShare float64) []figure {
	return []figure{
		{rateLabel, "MB/s", "", nil}, {cpuLabel, "brokerCPUs/GB", "", floors{3: {most("kafka", cpuShare)}}},
		{compilerLabel, compilerKey, "", nil},
	}
}

// timeJob measures the rate and the CPU time with which the brokers work through `bytes` while `job` runs.
func (s *system) timeJob(bytes int64, job func() error) (measurement, error) {
	before, compiled, began := s.cpuSeconds(), s.compilerSeconds(), time.Now()
	err := job()
	seconds, cpu, mb := time.Since(began).Seconds(), s.cpuSeconds()-before, float64(bytes)/1e6
	values := map[string]float64{"MB": mb, "seconds": seconds, "MB/s": mb / seconds, "MB/cpu": mb / cpu, "brokerCPUs/GB": cpu / mb * 1e3}
	if s.maker == apacheKafka {
		values[compilerKey] = max(0, s.compilerSeconds()-compiled) / seconds
	}
	return measurement{values: values}, err
}

// catchUp fills a topic that has one replica, and measures from adding a second until that is in every ISR.
func catchUp(ctx context.Context, f *field, s *system, topic string) (m measurement, err error) {
	ctx, cancel := context.WithTimeout(ctx, clientMax)
	defer cancel()
	t := rig.Topic{Name: topic, Partitions: 6, Replicas: 1, Configs: s.configs}
	remove, err := f.fillTopic(ctx, s, t, f.o.replayRecords())
	if err != nil {
		return m, err
	}
	defer remove()
	cl, err := kgo.NewClient(rig.Options(s.addr)...)
	if err != nil {
		return m, err
	}
	defer cl.Close()
	if err := f.syncData(); err != nil {
		return m, err
	}
	return s.timeJob(f.o.replayBytes(), func() error { return addReplicas(ctx, kadm.NewClient(cl), topic) })
}

// addReplicas gives each partition a second replica on the broker after its leader, and waits until all are in sync.
func addReplicas(ctx context.Context, adm *kadm.Client, topic string) error {
	m, err := adm.Metadata(ctx, topic)
	if err != nil {
		return err
	}
	brokers := m.Brokers.NodeIDs()
	var plan kadm.AlterPartitionAssignmentsReq
	for _, p := range m.Topics[topic].Partitions {
		next := brokers[(slices.Index(brokers, p.Leader)+1)%len(brokers)]
		plan.Assign(topic, p.Partition, []int32{p.Leader, next})
	}
	answers, err := adm.AlterPartitionAssignments(ctx, plan)
	if err == nil {
		err = answers.Error()
	}
	if err != nil {
		return fmt.Errorf("add replicas to %s: %w", topic, err)
	}
	return await(ctx, func(ctx context.Context) error {
		topics, err := adm.ListTopics(ctx, topic)
		for partition := range plan[topic] {
			if isr := topics[topic].Partitions[partition].ISR; err == nil && len(isr) < 2 {
				return fmt.Errorf("%s-%d has not caught up: ISR %v", topic, partition, isr)
			}
		}
		return err
	})
}
