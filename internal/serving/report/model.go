package report

import (
	"context"
	"errors"
	"fmt"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/diagnosis"
)

// Model converts the status for the model of the cluster.
func (s BrokerStatus) Model() healthcheck.Broker {
	b := healthcheck.Broker{ID: s.Broker, NoController: s.Quorum.Leader == kafka.NoBroker, Voters: len(s.Quorum.Voters),
		Facts: s.Printable()}
	for _, c := range s.Findings() {
		c.Text = shell.Visible(c.Text)
		b.Checks = append(b.Checks, c)
	}
	return b
}

// Model converts the listed partitions for the model of the cluster.
func (u Unsettled) Model() (list []healthcheck.Partition) {
	for _, p := range u.Listed {
		list = append(list, healthcheck.Partition{TopicPartition: kafka.TopicPartition{Topic: shell.Visible(p.Topic), Partition: p.Index},
			Leader: p.Leader, Epoch: -1, Replicas: p.Replicas, ISR: p.ISR, MinISR: p.MinISR, Arriving: p.Arriving})
	}
	return list
}

// ReadServices reads the reports on mirrors, backups and producer errors, each only if a status mentions its subject.
func ReadServices(ctx context.Context, from Source, statuses map[int32]BrokerStatus) (s diagnosis.Services) {
	links, hasArchive, hasDrops := 0, false, false
	for _, status := range statuses {
		links, hasArchive, hasDrops = max(links, status.Links), hasArchive || status.Archive, hasDrops || status.Signs
	}
	reads := []func(){
		func() {
			s.Mirrors, s.MirrorsErr = readIf(ctx, links > 0, MirrorsRoute, from, "the state of its mirrors")
		},
		func() {
			s.Archive, s.ArchiveErr = readIf(ctx, hasArchive, ArchiveRoute, from, "the state of its backups")
		},
		func() {
			s.Producers, s.ProducersErr = readIf(ctx, hasDrops, ProducersRoute, from, "its producer errors")
		},
	}
	parallel.Each(len(reads), len(reads), func(i int) { reads[i]() })
	if s.MirrorsErr == nil && len(s.Mirrors.Links) < links {
		s.MirrorsErr = errors.New("the cluster has not reported the state of its mirrors: the brokers disagree on which links there are")
	}
	return s
}

func readIf[T any](ctx context.Context, isWanted bool, route Route[T], from Source, what string) (value T, err error) {
	if isWanted {
		value, err = route.Read(ctx, from)
	}
	if err != nil {
		err = fmt.Errorf("the cluster has not reported %s: %w", what, err)
	}
	return value, err
}
