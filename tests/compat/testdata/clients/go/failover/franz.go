package main

import (
	"context"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func franzOptions(own ...kgo.Opt) []kgo.Opt {
	own = append(own, kgo.SeedBrokers(brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)))
	if os.Getenv("ZONE_REMEDY") != "" {
		own = append(own, kgo.MetadataMinAge(time.Second))
	}
	if login.CA == "" {
		return own
	}
	trust, err := login.TLS()
	if err != nil {
		log.Fatal(err)
	}
	return append(own, kgo.DialTLSConfig(trust), kgo.SASL(scram.Auth{User: login.User, Pass: login.Password}.AsSha512Mechanism()))
}

func franzProduce(name string) error {
	client, err := kgo.NewClient(franzOptions()...)
	if err != nil {
		return err
	}
	defer client.Close()
	return produce(func(partition int32, value []byte) error {
		return client.ProduceSync(context.Background(), &kgo.Record{Topic: name, Partition: partition, Value: value}).FirstErr()
	})
}

func franzConsume(name string) error {
	options := franzOptions(kgo.ConsumerGroup(name), kgo.ConsumeTopics(source), kgo.Rack(rack))
	if os.Getenv("REMEDY") != "" {
		options = append(options, kgo.RecheckPreferredReplicaInterval(5*time.Second))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		fetches := client.PollFetches(context.Background())
		fetches.EachRecord(func(r *kgo.Record) { report("consumer", r.Partition, r.Value) })
		if err := fetches.Err(); err != nil {
			return err
		}
	}
}

func franzCopy(name string) error {
	ctx := context.Background()
	session, err := kgo.NewGroupTransactSession(franzOptions(kgo.TransactionalID(name), kgo.ConsumerGroup(name),
		kgo.ConsumeTopics(source), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	if err != nil {
		return err
	}
	defer session.Close()
	if _, _, err := session.Client().ProducerID(ctx); err != nil {
		return err
	}
	for ; ; time.Sleep(interval) {
		fetches := session.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		if err := session.Begin(); err != nil {
			return err
		}
		var copies []*kgo.Record
		for _, r := range fetches.Records() {
			copies = append(copies, &kgo.Record{Topic: name, Partition: r.Partition, Value: r.Value})
		}
		committed, err := session.End(ctx, session.ProduceSync(ctx, copies...).FirstErr() == nil)
		if err != nil {
			return err
		}
		if committed {
			fetches.EachRecord(func(r *kgo.Record) { report("copier", r.Partition, r.Value) })
		}
	}
}
