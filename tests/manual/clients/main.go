// Command clients sends three orders with the argument "produce", and prints orders otherwise.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	brokers := kgo.SeedBrokers("127.0.0.1:9092")
	var err error
	if len(os.Args) > 1 && os.Args[1] == "produce" {
		err = produce(ctx, brokers)
	} else {
		err = consume(ctx, os.Stdout, brokers)
	}
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

func produce(ctx context.Context, brokers kgo.Opt) error {
	client, err := kgo.NewClient(brokers, kgo.DefaultProduceTopic("orders"),
		kgo.RequiredAcks(kgo.AllISRAcks()), kgo.AlwaysRetryEOF())
	if err != nil {
		return err
	}
	defer client.Close()
	var orders []*kgo.Record
	for _, item := range []string{"tea", "milk", "coffee"} {
		orders = append(orders, kgo.KeyStringRecord("ann", item))
	}
	return client.ProduceSync(ctx, orders...).FirstErr() // waits for every result
}

func consume(ctx context.Context, out io.Writer, brokers kgo.Opt) error {
	client, err := kgo.NewClient(brokers, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit(),
		kgo.BlockRebalanceOnPoll()) // keeps the partitions from the poll until the commit
	if err != nil {
		return err
	}
	defer client.CloseAllowingRebalance()
	for ctx.Err() == nil {
		fetches := client.PollRecords(ctx, 500)
		if err := fetches.Err(); err != nil && !errors.Is(err, context.Canceled) {
			log.Print(err)
		}
		for _, order := range fetches.Records() {
			if _, err := fmt.Fprintf(out, "%s=%s\n", order.Key, order.Value); err != nil {
				return err
			}
		}
		if err := client.CommitUncommittedOffsets(context.WithoutCancel(ctx)); err != nil {
			return err
		}
		client.AllowRebalance()
	}
	return nil
}
