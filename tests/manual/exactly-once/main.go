// Exactly-once copies the topic words to the topic shouts, in capitals.
package main

import (
	"bytes"
	"context"
	"log"
	"os"
	"os/signal"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	brokers := kgo.SeedBrokers("127.0.0.1:9092", "127.0.0.1:9093", "127.0.0.1:9094") // any of them may be down
	if err := shout(ctx, brokers); err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

func shout(ctx context.Context, connection ...kgo.Opt) error {
	session, err := kgo.NewGroupTransactSession(append(connection,
		kgo.TransactionalID("shouter-1"), // the same after a restart, and another for each instance
		kgo.ConsumerGroup("shouters"),
		kgo.InstanceID("shouter-1"), // in a classic group, a restart need not wait for the old session to end
		kgo.ConsumeTopics("words"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
	)...)
	if err != nil {
		return err
	}
	defer session.Close()
	// This fences the previous run and aborts what it has left open.
	if _, _, err := session.Client().ProducerID(ctx); err != nil {
		return err
	}
	for {
		fetches := session.PollRecords(ctx, 1000)
		if err := fetches.Err(); err != nil {
			return err
		}
		if err := session.Begin(); err != nil {
			return err
		}
		var shouts []*kgo.Record
		for _, word := range fetches.Records() {
			shouts = append(shouts, &kgo.Record{Topic: "shouts", Key: word.Key, Value: bytes.ToUpper(word.Value)})
		}
		written := session.ProduceSync(ctx, shouts...).FirstErr() == nil
		// The records and the group's offsets commit together. After an abort, the same words come again.
		if _, err := session.End(ctx, kgo.TransactionEndTry(written)); err != nil {
			return err
		}
	}
}
