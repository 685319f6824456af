package config

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
)

// AcksPolicy is the setting acks.policy.
type AcksPolicy uint8

// The policies, in the order of the documentation.
const (
	AcksUpgrade AcksPolicy = iota // acks=1 gets every rule of acks=all
	AcksWarn                      // as AcksAllow, and says so
	AcksAllow                     // Kafka's rule, after the leader's own flush
	AcksReject                    // acks 0 and 1 are refused
)

// String is the setting's value.
func (p AcksPolicy) String() string { return [...]string{"upgrade", "warn", "allow", "reject"}[p%4] }

// Durability is the setting durability.
type Durability uint8

// The modes.
const (
	DurabilityFsync     Durability = iota // acknowledged once on stable storage
	DurabilityPageCache                   // acknowledged once the operating system has it
)

// String is the setting's value.
func (d Durability) String() string { return [...]string{"fsync", "page-cache"}[d%2] }

// CompressionType is the setting compression.type. Apart from
// CompressionProducer, the numbers are those of the codecs in a batch's attributes.
type CompressionType int8

// The compression types.
const (
	CompressionProducer CompressionType = -1 // stored as the producer sent it
	CompressionNone     CompressionType = 0
	CompressionGzip     CompressionType = 1
	CompressionSnappy   CompressionType = 2
	CompressionLZ4      CompressionType = 3
	CompressionZstd     CompressionType = 4
)

// String is the setting's value.
func (c CompressionType) String() string {
	return [...]string{"producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"}[(c+1)%6]
}

// Unbounded is the value of a Duration setting beyond what a Duration can hold.
const Unbounded time.Duration = math.MaxInt64

// Topic holds the settings of one topic that have an effect. It is a value:
// compare and copy it freely.
type Topic struct {
	AcksPolicy AcksPolicy
	Durability Durability

	// MinISR is min.insync.replicas; 0 means derived, see EffectiveMinISR.
	MinISR int
	// MinISRBounded: it is a default, and a topic with fewer replicas needs those only.
	MinISRBounded bool

	Compact, Delete bool // cleanup.policy; with neither, everything is kept

	MinCompactionLagMs, MaxCompactionLagMs int64
	DeleteRetentionMs                      int64
	MinDirtyRatio                          float64

	SegmentBytes int64
	SegmentMs    int64 // milliseconds, at least 1
	Preallocate  bool

	RetentionMs     int64 // milliseconds; -1 is without limit
	RetentionBytes  int64 // -1 is without limit
	FileDeleteDelay time.Duration

	Groups      GroupList // that retention waits for
	GroupsMaxMs int64     // the age at which it stops waiting; -1 is never

	IndexIntervalBytes int
	SegmentIndexBytes  int

	MaxMessageBytes    int
	LogAppendTime      bool          // message.timestamp.type
	TimestampBeforeMax time.Duration // Unbounded for none
	TimestampAfterMax  time.Duration // Unbounded for none
	CompressionType    CompressionType
	CompressionLevel   int // of CompressionType; meaningful for gzip, lz4 and zstd

	LeaderThrottled, FollowerThrottled ReplicaList

	Tiering Tiering

	SchemaValidation schema.Validation

	Unarchived  bool // archive.enable is false
	DeadLetters bool // share groups may write their dead letters to it

	Mirrored bool // it is or was a mirror. No setting says so, but the metadata
	Copied   bool // it still is one

	// PolicyRemoved is true while a removed cleanup.policy is in force, which also only the metadata says.
	PolicyRemoved bool
}

// ReplicaList is a checked list of replicas, PARTITION:BROKER,... or * for all.
type ReplicaList string

// Has reports whether the broker's replica of the partition is listed.
func (l ReplicaList) Has(partition kafka.PartitionIndex, broker kafka.BrokerID) bool {
	if l == "" || l == "*" {
		return l == "*"
	}
	want := fmt.Sprintf("%d:%d", partition, broker)
	for rest := string(l); ; {
		at := strings.Index(rest, want)
		if at < 0 {
			return false
		}
		end := at + len(want)
		if (at == 0 || rest[at-1] == ',') && (end == len(rest) || rest[end] == ',') {
			return true
		}
		rest = rest[at+1:]
	}
}

// replicaList writes a list in the one form that Has reads.
func replicaList(v Value) ReplicaList {
	items := make([]string, len(v.List))
	for i, item := range v.List {
		partition, broker, ok := strings.Cut(item, ":")
		p, err1 := strconv.Atoi(partition)
		b, err2 := strconv.Atoi(broker)
		if items[i] = item; ok && err1 == nil && err2 == nil {
			items[i] = fmt.Sprintf("%d:%d", p, b)
		}
	}
	return ReplicaList(strings.Join(items, ","))
}

// IsOnlyCompacted reports whether the oldest records may be the newest of their keys, so that the log start never moves.
// That includes a topic that keeps all records because its cleanup.policy was just removed.
func (t Topic) IsOnlyCompacted() bool { return (t.Compact || t.PolicyRemoved) && !t.Delete }

// EffectiveMinISR is the number of in-sync replicas that a write needs in a
// topic of that replication factor. What was set on the topic is taken literally; a
// default is bounded by the topic's replicas, because it was not meant for this topic, and
// no write would ever be accepted.
func (t Topic) EffectiveMinISR(replicationFactor int) int {
	switch {
	case t.MinISR == 0:
		return replicationFactor/2 + 1
	case t.MinISRBounded:
		return max(1, min(t.MinISR, replicationFactor))
	}
	return t.MinISR
}

// CheckReplication refuses a topic whose settings no in-sync set could satisfy.
// The error is a *ValueError.
func (t Topic) CheckReplication(replicationFactor int) error {
	if t.MinISR <= replicationFactor || t.MinISRBounded {
		return nil
	}
	return &ValueError{Key: "min.insync.replicas", Value: fmt.Sprint(t.MinISR),
		Cause: fmt.Sprintf("larger than the replication factor %d: no write would ever be accepted", replicationFactor)}
}

// ValidateTopic checks settings that somebody wants to give to a topic: every
// name is known and every value allowed. The error is a *ValueError.
func ValidateTopic(overrides map[string]string) error {
	_, err := ResolveTopic(nil, overrides)
	return err
}

// ResolveTopic returns the settings of a topic with these overrides on this
// broker. A nil broker stands for the defaults. The error is a *ValueError, the
// same one for the same input. It judges what somebody asks for; brokers obey TopicInForce.
func ResolveTopic(b *Broker, overrides map[string]string) (Topic, error) {
	t, doubts := resolveTopic(b, overrides)
	if len(doubts) > 0 {
		return Topic{}, doubts[0].Err
	}
	return t, nil
}

// onlyKnown refuses the first unknown name, in the order of names.
func onlyKnown(x index, what string, settings map[string]string) error {
	var unknown []string
	for name := range settings {
		if _, ok := x.find(name); !ok {
			unknown = append(unknown, name)
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	return x.unknown(what, slices.Min(unknown))
}

func typedTopic(v map[string]Value) Topic {
	t := Topic{
		MinISR:             int(v["min.insync.replicas"].Int),
		Compact:            slices.Contains(v["cleanup.policy"].List, "compact"),
		Delete:             slices.Contains(v["cleanup.policy"].List, "delete"),
		MinCompactionLagMs: v["min.compaction.lag.ms"].Int,
		MaxCompactionLagMs: v["max.compaction.lag.ms"].Int,
		DeleteRetentionMs:  v["delete.retention.ms"].Int,
		MinDirtyRatio:      v["min.cleanable.dirty.ratio"].Double,
		SegmentBytes:       v["segment.bytes"].Int,
		SegmentMs:          v["segment.ms"].Int,
		Preallocate:        v["preallocate"].Bool,
		Tiering:            typedTiering(v),
		Unarchived:         !v[ArchiveEnableKey].Bool,
		DeadLetters:        v[DeadLettersKey].Bool,
		RetentionMs:        v["retention.ms"].Int,
		RetentionBytes:     v["retention.bytes"].Int,
		GroupsMaxMs:        v[GroupsMaxKey].Int,
		FileDeleteDelay:    millis(v["file.delete.delay.ms"].Int),
		IndexIntervalBytes: int(v["index.interval.bytes"].Int),
		SegmentIndexBytes:  int(v["segment.index.bytes"].Int),
		MaxMessageBytes:    int(v["max.message.bytes"].Int),
		LogAppendTime:      v["message.timestamp.type"].Text == "LogAppendTime",
		TimestampBeforeMax: millis(v["message.timestamp.before.max.ms"].Int),
		TimestampAfterMax:  millis(v["message.timestamp.after.max.ms"].Int),
		LeaderThrottled:    replicaList(v["leader.replication.throttled.replicas"]),
		FollowerThrottled:  replicaList(v["follower.replication.throttled.replicas"]),
	}
	t.AcksPolicy = acksPolicies[v["acks.policy"].Text]
	if v["durability"].Text == "page-cache" {
		t.Durability = DurabilityPageCache
	}
	t.CompressionType = compressionTypes[v["compression.type"].Text]
	switch t.CompressionType {
	case CompressionGzip:
		t.CompressionLevel = int(v["compression.gzip.level"].Int)
	case CompressionLZ4:
		t.CompressionLevel = int(v["compression.lz4.level"].Int)
	case CompressionZstd:
		t.CompressionLevel = int(v["compression.zstd.level"].Int)
	}
	return t
}

var acksPolicies = map[string]AcksPolicy{"upgrade": AcksUpgrade, "warn": AcksWarn, "allow": AcksAllow, "reject": AcksReject}

var compressionTypes = map[string]CompressionType{"producer": CompressionProducer, "uncompressed": CompressionNone,
	"gzip": CompressionGzip, "snappy": CompressionSnappy, "lz4": CompressionLZ4, "zstd": CompressionZstd}

// millis turns a setting in milliseconds into a Duration; what does not fit is
// Unbounded.
func millis(ms int64) time.Duration {
	if ms > int64(Unbounded/time.Millisecond) {
		return Unbounded
	}
	return time.Duration(ms) * time.Millisecond
}
