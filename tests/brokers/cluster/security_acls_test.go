package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
)

// Every broker must have exactly the same ACLs after a controller failover, a power cut and a start from a metadata
// snapshot.
func TestACLs_AreTheSameEverywhere(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 820, Settings: []string{"super.users", "User:ANONYMOUS"}})
		c := f.Client()
		const step, steps = 1000, 6 // enough data to trigger a metadata snapshot
		for s := range steps {
			q := kmsg.NewPtrCreateACLsRequest()
			for i := range step {
				q.Creations = append(q.Creations, kmsg.CreateACLsRequestCreation{ResourceType: 3, ResourcePatternType: 3,
					ResourceName: fmt.Sprintf("%s-%d", strings.Repeat("t", 900), s*step+i), Principal: "User:a", Host: "*", Operation: 3,
					PermissionType: 3})
			}
			for _, r := range brokertest.Request[*kmsg.CreateACLsResponse](t, c, q).Results {
				if r.ErrorCode != 0 {
					t.Fatalf("create: %d %s", r.ErrorCode, *r.ErrorMessage)
				}
			}
		}
		want := f.ACLs(c, f.Brokers[0])
		if len(want) != step*steps {
			t.Fatalf("%d rules", len(want))
		}
		same := func(when string) {
			t.Helper()
			for _, b := range f.Brokers {
				deadline := time.Now().Add(time.Minute)
				for !slices.Equal(f.ACLs(c, b), want) {
					if time.Now().After(deadline) {
						t.Fatalf("%s, broker %d has other rules", when, b.ID)
					}
					<-time.After(100 * time.Millisecond)
				}
			}
		}
		same("at first")
		for i, b := range f.Brokers { // one of these brokers is the active controller
			b.PowerCut(uint64(i))
			q := kmsg.NewPtrDeleteACLsRequest()
			name, _, _ := strings.Cut(want[0], " ")
			q.Filters = []kmsg.DeleteACLsRequestFilter{{ResourceType: 3, ResourceName: &name, ResourcePatternType: 3, Operation: 1,
				PermissionType: 1}}
			if r := brokertest.Request[*kmsg.DeleteACLsResponse](t, c, q).Results[0]; r.ErrorCode != 0 || len(r.MatchingACLs) != 1 {
				t.Fatalf("delete without broker %d: %d, %d rules", b.ID, r.ErrorCode, len(r.MatchingACLs))
			}
			want = want[1:]
			f.StartAll()
			same(fmt.Sprintf("after a power cut of broker %d", b.ID))
		}
	})
}

// Users, ACLs, quotas and the security mode must survive a failover, a restart of all brokers, a restore from a
// backup, and the loss of two of three disks.
func TestSecurity_IsTheSameAfterwards(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 830, Settings: []string{"super.users", "User:ANONYMOUS"}})
		c := f.Client()
		defer func() { c.Close() }()
		var want []string
		same := func(when string, boxes ...*brokertest.Broker) {
			t.Helper()
			for _, b := range boxes {
				for until := time.Now().Add(time.Minute); ; <-time.After(100 * time.Millisecond) {
					got := f.Security(c, b)
					if slices.Equal(got, want) {
						break
					}
					if time.Now().After(until) {
						t.Fatalf("%s, broker %d has\n%s\nand not\n%s", when, b.ID, strings.Join(got, "\n"), strings.Join(want, "\n"))
					}
				}
			}
		}
		f.Secure(c, "ann", 4096, "observe")
		backup := f.Brokers[0].CopyDisk()
		f.Secure(c, "bob", 5000, "enforce")
		gone, err := kadm.NewClient(c).AlterUserSCRAMs(t.Context(), []kadm.DeleteSCRAM{{User: "ann", Mechanism: kadm.ScramSha256}}, nil)
		if err != nil || gone.Error() != nil {
			t.Fatal(err, gone.Error())
		}
		want = []string{
			"orders LITERAL: User:ann READ ALLOW", "orders LITERAL: User:bob READ ALLOW", "user bob: mechanism 1, 5000 iterations",
			"quota of user ann: producer_byte_rate=4096", "quota of user bob: producer_byte_rate=5000", "mode enforce",
		}
		same("at first", f.Brokers...)
		for i, b := range f.Brokers {
			b.Kill(uint64(i))
			same(fmt.Sprintf("without broker %d", b.ID), f.Brokers[(i+1)%3], f.Brokers[(i+2)%3])
			f.StartAll()
			same(fmt.Sprintf("after a fail-over from broker %d", b.ID), f.Brokers...)
		}
		f.StopAll()
		f.StartAll()
		same("after a restart of all", f.Brokers...)
		f.Brokers[0].Kill(7)
		f.Brokers[0].RestoreDisk(backup)
		f.StartAll()
		same("after a backup was restored", f.Brokers...)
		left := f.Brokers[1]
		for i, b := range f.Brokers {
			b.PowerCut(uint64(i))
		}
		if _, err := left.RecoverCluster(); err != nil {
			t.Fatal(err)
		}
		if err := left.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.Close()
		c = f.Client(kgo.SeedBrokers(left.Address()))
		same("after two disks were lost", left)
		for _, b := range f.Brokers {
			if b != left {
				b.Env = f.World.Host(b.Host, uint64(b.ID)+50)
			}
		}
		f.StartAll()
		same("on new disks", f.Brokers...)
	})
}

// A broker is down while ACL enforcement is switched on. After its restart it must serve no client based on its
// stale metadata, however long catching up takes.
func TestSecurity_RulesComeBeforeClients(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 840, Settings: []string{"super.users", "User:ANONYMOUS"}})
		c := f.Client()
		f.CreateTopic(c, "orders", 1, 3)
		b := f.Brokers[2]
		restart := func() {
			t.Helper()
			if err := b.Start(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if err := b.Stop(); err != nil {
			t.Fatal(err)
		}
		f.Settings = nil // this broker has no super user
		restart()
		if code, err := tryToSee(f, b, "orders"); err != nil || code != kafka.ErrNone {
			t.Fatalf("while access is open: %v, %v", code, err)
		}
		if err := b.Stop(); err != nil {
			t.Fatal(err)
		}
		f.SetSecurityMode(c, "enforce")
		others := f.OtherHosts(b)
		f.World.Network.Partition([]string{b.Host}, others, true)
		defer time.AfterFunc(5*time.Second, func() { f.World.Network.Partition([]string{b.Host}, others, false) }).Stop()
		answers := make(chan kafka.ErrorCode)
		go func() {
			defer close(answers)
			for n := 0; n < 20; <-time.After(time.Millisecond) {
				if code, err := tryToSee(f, b, "orders"); err == nil {
					answers <- code
					n++
				}
			}
		}()
		restarted := make(chan struct{})
		go func() { defer close(restarted); restart() }()
		for code := range answers {
			if code != kafka.ErrTopicAuthorizationFailed {
				t.Errorf("a stranger is told %v", code)
			}
		}
		<-restarted
	})
}

// tryToSee requests a topic's metadata from broker b on a new connection, and returns the topic's error code. It
// returns an error if the broker does not reply.
func tryToSee(f *brokertest.Cluster, b *brokertest.Broker, topic string) (kafka.ErrorCode, error) {
	conn, err := f.World.Network.Host("stranger").Dial(b.Address(), time.Second)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	q := kmsg.NewPtrMetadataRequest()
	q.Version, q.Topics = 9, []kmsg.MetadataRequestTopic{{Topic: &topic}}
	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1)); err != nil {
		return 0, err
	}
	p, err := (&brokertest.Conn{T: f.T, Socket: conn}).Receive(q, time.Second)
	if err != nil {
		return 0, err
	}
	return kafka.ErrorCode(p.(*kmsg.MetadataResponse).Topics[0].ErrorCode), nil
}
