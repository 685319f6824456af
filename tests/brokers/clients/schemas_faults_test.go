package clients_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// schemaLeader returns the leader of the schemas topic, and one other broker.
func schemaLeader(f *brokertest.Cluster) (leader, other *brokertest.Broker) {
	c := f.Client()
	defer c.Close()
	leader = f.Leader(c, kafka.SchemasTopic, 0)
	return leader, f.Brokers[int(leader.ID)%len(f.Brokers)]
}

func TestSchemas_ARequestOutlastsAnElection(t *testing.T) {
	for _, x := range [][3]string{{"POST /subjects/b/versions", fixture.AvroRecord("B"), `~{"id"`}, {"GET /subjects", "", `["a"]`},
		{"DELETE /subjects/a/versions/latest", "", "1"}} {
		withSchemas(t, 3, func(_ *testing.T, f *brokertest.Cluster) {
			fixture.Registry(f.Brokers[0]).Register("a", fixture.AvroRecord("A"))
			leader, other := schemaLeader(f)
			leader.PowerCut(1)
			fixture.Registry(other).Want(x[0], x[1], x[2])
		})
	}
}

func TestSchemas_ADeposedLeaderDeniesNoID(t *testing.T) {
	withSchemas(t, 3, func(t *testing.T, f *brokertest.Cluster) {
		old := fixture.Registry(f.Brokers[0]).Register("a", fixture.AvroRecord("A"))
		leader, other := schemaLeader(f)
		f.World.Network.Partition([]string{leader.Host}, f.OtherHosts(leader), true)
		id := fixture.Registry(other).Register("b", fixture.AvroRecord("B"))
		began := time.Now()
		fixture.Registry(leader).Want("GET /schemas/ids/"+id, "", "!50301")
		if took := time.Since(began); took < 9*time.Second || took > 11*time.Second {
			t.Errorf("the refusal came after %v", took)
		}
		fixture.Registry(leader).Want("GET /subjects", "", "!50301")
		f.World.Network.Partition([]string{leader.Host}, f.OtherHosts(leader), false)
		fixture.Registry(leader).Want("GET /schemas/ids/"+id, "", fixture.AvroRecord("B"))
		fixture.Registry(leader).Want("GET /schemas/ids/"+old, "", fixture.AvroRecord("A"))
	})
}

func TestSchemas_AKnownIDIsAnsweredWithoutALeader(t *testing.T) {
	withSchemas(t, 3, func(t *testing.T, f *brokertest.Cluster) {
		id := fixture.Registry(f.Brokers[0]).Register("a", fixture.AvroRecord("A"))
		_, last := schemaLeader(f)
		fixture.Registry(last).Want("GET /schemas/ids/"+id, "", fixture.AvroRecord("A"))
		f.World.Network.Partition([]string{last.Host}, f.OtherHosts(last), true)
		<-time.After(2 * time.Minute)
		began := time.Now()
		if fixture.Registry(last).Want("GET /schemas/ids/"+id, "", fixture.AvroRecord("A")); time.Since(began) > time.Second/2 {
			t.Errorf("the answer took %v", time.Since(began))
		}
		f.World.Network.Partition([]string{last.Host}, f.OtherHosts(last), false)
	})
}

func TestSchemas_ProducersStartBesideAFullDisk(t *testing.T) {
	withSchemas(t, 1, func(_ *testing.T, f *brokertest.Cluster) {
		u := fixture.Registry(f.Brokers[0])
		id := u.Register("a", fixture.AvroRecord("A"))
		f.Brokers[0].Env.Disk.SetCapacity(1)
		<-time.After(30 * time.Second)
		u.Want("POST /subjects/b/versions", fixture.AvroRecord("B"), "!50301")
		u.Want("POST /subjects/a/versions", fixture.AvroRecord("A"), `{"id":`+id+`}`)
		f.Brokers[0].Env.Disk.SetCapacity(1 << 40)
	})
}

// The batch with a schema version that another schema references is corrupt and recorded as lost. That version must
// not be reused for a different schema.
func TestSchemas_AGapTakesNoMeaning(t *testing.T) {
	withSchemas(t, 1, func(t *testing.T, f *brokertest.Cluster) {
		b, money := f.Brokers[0], fixture.AvroRecord("Money", "cents:long")
		u := fixture.Registry(b)
		u.Register("first", fixture.AvroRecord("First"))
		id := u.Register("money", money)
		u.Register("orders", fixture.WithReference(fixture.AvroRecord("Order", "m:Money"), "Money", "money", 1))
		if err := b.Stop(); err != nil {
			t.Fatal(err)
		}
		b.CorruptValueIn(kafka.SchemasTopic+"-0", "cents")
		f.StartAll()
		u.Want("GET /schemas/ids/"+id, "", "!50301")
		c := f.Client()
		defer c.Close()
		if said := brokertest.CheckOf(t, c, 1, "schemas").Reason; !strings.Contains(said, "not loaded") {
			t.Errorf("health says %q", said)
		}
		if text := brokertest.RecoverTopic(t, c, kafka.SchemasTopic, 1, "rot"); !strings.HasPrefix(text, "0 ") {
			t.Fatalf("the answer is %s", text)
		}
		u.Want("GET /schemas/ids/"+id, "", "!40403")
		u.Register("money", fixture.AvroRecord("Money"))
		u.Want("GET /subjects/money/versions/1", "", "!40403")
		u.Want("POST /subjects/elsewhere/versions", money, fmt.Sprintf(`{"id":%s}`, id))
		u.Want("GET /subjects/money/versions/1", "", "~cents")
	})
}

func TestSchemas_TheLedgerClaimsNoErasureThatFailed(t *testing.T) {
	withSchemas(t, 3, func(t *testing.T, f *brokertest.Cluster) {
		u, c := fixture.Registry(f.Brokers[0]), f.Client()
		defer c.Close()
		id := u.Register("a", fixture.AvroRecord("A"))
		u.Want("DELETE /subjects/a", "", "[1]")
		u.Want("DELETE /subjects/a?permanent=true", "", "[1]")
		set := func(name, value string) {
			limit := []kadm.AlterConfig{{Name: name, Value: &value}}
			if got, err := kadm.NewClient(c).AlterTopicConfigs(t.Context(), limit, kafka.SchemasTopic); err != nil || got[0].Err != nil {
				t.Fatal(got, err)
			}
			<-time.After(time.Second)
		}
		set("max.message.bytes", "100")
		u.Want("DELETE /holdfast/ids/"+id, "", "!42209")
		if ledger, err := brokertest.ReportOf(t, c, 1, "/v1/losses"); err != nil || strings.Contains(string(ledger), id) {
			t.Errorf("after a refusal the ledger has %s, %v", ledger, err)
		}

		set("max.message.bytes", "100000")
		set("min.insync.replicas", "3")
		leader, follower := schemaLeader(f)
		f.World.Network.Partition([]string{follower.Host}, f.OtherHosts(follower), true)
		fixture.Registry(leader).Want("DELETE /holdfast/ids/"+id+"?reason=why", "", "~the loss ledger has the request")
		f.World.Network.Partition([]string{follower.Host}, f.OtherHosts(follower), false)
		<-time.After(30 * time.Second)
		if ledger, err := brokertest.ReportOf(t, c, 1, "/v1/losses"); !strings.Contains(string(ledger), id+": erasure requested: why") {
			t.Errorf("after an unconfirmed write the ledger has %s, %v", ledger, err)
		}
	})
}
