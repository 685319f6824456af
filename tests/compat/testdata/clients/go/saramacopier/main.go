// Command saramacopier copies a topic in transactions of sarama: see programs/README.md.
package main

import (
	"log"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
)

var name, in, out = os.Getenv("NAME"), os.Getenv("IN"), os.Getenv("OUT")

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

func main() {
	c := sarama.NewConfig()
	c.Version = sarama.MaxVersion
	c.Net.MaxOpenRequests = 1
	c.Metadata.Retry.Max = 100
	c.Producer.Idempotent, c.Producer.RequiredAcks, c.Producer.Return.Successes = true, sarama.WaitForAll, true
	c.Producer.Retry.Max, c.Producer.Transaction.Retry.Max = 300, 300
	c.Producer.Transaction.ID = name
	c.Consumer.IsolationLevel, c.Consumer.Offsets.Initial = sarama.ReadCommitted, sarama.OffsetOldest
	c.Consumer.Offsets.AutoCommit.Enable = false
	c.Consumer.Retry.Backoff = 250 * time.Millisecond
	addrs := strings.Split(os.Getenv("ADDR"), ",")
	p := must(sarama.NewSyncProducer(addrs, c)) // first: it ends the transaction of an earlier process
	messages := read(must(sarama.NewClient(addrs, c)))
	for n := 1; ; {
		taken := []*sarama.ConsumerMessage{<-messages}
		for len(messages) > 0 {
			taken = append(taken, <-messages)
		}
		for done := false; !done; n++ {
			done = transact(p, taken, n%5 != 0)
		}
	}
}

// read takes all partitions from the group's offsets on.
func read(client sarama.Client) <-chan *sarama.ConsumerMessage {
	consumer, offsets := must(sarama.NewConsumerFromClient(client)), must(sarama.NewOffsetManagerFromClient(name, client))
	messages := make(chan *sarama.ConsumerMessage, 1000)
	for _, partition := range must(client.Partitions(in)) {
		next, _ := must(offsets.ManagePartition(in, partition)).NextOffset()
		from := must(consumer.ConsumePartition(in, partition, next))
		go func() {
			for m := range from.Messages() {
				messages <- m
			}
			log.Fatal("the consumer has ended")
		}()
	}
	return messages
}

// transact reports whether the messages and their offsets were committed.
func transact(p sarama.SyncProducer, taken []*sarama.ConsumerMessage, commit bool) bool {
	if err := p.BeginTxn(); err != nil {
		log.Fatal("begin: ", err)
	}
	var copies []*sarama.ProducerMessage
	last := map[int32]*sarama.ConsumerMessage{}
	for _, m := range taken {
		copies = append(copies, &sarama.ProducerMessage{Topic: out, Key: sarama.ByteEncoder(m.Key), Value: sarama.ByteEncoder(m.Value)})
		last[m.Partition] = m
	}
	err := p.SendMessages(copies)
	for _, m := range last {
		if err == nil {
			err = p.AddMessageToTxn(m, name, nil)
		}
	}
	time.Sleep(200 * time.Millisecond)
	if err == nil && commit {
		if err = p.CommitTxn(); err == nil {
			return true
		}
	}
	if err != nil {
		log.Printf("%v (%v)", err, p.TxnStatus())
	}
	if err := p.AbortTxn(); err != nil {
		log.Fatal("abort: ", err)
	}
	return false
}
