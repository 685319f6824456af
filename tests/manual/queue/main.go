// Command queue is a worker. Each job is a number, and the work is to print its square.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := work(ctx, os.Stdout, kgo.SeedBrokers("127.0.0.1:9092")); err != nil {
		log.Print(err)
	}
}

func work(ctx context.Context, out io.Writer, brokers kgo.Opt) error {
	client, err := kgo.NewClient(brokers, kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"),
		kgo.ShareMaxRecords(10), kgo.ShareMaxRecordsStrict(), // no more than it finishes in 30 s
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if err := results.Error(); err != nil {
				log.Printf("some jobs may be done again: %v", err)
			}
		}))
	if err != nil {
		return err
	}
	defer client.Close() // sends the last acknowledgements
	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		for _, job := range fetches.Records() {
			job.Ack(square(out, string(job.Value)))
		}
		if err := fetches.Err(); err != nil && ctx.Err() == nil {
			log.Print(err)
		}
	}
	return nil
}

func square(out io.Writer, job string) kgo.AckStatus {
	n, err := strconv.Atoi(job)
	if err != nil {
		return kgo.AckReject // it can never succeed
	}
	if _, err := fmt.Fprintln(out, n*n); err != nil {
		return kgo.AckRelease // it may succeed later, or with another worker
	}
	return kgo.AckAccept
}
