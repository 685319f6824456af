package config

import (
	"strings"
	"testing"
)

func TestLoad_NotesSettingsThatSuggestOtherBrokers(t *testing.T) {
	for env, want := range map[string]string{
		"":                                "",
		"KAFKA_ZOOKEEPER_CONNECT=zk:2181": "zookeeper.connect",
		"KAFKA_ZOOKEEPER_CONNECT=":        "",
		"KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1":                          "",
		"KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=3":                          "offsets.topic.replication.factor",
		"KAFKA_NODE_ID=1 KAFKA_CONTROLLER_QUORUM_VOTERS=1@k1:9093":          "",
		"KAFKA_NODE_ID=1 KAFKA_ZOOKEEPER_CONNECT=zk:2181":                   "zookeeper.connect",
		"KAFKA_NODE_ID=0 KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=k1:9093": "controller.quorum.bootstrap.servers",
		"KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=localhost:9093":          "",
		"KAFKA_NODE_ID=2 KAFKA_CONTROLLER_QUORUM_VOTERS=1@k1:9093":          "controller.quorum.voters",
	} {
		b, _, err := Load(Sources{Env: strings.Fields(env), Hostname: "h"})
		if err != nil {
			t.Fatalf("%s: %v", env, err)
		}
		if got := strings.Join(b.SuggestOthers, ","); got != want {
			t.Errorf("%s: %q, want %q", env, got, want)
		}
	}
}
