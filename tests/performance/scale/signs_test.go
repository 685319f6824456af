//go:build rig

package scale_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/telemetry/pushtest"
)

// 100,000 clients with random ids each connect, get one permanent and one retriable rejection, push their metrics
// and disconnect. They use 600 addresses, so that the broker's tables fill up completely and not only to the limit
// of one host.
func BenchmarkShortLivedProducers(b *testing.B) {
	s := startServing(b, 1, 1)
	hello := &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: drop.Java, ClientSoftwareVersion: "4.1.0"}
	push := &kmsg.PushTelemetryRequest{ClientInstanceID: [16]byte{1}, SubscriptionID: 2, Metrics: pushtest.Of(b, 2, "t0", 1)}
	_, grown := s.cost(func() {
		for i := range 100_000 {
			if err := s.visit(net.IPv4(127, 0, byte(1+i%3), byte(1+i%200)), hello, refusedTwice(int64(i)), push); err != nil {
				b.Fatal(err)
			}
		}
	})
	answer, err := http.Get("http://" + s.place.Admin + "/metrics")
	if err != nil {
		b.Fatal(err)
	}
	defer answer.Body.Close()
	scraped, err := io.ReadAll(answer.Body)
	if err != nil || !bytes.Contains(scraped, []byte(`kind="reported",topic="t0"`)) {
		b.Fatalf("the clients have left no signs: %v", err)
	}
	b.ReportMetric(grown/1e6, "MB-more")
	b.ReportMetric(float64(bytes.Count(scraped, []byte("\nholdfast_producer_dropped_records"))), "series")
}

// refusedTwice returns a produce request with one batch in a format from before Kafka 0.11, and one with a wrong
// checksum.
func refusedTwice(producer int64) kmsg.Request {
	t := kmsg.ProduceRequestTopic{Topic: "t0"}
	for _, magic := range []int8{1, 2} {
		batch := kmsg.RecordBatch{Length: 56, Magic: magic, ProducerID: producer, NumRecords: 1, Records: make([]byte, 7)}
		t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Records: batch.AppendTo(nil)})
	}
	return &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 1000, Topics: []kmsg.ProduceRequestTopic{t}}
}

func (s servingBroker) visit(from net.IP, requests ...kmsg.Request) error {
	c, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: from}}).Dial("tcp", s.place.Addr)
	if err != nil {
		return err
	}
	defer c.Close()
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID(rand.Text()))
	for _, q := range requests {
		_, unsent := c.Write(formatter.AppendRequest(nil, q, 1))
		if _, err := readReply(c); errors.Join(unsent, err) != nil {
			return errors.Join(unsent, err)
		}
	}
	return nil
}
