package cluster_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/flock"
)

// startCompat starts a broker as the Kafka-compatible container image does, configured by KAFKA_* environment
// variables.
func startCompat(b *brokertest.Broker, more ...string) error {
	file, err := config.ParseProperties([]byte(config.CompatSettings))
	if err != nil {
		return err
	}
	env := append([]string{fmt.Sprint("KAFKA_NODE_ID=", b.ID), "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER", "HOLDFAST_ADMIN_LISTEN=",
		"KAFKA_LISTENERS=PLAINTEXT://" + b.Address() + ",CONTROLLER://" + b.Host + ":9093"}, more...)
	b.Node, err = flock.Start(context.Background(), config.Sources{File: file, Env: env, Hostname: b.Host},
		node.Options{Env: b.Env.Env, DataDir: brokertest.DataDir, Log: brokertest.Logger()})
	return err
}

// shape returns a topic's partition count, replication factor and cleanup policy, separated by colons.
func shape(t *testing.T, c *kgo.Client, topic string) string {
	t.Helper()
	m, err := brokertest.Metadata(c, topic)
	if err != nil {
		t.Fatal(err)
	}
	configs, err := kadm.NewClient(c).DescribeTopicConfigs(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf("%d:%d", len(m.Topics[topic].Partitions), m.Topics[topic].Partitions.NumReplicas())
	for _, setting := range configs[0].Configs {
		if setting.Key == "cleanup.policy" {
			text += ":" + setting.MaybeValue()
		}
	}
	return text
}

func TestCompatImage_CreatesMissingTopicsAndChangesNone(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 1, Seed: 1})
		if err := startCompat(f.Brokers[0], "KAFKA_CREATE_TOPICS=a/b:1:1"); err == nil || !strings.Contains(err.Error(), `"a/b"`) {
			t.Fatalf("a wrong name: %v", err)
		}
		for _, list := range []string{"orders:2:1", "orders:5:1:compact,prices:3:1:compact"} {
			f.StopAll()
			if err := startCompat(f.Brokers[0], "KAFKA_CREATE_TOPICS="+list); err != nil {
				t.Fatal(err)
			}
		}
		c := f.Client()
		if got := shape(t, c, "orders") + " " + shape(t, c, "prices"); got != "2:1:delete 3:1:compact" {
			t.Errorf("the topics are %s", got)
		}
	})
}

// The voter list and a shared secret are enough to form one cluster. The fourth broker is not a voter, and a topic
// with four replicas must wait for it to join.
func TestCompatImage_VotersAndASecretMakeOneCluster(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 4, Seed: 2})
		errs := make(chan error)
		for i, b := range f.Brokers {
			go func() {
				<-time.After(time.Duration(i) * 3 * time.Second)
				errs <- startCompat(b, "KAFKA_CONTROLLER_QUORUM_VOTERS=1@broker1:9093,2@broker2:9093,3@broker3:9093",
					"KAFKA_CREATE_TOPICS=orders:1:4", config.SecretVariable+"="+f.Secret.Text())
			}()
		}
		for range f.Brokers {
			if err := <-errs; err != nil {
				t.Fatal(err)
			}
		}
		c := f.Client()
		f.Produce(c, "orders", 0, 0, 10)
		if got := shape(t, c, "orders"); got != "1:4:delete" {
			t.Errorf("the topic is %s", got)
		}
		f.Leader(c, "orders", 0).Kill(3)
		brokertest.WantValues(t, f.ReadAll("orders", 0, 10), brokertest.Numbers(0, 10))

		alive := f.Leader(c, "orders", 0)
		some := kgo.SASL(plain.Auth{User: "a", Pass: "b"}.AsMechanism())
		for name, login := range map[string][]kgo.Opt{"no login": nil, "a login": {some}} {
			stranger := f.Client(append(login, kgo.SeedBrokers(alive.Host+":9093"), kgo.RequestRetries(0))...)
			if _, err := kadm.NewClient(stranger).BrokerMetadata(t.Context()); err == nil {
				t.Errorf("a client with %s got in at the controller's port", name)
			}
			stranger.Close()
		}
	})
}

func TestCompatImage_FirstTopicsAreSpread(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 4})
		errs := make(chan error)
		for _, b := range f.Brokers {
			go func() {
				errs <- startCompat(b, "KAFKA_CONTROLLER_QUORUM_VOTERS=1@broker1:9093,2@broker2:9093,3@broker3:9093",
					"KAFKA_CREATE_TOPICS=orders:3:1", config.SecretVariable+"="+f.Secret.Text())
			}()
		}
		for range f.Brokers {
			if err := <-errs; err != nil {
				t.Fatal(err)
			}
		}
		c := f.Client()
		leaders := map[*brokertest.Broker]bool{}
		for partition := range int32(3) {
			leaders[f.Leader(c, "orders", partition)] = true
		}
		if len(leaders) != 3 {
			t.Errorf("%d brokers lead three partitions", len(leaders))
		}
	})
}

func TestCompatImage_TopicThatWaitsForBrokersEndsTheStart(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 1, Seed: 3})
		err := startCompat(f.Brokers[0], "KAFKA_CONTROLLER_QUORUM_VOTERS=1@broker1:9093", "KAFKA_CREATE_TOPICS=orders:1:2",
			config.SecretVariable+"="+f.Secret.Text())
		if err == nil || !strings.Contains(err.Error(), "start the other brokers") {
			t.Errorf("got %v", err)
		}
	})
}
