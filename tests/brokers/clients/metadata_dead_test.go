package clients_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/brokertest"
)

// metadataAs asks `b` for all topics, as a client with this software name.
func metadataAs(b *brokertest.Broker, name, version string) *kmsg.MetadataResponse {
	f := b.Cluster
	c := f.Client(kgo.SeedBrokers(b.Address()), kgo.SoftwareNameAndVersion(name, version))
	m, err := kmsg.NewPtrMetadataRequest().RequestWith(f.T.Context(), c.SeedBrokers()[0])
	f.Must(err)
	return m
}

func listsBroker(m *kmsg.MetadataResponse, b *brokertest.Broker) bool {
	return slices.ContainsFunc(m.Brokers, func(x kmsg.MetadataResponseBroker) bool { return x.NodeID == int32(b.ID) })
}

func listsToLibrdkafka(asked, b *brokertest.Broker) bool {
	return listsBroker(metadataAs(asked, "librdkafka", "2.16.1"), b)
}

// awaitFenced waits until `asked` no longer lists `b` to a client without a software name.
func awaitFenced(t *testing.T, asked, b *brokertest.Broker) {
	t.Helper()
	conn, q := asked.Cluster.Dial(asked), &kmsg.MetadataRequest{Version: 12}
	defer conn.Close()
	for began := time.Now(); listsBroker(brokertest.RoundTrip[*kmsg.MetadataResponse](conn, q), b); time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > 5*time.Second {
			t.Fatalf("broker %d still lists broker %d", asked.ID, b.ID)
		}
	}
}

func TestMetadata_ListsDeadBrokerOnlyToLibrdkafka(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, AdminListeners: true})
		f.CreateTopic(f.Client(), "orders", 3, 3)
		f.CreateTopic(f.Client(), "unreplicated", 3, 1)
		controller := brokertest.ActiveOfThreeVoters(t, f)
		dead, asked := f.Brokers[controller-1], f.Brokers[controller%3]
		for seed := range uint64(2) { // The second death has two seconds of its own.
			dead.Kill(seed)
			awaitFenced(t, asked, dead)
			fenced := time.Now()
			for _, client := range []struct {
				name, version string
				listed        bool
			}{
				{"librdkafka", "2.16.1", true},
				{"confluent-kafka-go", "2.16.1", true},
				{"binding", "1.0-librdkafka-2.16.1", true},
				{"apache-kafka-java", "4.4.0", false},
				{"kgo", "1.22.3", false},
			} {
				m := metadataAs(asked, client.name, client.version)
				if listsBroker(m, dead) != client.listed || m.ControllerID == int32(dead.ID) {
					t.Errorf("broker %d is dead, and %s is shown %v with controller %d", dead.ID, client.name, m.Brokers, m.ControllerID)
				}
				for _, topic := range m.Topics {
					for _, p := range topic.Partitions {
						if p.Leader == int32(dead.ID) {
							t.Errorf("%s is shown the dead broker as the leader of %s/%d", client.name, *topic.Topic, p.Partition)
						}
					}
				}
			}
			time.Sleep(time.Until(fenced.Add(time.Second)))
			if !listsToLibrdkafka(asked, dead) {
				t.Error("the dead broker is no longer listed after a second")
			}
			time.Sleep(time.Second)
			if listsToLibrdkafka(asked, dead) {
				t.Error("the dead broker is still listed after two seconds")
			}
			f.StartAll()
			time.Sleep(5 * time.Second)
		}
	})
}

func TestMetadata_OmitsBrokerAfterCleanStop(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, AdminListeners: true})
		brokertest.ActiveOfThreeVoters(t, f)
		asked, stopped := f.Brokers[0], f.Brokers[2]
		stopped.Kill(1) // A death shortly before the stop must not count.
		awaitFenced(t, asked, stopped)
		f.StartAll()
		time.Sleep(time.Second)
		f.Must(stopped.Stop())
		awaitFenced(t, asked, stopped)
		if listsToLibrdkafka(asked, stopped) {
			t.Error("the stopped broker is listed")
		}
	})
}

func TestMetadata_OmitsOldDeathAfterRestart(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 5})
		f.SetVoters(f.Client(), "1,2,3")
		f.AwaitVoterIDs(f.Client(), 1, 2, 3)
		asked, dead := f.Brokers[3], f.Brokers[4]
		f.Must(asked.Stop())
		dead.Kill(1)
		time.Sleep(20 * time.Second)
		f.Must(asked.Start(t.Context()))
		if listsToLibrdkafka(asked, dead) {
			t.Error("the restarted broker takes the death in its metadata log for a new one")
		}
	})
}
