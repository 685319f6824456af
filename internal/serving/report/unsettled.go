package report

import (
	"fmt"
	"strings"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/protocol/kafka"
)

// Unsettled summarizes the health of all partitions in the cluster, according to one broker's metadata.
type Unsettled struct {
	Topics     int `json:"topics"`
	Internal   int `json:"internal_topics"`
	Partitions int `json:"partitions"`
	// Listed has the partitions that are leaderless, below min ISR or under-replicated. If there are too many, it
	// has the most severe.
	Listed []UnsettledPartition `json:"listed"`
	// Unlisted counts the unhealthy partitions that did not fit into Listed.
	Unlisted Unlisted `json:"unlisted"`
}

// UnsettledPartition is the metadata of a partition that is leaderless, below min ISR or under-replicated.
type UnsettledPartition struct {
	Topic    string               `json:"topic"`
	Index    kafka.PartitionIndex `json:"partition"`
	Leader   kafka.BrokerID       `json:"leader"` // -1 if there is no leader.
	Replicas []kafka.BrokerID     `json:"replicas"`
	ISR      []kafka.BrokerID     `json:"isr"`
	MinISR   int                  `json:"min_insync_replicas"`
	// Arriving lists the replicas that a planned reassignment is adding to replace other replicas.
	Arriving []kafka.BrokerID `json:"arriving,omitempty"`
}

// Unlisted counts unhealthy partitions in the categories of `holdfast cluster health`.
type Unlisted struct {
	Partitions      int `json:"partitions"`
	Leaderless      int `json:"leaderless"`
	Refusing        int `json:"refusing"`
	UnderReplicated int `json:"under_replicated"`
}

// UnsettledQuery returns the URL query for UnsettledRoute. The `absent` brokers are treated as out of sync, even if
// the metadata has them in the ISR.
func UnsettledQuery(absent healthcheck.Absent) string {
	ids := make([]string, len(absent))
	for i, id := range absent {
		ids[i] = fmt.Sprint(id)
	}
	return "?absent=" + strings.Join(ids, ",")
}
