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
	"holdfast/internal/serving/report"
)

// UnsettledMax is the maximum number of partitions in Unsettled.Listed.
const UnsettledMax = 5000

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
	some := selected(o, func(v View) report.PartitionStatuses {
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
