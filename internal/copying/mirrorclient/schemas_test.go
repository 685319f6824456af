package mirrorclient_test

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"holdfast/internal/copying/mirrorclient"
	"holdfast/internal/copying/schemacopy"
)

func TestRegistryOf_KafkaHasNone_ButSilenceDoesNotSaySo(t *testing.T) {
	for name, versions := range map[string]*kversion.Versions{"2.7": kversion.V2_7_0(), "newest": kversion.Stable()} {
		cluster := kfake.MustCluster(kfake.NumBrokers(1), kfake.MaxVersions(versions))
		client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.RequestRetries(0))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := mirrorclient.RegistryOf(client, "").Export(t.Context(), ""); !errors.Is(err, schemacopy.ErrNoRegistry) {
			t.Errorf("Kafka %s: %v", name, err)
		}
		client.Close()
		cluster.Close()
		if _, err := mirrorclient.RegistryOf(client, "").Export(t.Context(), ""); err == nil || errors.Is(err, schemacopy.ErrNoRegistry) {
			t.Errorf("Kafka %s without an answer: %v", name, err)
		}
	}
}
