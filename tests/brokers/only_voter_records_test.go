package brokers_test

import (
	"strings"
	"testing"
	"time"
)

// The only voter is restored from a backup after which only records were written, so both brokers have the same
// metadata. The follower must report that its leader lacks records.
func TestCopies_AReplicaSaysThatItsRestoredLeaderLacksRecords(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 3420, 2)
		f.doors = true
		f.startAll()
		defer f.stopAll()
		voter, observer := f.boxes[0], f.boxes[1]
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 2, 2)
		led := int32(0)
		if f.leader(c, "orders", led) != voter {
			led = 1
		}
		f.produce(c, "orders", led, 0, 10)
		<-time.After(5 * time.Second)
		backup := voter.copyDisk()
		f.produce(c, "orders", led, 10, 20)
		<-time.After(5 * time.Second)
		voter.kill(1)
		observer.kill(2)
		voter.restore(backup)
		if err := startFor(time.Minute, voter)[0]; err != nil {
			t.Fatal(err)
		}
		f.startAll()
		<-time.After(10 * time.Second)
		if _, said := f.get(observer, "/v1/status"); !strings.Contains(said, "from offset 10") || !strings.Contains(said, "only copy") {
			t.Errorf("the intact broker says %s", said)
		}

		f.stopAll()
		if _, err := observer.foundAnew(); err != nil {
			t.Fatal(err)
		}
		voter.ground = f.world.Host(voter.host, 3499)
		f.startAll()
		f.readAll("orders", led, 20)
	})
}
