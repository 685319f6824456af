package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// options are those of every load; each one uses what it needs.
type options struct {
	addr, topic, pids string
	ca, disks         string
	codec             kgo.CompressionCodec
	partitionBytes    int
	keys              int
	create, leaderAck bool
	replicas          int
	partitions        int
	clients           int
	readers, conns    int
	groups            int
	size              int
	batch             int
	linger            time.Duration
	rate              float64
	total             int64
	warm, dur         time.Duration
	reach             []kgo.Opt
}

var codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

func parseOptions(name string, args []string) (o options, err error) {
	f := flag.NewFlagSet(name, flag.ExitOnError)
	f.StringVar(&o.addr, "addr", "127.0.0.1:9092", "HOST:PORT of one or more brokers, separated by commas")
	f.StringVar(&o.ca, "ca", "", "PEM file with the authority of brokers that are reached with TLS, on any address")
	f.StringVar(&o.topic, "topic", "t", "the topic")
	f.BoolVar(&o.create, "create", false, "create the topic first")
	f.IntVar(&o.replicas, "rf", 1, "replicas of a topic that -create makes")
	f.IntVar(&o.partitions, "parts", 6, "partitions of the topic")
	f.StringVar(&o.pids, "pids", "", "processes whose time and memory are measured, separated by commas")
	f.StringVar(&o.disks, "disks", "", "block devices whose writes are counted, as /proc/diskstats names them, separated by commas")
	codec := f.String("codec", "none", "compression of the producer's batches: none, gzip, snappy, lz4 or zstd")
	f.BoolVar(&o.leaderAck, "acks1", false, "write with acks=1, and therefore without idempotence")
	f.IntVar(&o.partitionBytes, "partition-bytes", fetchPartition, "most bytes of one partition in a response to cons")
	f.IntVar(&o.keys, "keys", 0, "distinct keys of the records of prod or lat, which choose their partitions; 0: no keys")
	f.IntVar(&o.clients, "clients", 1, "clients, each with connections of its own")
	f.IntVar(&o.readers, "readers", 0, "consumers of lat, each of one partition; 0: one of all partitions")
	f.IntVar(&o.groups, "groups", 0, "consumer groups that follow prod or lat, each with one member")
	f.IntVar(&o.conns, "conns", 0, "further connections of lat, each with a request every ten seconds")
	f.IntVar(&o.size, "size", 100, "bytes of a record's value")
	f.IntVar(&o.batch, "batch", 1<<20, "largest batch in bytes")
	f.DurationVar(&o.linger, "linger", 0, "how long a producer gathers a batch")
	f.Float64Var(&o.rate, "rate", 10000, "records a second of lat")
	f.Int64Var(&o.total, "total", 0, "records of each client of prod, or of all of cons, instead of -dur")
	f.DurationVar(&o.warm, "warm", time.Second, "load before the measurement")
	f.DurationVar(&o.dur, "dur", 4*time.Second, "length of the measurement")
	_ = f.Parse(args) // it exits
	var isKnown bool
	if o.codec, isKnown = codecs[*codec]; !isKnown {
		return o, fmt.Errorf("-codec %s: want none, gzip, snappy, lz4 or zstd", *codec)
	}
	if o.reach, err = reach(o.addr, o.ca); err != nil {
		return o, err
	}
	if f.NArg() > 0 || o.partitions < 1 || o.clients < 1 || o.size < stampBytes || o.rate <= 0 {
		return o, fmt.Errorf("%s: want -parts, -clients and -rate above 0, -size of at least %d, and no further words", name, stampBytes)
	}
	return o, nil
}

// reach has the addresses at which a client begins, and how it is encrypted.
func reach(addr, ca string) ([]kgo.Opt, error) {
	opts := []kgo.Opt{kgo.SeedBrokers(strings.Split(addr, ",")...)}
	if ca == "" {
		return opts, nil
	}
	text, err := os.ReadFile(ca)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("-ca %s: no certificate", ca)
	}
	return append(opts, kgo.DialTLSConfig(&tls.Config{RootCAs: pool, ServerName: "localhost"})), nil
}

// with adds to how the brokers are reached.
func (o options) with(more ...kgo.Opt) []kgo.Opt { return slices.Concat(o.reach, more) }

// producer are the options of a client that writes: by default with acks=all, idempotent and uncompressed.
func (o options) producer() []kgo.Opt {
	opts := o.with(
		kgo.DefaultProduceTopic(o.topic), kgo.ProducerBatchMaxBytes(int32(o.batch)), kgo.ProducerLinger(o.linger),
		kgo.ProducerBatchCompression(o.codec), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.MaxBufferedRecords(min(100_000, 1+(128<<20)/o.size)),
	)
	if o.leaderAck {
		opts = append(opts, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	}
	return opts
}

func (o options) createTopic(ctx context.Context) error {
	if !o.create {
		return nil
	}
	cl, err := kgo.NewClient(o.reach...)
	if err != nil {
		return err
	}
	defer cl.Close()
	_, err = kadm.NewClient(cl).CreateTopic(ctx, int32(o.partitions), int16(o.replicas), nil, o.topic)
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return nil
	}
	return err
}

// texts are n values that look like log lines and compress three to four times. They are
// the same in each run.
func texts(size, n int) [][]byte {
	r := rand.New(rand.NewPCG(1, 1))
	words := make([]string, 2000)
	for i := range words {
		word := make([]byte, 3+r.IntN(8))
		for j := range word {
			word[j] = byte('a' + r.IntN(26))
		}
		words[i] = string(word)
	}
	all := make([][]byte, n)
	for i := range all {
		text := fmt.Appendf(nil, `{"id":%d,"ts":%d,"user":"u%06d","msg":"`, r.Int64(), 1700000000000+r.Int64N(1e9), r.IntN(1e6))
		for len(text) < size {
			text = append(text, words[int(float64(len(words))*r.Float64()*r.Float64())]...) // some words are frequent
			text = append(text, ' ')
		}
		all[i] = text[:size]
	}
	return all
}

// recordKeys returns n distinct keys.
func recordKeys(n int) (keys [][]byte) {
	for i := range n {
		keys = append(keys, fmt.Appendf(nil, "user-%08d", i))
	}
	return keys
}

// wait returns early when ctx ends.
func wait(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
