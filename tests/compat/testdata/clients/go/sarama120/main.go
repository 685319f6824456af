// Command sarama120 drives sarama as it was in 2018, which asks in versions of that time.
package main

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	"github.com/Shopify/sarama"

	"holdfast.test/clients/proto"
)

func main() { proto.Main("github.com/Shopify/sarama", client{}) }

type client struct{}

var codecs = map[string]sarama.CompressionCodec{
	"none": sarama.CompressionNone, "gzip": sarama.CompressionGZIP, "snappy": sarama.CompressionSnappy, "lz4": sarama.CompressionLZ4, "zstd": sarama.CompressionZSTD,
}

func config(r proto.Request) (*sarama.Config, error) {
	c := sarama.NewConfig()
	c.Version = sarama.MaxVersion
	c.Producer.Return.Successes = true
	c.Producer.Partitioner = sarama.NewManualPartitioner
	c.Consumer.Offsets.Initial = sarama.OffsetOldest
	c.Consumer.Group.Heartbeat.Interval = 500 * time.Millisecond
	c.Consumer.MaxWaitTime = 100 * time.Millisecond
	if r.Compression == "zstd" {
		return nil, proto.Unsupported("brokers reject zstd in the old Produce request version that this client sends")
	}
	if r.Compression != "" {
		c.Producer.Compression = codecs[r.Compression]
	}
	switch r.Mode {
	case "ordinary":
		c.Producer.RequiredAcks = sarama.WaitForAll
	case "idempotent", "kept":
		c.Producer.RequiredAcks, c.Producer.Idempotent, c.Net.MaxOpenRequests = sarama.WaitForAll, true, 1
	}
	return c, c.Validate()
}

// kept is the producer of requests in mode kept.
var kept sarama.SyncProducer

func (client) Produce(r proto.Request, emit proto.Emit) error {
	c, err := config(r)
	if err != nil {
		return err
	}
	p := kept
	if r.Mode != "kept" || p == nil {
		if p, err = sarama.NewSyncProducer([]string{r.Addr}, c); err != nil {
			return err
		}
	}
	if r.Mode == "kept" {
		kept = p
	} else {
		defer p.Close()
	}
	var messages []*sarama.ProducerMessage
	for i := r.First; i < r.First+r.Count; i++ {
		messages = append(messages, &sarama.ProducerMessage{Topic: r.Topic, Partition: r.Partition, Key: sarama.StringEncoder(proto.Key(i)), Value: sarama.StringEncoder(proto.Value(i)),
			Timestamp: r.At(i), Headers: []sarama.RecordHeader{{Key: []byte("n"), Value: []byte(strconv.Itoa(i))}}})
	}
	if err := p.SendMessages(messages); err != nil {
		return err
	}
	for i, m := range messages {
		emit(proto.Event{Event: "acked", Index: r.First + i, Offset: m.Offset})
	}
	return nil
}

func record(m *sarama.ConsumerMessage) proto.Event {
	e := proto.Event{Event: "record", Partition: m.Partition, Offset: m.Offset, Time: m.Timestamp.UnixMilli(), Key: string(m.Key), Value: string(m.Value)}
	for _, h := range m.Headers {
		e.Header = string(h.Value)
	}
	return e
}

func (client) Consume(r proto.Request, emit proto.Emit) error {
	c, err := config(r)
	if err != nil {
		return err
	}
	cl, err := sarama.NewClient([]string{r.Addr}, c)
	if err != nil {
		return err
	}
	defer cl.Close()
	at := r.Offset
	if r.Op == "time" {
		if at, err = cl.GetOffset(r.Topic, r.Partition, r.Time); err != nil {
			return err
		}
	}
	consumer, err := sarama.NewConsumerFromClient(cl)
	if err != nil {
		return err
	}
	pc, err := consumer.ConsumePartition(r.Topic, r.Partition, at)
	if err != nil {
		return err
	}
	defer pc.Close()
	deadline := time.After(30 * time.Second)
	for range r.Count {
		select {
		case m := <-pc.Messages():
			emit(record(m))
		case <-deadline:
			return errors.New("consume: not enough records in 30 s")
		}
	}
	return nil
}

// member is a sarama.ConsumerGroupHandler. What it marks is committed every 100 ms.
type member struct {
	topic string
	emit  proto.Emit
}

func (m member) Setup(s sarama.ConsumerGroupSession) error {
	m.emit(proto.Event{Event: "assigned", Partitions: s.Claims()[m.topic]})
	return nil
}

func (m member) Cleanup(sarama.ConsumerGroupSession) error {
	m.emit(proto.Event{Event: "assigned"})
	return nil
}

func (m member) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for msg := range claim.Messages() {
		m.emit(record(msg))
		s.MarkMessage(msg, "")
	}
	return nil
}

func (client) Group(r proto.Request, stop <-chan struct{}, emit proto.Emit) error {
	if r.Op != "" {
		return proto.Unsupported("the client supports only the classic consumer group protocol, and subscribes only by topic name")
	}
	c, err := config(r)
	if err != nil {
		return err
	}
	c.Consumer.Offsets.CommitInterval = 100 * time.Millisecond
	g, err := sarama.NewConsumerGroup([]string{r.Addr}, r.Group, c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		<-stop
		cancel()
	}()
	for ctx.Err() == nil {
		err := g.Consume(ctx, []string{r.Topic}, member{r.Topic, emit})
		if errors.Is(err, sarama.ErrOffsetsLoadInProgress) { // This version leaves the retry of such a join to the application.
			time.Sleep(100 * time.Millisecond)
		} else if err != nil {
			return err
		}
	}
	return g.Close()
}

func (client) Admin(r proto.Request, emit proto.Emit) error {
	c, err := config(r)
	if err != nil {
		return err
	}
	cl, err := sarama.NewClient([]string{r.Addr}, c)
	if err != nil {
		return err
	}
	defer cl.Close()
	value, err := admin(cl, c, r)
	if err == nil {
		emit(proto.Event{Event: "value", Value: value})
	}
	return err
}

func admin(cl sarama.Client, c *sarama.Config, r proto.Request) (string, error) {
	adm, err := sarama.NewClusterAdmin([]string{r.Addr}, c)
	if err != nil {
		return "", err
	}
	defer adm.Close()
	switch r.Op {
	case "create-topic":
		return "", adm.CreateTopic(r.Topic, &sarama.TopicDetail{NumPartitions: r.Partitions, ReplicationFactor: 1}, false)
	case "list-topics":
		topics, err := cl.Topics()
		for _, name := range topics {
			if name == r.Topic {
				return "true", err
			}
		}
		return "false", err
	case "describe-topic":
		partitions, err := cl.Partitions(r.Topic)
		return strconv.Itoa(len(partitions)), err
	case "add-partitions":
		return "", adm.CreatePartitions(r.Topic, r.Partitions, nil, false)
	case "alter-config":
		return "", adm.AlterConfig(sarama.TopicResource, r.Topic, map[string]*string{"retention.ms": &r.Value}, false)
	case "describe-config":
		entries, err := adm.DescribeConfig(sarama.ConfigResource{Type: sarama.TopicResource, Name: r.Topic, ConfigNames: []string{"retention.ms"}})
		for _, e := range entries {
			return e.Value, err
		}
		return "", err
	case "list-offsets":
		o, err := cl.GetOffset(r.Topic, r.Partition, sarama.OffsetNewest)
		return strconv.FormatInt(o, 10), err
	case "delete-topic":
		return "", adm.DeleteTopic(r.Topic)
	}
	return "", proto.Unsupported("the client lacks some admin operations")
}

func (client) Survive(r proto.Request, stop <-chan struct{}, emit proto.Emit) error {
	c := sarama.NewConfig()
	c.Version = sarama.V0_11_0_0 // The default is 0.8.2, whose message format the broker refuses.
	c.Producer.Return.Successes = true
	p, err := sarama.NewAsyncProducer([]string{r.Addr}, c)
	if err != nil {
		return err
	}
	var wait sync.WaitGroup
	wait.Go(func() {
		for m := range p.Successes() {
			emit(proto.Event{Event: "acked", Index: m.Metadata.(int)})
		}
	})
	wait.Go(func() {
		for e := range p.Errors() {
			emit(proto.Event{Event: "failed", Index: e.Msg.Metadata.(int), Error: e.Err.Error()})
		}
	})
	for i := 0; !proto.Stopped(stop); i++ {
		p.Input() <- &sarama.ProducerMessage{Topic: r.Topic, Value: sarama.StringEncoder(strconv.Itoa(i)), Metadata: i}
		time.Sleep(2 * time.Millisecond)
	}
	p.AsyncClose()
	wait.Wait()
	return nil
}
