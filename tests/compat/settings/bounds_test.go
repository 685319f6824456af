package settings_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/protocol/record"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/flock"
)

// With each value that Kafka accepts for a topic or as its default, records are written, and outlast retention,
// compaction and a restart.
func TestBounds_TopicsKeepTheirRecords(t *testing.T) {
	accepted := parseTable(read(t, acceptedFile))
	for _, key := range slices.Sorted(maps.Keys(accepted)) {
		scope, name, _ := strings.Cut(key, " ")
		if scope == "cluster" {
			name = config.TopicKeyOf(name)
		}
		if scope != "topic" && scope != "cluster" || name == "" {
			continue
		}
		for _, value := range accepted[key] {
			if !refusesOrDeletes(name, value) && value != "zstd" { // See TestBounds_ZstdLevels.
				t.Run(key+"="+value, func(t *testing.T) {
					brokertest.Bubble(t, func(t *testing.T) { checkRecordsAreKept(t, key, value) })
				})
			}
		}
	}
}

// refusesOrDeletes reports whether it is the purpose of this topic setting to refuse or delete the test's records.
func refusesOrDeletes(name, value string) bool {
	switch name {
	case "retention.ms", "retention.bytes", "max.message.bytes", "message.timestamp.before.max.ms":
		return value == "0" || value == "1"
	case "min.insync.replicas":
		return value != "1"
	}
	return false
}

func checkRecordsAreKept(t *testing.T, key, value string) {
	settings := []string{"log.cleanup.policy", "compact,delete", "log.roll.ms", "500", "log.retention.check.interval.ms", "500",
		"log.cleaner.backoff.ms", "500"}
	for _, codec := range []string{"gzip", "lz4"} {
		if strings.Contains(key, codec) {
			settings = append(settings, "compression.type", codec)
		}
	}
	broker, topic := brokertest.NewStandalone(t, 1, settings...), resources["topic"].ResourceName
	broker.MustStart()
	c := broker.Client(kgo.RecordDeliveryTimeout(time.Minute))
	broker.CreateTopic(c, topic, 1)
	if err := alter(t, c, key, value, false); err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		r := &kgo.Record{Topic: topic, Key: fmt.Append(nil, "k", i), Value: []byte("v")}
		if err := c.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second)
	}
	broker.Restart()
	broker.WantPairs(topic, "0:k0=v 1:k1=v 2:k2=v")
}

// The process shares its zstd encoders, so they cannot run in a bubble.
func TestBounds_ZstdLevels(t *testing.T) {
	text := strings.Repeat("record ", 100)
	for _, level := range parseTable(read(t, acceptedFile))["topic compression.zstd.level"] {
		topic, invalid := config.ResolveTopic(nil, map[string]string{"compression.type": "zstd", "compression.zstd.level": level})
		codec := record.Codec(topic.CompressionType)
		packed, notPacked := record.Compress(nil, record.Compression{Codec: codec, Level: topic.CompressionLevel}, []byte(text))
		got, err := record.Decompress(nil, codec, packed, len(text))
		if err = errors.Join(invalid, notPacked, err); err != nil || string(got) != text {
			t.Errorf("level %s: %q, %v", level, got, err)
		}
	}
}

func TestBounds_ANegativeDefaultRetentionIsUnlimited(t *testing.T) {
	for _, name := range []string{"log.retention.ms", "log.retention.minutes", "log.retention.hours"} {
		b, _, err := config.Load(config.Sources{File: brokertest.Settings(name, "-2", "log.retention.bytes", "-2")})
		if err != nil {
			t.Fatal(err)
		}
		topic, invalid := b.TopicInForce(nil)
		if topic.RetentionMs != -1 || topic.RetentionBytes != -1 || len(invalid) > 0 {
			t.Errorf("%s: %d ms, %d bytes, %v", name, topic.RetentionMs, topic.RetentionBytes, invalid)
		}
		// Brokers of older releases read these values in the metadata.
		if shared := b.StaticPolicy(); shared[config.RetentionMsKey] != "-1" || shared[config.RetentionBytesKey] != "-1" {
			t.Errorf("%s: the other brokers are told %v", name, shared)
		}
	}
}

func TestBounds_TooManyDefaultPartitionsRefuseTheTopic(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		broker := brokertest.NewStandalone(t, 1, "num.partitions", "2147483647")
		broker.MustStart()
		_, err := kadm.NewClient(broker.Client()).CreateTopic(t.Context(), -1, 1, nil, "orders")
		if !errors.Is(err, kerr.InvalidPartitions) {
			t.Error(err)
		}
	})
}

func TestBounds_ZeroConnectionsAdmitOnlyBrokersAndListedAddresses(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, AdminListeners: true,
			Settings: []string{"max.connections.per.ip", "0", config.AddressLimitsKey, "10.0.0.7:100"}})
		if _, status := f.Brokers[0].Get("/v1/status"); strings.Contains(status, "max.connections.per.ip") {
			t.Errorf("the limit raises an alarm: %s", status)
		}
		listed := f.Client(flock.Seeds(f.World.Network.Host("10.0.0.7"), strings.Split(f.Addresses(), ","))...)
		f.CreateTopic(listed, "orders", 1, 3)
		f.Produce(listed, "orders", 0, 0, 10)
		f.AwaitISR(listed, "orders", 0, 3)
		f.Leader(listed, "orders", 0).Kill(1)
		f.Produce(listed, "orders", 0, 10, 20)
		if _, err := kadm.NewClient(f.Client()).ListTopics(t.Context()); err == nil {
			t.Error("a client from another address got in")
		}
	})
}
