package config

import (
	"strings"
	"testing"
)

func TestLoad_CapsWhatMeansNoLimit(t *testing.T) {
	for _, name := range []string{"message.max.bytes", "socket.request.max.bytes", "offset.metadata.max.bytes", "replica.lag.time.max.ms",
		"group.initial.rebalance.delay.ms", "leader.imbalance.check.interval.seconds", "broker.session.timeout.ms",
		"offsets.topic.num.partitions"} {
		b, warnings, err := Load(Sources{File: []Setting{{Key: name, Value: "2147483647"}}, Hostname: "localhost"})
		if err != nil || len(warnings) != 1 || !strings.Contains(warnings[0].Text, "counts as") {
			t.Errorf("%s: %v, warnings %v", name, err, warnings)
			continue
		}
		if topic, _ := b.TopicInForce(nil); name == "message.max.bytes" && topic.MaxMessageBytes != maxBatch {
			t.Errorf("a batch may have %d bytes", topic.MaxMessageBytes)
		}
	}
}
