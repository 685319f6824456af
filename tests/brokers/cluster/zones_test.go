package cluster_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/polling"
)

// zones is a cluster whose members stand in racks, with a topic "orders" that has a partition for each member.
type zones struct {
	*brokertest.Cluster
	racks   string // racks has one letter for each member: its rack, "w" for a dedicated controller, or "-" for no rack.
	client  *kgo.Client
	written int // written is the number of records in each partition.
}

func newZones(t *testing.T, racks string, settings ...string) *zones {
	z := &zones{racks: racks, Cluster: brokertest.New(t, brokertest.Options{Brokers: len(racks), Seed: 1, AdminListeners: true,
		Settings: append(settings, "offsets.topic.num.partitions", "1")})}
	for i, b := range z.Brokers {
		if racks[i] != '-' {
			b.Settings = brokertest.Settings("broker.rack", racks[i:i+1])
		}
		if racks[i] == 'w' {
			b.Roles = "controller"
		}
	}
	return z
}

func startZones(t *testing.T, racks string, settings ...string) *zones {
	z := newZones(t, racks, settings...)
	z.StartAll()
	z.client = z.Client()
	z.CreateTopic(z.client, "orders", int32(len(racks)), -1)
	return z
}

func (z *zones) kill(rack byte) {
	for i, b := range z.Brokers {
		if z.racks[i] == rack {
			b.Kill(uint64(i))
		}
	}
}

// work writes a record to each partition, and commits an offset.
func (z *zones) work() {
	z.T.Helper()
	for partition := range int32(len(z.racks)) {
		z.Produce(z.client, "orders", partition, z.written, z.written+1)
	}
	z.written++
	z.CommitOffset(z.client, "billing", "orders", int64(z.written))
}

func (z *zones) checkRecords() {
	z.T.Helper()
	for partition := range int32(len(z.racks)) {
		brokertest.WantValues(z.T, z.ReadAll("orders", partition, z.written), brokertest.Numbers(0, z.written))
	}
	if got := z.Committed("billing", "orders"); got != int64(z.written) {
		z.T.Errorf("committed offset = %d, want %d", got, z.written)
	}
}

func (z *zones) voters() (ids []int32) {
	for _, v := range z.Voters(z.client) {
		ids = append(ids, v.ReplicaID)
	}
	return ids
}

// awaitWarning waits until a member's check has a text that contains `want`, or, if that is empty, until none has the check.
func (z *zones) awaitWarning(check, want string) {
	z.T.Helper()
	polling.Within(time.Minute).UntilNil(z.T, "the check "+check, func() error {
		got := ""
		for _, b := range z.Brokers {
			got += b.Check(check).Reason
		}
		if !strings.Contains(got, want) || want == "" && got != "" {
			return fmt.Errorf("it says %q, want %q", got, want)
		}
		return nil
	})
}

// A controller that is to lose its vote resigns, and its successor waits five minutes anew. After eleven minutes, the
// failed zone therefore has no vote, and must get some back before the next one fails.
func TestZones_EachZoneIsAwayLongEnoughToLoseItsVotes(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		z := startZones(t, "aabbcc")
		for _, rack := range []byte("abc") {
			z.work()
			<-time.After(20 * time.Second)
			z.kill(rack)
			z.work()
			<-time.After(11 * time.Minute)
			if slices.ContainsFunc(z.voters(), func(id int32) bool { return z.racks[id-1] == rack }) {
				t.Errorf("the voters are %v, want none in the failed zone %c", z.voters(), rack)
			}
			z.work()
			z.StartAll()
		}
		z.checkRecords()
	})
}

func TestZones_NineBrokersSpreadTheirVotesAndARollingRestartMovesNone(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		z := startZones(t, "aaabbbccc")
		z.work()
		<-time.After(10 * time.Second)
		before := z.voters()
		for _, b := range z.Brokers {
			z.Must(b.Stop())
			<-time.After(5 * time.Second)
			z.AwaitVoterIDs(z.client, before...)
			z.StartAll()
			<-time.After(5 * time.Second)
			z.AwaitVoterIDs(z.client, before...)
		}
		z.kill('a')
		z.work()
		z.checkRecords()
	})
}

// The test follows the guide for two sites with a witness.
func TestZones_TwoSitesWithAWitness(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		z := newZones(t, "aaabbbw")
		z.StartAll()
		z.client = z.Client()
		z.SetForAll(z.client, "default.replication.factor", "4")
		z.CreateTopic(z.client, "orders", int32(len(z.racks)), -1)
		z.SetVoters(z.client, "1,2,4")
		z.awaitWarning("racks", "it has 2 of the 3 votes")
		z.SetVoters(z.client, "")
		for _, site := range []byte("ab") {
			z.work()
			<-time.After(20 * time.Second)
			z.awaitWarning("racks", "")
			z.kill(site)
			<-time.After(10 * time.Second)
			once := z.Client(kgo.DisableIdempotentWrite(), kgo.RecordRetries(0))
			if err := brokertest.ProduceOne(once, "orders", "refused"); err == nil {
				t.Fatalf("one site acknowledges a write without site %c", site)
			}
			z.SetForAll(z.client, "min.insync.replicas", "2")
			z.work()
			z.StartAll()
			<-time.After(20 * time.Second)
			removed, err := kadm.NewClient(z.client).AlterBrokerConfigs(context.Background(),
				[]kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: "min.insync.replicas"}})
			z.Must(err)
			z.Must(removed[0].Err)
		}
		z.checkRecords()
	})
}

func TestZones_ATopicOfTheFirstSecondIsLedByEveryFounder(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		z := newZones(t, "aaabbbccc")
		started := make(chan error, len(z.Brokers))
		for i, b := range z.Brokers {
			if i >= 3 { // The other zones register later.
				b.SlowDisk(60 * time.Millisecond)
			}
			go func() { started <- b.Start(context.Background()) }()
		}
		z.Must(<-started)
		z.client = z.Client()
		z.CreateTopic(z.client, "orders", 9, 3)
		for range z.Brokers[1:] {
			z.Must(<-started)
		}
		<-time.After(time.Second)
		m, err := brokertest.Metadata(z.client, "orders")
		z.Must(err)
		preferred := map[int32]int{}
		for _, p := range m.Topics["orders"].Partitions {
			preferred[p.Replicas[0]]++
		}
		if len(preferred) != len(z.Brokers) {
			t.Errorf("preferred leaders by broker = %v, want one on each", preferred)
		}
	})
}

// Each connection to a silent broker takes the whole dial timeout, and partitions that refuse writes make health look again.
func TestZones_HealthAnswersWhileAZoneIsSilent(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		z := startZones(t, "aaabbbccc")
		z.CreateOn(z.client, "placed", 1, "2", 1, 4, 5)
		<-time.After(10 * time.Second)
		for _, b := range z.Brokers[3:6] {
			b.PowerCut(1)
			z.World.Network.PowerOff(b.Host)
		}
		<-time.After(10 * time.Second)
		(&mesh{Cluster: z.Cluster}).wantHealth(z.Brokers[0], "rack b is down", "topic placed")
	})
}

func TestZones_HealthWarnsUntilTheLayoutIsMended(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		z := startZones(t, "aabc-", "balance.continuous.window.ms", "120000")
		z.awaitWarning("broker rack", "broker.rack is not set on broker 5,")
		z.awaitWarning("racks", "")

		z.CreateOn(z.client, "placed", 2, "2", 1, 2, 3)
		z.awaitWarning("racks", "the failure of one rack (a) would stop the writes to 2 partitions with too many replicas there, in "+
			"placed. `holdfast cluster balance` spreads them")
		z.SetForAll(z.client, "balance.continuous.enable", "true")
		z.awaitWarning("racks", "")

		z.SetVoters(z.client, "1,2,3")
		z.awaitWarning("racks", "rack a would stop all writes, because it has 2 of the 3 votes")
		z.SetVoters(z.client, "")
		z.awaitWarning("racks", "")

		z.Must(z.Brokers[4].Stop())
		z.Brokers[4].Settings = brokertest.Settings("broker.rack", "c")
		z.StartAll()
		z.awaitWarning("broker rack", "")
	})
}
