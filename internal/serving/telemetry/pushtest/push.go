// Package pushtest builds client telemetry payloads (KIP-714) for tests.
package pushtest

import (
	"testing"

	common "go.opentelemetry.io/proto/slim/otlp/common/v1"
	otlp "go.opentelemetry.io/proto/slim/otlp/metrics/v1"
	resource "go.opentelemetry.io/proto/slim/otlp/resource/v1"
	"google.golang.org/protobuf/proto"
)

// Of returns an encoded telemetry push that reports ofClient failed records in total, and ofTopic failed records
// for the given topic.
func Of(t testing.TB, ofClient float64, topic string, ofTopic float64) []byte {
	return encode(t, nil, ofClient, topic, ofTopic)
}

// OfTransactional returns the push of a producer with a transactional id that reports failed records of one topic.
func OfTransactional(t testing.TB, topic string, failed float64) []byte {
	return encode(t, &resource.Resource{Attributes: []*common.KeyValue{label("transactional_id", "job-1")}}, failed, topic, failed)
}

func label(key, value string) *common.KeyValue {
	return &common.KeyValue{Key: key, Value: &common.AnyValue{Value: &common.AnyValue_StringValue{StringValue: value}}}
}

func encode(t testing.TB, client *resource.Resource, ofClient float64, topic string, ofTopic float64) []byte {
	scope := &otlp.ScopeMetrics{Metrics: []*otlp.Metric{sum("record.error.total", ofClient),
		sum("topic.record.error.total", ofTopic, label("topic", topic))}}
	metrics := &otlp.ResourceMetrics{Resource: client, ScopeMetrics: []*otlp.ScopeMetrics{scope}}
	push, err := proto.Marshal(&otlp.MetricsData{ResourceMetrics: []*otlp.ResourceMetrics{metrics}})
	if err != nil {
		t.Fatal(err)
	}
	return push
}

func sum(name string, value float64, attributes ...*common.KeyValue) *otlp.Metric {
	point := &otlp.NumberDataPoint{Attributes: attributes, Value: &otlp.NumberDataPoint_AsDouble{AsDouble: value}}
	return &otlp.Metric{Name: "org.apache.kafka.producer." + name, Data: &otlp.Metric_Sum{Sum: &otlp.Sum{IsMonotonic: true,
		AggregationTemporality: otlp.AggregationTemporality_AGGREGATION_TEMPORALITY_DELTA, DataPoints: []*otlp.NumberDataPoint{point}}}}
}
