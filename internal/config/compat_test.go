package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func compat(env string, more ...string) container {
	return container{file: CompatSettings, env: env, more: more}
}

const (
	aSecret = "HOLDFAST_BROKER_SECRET=hunter2 "
	kraft   = "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093 "
	three   = "KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093,3@c:9093 "
	zoo     = "KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181 "
)

func TestCompat_Addresses(t *testing.T) {
	show := func(b *Broker, warnings []Warning) string {
		unknown := slices.ContainsFunc(warnings, func(w Warning) bool { return strings.Contains(w.Text, "unknown setting") })
		return fmt.Sprintf("%s as %s%s", b.Listeners[0].Bind, b.Listeners[0].Advertised, map[bool]string{true: ", unknown"}[unknown])
	}
	for _, c := range []struct {
		container
		want string
	}{
		{compat(""), ":9092 as localhost:9092"},
		{compat("KAFKA_NUM_PARTITIONS=3"), ":9092 as localhost:9092"},
		{compat("KAFKA_LISTENERS=PLAINTEXT://:9092"), ":9092 as box:9092"},
		{compat("KAFKA_CFG_NODE_ID=0"), ":9092 as box:9092"},
		{compat(zoo), ":9092 as box:9092"},
		{compat(aSecret + "HOLDFAST_BOOTSTRAP=a:9092,b:9092"), ":9092 as box:9092"},
		{compat("KAFKA_ADVERTISED_HOST_NAME=kafka"), ":9092 as kafka:9092"},
		{compat("KAFKA_CFG_ADVERTISED_HOST_NAME=::1"), ":9092 as [::1]:9092"},
		{compat("KAFKA_ADVERTISED_HOST_NAME=127.0.0.1 KAFKA_ADVERTISED_PORT=29092"), ":9092 as 127.0.0.1:29092"},
		{compat("KAFKA_ADVERTISED_HOST_NAME=kafka KAFKA_PORT=9094"), ":9094 as kafka:9094"},
		{compat("KAFKA_ADVERTISED_PORT=9094"), ":9092 as box:9094"},
		{compat("KAFKA_ADVERTISED_HOST_NAME=kafka KAFKA_PORT=tcp://10.0.0.1:9092"), ":9092 as kafka:9092"},
		{compat("KAFKA_ADVERTISED_HOST_NAME=old KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://new:9092"), ":9092 as new:9092"},
		{compat("KAFKA_PORT=1 KAFKA_LISTENERS=PLAINTEXT://:2"), ":2 as box:2"},
		{compat("KAFKA_ADVERTISED_HOST_NAME=kafka KAFKA_ADVERTISED_PORT=ninety"), `!KAFKA_ADVERTISED_HOST_NAME`},
		{container{}, ":9092 as box:9092"},
		{container{env: "KAFKA_ADVERTISED_HOST_NAME=kafka"}, ":9092 as box:9092, unknown"},
	} {
		c.container.want(t, c.want, show)
	}
}

func TestCompat_Topics(t *testing.T) {
	show := func(b *Broker, _ []Warning) string { return fmt.Sprint(b.AutoCreateTopics, b.Container.Topics) }
	const list = "KAFKA_CREATE_TOPICS="
	for _, c := range []struct {
		container
		want string
	}{
		{compat(""), "true []"},
		{compat("KAFKA_AUTO_CREATE_TOPICS_ENABLE=false"), "false []"},
		{compat("", list+"a:3:1, b:1:1:compact,c,d:2,a:3:1,"), "true [{a 3 1 } {b 1 1 compact} {c 0 0 } {d 2 0 }]"},
		{compat(list + "a:1:1:compact,delete,delete:2:1"), "true [{a 1 1 compact,delete} {delete 2 1 }]"},
		{compat("", list+"a:1:1\nb:1:1:compact,delete\n", "KAFKA_CREATE_TOPICS_SEPARATOR=$'\n'"), "true [{a 1 1 } {b 1 1 compact,delete}]"},
		{compat(list + "a:0:1"), `!"0" is not a number from 1`},
		{compat(list + "a:1:1:compress"), "!not a cleanup policy"},
		{compat(list + ":1:1"), "!expected NAME:PARTITIONS:REPLICAS"},
		{compat(list + "a:1:1,a:2:1"), "!listed twice"},
		{container{env: list + "a:1:1"}, "false []"},
	} {
		c.container.want(t, c.want, show)
	}
}

func TestCompat_NeverAloneByAccident(t *testing.T) {
	const addSecret, addBoth = "!\n\n    HOLDFAST_BROKER_SECRET: ", "on all\n    HOLDFAST_BROKER_SECRET: "
	const one, dynamic = "KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093 ", "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS="
	for env, want := range map[string]string{
		kraft + three + aSecret:                                                            "[a:9093 b:9093 c:9093] [CONTROLLER://:9093]",
		kraft + three + "HOLDFAST_BROKER_SECRET_FILE=/s":                                   "[a:9093 b:9093 c:9093] [CONTROLLER://:9093]",
		kraft + three + aSecret + "HOLDFAST_BOOTSTRAP=a:1,b:1":                             "[a:1 b:1] [CONTROLLER://:9093]",
		kraft + three + aSecret + "KAFKA_PROCESS_ROLES=controller":                         "[a:9093 b:9093 c:9093] []",
		kraft + dynamic + "a:9093,b:9093 " + aSecret:                                       "[a:9093 b:9093] [CONTROLLER://:9093]",
		kraft + one + aSecret + "KAFKA_NODE_ID=1":                                          "[a:9093] [CONTROLLER://:9093]",
		kraft + one + "KAFKA_NODE_ID=1 KAFKA_DEFAULT_REPLICATION_FACTOR=3":                 "[] [CONTROLLER://:9093]",
		kraft + dynamic + "localhost:9093 KAFKA_NODE_ID=7":                                 "[] [CONTROLLER://:9093]",
		zoo + "KAFKA_BROKER_ID=1 KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka1:9092":       "[] []",
		zoo + "KAFKA_BROKER_ID=0 KAFKA_ADVERTISED_HOST_NAME=10.0.0.2":                      "[] []",
		zoo + "KAFKA_BROKER_ID=1 KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://3fa85f64b7a2:9092": "[] []",
		"KAFKA_BROKER_ID=2": "[] []",

		kraft + three:                                    addSecret,
		kraft + one + "KAFKA_BROKER_ID=2":                addSecret,
		kraft + one + "KAFKA_PROCESS_ROLES=broker":       addSecret,
		kraft + one + "KAFKA_PROCESS_ROLES=controller":   addSecret,
		kraft + dynamic + "a:9093 KAFKA_NODE_ID=2":       addSecret,
		"HOLDFAST_BOOTSTRAP=a:1,b:1":                     addSecret,
		zoo + "KAFKA_BROKER_ID=2":                        "!" + addBoth,
		zoo + "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=3": "!KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR is 3",
		zoo + "KAFKA_BROKER_ID=0 KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka-0.local:9092": "!HOLDFAST_BOOTSTRAP: kafka-0.local:9092,",
		zoo + "KAFKA_ADVERTISED_HOST_NAME=kafka02":                                          "!remove KAFKA_ZOOKEEPER_CONNECT",
		zoo + "KAFKA_CREATE_TOPICS=a:2:3":                                                   "!Write a:2:1",
		aSecret:                                                                             "!HOLDFAST_BOOTSTRAP: ",
		aSecret + three + "HOLDFAST_BROKER_SECRET_FILE=/s":                                  "!remove one",
	} {
		b, warnings, err := Load(compat(env).sources(t))
		part, refused := strings.CutPrefix(want, "!")
		switch {
		case strings.Contains(fmt.Sprint(warnings, err, CheckWithEnv(compat(env).sources(t))), "hunter2"):
			t.Errorf("%s shows the secret", env)
		case refused && (len(refusals(err)) != 1 || !strings.Contains(err.Error(), part)):
			t.Errorf("%s:\n got %v\nwant one refusal with %q", env, err, part)
		case !refused && err != nil:
			t.Errorf("%s: %v", env, err)
		case !refused && fmt.Sprint(b.Bootstrap, b.Container.BrokersOnly) != want:
			t.Errorf("%s:\n got %v %v\nwant %s", env, b.Bootstrap, b.Container.BrokersOnly, want)
		}
	}
}

func TestCompat_TheFileOfKafkaServerStart(t *testing.T) {
	show := func(b *Broker, _ []Warning) string { return fmt.Sprint(b.Partitions, b.AutoCreateTopics, b.Rack) }
	c := compat("HOLDFAST_SERVER_PROPERTIES=/own")
	c.want(t, "!/own", show)
	c.files = map[string]string{"/own": "num.partitions=5", mountedSettings: "num.partitions=4\nbroker.rack=r"}
	c.want(t, "5 truer", show)
	c.file = ImageSettings
	c.want(t, "4 falser", show)
}

// Any accepted list of startup topics can be formatted and parsed again with the same result.
func FuzzFirstTopics(f *testing.F) {
	for _, seed := range []string{"a:1:1,b:2:3:compact,delete", "a", ":::", "a::2", "a:99999999999:1", "\"a:1:1\"\nb:1"} {
		f.Add(seed, ",")
	}
	f.Fuzz(func(t *testing.T, text, separators string) {
		topics, err := parseStartupTopics(text, separators)
		if err != nil {
			return
		}
		var items []string
		for _, topic := range topics {
			item := fmt.Sprintf("%s:%d:%d:%s", topic.Name, topic.Partitions, topic.Replicas, topic.Policy)
			items = append(items, strings.ReplaceAll(item, ":0", ":"))
		}
		if again, err := parseStartupTopics(strings.Join(items, " "), ""); err != nil || !slices.Equal(again, topics) {
			t.Errorf("%v came back as %v, %v", topics, again, err)
		}
	})
}

func TestCompat_OneVariableOpensTheSchemaRegistry(t *testing.T) {
	for _, text := range []string{CompatSettings, ImageSettings} {
		file, err := ParseProperties([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		b, _, err := Load(Sources{File: file, Hostname: "kafka", Env: []string{"KAFKA_SCHEMA_REGISTRY_LISTEN=0.0.0.0:8081"}})
		if err != nil || b.Schemas.Listen != "0.0.0.0:8081" {
			t.Errorf("%+v, %v", b, err)
		}
	}
}
