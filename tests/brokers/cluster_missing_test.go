package brokers_test

import (
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/wire"
)

// missing is a cluster in which somebody has deleted the log of a partition's only in-sync
// replica. The other replica was killed before, with all 12 records.
func missing(t *testing.T) (f *flock, c *kgo.Client, leader, other *box) {
	t.Helper()
	f = newFlock(t, 63, 5)
	f.startAll()
	c = f.client()
	leader, other = f.boxes[3], f.boxes[4]
	f.createOn(c, "orders", 1, "1", int32(leader.id), int32(other.id))
	f.produce(c, "orders", 0, 0, 12)
	f.awaitISR(c, "orders", 0, 2)
	other.kill(1)
	f.awaitISR(c, "orders", 0, 1)
	if err := leader.stop(); err != nil {
		t.Fatal(err)
	}
	if err := leader.ground.Disk.RemoveAll(path.Join(dataDir, "orders-0")); err != nil {
		t.Fatal(err)
	}
	if err := leader.start(t.Context()); err != nil {
		t.Fatal(err)
	}
	return f, c, leader, other
}

// TestCluster_MissingHereButNotElsewhere: the leader does not go on without records that a
// replica outside the ISR has, or may have while it is down. As the refusal says, that one
// can lead, and every record is there.
func TestCluster_MissingHereButNotElsewhere(t *testing.T) {
	for _, away := range []bool{false, true} { // the other one, when the operator decides
		bubble(t, func(t *testing.T) {
			f, c, leader, other := missing(t)
			defer f.stopAll()
			defer c.Close()
			back := func() {
				if err := other.start(t.Context()); err != nil {
					t.Fatal(err)
				}
				<-time.After(20 * time.Second)
			}
			if !away {
				back()
			}
			who := fmt.Sprintf("broker %d may", other.id)
			if text := goOn(t, c, int32(leader.id), "", false); !strings.HasPrefix(text, "0 offsets 0 to 11 (") || !strings.Contains(text, who) {
				t.Errorf("away %v: missing: %s", away, text)
			}
			if text := goOn(t, c, int32(leader.id), "rm on the wrong disk", true); !strings.Contains(text, "nothing was changed") || !strings.Contains(text, who) {
				t.Errorf("away %v: it goes on: %s", away, text)
			}
			if away {
				back()
			}
			if err := leader.stop(); err != nil {
				t.Fatal(err)
			}
			q := kmsg.NewPtrElectLeadersRequest()
			q.ElectionType, q.TimeoutMillis = wire.ElectionForced, 10_000
			q.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "orders", Partitions: []int32{0}}}
			q.UnknownTags.Set(wire.ForcedElectionTag, wire.ForcedElection{Broker: int32(other.id), Reason: "rm on the wrong disk"}.Append(nil))
			for tries := 0; ; tries++ { // the leader's stop may be in between
				p := request[*kmsg.ElectLeadersResponse](t, c, q).Topics[0].Partitions[0]
				if p.ErrorCode == 0 {
					break
				}
				if tries == 10 {
					t.Fatalf("broker %d does not lead: %s", other.id, *p.ErrorMessage)
				}
				<-time.After(500 * time.Millisecond)
			}
			if err := leader.start(t.Context()); err != nil {
				t.Fatal(err)
			}
			f.awaitISR(c, "orders", 0, 2)
			wantValues(t, f.readAll("orders", 0, 12), numbers(0, 12))
		})
	}
}

// TestCluster_MissingEverywhere: the leader goes on where the other replica has come with an
// empty disk, and where an operator has given it up.
func TestCluster_MissingEverywhere(t *testing.T) {
	for _, givenUp := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			f, c, leader, other := missing(t)
			defer f.stopAll()
			defer c.Close()
			if givenUp {
				f.wantKept(c, int32(leader.id))
				f.giveUpReplicas(c, leader, int32(leader.id))
			} else {
				other.ground = f.world.Host(other.host, 99)
				if err := other.start(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			<-time.After(20 * time.Second)
			if text := goOn(t, c, int32(leader.id), "two disks", true); text != "0 offsets 0 to 11" {
				t.Errorf("given up %v: it does not go on: %s", givenUp, text)
			}
			f.produce(c, "orders", 0, 12, 15)
			wantValues(t, f.readAll("orders", 0, 3), numbers(12, 15))
		})
	}
}
