package brokers_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/protocol/kafka"
)

// schemaLeader returns the leader of the schemas topic, and one other broker.
func (f *flock) schemaLeader() (leader, other *box) {
	c := f.client()
	defer c.Close()
	leader = f.leader(c, kafka.SchemasTopic, 0)
	return leader, f.boxes[int(leader.id)%len(f.boxes)]
}

func TestSchemas_ARequestOutlastsAnElection(t *testing.T) {
	for _, x := range [][3]string{{"POST /subjects/b/versions", avroRecord("B"), `~{"id"`}, {"GET /subjects", "", `["a"]`},
		{"DELETE /subjects/a/versions/latest", "", "1"}} {
		withSchemas(t, 3, func(_ *testing.T, f *flock) {
			f.boxes[0].registry().register("a", avroRecord("A"))
			leader, other := f.schemaLeader()
			leader.powerCut(1)
			other.registry().want(x[0], x[1], x[2])
		})
	}
}

func TestSchemas_ADeposedLeaderDeniesNoID(t *testing.T) {
	withSchemas(t, 3, func(t *testing.T, f *flock) {
		old := f.boxes[0].registry().register("a", avroRecord("A"))
		leader, other := f.schemaLeader()
		f.world.Network.Partition([]string{leader.host}, f.others(leader), true)
		id := other.registry().register("b", avroRecord("B"))
		began := time.Now()
		leader.registry().want("GET /schemas/ids/"+id, "", "!50301")
		if took := time.Since(began); took < 9*time.Second || took > 11*time.Second {
			t.Errorf("the refusal came after %v", took)
		}
		leader.registry().want("GET /subjects", "", "!50301")
		f.world.Network.Partition([]string{leader.host}, f.others(leader), false)
		leader.registry().want("GET /schemas/ids/"+id, "", avroRecord("B"))
		leader.registry().want("GET /schemas/ids/"+old, "", avroRecord("A"))
	})
}

func TestSchemas_AKnownIDIsAnsweredWithoutALeader(t *testing.T) {
	withSchemas(t, 3, func(t *testing.T, f *flock) {
		id := f.boxes[0].registry().register("a", avroRecord("A"))
		_, last := f.schemaLeader()
		last.registry().want("GET /schemas/ids/"+id, "", avroRecord("A"))
		f.world.Network.Partition([]string{last.host}, f.others(last), true)
		<-time.After(2 * time.Minute)
		began := time.Now()
		if last.registry().want("GET /schemas/ids/"+id, "", avroRecord("A")); time.Since(began) > time.Second/2 {
			t.Errorf("the answer took %v", time.Since(began))
		}
		f.world.Network.Partition([]string{last.host}, f.others(last), false)
	})
}

func TestSchemas_ProducersStartBesideAFullDisk(t *testing.T) {
	withSchemas(t, 1, func(_ *testing.T, f *flock) {
		u := f.boxes[0].registry()
		id := u.register("a", avroRecord("A"))
		f.boxes[0].ground.Disk.SetCapacity(1)
		<-time.After(30 * time.Second)
		u.want("POST /subjects/b/versions", avroRecord("B"), "!50301")
		u.want("POST /subjects/a/versions", avroRecord("A"), `{"id":`+id+`}`)
		f.boxes[0].ground.Disk.SetCapacity(1 << 40)
	})
}

// The batch with a schema version that another schema references is corrupt and recorded as lost. That version must
// not be reused for a different schema.
func TestSchemas_AGapTakesNoMeaning(t *testing.T) {
	withSchemas(t, 1, func(t *testing.T, f *flock) {
		b, money := f.boxes[0], avroRecord("Money", "cents:long")
		u := b.registry()
		u.register("first", avroRecord("First"))
		id := u.register("money", money)
		u.register("orders", referring(avroRecord("Order", "m:Money"), "Money", "money", 1))
		if err := b.stop(); err != nil {
			t.Fatal(err)
		}
		b.corruptValueIn(kafka.SchemasTopic+"-0", "cents")
		f.startAll()
		u.want("GET /schemas/ids/"+id, "", "!50301")
		c := f.client()
		defer c.Close()
		if said := checkOf(t, c, 1, "schemas").Reason; !strings.Contains(said, "not loaded") {
			t.Errorf("health says %q", said)
		}
		if text := goOnWith(t, c, kafka.SchemasTopic, 1, "rot", true); !strings.HasPrefix(text, "0 ") {
			t.Fatalf("the answer is %s", text)
		}
		u.want("GET /schemas/ids/"+id, "", "!40403")
		u.register("money", avroRecord("Money"))
		u.want("GET /subjects/money/versions/1", "", "!40403")
		u.want("POST /subjects/elsewhere/versions", money, fmt.Sprintf(`{"id":%s}`, id))
		u.want("GET /subjects/money/versions/1", "", "~cents")
	})
}

func TestSchemas_TheLedgerClaimsNoErasureThatFailed(t *testing.T) {
	withSchemas(t, 3, func(t *testing.T, f *flock) {
		u, c := f.boxes[0].registry(), f.client()
		defer c.Close()
		id := u.register("a", avroRecord("A"))
		u.want("DELETE /subjects/a", "", "[1]")
		u.want("DELETE /subjects/a?permanent=true", "", "[1]")
		set := func(name, value string) {
			limit := []kadm.AlterConfig{{Name: name, Value: &value}}
			if got, err := kadm.NewClient(c).AlterTopicConfigs(t.Context(), limit, kafka.SchemasTopic); err != nil || got[0].Err != nil {
				t.Fatal(got, err)
			}
			<-time.After(time.Second)
		}
		set("max.message.bytes", "100")
		u.want("DELETE /holdfast/ids/"+id, "", "!42209")
		if ledger, err := reportOf(t, c, 1, "/v1/losses"); err != nil || strings.Contains(string(ledger), id) {
			t.Errorf("after a refusal the ledger has %s, %v", ledger, err)
		}

		set("max.message.bytes", "100000")
		set("min.insync.replicas", "3")
		leader, follower := f.schemaLeader()
		f.world.Network.Partition([]string{follower.host}, f.others(follower), true)
		leader.registry().want("DELETE /holdfast/ids/"+id+"?reason=why", "", "~the loss ledger has the request")
		f.world.Network.Partition([]string{follower.host}, f.others(follower), false)
		<-time.After(30 * time.Second)
		if ledger, err := reportOf(t, c, 1, "/v1/losses"); !strings.Contains(string(ledger), id+": erasure requested: why") {
			t.Errorf("after an unconfirmed write the ledger has %s, %v", ledger, err)
		}
	})
}
