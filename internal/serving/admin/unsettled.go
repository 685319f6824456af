package admin

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/protocol/kafka"
)

// The health check uses these routes for large clusters. The size of their responses does not grow with the number
// of healthy partitions.
const (
	// UnsettledRoute returns an Unsettled, which lists the unhealthy partitions. Older brokers do not have this
	// route.
	UnsettledRoute = "/v1/unsettled"
	// RefusingRoute is PartitionsRoute restricted to the partitions that this broker leads and that reject writes
	// for a reason not visible in the metadata. An older broker returns all partitions.
	RefusingRoute = PartitionsRoute + "?refusing"
	// RisksRoute returns a risk.Margin: how many broker failures the cluster survives, according to this broker's
	// metadata.
	RisksRoute = "/v1/risks"
)

// UnsettledMax is the maximum number of partitions in Unsettled.Listed.
const UnsettledMax = 5000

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

// absentMax limits the absent brokers in a query, because every partition is checked against all of them.
const absentMax = 1000

func unsettled(getView func() View) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var absent healthcheck.Absent
		for _, text := range strings.FieldsFunc(r.URL.Query().Get("absent"), func(c rune) bool { return c == ',' }) {
			id, err := strconv.ParseUint(text, 10, 31)
			if err != nil || len(absent) == absentMax {
				http.Error(w, fmt.Sprintf("absent: expected at most %d ids of brokers, with commas between them", absentMax),
					http.StatusBadRequest)
				return
			}
			absent = append(absent, kafka.BrokerID(id))
		}
		v := getView()
		if v.Unsettled == nil {
			http.Error(w, "the broker is starting", http.StatusServiceUnavailable)
			return
		}
		answer(w, v.Unsettled(absent))
	}
}

func margin(getView func() View) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		m := risk.Margin{ToLoss: risk.NotKnown, ToStop: risk.NotKnown}
		if v := getView(); v.Risks != nil {
			m = v.Risks().Margin
		}
		answer(w, m)
	}
}

// orRefusing returns a handler that serves RefusingRoute, and passes all other requests to the handler `all`.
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
