// Command franzcopier copies a topic in transactions of franz-go: see programs/README.md.
package main

import (
	"context"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	ctx, name := context.Background(), os.Getenv("NAME")
	s, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(strings.Split(os.Getenv("ADDR"), ",")...), kgo.TransactionalID(name),
		kgo.ConsumerGroup(name), kgo.InstanceID(name), kgo.ConsumeTopics(os.Getenv("IN")), kgo.DefaultProduceTopic(os.Getenv("OUT")),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.MetadataMinAge(250*time.Millisecond),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)))
	if err != nil {
		log.Fatal(err)
	}
	// The offsets of an earlier process are unstable until its transaction is ended, which this does.
	if _, _, err := s.Client().ProducerID(ctx); err != nil {
		log.Fatal("init: ", err)
	}
	for n := 1; ; n++ {
		fetches := s.PollFetches(ctx)
		fetches.EachError(func(_ string, _ int32, err error) { log.Print("poll: ", err) })
		if err := s.Begin(); err != nil {
			log.Fatal("begin: ", err)
		}
		var records []*kgo.Record
		fetches.EachRecord(func(r *kgo.Record) { records = append(records, &kgo.Record{Key: r.Key, Value: r.Value}) })
		failed := s.ProduceSync(ctx, records...).FirstErr()
		if failed != nil {
			log.Print("produce: ", failed)
		}
		time.Sleep(200 * time.Millisecond)
		if _, err := s.End(ctx, kgo.TransactionEndTry(failed == nil && n%5 != 0)); err != nil {
			log.Fatal("end: ", err)
		}
	}
}
