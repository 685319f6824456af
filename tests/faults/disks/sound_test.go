//go:build rig

package disks_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// evidence is longer than the time that the controller needs to demote a slow broker.
const evidence = 15 * time.Second

// backlog is the number of bytes that saturates a cloud volume for 12 s.
const backlog = 1500e6

func TestSoundBrokersAreLeftAlone(t *testing.T) {
	t.Parallel()
	leftAlone(t, "all disks slow", func(s *stage) {
		s.setSpeed(slow, s.Nodes...)
		time.Sleep(evidence + 5*time.Second)
	})
	leftAlone(t, "one stall of 3 s", func(s *stage) {
		s.setSpeed(hanging, s.sick)
		time.Sleep(3 * time.Second)
		s.setSpeed(rig.CloudVolume, s.sick)
		time.Sleep(evidence)
	})
	leftAlone(t, "all sleep for a minute", func(s *stage) {
		for _, n := range s.Nodes {
			s.must(n.Pause())
		}
		time.Sleep(time.Minute)
		for _, n := range s.Nodes {
			n.Resume()
		}
		time.Sleep(evidence)
	})
}

// These cases load the whole machine, so they do not run in parallel with other tests.
func TestBusyBrokersAreLeftAlone(t *testing.T) {
	leftAlone(t, "full load", func(s *stage) {
		wide := rig.Topic{Name: "wide", Partitions: 100, Replicas: 3}
		s.must(s.CreateTopics(wide))
		load := s.flood(rig.WriterSpec{Topics: []rig.Topic{wide}, SizeMin: 16_000, Window: 2000})
		time.Sleep(evidence)
		s.must(load.Pause(waitTimeout))
	})
	leftAlone(t, "a checkpoint at the limit", func(s *stage) {
		s.fill(s.sick, map[string]string{"durability": "page-cache"})
		s.awaitBacklog()
	})
	leftAlone(t, "a move at the limit", func(s *stage) {
		source := s.Others(s.sick.ID)[0]
		s.setSpeed(rig.Speed{}, source)
		tp := s.fill(source, nil)
		s.setSpeed(rig.CloudVolume, source)
		var move kadm.AlterPartitionAssignmentsReq
		move.Assign(tp.Topic, 0, []int32{int32(s.sick.ID)})
		answer, err := kadm.NewClient(rig.NewClient(s.t, s.Addr())).AlterPartitionAssignments(s.within(waitTimeout), move)
		s.must(err)
		s.must(answer.Error())
		s.awaitBacklog()
		_, err = s.WaitPartition(waitTimeout, tp, "the end of the move", func(p cluster.Partition) bool { return p.Leader == s.sick.ID })
		s.must(err)
	})
}

func leftAlone(t *testing.T, name string, happen func(*stage)) {
	t.Run(name, func(t *testing.T) {
		s := newStage(t, "nobody is demoted or fenced: "+name, setting{role: controller})
		defer s.end()
		happen(s)
		s.must(s.load.WaitAcks(2000, waitTimeout))
		s.nobodySaid(saysFenced, saysDemoted)
	})
}

// flood starts a second writer in addition to the steady load. The caller must pause it.
func (s *stage) flood(w rig.WriterSpec) *rig.Load {
	w.Name, w.Compress = "flood", kgo.NoCompression()
	s.topics = append(s.topics, w.Topics...)
	load := rig.StartLoad(s.t, s.Addr(), s.ledger, 2, []rig.WriterSpec{w})
	load.AllowOldEnds()
	s.t.Cleanup(load.Stop)
	return load
}

// fill writes the backlog to a partition whose only replica is on broker n, so that only that broker's disk is
// busy.
func (s *stage) fill(n *cluster.Node, configs map[string]string) kafka.TopicPartition {
	const size = 500_000
	topic := rig.Topic{Name: "backlog", Partitions: 1, Configs: configs}
	s.place(topic, func(int32) []int32 { return []int32{int32(n.ID)} })
	load := s.flood(rig.WriterSpec{Topics: []rig.Topic{topic}, SizeMin: size, Window: 16})
	s.must(s.Await(waitTimeout, func(ctx context.Context) error {
		held, err := n.Holds(ctx, topic.Name)
		if err == nil && (len(held) == 0 || held[0].End < backlog/size) {
			return fmt.Errorf("the backlog is not written: %+v", held)
		}
		return err
	}))
	s.must(load.Pause(waitTimeout))
	load.Stop()
	return kafka.TopicPartition{Topic: topic.Name}
}

// awaitBacklog waits until the chosen broker's disk has transferred `backlog` bytes.
func (s *stage) awaitBacklog() {
	s.must(s.Await(waitTimeout, func(context.Context) error {
		traffic, err := s.volumes[s.sick.ID-1].Traffic()
		if err == nil && traffic.Bytes < backlog {
			return fmt.Errorf("the disk has moved only %d bytes", traffic.Bytes)
		}
		return err
	}))
}
