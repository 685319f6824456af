package brokers_test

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
)

// startCompat starts a broker as the Kafka-compatible container image does, configured by KAFKA_* environment
// variables.
func (b *box) startCompat(more ...string) error {
	file, err := config.ParseProperties([]byte(config.CompatSettings))
	if err != nil {
		return err
	}
	env := append([]string{fmt.Sprint("KAFKA_NODE_ID=", b.id), "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER", "HOLDFAST_ADMIN_LISTEN=",
		"KAFKA_LISTENERS=PLAINTEXT://" + b.address() + ",CONTROLLER://" + b.host + ":9093"}, more...)
	c, _, err := config.Load(config.Sources{File: file, Env: env, Hostname: b.host})
	if err != nil {
		return err
	}
	b.node, err = node.Start(context.Background(), node.Options{Env: b.ground.Env, Config: c, DataDir: dataDir, Log: quietLog()})
	return err
}

// shape returns a topic's partition count, replication factor and cleanup policy, separated by colons.
func shape(t *testing.T, c *kgo.Client, topic string) string {
	t.Helper()
	m, err := metadata(c, topic)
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
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 1, 1)
		defer f.stopAll()
		if err := f.boxes[0].startCompat("KAFKA_CREATE_TOPICS=a/b:1:1"); err == nil || !strings.Contains(err.Error(), `"a/b"`) {
			t.Fatalf("a wrong name: %v", err)
		}
		for _, list := range []string{"orders:2:1", "orders:5:1:compact,prices:3:1:compact"} {
			f.stopAll()
			if err := f.boxes[0].startCompat("KAFKA_CREATE_TOPICS=" + list); err != nil {
				t.Fatal(err)
			}
		}
		c := f.client()
		defer c.Close()
		if got := shape(t, c, "orders") + " " + shape(t, c, "prices"); got != "2:1:delete 3:1:compact" {
			t.Errorf("the topics are %s", got)
		}
	})
}

// The voter list and a shared secret are enough to form one cluster. The fourth broker is not a voter, and a topic
// with four replicas must wait for it to join.
func TestCompatImage_VotersAndASecretMakeOneCluster(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 2, 4)
		defer f.stopAll()
		errs := make(chan error)
		for i, b := range f.boxes {
			go func() {
				<-time.After(time.Duration(i) * 3 * time.Second)
				errs <- b.startCompat("KAFKA_CONTROLLER_QUORUM_VOTERS=1@broker1:9093,2@broker2:9093,3@broker3:9093",
					"KAFKA_CREATE_TOPICS=orders:1:4", config.SecretVariable+"="+f.secret.Text())
			}()
		}
		for range f.boxes {
			if err := <-errs; err != nil {
				t.Fatal(err)
			}
		}
		c := f.client()
		defer c.Close()
		f.produce(c, "orders", 0, 0, 10)
		if got := shape(t, c, "orders"); got != "1:4:delete" {
			t.Errorf("the topic is %s", got)
		}
		f.leader(c, "orders", 0).kill(3)
		wantValues(t, f.readAll("orders", 0, 10), numbers(0, 10))

		alive := f.leader(c, "orders", 0)
		some := kgo.SASL(plain.Auth{User: "a", Pass: "b"}.AsMechanism())
		for name, login := range map[string][]kgo.Opt{"no login": nil, "a login": {some}} {
			stranger := f.client(append(login, kgo.SeedBrokers(alive.host+":9093"), kgo.RequestRetries(0))...)
			if _, err := kadm.NewClient(stranger).BrokerMetadata(t.Context()); err == nil {
				t.Errorf("a client with %s got in at the controller's port", name)
			}
			stranger.Close()
		}
	})
}

func TestCompatImage_FirstTopicsAreSpread(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 4, 3)
		defer f.stopAll()
		errs := make(chan error)
		for _, b := range f.boxes {
			go func() {
				errs <- b.startCompat("KAFKA_CONTROLLER_QUORUM_VOTERS=1@broker1:9093,2@broker2:9093,3@broker3:9093",
					"KAFKA_CREATE_TOPICS=orders:3:1", config.SecretVariable+"="+f.secret.Text())
			}()
		}
		for range f.boxes {
			if err := <-errs; err != nil {
				t.Fatal(err)
			}
		}
		c := f.client()
		defer c.Close()
		leaders := map[*box]bool{}
		for partition := range int32(3) {
			leaders[f.leader(c, "orders", partition)] = true
		}
		if len(leaders) != 3 {
			t.Errorf("%d brokers lead three partitions", len(leaders))
		}
	})
}

func TestCompatImage_TopicThatWaitsForBrokersEndsTheStart(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 3, 1)
		err := f.boxes[0].startCompat("KAFKA_CONTROLLER_QUORUM_VOTERS=1@broker1:9093", "KAFKA_CREATE_TOPICS=orders:1:2",
			config.SecretVariable+"="+f.secret.Text())
		if err == nil || !strings.Contains(err.Error(), "start the other brokers") {
			t.Errorf("got %v", err)
		}
	})
}
