package config_test

import (
	"strings"
	"testing"

	"holdfast/internal/config"
)

func TestUnknown_OnlyWhatIsNotKnownAnywhere(t *testing.T) {
	inFile := func(name string) string { return config.Classify(config.Setting{Key: name, Value: "1"}).Warning }
	running := func(name string) string { return config.ValidateBroker(map[string]string{name: "1"}).Error() }
	ofTopic := func(name string) string { return config.ValidateTopic(map[string]string{name: "1"}).Error() }
	for _, c := range [][2]string{
		{inFile("unstable.api.versions.enable"), "has no effect"},
		{inFile("quota.producer.default"), "holdfast quota set"},
		{inFile("leader.replication.throttled.replicas"), "a topic setting"},
		{running("retention.ms"), "is called log.retention.ms"},
		{running("zookeeper.connection.timeout.ms"), "has no effect"},
		{running("listener.name.outer.ssl.keystore.location"), "replace its file"},
		{running("listener.name.outer.plain.sasl.jaas.config"), "configuration file"},
		{ofTopic("log.retention.hours"), "is called retention.ms, and counts milliseconds"},
		{ofTopic("num.partitions"), "a broker setting"},
	} {
		if !strings.Contains(c[0], c[1]) || strings.Contains(c[0], "unknown") {
			t.Errorf("%q, want %q", c[0], c[1])
		}
	}
	for _, said := range []string{inFile("num.io.thread"), running("num.io.thread"), ofTopic("flush.message")} {
		if strings.Contains(said, "did you mean") || !strings.Contains(said, "has no effect") {
			t.Errorf("a suggestion without effect: %s", said)
		}
	}
}
