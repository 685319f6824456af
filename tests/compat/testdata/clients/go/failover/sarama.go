package main

import (
	"context"
	"log"
	"time"

	"github.com/IBM/sarama"

	"holdfast.test/clients/saramalogin"
)

func init() { sarama.Logger = log.Default() }

func saramaConfig() *sarama.Config {
	c := sarama.NewConfig()
	c.Version = sarama.MaxVersion
	c.Consumer.Offsets.Initial = sarama.OffsetOldest
	if login.CA != "" {
		if err := saramalogin.Configure(c, &login); err != nil {
			log.Fatal(err)
		}
	}
	return c
}

func saramaProducer(transactionalID string) (sarama.SyncProducer, error) {
	c := saramaConfig()
	c.Producer.Idempotent, c.Producer.RequiredAcks, c.Net.MaxOpenRequests = true, sarama.WaitForAll, 1
	c.Producer.Return.Successes, c.Producer.Partitioner = true, sarama.NewManualPartitioner
	c.Producer.Transaction.ID = transactionalID
	return sarama.NewSyncProducer(brokers, c)
}

func saramaProduce(name string) error {
	producer, err := saramaProducer("")
	if err != nil {
		return err
	}
	defer producer.Close()
	return produce(func(partition int32, value []byte) error {
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: name, Partition: partition, Value: sarama.ByteEncoder(value)})
		return err
	})
}

// handler is a sarama.ConsumerGroupHandler that is called for each record.
type handler func(sarama.ConsumerGroupSession, *sarama.ConsumerMessage)

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		h(session, m)
	}
	return nil
}

func runGroup(ctx context.Context, name string, c *sarama.Config, h handler) error {
	group, err := sarama.NewConsumerGroup(brokers, name, c)
	if err != nil {
		return err
	}
	defer group.Close()
	for err == nil && ctx.Err() == nil {
		err = group.Consume(ctx, []string{source}, h)
	}
	return err
}

func saramaConsume(name string) error {
	c := saramaConfig()
	c.RackID = rack
	return runGroup(context.Background(), name, c, func(session sarama.ConsumerGroupSession, m *sarama.ConsumerMessage) {
		report("consumer", m.Partition, m.Value)
		session.MarkMessage(m, "")
	})
}

func saramaCopy(name string) error {
	producer, err := saramaProducer(name)
	if err != nil {
		return err
	}
	defer producer.Close()
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	c, queue := saramaConfig(), make(chan *sarama.ConsumerMessage, 1000)
	c.Consumer.IsolationLevel, c.Consumer.Offsets.AutoCommit.Enable = sarama.ReadCommitted, false
	go func() {
		cancel(runGroup(ctx, name, c, func(_ sarama.ConsumerGroupSession, m *sarama.ConsumerMessage) {
			select {
			case queue <- m:
			case <-ctx.Done():
			}
		}))
	}()
	for ends := map[int32]int64{}; ctx.Err() == nil; time.Sleep(interval) {
		var copies []*sarama.ProducerMessage
		for len(queue) > 0 {
			if m := <-queue; m.Offset >= ends[m.Partition] { // After a rebalance, the consumer repeats what is not yet committed.
				ends[m.Partition] = m.Offset + 1
				copies = append(copies, &sarama.ProducerMessage{Topic: name, Partition: m.Partition, Value: sarama.ByteEncoder(m.Value)})
			}
		}
		if err := saramaCommit(producer, name, copies, ends); err != nil {
			return err
		}
		for _, m := range copies {
			report("copier", m.Partition, m.Value.(sarama.ByteEncoder))
		}
	}
	return context.Cause(ctx)
}

func saramaCommit(producer sarama.SyncProducer, group string, copies []*sarama.ProducerMessage, ends map[int32]int64) error {
	if len(copies) == 0 {
		return nil
	}
	if err := producer.BeginTxn(); err != nil {
		return err
	}
	if err := producer.SendMessages(copies); err != nil {
		return err
	}
	offsets := map[string][]*sarama.PartitionOffsetMetadata{}
	for partition, end := range ends {
		offsets[source] = append(offsets[source], &sarama.PartitionOffsetMetadata{Partition: partition, Offset: end, LeaderEpoch: -1})
	}
	if err := producer.AddOffsetsToTxn(offsets, group); err != nil {
		return err
	}
	return producer.CommitTxn()
}
