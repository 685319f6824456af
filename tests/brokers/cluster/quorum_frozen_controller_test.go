package cluster_test

import (
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/logtest"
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
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 5, Seed: 72})
		f.AdminListeners, f.Brokers[3].Roles, f.Brokers[4].Roles = true, "broker", "broker"
		for _, b := range f.Brokers {
			b.Log = &logtest.Buffer{}
		}
		f.StartAll()
		c := f.Client()
		f.CreateTopic(c, "orders", 1, 5)
		for round := range 6 {
			f.AwaitISR(c, "orders", 0, 5)
			<-time.After(3*time.Second + time.Duration(round)*130*time.Millisecond)
			lost, others := f.Brokers[brokertest.ActiveOfThreeVoters(t, f)-1], []string{}
			before := map[*brokertest.Broker]int{}
			for _, b := range f.Brokers[:from] {
				if b != lost {
					others, before[b] = append(others, b.Host), len(b.Log.String())
				}
			}
			f.World.Network.Partition([]string{lost.Host}, others, true)
			<-time.After(15 * time.Second)
			fenced := fencingsSince(before)
			f.World.Network.Partition([]string{lost.Host}, others, false)
			if len(fenced) != 1 {
				t.Fatalf("round %d: broker %d was cut off, and these were fenced:\n%s", round, lost.ID, strings.Join(fenced, ""))
			}
		}
	})
}

// fencingsSince returns the "broker fenced" lines in each broker's log output, starting at the given byte position.
func fencingsSince(places map[*brokertest.Broker]int) (lines []string) {
	for b, from := range places {
		for line := range strings.Lines(b.Log.String()[from:]) {
			if strings.Contains(line, "broker fenced") {
				lines = append(lines, line)
			}
		}
	}
	return lines
}
