package config_test

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"

	"holdfast/internal/config"
)

// TestLoad_OverridesWinUnderEveryName: whoever sets a setting over a file means it, whatever
// its name there; two names in one place are told, and the finer one counts.
func TestLoad_OverridesWinUnderEveryName(t *testing.T) {
	retention := func(s config.Sources) (int64, string, string) {
		t.Helper()
		b, warnings := load(t, s)
		topic, err := config.ResolveTopic(b, nil)
		if err != nil {
			t.Fatal(err)
		}
		return topic.RetentionMs, b.DataDir, fmt.Sprint(warnings)
	}
	file := set("log.retention.ms=1000", "log.dirs=/file", "log.roll.ms=5000")
	for _, c := range []struct {
		name string
		s    config.Sources
		ms   int64
		dir  string
	}{
		{"file alone", config.Sources{File: file}, 1000, "/file"},
		{"flags", config.Sources{File: file, Flags: set("log.retention.hours=1", "log.dir=/flag")}, 3600_000, "/flag"},
		{"environment", config.Sources{File: file, Env: []string{"KAFKA_CFG_LOG_RETENTION_MINUTES=1", "HOLDFAST_LOG_DIR=/env"}}, 60_000, "/env"},
		{"environment in itself", config.Sources{Env: []string{"KAFKA_LOG_RETENTION_MS=7", "KAFKA_CFG_LOG_RETENTION_MS=8", "KAFKA_LOG_DIRS=/a", "HOLDFAST_LOG_DIR=/b"}}, 8, "/b"},
		{"flags over the environment", config.Sources{Env: []string{"KAFKA_LOG_RETENTION_MS=7"}, Flags: set("log.retention.minutes=1")}, 60_000, ""},
		{"an empty one says nothing", config.Sources{File: file, Env: []string{"KAFKA_LOG_DIR="}}, 1000, "/file"},
	} {
		if ms, dir, warnings := retention(c.s); ms != c.ms || dir != c.dir || warnings != "[]" {
			t.Errorf("%s: %d ms in %q, want %d in %q; %s", c.name, ms, dir, c.ms, c.dir, warnings)
		}
	}
	ms, _, warnings := retention(config.Sources{File: set("log.retention.hours=1", "log.retention.ms=9")})
	if ms != 9 || !strings.Contains(warnings, "log.retention.hours: has no effect: log.retention.ms") {
		t.Errorf("two names in one place: %d ms, %s", ms, warnings)
	}
	b, _ := load(t, config.Sources{File: set("broker.id=1"), Flags: set("node.id=2")})
	if b.NodeID != 2 {
		t.Errorf("node %d", b.NodeID)
	}
}

// TestFromEnv_WhatKubernetesSets for services called kafka, kafka-headless or holdfast is
// no setting; whatever else begins with our prefixes is.
func TestFromEnv_WhatKubernetesSets(t *testing.T) {
	if got := config.FromEnv([]string{"KAFKA_PORT=tcp://10.0.0.1:9092", "KAFKA_PORT_9092_TCP=tcp://10.0.0.1:9092", "KAFKA_PORT_9092_TCP_PROTO=tcp",
		"KAFKA_SERVICE_HOST=10.0.0.1", "KAFKA_SERVICE_PORT=9092", "KAFKA_SERVICE_PORT_CLIENT_TLS=9093", "KAFKA_HEADLESS_SERVICE_HOST=x",
		"KAFKA_HEADLESS_PORT=tcp://10.0.0.2:1", "HOLDFAST_PORT_9092_TCP_ADDR=10.0.0.1", "KAFKA_HEAP_OPTS=-Xmx1g"}); len(got) != 0 {
		t.Errorf("taken for settings: %v", got)
	}
	got := config.FromEnv([]string{"KAFKA_PORT=9092", "KAFKA_CFG_NUM_PARTITIONS=3", "KAFKA_CFG_JMX_PORT=1", "KAFKA_KRAFT_CLUSTER_ID=x"})
	var keys []string
	for _, s := range got {
		keys = append(keys, s.Key)
	}
	if text := strings.Join(keys, " "); text != "cluster.id port jmx.port num.partitions" {
		t.Errorf("settings: %s", text)
	}
}

// TestLoad_PathsAsPeopleWriteThem are refused, never made; where a broker's files lie under
// exactly that name, they are taken.
func TestLoad_PathsAsPeopleWriteThem(t *testing.T) {
	for _, value := range []string{"/data # main disk", `"/data"`, "'/data'", "“/data”", "~/data", "$HOME/data", "${DATA}", "/x/$(id)", "%APPDATA%/x", "file:///data", "C:data", `D:\data`} {
		for _, key := range []string{"log.dirs", "log.dir", "broker.secret.file"} {
			s := config.Sources{Flags: []config.Setting{{Key: key, Value: value, Origin: "test"}}}
			_, _, err := config.Load(s)
			if err == nil || !strings.HasPrefix(err.Error(), "test: "+key) {
				t.Errorf("%s=%s: %v", key, value, err)
			}
			s.Holds = func(path string) bool { return path == value }
			b, warnings, err := config.Load(s)
			if err != nil || len(warnings) != 1 || key != "broker.secret.file" && b.DataDir != value {
				t.Errorf("%s=%s, and it is there: %v %v", key, value, warnings, err)
			}
		}
	}
	for _, value := range []string{"/data", "data", "/a b/c", "/data/it's", "/data~", "/data$"} {
		if b, _, err := config.Load(config.Sources{Flags: set("log.dirs=" + value)}); err != nil || b.DataDir != value {
			t.Errorf("%s: %v", value, err)
		}
	}
	for setting, want := range map[string]string{
		"listeners=PLAINTEXT://$HOST:9092":          "not a host",
		"listeners=PLAINTEXT://h:9092 # all":        "a comment must",
		`advertised.listeners="PLAINTEXT://h:9092"`: "quotes",
		"bootstrap=$A:9092":                         "not a host",
		"admin.listen='h:1'":                        "quotes",
		"num.partitions=3 # three":                  "a comment must",
	} {
		if _, _, err := config.Load(config.Sources{File: set(setting), Hostname: "h"}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", setting, err)
		}
	}
}

// TestCheckKind: what is no configuration is told from one with a mistake.
func TestCheckKind(t *testing.T) {
	for text, good := range map[string]bool{
		"": true, "num.partitons=3\n": true, "retention.ms=3\n": true, "node.id=1\nmy.own.plugin=x\n": true,
		"services:\n  kafka:\n    image: apache/kafka\n    ports:\n": false, "{\n\"a\": 1,\n\"b\": 2\n}\n": false,
		"group.id=x\nauto.offset.reset=earliest\nenable.auto.commit=true\nkey.deserializer=y\n": false,
	} {
		settings, err := config.ParseProperties([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if err := config.CheckKind(settings); (err == nil) != good {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// TestParseProperties_UTF16 where a mark says so; without it, one line says what it is.
func TestParseProperties_UTF16(t *testing.T) {
	var little, big []byte
	for _, u := range utf16.Encode([]rune("\ufeffnode.id=1\r\nbroker.rack=Köln\r\n")) {
		little, big = append(little, byte(u), byte(u>>8)), append(big, byte(u>>8), byte(u))
	}
	for _, data := range [][]byte{little, big} {
		got, err := config.ParseProperties(data)
		if err != nil || len(got) != 2 || got[1].Value != "Köln" || got[1].Origin != "line 2" {
			t.Errorf("%v %v", got, err)
		}
	}
	for _, data := range [][]byte{little[2:], little[:len(little)-1], {0}} {
		if _, err := config.ParseProperties(data); err == nil || !strings.Contains(err.Error(), "UTF-8") {
			t.Errorf("%d bytes: %v", len(data), err)
		}
	}
}

// TestBroker_Unsafe: what the check of a file calls unsafe is known of the running broker,
// and changes with its settings.
func TestBroker_Unsafe(t *testing.T) {
	b, _ := load(t, config.Sources{File: set("min.insync.replicas=1", "default.replication.factor=3", "log.dirs=/tmp/x", "num.partitions=3")})
	if got := fmt.Sprint(b.Unsafe()); strings.Count(got, "=") != 2 || !strings.Contains(got, "min.insync.replicas=1: a write is") || !strings.Contains(got, "temporary") {
		t.Error(got)
	}
	b = b.InForce(map[string]string{"min.insync.replicas": "2", "acks.policy": "allow"}, nil)
	if doubts := b.InvalidSettings(); len(doubts) > 0 {
		t.Fatal(doubts)
	}
	if got := fmt.Sprint(b.Unsafe()); strings.Contains(got, "min.insync") || !strings.Contains(got, "acks.policy=allow") {
		t.Error(got)
	}
	if got := config.Default().Unsafe(); len(got) != 0 {
		t.Errorf("the defaults: %v", got)
	}
}

func TestLoad_RemarksOnQuotesAndComments(t *testing.T) {
	for value, want := range map[string]int{`"a"`: 1, "a # upstairs": 1, "a ; upstairs": 1, "a#1": 0, "o'hare": 0} {
		if _, warnings := load(t, config.Sources{Env: []string{"KAFKA_BROKER_RACK=" + value}}); len(warnings) != want {
			t.Errorf("%s: %v", value, warnings)
		}
	}
}
