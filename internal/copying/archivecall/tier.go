package archivecall

import (
	"time"

	"holdfast/internal/protocol/kafka"
)

// FetchWait is how long a fetch with nothing else to return waits for a download, even if its maximum wait is shorter.
// It must stay below the 3 s by which a response to Holdfast's commands may be late (ops.TimeoutOverhead).
const FetchWait = 2500 * time.Millisecond

// TieredPartition says where the records of a tiered partition are, as one replica sees it. Ends are exclusive.
type TieredPartition struct {
	// LocalStart is the first offset that clients read from the replica's disk. Earlier records are evicted.
	LocalStart kafka.Offset `json:"local_start_offset"`
	// The store has the offsets [StoredStart, StoredEnd). Those below Evictable were read back.
	StoredStart kafka.Offset `json:"stored_start_offset"`
	StoredEnd   kafka.Offset `json:"stored_end_offset"`
	Evictable   kafka.Offset `json:"evictable_offset"`
	// StoredBytes is the size of the records in the store. It is not known, and 0, if IsAttached is true.
	StoredBytes int64 `json:"stored_bytes"`
	// IsAttached is true if the evicted records are read from a restore point of an archive that the cluster does not own.
	IsAttached bool `json:"attached,omitzero"`
	// WaitingBytes is the size of the segments that exceed the local retention and may not be evicted yet. WaitsFor says
	// why they may not, why the partition evicts nothing at all, or that a retention check is awaited. Only the leader
	// sets these fields.
	WaitingBytes int64  `json:"waiting_bytes"`
	WaitsFor     string `json:"waits_for,omitzero"`
}

// TieredTopic sums up what the store has of a tiered topic. Attached partitions are only counted.
type TieredTopic struct {
	Topic         string `json:"topic"`
	ID            string `json:"id"`
	IsDeleted     bool   `json:"deleted,omitzero"`
	StoredBytes   int64  `json:"stored_bytes"`
	StoredOffsets int64  `json:"stored_offsets"`
	Attached      int    `json:"attached_partitions,omitzero"`
}

// BytesOf estimates the size of so many offsets in the store. It returns 0 if the size is not known.
func (t TieredTopic) BytesOf(offsets int64) int64 {
	if t.StoredOffsets == 0 || t.Attached > 0 {
		return 0
	}
	return int64(float64(t.StoredBytes) * float64(offsets) / float64(t.StoredOffsets))
}

// TierStatus is what the metadata says about all tiered topics.
type TierStatus struct {
	// Topics lists the largest of the TopicCount tiered topics first. In a full Status, it has at most ItemsMax elements.
	Topics      []TieredTopic `json:"topics"`
	TopicCount  int           `json:"topic_count"`
	StoredBytes int64         `json:"stored_bytes"`
	// ScrubTime is the shortest time in which the brokers can read all of these topics within their read limits.
	ScrubTime time.Duration `json:"scrub_time_ns"`
}

// TierWork is one broker's report on the tiered partitions that it leads. Each list has at most ItemsMax elements.
type TierWork struct {
	// WaitingBytes is the sum of TieredPartition.WaitingBytes.
	WaitingBytes int64 `json:"waiting_bytes"`
	// Stuck lists the StuckCount partitions whose eviction has made no progress for too long. The first of them has
	// waited longest, for the time StuckFor.
	Stuck      []PartitionError `json:"stuck,omitzero"`
	StuckCount int              `json:"stuck_count,omitzero"`
	StuckFor   time.Duration    `json:"stuck_ns,omitzero"`
	// BacklogGrowsFor is how long the broker's uploads have been falling behind, or 0.
	BacklogGrowsFor time.Duration `json:"backlog_grows_ns,omitzero"`
	// FullIn estimates when the broker will refuse writes for lack of disk space. It is 0 if the free space does not fall.
	FullIn time.Duration `json:"full_in_ns,omitzero"`
	// FailedReads lists the FailedReadCount partitions in which a read of evicted records has just failed.
	FailedReads     []PartitionError `json:"failed_reads,omitzero"`
	FailedReadCount int              `json:"failed_read_count,omitzero"`
	// RetentionWaits lists the RetentionWaitCount partitions in which retention of evicted records keeps failing.
	RetentionWaits     []PartitionError `json:"retention_waits,omitzero"`
	RetentionWaitCount int              `json:"retention_wait_count,omitzero"`
	// Fill is the largest share of the limit on a tiered partition's size that a partition has used. Fullest names
	// that partition.
	Fill    float64 `json:"fill,omitzero"`
	Fullest string  `json:"fullest,omitzero"`
	// NeverEvict names the topics that are tiered, but have no local retention.
	NeverEvict []string `json:"never_evict,omitzero"`

	// The following fields describe the reads of evicted records. The first three count since the broker started.
	DownloadedBytes int64 `json:"downloaded_bytes"`
	Downloads       int64 `json:"downloads"`
	DownloadErrors  int64 `json:"download_errors"`
	CacheBytes      int64 `json:"cache_bytes"`
	WaitingReads    int   `json:"waiting_reads"`
}
