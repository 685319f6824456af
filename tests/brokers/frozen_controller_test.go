package brokers_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// The active controller stops responding without closing its connections. The non-voting brokers must find the next
// controller before their sessions expire, every time.
func TestCluster_ObserversOutliveAFrozenController(t *testing.T) { cutControllersOff(t, 5) }

// The active controller loses contact with the other voters. It still answers the non-voting brokers, but knows no
// quorum leader, so they must look for another controller.
func TestCluster_ObserversLeaveAControllerThatLostTheVoters(t *testing.T) { cutControllersOff(t, 3) }

// cutControllersOff repeatedly cuts the active controller off from the first `from` of five brokers, three of which
// are voters. No other broker may be fenced.
func cutControllersOff(t *testing.T, from int) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 72, 5)
		f.doors, f.boxes[3].role, f.boxes[4].role = true, "broker", "broker"
		for _, b := range f.boxes {
			b.said = &journal{}
		}
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 5)
		for round := range 6 {
			f.awaitISR(c, "orders", 0, 5)
			<-time.After(3*time.Second + time.Duration(round)*130*time.Millisecond)
			lost, others := f.boxes[activeOfThreeVoters(t, f)-1], []string{}
			before := map[*box]int{}
			for _, b := range f.boxes[:from] {
				if b != lost {
					others, before[b] = append(others, b.host), len(b.said.String())
				}
			}
			f.world.Network.Partition([]string{lost.host}, others, true)
			<-time.After(15 * time.Second)
			fenced := fencingsSince(before)
			f.world.Network.Partition([]string{lost.host}, others, false)
			if len(fenced) != 1 {
				t.Fatalf("round %d: broker %d was cut off, and these were fenced:\n%s", round, lost.id, strings.Join(fenced, ""))
			}
		}
	})
}

// fencingsSince returns the "broker fenced" lines in each broker's log output, starting at the given byte position.
func fencingsSince(places map[*box]int) (lines []string) {
	for b, from := range places {
		for line := range strings.Lines(b.said.String()[from:]) {
			if strings.Contains(line, "broker fenced") {
				lines = append(lines, line)
			}
		}
	}
	return lines
}

func activeOfThreeVoters(t *testing.T, f *flock) kafka.BrokerID {
	t.Helper()
	var s admin.BrokerStatus
	_, body := f.get(f.boxes[0], "/v1/status")
	if err := json.Unmarshal([]byte(body), &s); err != nil || len(s.Quorum.Voters) != 3 || s.Quorum.Leader == kafka.NoBroker {
		t.Fatalf("%v: %s", err, body)
	}
	return s.Quorum.Leader
}
