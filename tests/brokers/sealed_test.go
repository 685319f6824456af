package brokers_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/auth"
)

// abroad is the operating system's network, on which everything looks as if it were on
// another machine.
type abroad struct{ vnet.TCP }

type strangeConn struct{ net.Conn }

func (strangeConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 9092} }

func (a abroad) Dial(address string, timeout time.Duration) (net.Conn, error) {
	nc, err := a.TCP.Dial(address, timeout)
	return strangeConn{nc}, err
}

// wireRig is a broker on the real disk with records in a topic, and another broker's
// connection to it.
type wireRig struct {
	t      testing.TB
	ground env.Env
	node   *node.Node
	secret auth.Secret
	buffer []byte
}

const wireRecords = 64 // of 256 KiB each

func startWire(t testing.TB) *wireRig {
	r := &wireRig{t: t, ground: env.NewReal()}
	r.secret = auth.NewSecret(r.ground.Rand)
	c, _, err := config.Load(config.Sources{Flags: []config.Setting{setting("listeners", "PLAINTEXT://127.0.0.1:0"), setting("admin.listen", "")}, Hostname: "localhost"})
	if err == nil {
		r.node, err = node.Start(t.Context(), node.Options{Env: r.ground, Config: c, DataDir: t.TempDir(), Version: "test", Secret: r.secret, Log: slog.New(slog.DiscardHandler)})
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.node.Stop(context.Background()) })
	client, err := kgo.NewClient(kgo.SeedBrokers(r.node.Listeners()[0].Address), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(20*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	dice := rand.NewChaCha8([32]byte{})
	for range wireRecords {
		value := make([]byte, 256<<10)
		_, _ = dice.Read(value) // it never fails
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: value}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

// connect makes another broker's connections.
func (r *wireRig) connect(sealed bool) *peer.Client {
	ground, id := r.ground, r.node.Identity()
	if sealed {
		ground.Net = abroad{}
	}
	self := auth.Identity{Broker: id.NodeID + 1, Cluster: id.ClusterID}
	peers := peer.New(peer.Options{Env: ground, Log: slog.New(slog.DiscardHandler), Secret: func() auth.Secret { return r.secret },
		Self: func() auth.Identity { return self }})
	r.t.Cleanup(peers.Close)
	peers.SetAddress(id.NodeID, r.node.Listeners()[0].Address)
	return peers.ForSession(id.NodeID, 0)
}

// fetch reads records of the topic from an offset on.
func (r *wireRig) fetch(c *peer.Client, from int64, most int32) []byte {
	q, out := wire.NewFetchRequest(), wire.NewFetchResponse()
	p := wire.NewFetchRequestTopicPartition()
	p.FetchOffset, p.PartitionMaxBytes = from, most
	q.ReplicaID, q.MaxBytes, q.Topics = -1, most, []wire.FetchRequestTopic{{Topic: "orders", Partitions: []wire.FetchRequestTopicPartition{p}}}
	call := peer.Call{Key: wire.KeyFetch, Version: 12, Request: &q, Response: &out, Buffer: r.buffer}
	if err := c.Call(r.t.Context(), &call); err != nil {
		r.t.Fatal(err)
	}
	r.buffer = call.Buffer
	got := out.Topics[0].Partitions[0]
	if got.ErrorCode != 0 {
		r.t.Fatal(kafka.ErrorCode(got.ErrorCode))
	}
	return got.RecordBatches
}

// TestSealed_FilesArriveAsTheyAre: what leaves by sendfile on this machine, and sealed
// to another one, is the same.
func TestSealed_FilesArriveAsTheyAre(t *testing.T) {
	r := startWire(t)
	plain, sealed := r.connect(false), r.connect(true)
	for _, most := range []int32{1, 300 << 10, 4 << 20, wireRecords << 20} {
		want := bytes.Clone(r.fetch(plain, 0, most))
		if got := r.fetch(sealed, 0, most); !bytes.Equal(got, want) || len(got) < 256<<10 {
			t.Errorf("at most %d bytes: %d bytes arrive sealed and %d plainly, or they differ", most, len(got), len(want))
		}
	}
}

// processorTime is what this process has used, the kernel's part included.
func processorTime(b *testing.B) time.Duration {
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkSealed is what a follower's connection carries on real TCP and files, and
// what both ends of it cost.
//
//	go test -run - -bench Sealed ./tests/brokers
func BenchmarkSealed(b *testing.B) {
	r := startWire(b)
	for _, sealed := range []bool{false, true} {
		for _, most := range []int32{512 << 10, 8 << 20} {
			b.Run(fmt.Sprintf("sealed=%t/%dKiB", sealed, most>>10), func(b *testing.B) {
				c := r.connect(sealed)
				n := len(r.fetch(c, 0, most))
				b.SetBytes(int64(n))
				began := processorTime(b)
				for b.Loop() {
					r.fetch(c, 0, most)
				}
				b.ReportMetric(float64(processorTime(b)-began)/float64(n*b.N)*(1<<20)/1000, "cpu-µs/MiB")
			})
		}
	}
}
