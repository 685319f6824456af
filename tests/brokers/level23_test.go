package brokers_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/meta"
	"holdfast/tests/harness/brokertest"
)

func TestLevel23_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 1, Seed: 2, Directory: "level23"})
		c := f.Client()
		if got := f.Finalized(c); got != meta.MinServingLevel {
			t.Errorf("level %d", got)
		}
		brokertest.WantValues(t, f.ReadAll("orders", 0, 10), brokertest.Numbers(0, 10))
	})
}

// A large metadata snapshot must reach a voter that was down and a broker that joins.
func TestLevel23_LargeSnapshotArrives(t *testing.T) {
	brokertest.SkipWithInvariants(t)
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 23})
		f.StartAll()
		c := f.Client()
		if err := f.Brokers[2].Stop(); err != nil {
			t.Fatal(err)
		}
		// Write more metadata entries than the log keeps before a snapshot, and enough data for a snapshot of
		// two pieces.
		for n := range 1300 {
			name := fmt.Sprint(n, strings.Repeat("x", 900))
			var entries []kadm.AlterClientQuotaEntry
			for m := range 8 {
				entries = append(entries, kadm.AlterClientQuotaEntry{
					Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new(fmt.Sprint(m, "-", name))}},
					Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1000}}})
			}
			if results, err := kadm.NewClient(c).AlterClientQuotas(t.Context(), entries); err != nil || results[0].Err != nil {
				t.Fatal(results, err)
			}
		}
		<-time.After(time.Second)
		f.Brokers = append(f.Brokers, &brokertest.Broker{Cluster: f, ID: 4, Host: "broker4", Env: f.World.Host("broker4", 4)})
		f.StartAll()
		f.CreateTopic(c, "orders", 1, 4)
		f.AwaitISR(c, "orders", 0, 4)
	})
}
