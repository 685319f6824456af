package produce

import (
	"context"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/scan"
)

// Partitioner names the client whose default hash maps keys to partitions. Records without a key are spread over
// the partitions in any case.
type Partitioner string

// These are the partitioners.
const (
	Java       Partitioner = "java"
	Librdkafka Partitioner = "librdkafka"
	Sarama     Partitioner = "sarama"
)

// ParsePartitioner accepts a client's name, or a value of librdkafka's property `partitioner`. Empty text is Java.
func ParsePartitioner(text string) (Partitioner, error) {
	switch text {
	case "", "java", "murmur2", "murmur2_random":
		return Java, nil
	case "librdkafka", "consistent", "consistent_random":
		return Librdkafka, nil
	case "sarama", "fnv1a", "fnv1a_random":
		return Sarama, nil
	}
	return "", failure.Usagef("partitioner %q is not supported; expected java (murmur2_random), librdkafka (consistent_random) "+
		"or sarama (fnv1a_random)", text)
}

func (p Partitioner) hasher() kgo.PartitionerHasher {
	switch p {
	case Librdkafka:
		return func(key []byte, n int) int { return int(crc32.ChecksumIEEE(key) % uint32(n)) }
	case Sarama:
		return kgo.SaramaCompatHasher(func(key []byte) uint32 {
			h := fnv.New32a()
			_, _ = h.Write(key) // A hash never fails.
			return h.Sum32()
		})
	}
	return nil // franz-go then hashes as Java does.
}

// Option returns the option that makes a client use this partitioner.
func (p Partitioner) Option() kgo.Opt {
	const stickyBytes = 64 << 10 // This is franz-go's default.
	return kgo.RecordPartitioner(kgo.UniformBytesPartitioner(stickyBytes, true, true, p.hasher()))
}

func (p Partitioner) partition(key []byte, partitions int) int32 {
	return int32(kgo.StickyKeyPartitioner(p.hasher()).ForTopic("").Partition(&kgo.Record{Key: key}, partitions))
}

// checkTimeout limits how long Check delays a write.
const checkTimeout = 3 * time.Second

// Check compares a few stored keys of a compacted topic with the partitions that p chooses for them, and returns a
// warning or "". It sends no request that the user lacks the permission for, because the denial would appear in the
// audit log.
func (p Partitioner) Check(ctx context.Context, cl *kgo.Client, name string) (warning string) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	topic, err := scan.OpenTopic(ctx, cl, name) // The write itself reports a topic that cannot be reached.
	if err != nil || len(topic.Partitions) < 2 || !topic.MayRead() || !mayBeCompacted(ctx, cl, topic) {
		return ""
	}
	all, sampled, misplaced := []Partitioner{Java, Librdkafka, Sarama}, 0, map[Partitioner]int{}
	err = scan.SampleKeys(ctx, topic, slices.Sorted(maps.Keys(topic.Partitions)), func(partition int32, key []byte) {
		sampled++
		for _, other := range all {
			if other.partition(key, len(topic.Partitions)) != partition {
				misplaced[other]++
			}
		}
	})
	if sampled == 0 && err != nil {
		return fmt.Sprintf("The keys of topic %s could not be compared with the partitioner %s: %v", name, p, err)
	}
	if misplaced[p] == 0 {
		return ""
	}
	var matching []string
	for _, other := range all {
		if misplaced[other] == 0 {
			matching = append(matching, string(other))
		}
	}
	advice := "Perhaps partitions were added, or the producers hash differently. Write to the partition that has the key."
	if len(matching) > 0 {
		advice = "The stored keys match the partitioner " + strings.Join(matching, " or ") + "."
	}
	return fmt.Sprintf("%d of %d sampled keys of topic %s are not in the partition that the partitioner %s chooses, "+
		"so a new record may neither replace nor delete its key. %s", misplaced[p], sampled, name, p, advice)
}

// mayBeCompacted reports whether a topic is compacted, or its settings are unknown.
func mayBeCompacted(ctx context.Context, cl *kgo.Client, topic *scan.Topic) bool {
	if !slices.Contains(topic.AuthorizedOperations, kadm.OpDescribeConfigs) {
		return true
	}
	all, err := plan.SettingsOf(ctx, kadm.NewClient(cl), topic.Topic)
	return err != nil || all[topic.Topic].Err != nil || all[topic.Topic].IsCompacted()
}
