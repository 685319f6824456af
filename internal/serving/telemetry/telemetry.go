// Package telemetry extracts the counts of failed records from the metrics that clients push (KIP-714), and
// rate-limits those pushes. Package dropsvc calls it, and it does no I/O. A push is untrusted input, so its
// contents are never used to identify a user or a client.
package telemetry

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	otlp "go.opentelemetry.io/proto/slim/otlp/metrics/v1"
	"google.golang.org/protobuf/proto"
)

const (
	// Interval is the push interval that the broker requests from clients.
	Interval = time.Minute
	// BytesMax is the maximum size of a telemetry push. It is enough for the counts of about 1,500 topics.
	BytesMax = 256 << 10
	// depthMax is the recursion limit for decoding protobuf. It is twice the nesting depth of a normal push.
	depthMax = 16
)

// These are the producer metrics that count failed records. OfClient also includes records that failed before they
// were added to a batch.
const (
	OfClient = "org.apache.kafka.producer.record.error.total"
	OfTopic  = "org.apache.kafka.producer.topic.record.error.total"
)

// transactionalID is the resource label that a producer with a transactional.id puts into each push.
const transactionalID = "transactional_id"

// Failures describes the sends that have failed in a producer since its previous push.
type Failures struct {
	// ByTopic has the failures that belong to no topic under the empty name. Its values add up to the client's total.
	ByTopic map[string]int64
	// InTransactions is true if the producer is transactional. The push has to tell, because a client may push to a
	// broker to which it has never produced.
	InTransactions bool
}

// Failed returns the failures that a push reports.
func Failed(push []byte) (Failures, error) {
	var data otlp.MetricsData
	if err := (proto.UnmarshalOptions{DiscardUnknown: true, RecursionLimit: depthMax}).Unmarshal(push, &data); err != nil {
		return Failures{}, fmt.Errorf("read a client's metrics: %w", err)
	}
	left, claimed := int64(0), map[string]int64{}
	for _, point := range pointsOf(&data, OfClient) {
		left += countOf(point)
	}
	for _, point := range pointsOf(&data, OfTopic) {
		claimed[topicOf(point)] += countOf(point)
	}
	failed := map[string]int64{}
	for _, topic := range slices.Sorted(maps.Keys(claimed)) {
		failed[topic] = min(claimed[topic], left)
		left -= failed[topic]
	}
	failed[""] += left
	maps.DeleteFunc(failed, func(_ string, records int64) bool { return records == 0 })
	return Failures{ByTopic: failed, InTransactions: isTransactional(&data)}, nil
}

func isTransactional(data *otlp.MetricsData) bool {
	for _, resource := range data.GetResourceMetrics() {
		for _, label := range resource.GetResource().GetAttributes() {
			if label.GetKey() == transactionalID && label.GetValue().GetStringValue() != "" {
				return true
			}
		}
	}
	return false
}

// pointsOf returns the delta data points of the named metric. It skips cumulative sums, which would be counted
// again with each push.
func pointsOf(data *otlp.MetricsData, name string) (points []*otlp.NumberDataPoint) {
	for _, resource := range data.GetResourceMetrics() {
		for _, scope := range resource.GetScopeMetrics() {
			for _, m := range scope.GetMetrics() {
				isDelta := m.GetSum().GetAggregationTemporality() == otlp.AggregationTemporality_AGGREGATION_TEMPORALITY_DELTA
				if m.GetName() == name && isDelta {
					points = append(points, m.GetSum().GetDataPoints()...)
				}
			}
		}
	}
	return points
}

// countOf returns the value of a data point as a record count. It returns 0 for a value that is below 1, infinite
// or NaN.
func countOf(p *otlp.NumberDataPoint) int64 {
	if n := p.GetAsDouble() + float64(p.GetAsInt()); n >= 1 && !math.IsInf(n, 0) {
		return int64(min(n, math.MaxInt32))
	}
	return 0
}

func topicOf(p *otlp.NumberDataPoint) string {
	for _, a := range p.GetAttributes() {
		if a.GetKey() == "topic" {
			return a.GetValue().GetStringValue()
		}
	}
	return ""
}
