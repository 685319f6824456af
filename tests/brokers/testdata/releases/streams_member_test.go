package releases_test

import (
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/brokertest"
)

// make.sh runs this test to put a streams group with a member into its sample, because no command joins such a group.
func TestStreamsMember(t *testing.T) {
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Getenv("HOLDFAST_BROKERS")))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	brokertest.NewStreamsMember(t, client, "words", "a", "orders").AwaitTasks("0_0 1_0").Commit("orders", 6)
}
