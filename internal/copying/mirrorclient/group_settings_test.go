package mirrorclient

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// Before Kafka 4.1, API key 74 has only version 0, which lists subscriptions to client metrics. Its answer is no list of groups.
func TestGroupsWithSettings_FailsAtASourceThatCannotListThem(t *testing.T) {
	for version, want := range map[int16]string{0: "only Kafka 4.1 and later", 1: ""} {
		versions := kversion.Stable()
		versions.SetMaxKeyVersion(kmsg.ListConfigResources.Int16(), version)
		cluster := kfake.MustCluster(kfake.NumBrokers(1), kfake.MaxVersions(versions))
		t.Cleanup(cluster.Close)
		client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		_, err = (&Source{client: client}).GroupsWithSettings(t.Context())
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("version %d: got the error %v, want %q", version, err, want)
		}
	}
}
