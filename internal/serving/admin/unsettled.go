package admin

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/cluster/verdict"
	"holdfast/internal/protocol/kafka"
)

// The routes by which the health of a large cluster is judged. Their answers do not grow with the partitions that are well.
const (
	// UnsettledRoute answers Unsettled. An older broker does not have it.
	UnsettledRoute = "/v1/unsettled"
	// RefusingRoute is PartitionsRoute for those led here that refuse writes for a reason of which the metadata does not know.
	// An older broker answers with all.
	RefusingRoute = PartitionsRoute + "?refusing"
	// RisksRoute answers a risk.Margin for the whole cluster, by this broker's metadata.
	RisksRoute = "/v1/risks"
)

// UnsettledMax is how many partitions an Unsettled lists.
const UnsettledMax = 5000

// Unsettled is what a broker's metadata says of all partitions of the cluster.
type Unsettled struct {
	Topics     int `json:"topics"`
	Internal   int `json:"internal_topics"`
	Partitions int `json:"partitions"`
	// Listed lack a leader or a replica, or refuse writes. Where they are too many, the worst are listed.
	Listed []UnsettledPartition `json:"listed"`
	// Unlisted counts the rest.
	Unlisted Unlisted `json:"unlisted"`
}

// UnsettledPartition is a partition as the metadata has it.
type UnsettledPartition struct {
	Topic    string               `json:"topic"`
	Index    kafka.PartitionIndex `json:"partition"`
	Leader   kafka.BrokerID       `json:"leader"` // -1: none
	Replicas []kafka.BrokerID     `json:"replicas"`
	ISR      []kafka.BrokerID     `json:"isr"`
	MinISR   int                  `json:"min_insync_replicas"`
	// Arriving are the replicas that a move of the controller adds in the place of others.
	Arriving []kafka.BrokerID `json:"arriving,omitempty"`
}

// Unlisted counts partitions as cluster health does.
type Unlisted struct {
	Partitions      int `json:"partitions"`
	Leaderless      int `json:"leaderless"`
	Refusing        int `json:"refusing"`
	UnderReplicated int `json:"under_replicated"`
}

// UnsettledQuery follows UnsettledRoute. It names the brokers that do not count as in sync, whatever the metadata says.
func UnsettledQuery(absent verdict.Absent) string {
	ids := make([]string, len(absent))
	for i, id := range absent {
		ids[i] = fmt.Sprint(id)
	}
	return "?absent=" + strings.Join(ids, ",")
}

// absentMax bounds the brokers of a query: each partition is held against all of them.
const absentMax = 1000

func unsettled(look func() View) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var absent verdict.Absent
		for _, text := range strings.FieldsFunc(r.URL.Query().Get("absent"), func(c rune) bool { return c == ',' }) {
			id, err := strconv.ParseUint(text, 10, 31)
			if err != nil || len(absent) == absentMax {
				http.Error(w, fmt.Sprintf("absent: expected at most %d ids of brokers, with commas between them", absentMax),
					http.StatusBadRequest)
				return
			}
			absent = append(absent, kafka.BrokerID(id))
		}
		v := look()
		if v.Unsettled == nil {
			http.Error(w, "the broker is starting", http.StatusServiceUnavailable)
			return
		}
		answer(w, v.Unsettled(absent))
	}
}

func margin(look func() View) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		m := risk.Margin{ToLoss: risk.NotKnown, ToStop: risk.NotKnown}
		if v := look(); v.Risks != nil {
			m = v.Risks().Margin
		}
		answer(w, m)
	}
}

// orRefusing answers RefusingRoute, and leaves every other question to all.
func orRefusing(o Options, all http.HandlerFunc) http.HandlerFunc {
	some := selected(o, func(v View) PartitionStatuses {
		v.Partitions = slices.DeleteFunc(v.Partitions, func(p Partition) bool { return !p.Leading || !p.Suspended && p.RefusesFor == "" })
		return partitionStatuses(v)
	})
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("refusing") {
			some(w, r)
			return
		}
		all(w, r)
	}
}
