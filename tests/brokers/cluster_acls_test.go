package brokers_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// acls returns the ACLs that broker b knows, one line per ACL.
func (f *flock) acls(c *kgo.Client, b *box) (list []string) {
	f.t.Helper()
	q := kmsg.NewPtrDescribeACLsRequest()
	q.ResourceType, q.ResourcePatternType, q.Operation, q.PermissionType = 1, 1, 1, 1
	p, err := c.Broker(int(b.id)).RetriableRequest(f.t.Context(), q)
	if err != nil {
		f.t.Fatalf("broker %d: %v", b.id, err)
	}
	for _, r := range p.(*kmsg.DescribeACLsResponse).Resources {
		for _, x := range r.ACLs {
			list = append(list, fmt.Sprintf("%s %s: %s %s %s", r.ResourceName, r.ResourcePatternType, x.Principal, x.Operation,
				x.PermissionType))
		}
	}
	return list
}

// Every broker must have exactly the same ACLs after a controller failover, a power cut and a start from a metadata
// snapshot.
func TestACLs_AreTheSameEverywhere(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 820, 3, "super.users", "User:ANONYMOUS")
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		const step, steps = 1000, 6 // enough data to trigger a metadata snapshot
		for s := range steps {
			q := kmsg.NewPtrCreateACLsRequest()
			for i := range step {
				q.Creations = append(q.Creations, kmsg.CreateACLsRequestCreation{ResourceType: 3, ResourcePatternType: 3,
					ResourceName: fmt.Sprintf("%s-%d", strings.Repeat("t", 900), s*step+i), Principal: "User:a", Host: "*", Operation: 3,
					PermissionType: 3})
			}
			for _, r := range request[*kmsg.CreateACLsResponse](t, c, q).Results {
				if r.ErrorCode != 0 {
					t.Fatalf("create: %d %s", r.ErrorCode, *r.ErrorMessage)
				}
			}
		}
		want := f.acls(c, f.boxes[0])
		if len(want) != step*steps {
			t.Fatalf("%d rules", len(want))
		}
		same := func(when string) {
			t.Helper()
			for _, b := range f.boxes {
				deadline := time.Now().Add(time.Minute)
				for !slices.Equal(f.acls(c, b), want) {
					if time.Now().After(deadline) {
						t.Fatalf("%s, broker %d has other rules", when, b.id)
					}
					<-time.After(100 * time.Millisecond)
				}
			}
		}
		same("at first")
		for i, b := range f.boxes { // one of these brokers is the active controller
			b.powerCut(uint64(i))
			q := kmsg.NewPtrDeleteACLsRequest()
			name, _, _ := strings.Cut(want[0], " ")
			q.Filters = []kmsg.DeleteACLsRequestFilter{{ResourceType: 3, ResourceName: &name, ResourcePatternType: 3, Operation: 1,
				PermissionType: 1}}
			if r := request[*kmsg.DeleteACLsResponse](t, c, q).Results[0]; r.ErrorCode != 0 || len(r.MatchingACLs) != 1 {
				t.Fatalf("delete without broker %d: %d, %d rules", b.id, r.ErrorCode, len(r.MatchingACLs))
			}
			want = want[1:]
			f.startAll()
			same(fmt.Sprintf("after a power cut of broker %d", b.id))
		}
	})
}

// security returns the ACLs, SCRAM users, quotas and security mode that broker b knows, one line each.
func (f *flock) security(c *kgo.Client, b *box) []string {
	f.t.Helper()
	ask := func(q kmsg.Request) kmsg.Response {
		p, err := c.Broker(int(b.id)).RetriableRequest(f.t.Context(), q)
		if err != nil {
			f.t.Fatalf("broker %d: %v", b.id, err)
		}
		return p
	}
	list := f.acls(c, b)
	for _, u := range ask(kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()).(*kmsg.DescribeUserSCRAMCredentialsResponse).Results {
		for _, m := range u.CredentialInfos {
			list = append(list, fmt.Sprintf("user %s: mechanism %d, %d iterations", u.User, m.Mechanism, m.Iterations))
		}
	}
	for _, e := range ask(kmsg.NewPtrDescribeClientQuotasRequest()).(*kmsg.DescribeClientQuotasResponse).Entries {
		for _, v := range e.Values {
			list = append(list, fmt.Sprintf("quota of %s %s: %s=%g", e.Entity[0].Type, *e.Entity[0].Name, v.Key, v.Value))
		}
	}
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(b.id),
		ConfigNames: []string{config.SecurityModeKey}}}
	return append(list, "mode "+*ask(q).(*kmsg.DescribeConfigsResponse).Resources[0].Configs[0].Value)
}

// secure gives a user a password, an ACL and a quota, and sets the cluster's security mode.
func (f *flock) secure(c *kgo.Client, user string, iterations int32, mode string) {
	f.t.Helper()
	adm, ctx := kadm.NewClient(c), f.t.Context()
	users, err := adm.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: iterations,
		Password: "secret"}})
	if err != nil || users.Error() != nil {
		f.t.Fatalf("user %s: %v, %v", user, err, users.Error())
	}
	rules, err := adm.CreateACLs(ctx, kadm.NewACLs().Topics("orders").Allow("User:"+user).AllowHosts().Operations(kadm.OpRead).
		ResourcePatternType(kadm.ACLPatternLiteral))
	if err != nil || len(rules) != 1 || rules[0].Err != nil {
		f.t.Fatalf("rule for %s: %v, %+v", user, err, rules)
	}
	limits, err := adm.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &user}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: float64(iterations)}}}})
	if err != nil || len(limits) != 1 || limits[0].Err != nil {
		f.t.Fatalf("quota of %s: %v, %+v", user, err, limits)
	}
	f.setMode(c, mode)
}

func (f *flock) setMode(c *kgo.Client, mode string) {
	f.t.Helper()
	set, err := kadm.NewClient(c).AlterBrokerConfigs(f.t.Context(), []kadm.AlterConfig{{Op: kadm.SetConfig, Name: config.SecurityModeKey,
		Value: &mode}})
	if err != nil || set[0].Err != nil {
		f.t.Fatalf("%s=%s: %v, %+v", config.SecurityModeKey, mode, err, set)
	}
}

// Users, ACLs, quotas and the security mode must survive a failover, a restart of all brokers, a restore from a
// backup, and the loss of two of three disks.
func TestSecurity_IsTheSameAfterwards(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		f := newFlock(t, 830, 3, "super.users", "User:ANONYMOUS")
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer func() { c.Close() }()
		var want []string
		same := func(when string, boxes ...*box) {
			t.Helper()
			for _, b := range boxes {
				for until := time.Now().Add(time.Minute); ; <-time.After(100 * time.Millisecond) {
					got := f.security(c, b)
					if slices.Equal(got, want) {
						break
					}
					if time.Now().After(until) {
						t.Fatalf("%s, broker %d has\n%s\nand not\n%s", when, b.id, strings.Join(got, "\n"), strings.Join(want, "\n"))
					}
				}
			}
		}
		f.secure(c, "ann", 4096, "observe")
		backup := f.boxes[0].copyDisk()
		f.secure(c, "bob", 5000, "enforce")
		gone, err := kadm.NewClient(c).AlterUserSCRAMs(t.Context(), []kadm.DeleteSCRAM{{User: "ann", Mechanism: kadm.ScramSha256}}, nil)
		if err != nil || gone.Error() != nil {
			t.Fatal(err, gone.Error())
		}
		want = []string{
			"orders LITERAL: User:ann READ ALLOW", "orders LITERAL: User:bob READ ALLOW", "user bob: mechanism 1, 5000 iterations",
			"quota of user ann: producer_byte_rate=4096", "quota of user bob: producer_byte_rate=5000", "mode enforce",
		}
		same("at first", f.boxes...)
		for i, b := range f.boxes {
			b.kill(uint64(i))
			same(fmt.Sprintf("without broker %d", b.id), f.boxes[(i+1)%3], f.boxes[(i+2)%3])
			f.startAll()
			same(fmt.Sprintf("after a fail-over from broker %d", b.id), f.boxes...)
		}
		f.stopAll()
		f.startAll()
		same("after a restart of all", f.boxes...)
		f.boxes[0].kill(7)
		f.boxes[0].restore(backup)
		f.startAll()
		same("after a backup was restored", f.boxes...)
		left := f.boxes[1]
		for i, b := range f.boxes {
			b.powerCut(uint64(i))
		}
		if _, err := left.foundAnew(); err != nil {
			t.Fatal(err)
		}
		if err := left.start(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.Close()
		c = f.client(kgo.SeedBrokers(left.address()))
		same("after two disks were lost", left)
		for _, b := range f.boxes {
			if b != left {
				b.ground = f.world.Host(b.host, uint64(b.id)+50)
			}
		}
		f.startAll()
		same("on new disks", f.boxes...)
	})
}

// A broker is down while ACL enforcement is switched on. After its restart it must serve no client based on its
// stale metadata, however long catching up takes.
func TestSecurity_RulesComeBeforeClients(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 840, 3, "super.users", "User:ANONYMOUS")
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		b := f.boxes[2]
		restart := func() {
			t.Helper()
			if err := b.start(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if err := b.stop(); err != nil {
			t.Fatal(err)
		}
		f.extra = nil // this broker has no super user
		restart()
		if code, err := f.tryToSee(b, "orders"); err != nil || code != kafka.ErrNone {
			t.Fatalf("while access is open: %v, %v", code, err)
		}
		if err := b.stop(); err != nil {
			t.Fatal(err)
		}
		f.setMode(c, "enforce")
		others := f.others(b)
		f.world.Network.Partition([]string{b.host}, others, true)
		defer time.AfterFunc(5*time.Second, func() { f.world.Network.Partition([]string{b.host}, others, false) }).Stop()
		answers := make(chan kafka.ErrorCode)
		go func() {
			defer close(answers)
			for n := 0; n < 20; <-time.After(time.Millisecond) {
				if code, err := f.tryToSee(b, "orders"); err == nil {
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
func (f *flock) tryToSee(b *box, topic string) (kafka.ErrorCode, error) {
	conn, err := f.world.Network.Host("stranger").Dial(b.address(), time.Second)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	q := kmsg.NewPtrMetadataRequest()
	q.Version, q.Topics = 9, []kmsg.MetadataRequestTopic{{Topic: &topic}}
	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1)); err != nil {
		return 0, err
	}
	p, err := (&line{t: f.t, conn: conn}).receive(q, time.Second)
	if err != nil {
		return 0, err
	}
	return kafka.ErrorCode(p.(*kmsg.MetadataResponse).Topics[0].ErrorCode), nil
}
