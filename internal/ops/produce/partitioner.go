package produce

import (
	"context"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/failure"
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

// Partition returns the partition that p chooses for a key.
func (p Partitioner) Partition(key []byte, partitions int) int32 {
	return int32(kgo.StickyKeyPartitioner(p.hasher()).ForTopic("").Partition(&kgo.Record{Key: key}, partitions))
}

// Check compares a few stored keys of a topic with the partitions that p chooses for them, and returns a warning or "".
// It reads nothing without the permission, because the denial would appear in the audit log.
func (p Partitioner) Check(ctx context.Context, topic *scan.Topic) (warning string) {
	if len(topic.Partitions) < 2 || !topic.MayRead() {
		return ""
	}
	all, sampled, misplaced := []Partitioner{Java, Librdkafka, Sarama}, 0, map[Partitioner]int{}
	err := scan.SampleKeys(ctx, topic, slices.Sorted(maps.Keys(topic.Partitions)), func(partition int32, key []byte) {
		sampled++
		for _, other := range all {
			if other.Partition(key, len(topic.Partitions)) != partition {
				misplaced[other]++
			}
		}
	})
	if sampled == 0 && err != nil {
		return fmt.Sprintf("The keys of topic %s could not be compared with the partitioner %s: %v", topic.Topic, p, err)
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
		"so a new record may miss the partition that has its key. %s", misplaced[p], sampled, topic.Topic, p, advice)
}
