//go:build rig

package compat_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
)

// topics are what clients do with topics that come and go.
func (b bench) topics(t *testing.T, s *session) {
	if why := b.client.lacks[heirs]; why != "" {
		report(t, b.client.name, b.version, "recreated topics", "unsupported", why)
	} else {
		b.feature(t, "produce to a recreated topic", func(t *testing.T) error { return b.writeAgain(t, s) })
	}
	if b.client.groups != "" {
		report(t, b.client.name, b.version, "group and recreated topics", "unsupported", b.client.groups)
		return
	}
	if why := b.client.lacks[readHeirs]; why != "" {
		report(t, b.client.name, b.version, "group read a recreated topic", "unsupported", why)
	} else if b.client.lacks[heirs] == "" {
		b.feature(t, "group read a recreated topic", b.readAgain)
	}
	b.feature(t, "group subscribe to a pattern", b.pattern)
	b.feature(t, "group use the new protocol", b.newProtocol)
}

// remake deletes a topic and makes it again.
func (b bench) remake(t *testing.T, cl *kgo.Client, topic string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	adm := kadm.NewClient(cl)
	if _, err := adm.DeleteTopic(ctx, topic); err != nil {
		return err
	}
	time.Sleep(time.Second) // as long as a person takes; clients ask for metadata meanwhile
	for {
		_, err := adm.CreateTopic(ctx, 1, -1, nil, topic)
		if !errors.Is(err, kerr.TopicAlreadyExists) { // Apache Kafka deletes in the background
			return err
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// writeAgain lets one idempotent producer write to a topic, and to its heir.
func (b bench) writeAgain(t *testing.T, s *session) error {
	topic, base := b.topic(t, 1), time.Now().Add(-time.Hour).UnixMilli()
	write := func(first, count int) error {
		acked, err := s.ask(request{Verb: "produce", Addr: b.broker.addr, Topic: topic, First: first, Count: count, Compression: "none", Mode: "kept", Time: base}, time.Minute)
		if err == nil && len(acked) != count {
			err = fmt.Errorf("%d acknowledgements, want %d", len(acked), count)
		}
		return err
	}
	if err := write(0, 10); err != nil {
		return err
	}
	if err := b.remake(t, rig.NewClient(t, b.broker.addr), topic); err != nil {
		return err
	}
	time.Sleep(time.Second)
	for first := 10; first < 30; first += 5 { // more than one batch
		if err := write(first, 5); err != nil {
			return fmt.Errorf("after the topic was made again: %w", err)
		}
	}
	got := consume(t, b.broker.addr, topic, kgo.NewOffset().AtStart(), 20)
	if len(got) != 20 {
		return fmt.Errorf("the new topic has %d of 20 acknowledged records", len(got))
	}
	for i, r := range got {
		if string(r.Key) != key(10+i) || string(r.Value) != value(10+i) {
			return fmt.Errorf("record %d of the new topic is %q", i, r.Value)
		}
	}
	return nil
}

// readAgain lets a member of a group read a topic, and its heir from the start.
func (b bench) readAgain(t *testing.T) error {
	c := &crew{t: t, bench: b, topic: b.topic(t, 1), group: topicName("again"), seen: map[string]int{}, cl: rig.NewClient(t, b.broker.addr)}
	c.adm = kadm.NewClient(c.cl)
	defer c.leave()
	if _, err := c.join(); err != nil {
		return err
	}
	if err := c.write(c.topic, 10); err != nil {
		return err
	}
	if err := c.await("read the first topic", func() bool { return len(c.seen) == 10 }); err != nil {
		return err
	}
	if err := b.remake(t, c.cl, c.topic); err != nil {
		return err
	}
	if err := c.write(c.topic, 5); err != nil {
		return err
	}
	return c.await("read the second topic from its start", func() bool { return len(c.seen) == 15 })
}

// write puts the next n numbers into the first partition of a topic.
func (c *crew) write(topic string, n int) error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	cl := rig.NewClient(c.t, c.bench.broker.addr) // it knows nothing of a topic before
	for range n {
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(strconv.Itoa(c.sent))}).FirstErr(); err != nil {
			return err
		}
		c.sent++
	}
	return nil
}

// pattern lets a member subscribe to topics by their names, and adds one.
func (b bench) pattern(t *testing.T) error {
	c := &crew{t: t, bench: b, topic: b.topic(t, 1), group: topicName("pattern"), seen: map[string]int{}, cl: rig.NewClient(t, b.broker.addr)}
	c.adm = kadm.NewClient(c.cl)
	first := c.topic
	c.topic = "^" + regexp.QuoteMeta(first) + "(-more)?$"
	defer c.leave()
	m := &member{session: b.program.open(t)}
	c.members = append(c.members, m)
	if err := m.send(request{Verb: "group", Addr: b.broker.addr, Topic: c.topic, Group: c.group, Op: "pattern"}); err != nil {
		return err
	}
	if err := c.write(first, 5); err != nil {
		return err
	}
	if err := c.await("read the topic that was there", func() bool { return len(c.seen) == 5 }); err != nil {
		return err
	}
	if why := b.client.lacks[laterTopics]; why != "" {
		report(t, b.client.name, b.version, "group see a new topic of a pattern", "unsupported", why)
		return nil
	}
	rig.CreateTopics(t, c.cl, rig.Topic{Name: first + "-more", Partitions: 1, Replicas: rig.DefaultReplicas})
	if err := c.write(first+"-more", 5); err != nil {
		return err
	}
	return c.await("read the topic that came later", func() bool { return len(c.seen) == 10 })
}

// newProtocol lets a member read in a group of KIP-848.
func (b bench) newProtocol(t *testing.T) error {
	c := &crew{t: t, bench: b, topic: b.topic(t, 1), group: topicName("new"), seen: map[string]int{}}
	defer c.leave()
	m := &member{session: b.program.open(t)}
	c.members = append(c.members, m)
	if err := m.send(request{Verb: "group", Addr: b.broker.addr, Topic: c.topic, Group: c.group, Op: newProtocol}); err != nil {
		return err
	}
	if err := c.write(c.topic, 5); err != nil {
		return err
	}
	if err := c.await("join and read", func() bool { return len(m.held) == 1 && len(c.seen) == 5 }); err != nil {
		return err
	}
	if kind := groupType(rig.NewClient(t, b.broker.addr), c.group); kind != "consumer" {
		return fmt.Errorf("the type of the group is %q, want consumer", kind)
	}
	return nil
}
