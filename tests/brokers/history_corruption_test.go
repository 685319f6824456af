package brokers_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/security/certs/certstest"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

var firstOrdersSegment = path.Join(brokertest.DataDir, "orders-0", fmt.Sprintf("%020d.log", 0))

// fetchHistory asks for all of partition 0, and returns the bytes of the response that arrive.
func fetchHistory(t *testing.T, c net.Conn, topic string) (received []byte, isComplete bool) {
	t.Helper()
	defer func() { _ = c.Close() }()
	q := kmsg.NewPtrFetchRequest()
	q.Version, q.ReplicaID = 4, -1
	q.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 50 << 20}}}}
	if _, err := c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1)); err != nil {
		t.Fatal(err)
	}
	var size int32
	if err := binary.Read(c, binary.BigEndian, &size); err != nil {
		return nil, false
	}
	received = make([]byte, size)
	n, err := io.ReadFull(c, received)
	return received[:n], err == nil
}

func TestHistory_ResponseEndsBeforeACorruptByte(t *testing.T) {
	for name, address := range map[string]string{"plain": "broker:9092", "tls": "broker:9093"} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				authority := certstest.New(t)
				own := authority.Issue(t, pkix.Name{CommonName: "broker"}, time.Hour)
				r := brokertest.NewStandalone(t, 1, "listeners", "PLAINTEXT://broker:9092,SSL://broker:9093",
					"ssl.keystore.key", own.KeyPEM(t), "ssl.keystore.certificate.chain", own.PEM())
				r.MustStart()
				c := r.Client(kgo.ProducerBatchCompression(kgo.NoCompression()))
				r.CreateTopic(c, "orders", 1)
				for range 10 {
					if err := brokertest.ProduceOne(c, "orders", strings.Repeat("b", 400_000)); err != nil {
						t.Fatal(err)
					}
				}
				<-time.After(time.Second)
				if err := r.Env.Disk.Corrupt(firstOrdersSegment, 3_000_000, []byte("corrupt")); err != nil {
					t.Fatal(err)
				}
				if err := r.Env.Disk.Evict(firstOrdersSegment); err != nil {
					t.Fatal(err)
				}
				for _, wantComplete := range []bool{false, true} {
					socket, err := r.World.Network.Host("consumer").Dial(address, time.Second)
					if err != nil {
						t.Fatal(err)
					}
					if name == "tls" {
						socket = tls.Client(socket, &tls.Config{RootCAs: authority.Pool(), ServerName: "broker"})
					}
					got, isComplete := fetchHistory(t, socket, "orders")
					if isComplete != wantComplete || len(got) < 1<<20 || bytes.Contains(got, []byte("corrupt")) {
						t.Errorf("%d bytes arrive; complete: %t, want %t", len(got), isComplete, wantComplete)
					}
				}
			})
		})
	}
}

func TestHistory_LateCorruptionClosesOneConnectionAndIsRepaired(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f, _, leader := fixture.StartCorrupted(t, 61, func(b *brokertest.Broker, _ []int32) []int32 { return []int32{int32(b.ID)} })
		<-time.After(time.Second)
		if err := leader.Env.Disk.Evict(firstOrdersSegment); err != nil {
			t.Fatal(err)
		}
		consumer := f.Client(kgo.ConsumeTopics("orders"), kgo.DisableFetchCRCValidation())
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var got []*kgo.Record
		for len(got) < 20 && ctx.Err() == nil {
			got = append(got, consumer.PollFetches(ctx).Records()...)
		}
		brokertest.WantValues(t, got, brokertest.Numbers(0, 20))
		if len(bytes.Trim(got[5].Key, "\x00")) > 0 {
			t.Error("the corrupt record was delivered")
		}
		said := leader.Log.String()
		if strings.Count(said, "records cannot be sent") != 1 || !strings.Contains(said, "corrupt records were replaced") {
			t.Errorf("the leader's log:\n%s", said)
		}
	})
}
