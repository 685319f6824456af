package clients_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/ops"
	"holdfast/internal/ops/health"
	"holdfast/internal/platform/clock"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// teams is a cluster with enforced ACLs. Ann may do anything to the topics ann-*, Bob to bob-*, and both may describe the
// cluster. Each user's password is the user's name.
type teams struct {
	*brokertest.Cluster
	root *kgo.Client
}

func withTeams(t *testing.T, brokers int, memory int64, test func(*testing.T, teams)) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		f := fixture.WithRegistry(brokertest.New(t, brokertest.Options{Brokers: brokers, Seed: 70,
			Settings: []string{"super.users", "User:root", "sasl.enabled.mechanisms", "PLAIN", "sasl.plain.without.encryption", "true",
				"listener.name.sasl_plaintext.plain.sasl.jaas.config",
				`org.apache.kafka.common.security.plain.PlainLoginModule required user_root="root" user_ann="ann" user_bob="bob";`}}))
		for _, b := range f.Brokers {
			b.Settings = append(b.Settings, brokertest.Setting("listeners", "SASL_PLAINTEXT://"+b.Address()))
			b.Memory = memory
		}
		f.StartAll()
		defer f.StopAll()
		root := f.Client(kgo.SASL(loginOf("root")))
		defer root.Close()
		f.SetSecurityMode(root, "enforce")
		for _, user := range []string{"ann", "bob"} {
			for _, rule := range []*kadm.ACLBuilder{
				kadm.NewACLs().Topics(user + "-").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpAll),
				kadm.NewACLs().Clusters().ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe),
			} {
				_, err := kadm.NewClient(root).CreateACLs(t.Context(), rule.Allow("User:"+user).AllowHosts("*"))
				f.Must(err)
			}
		}
		<-time.After(time.Second)
		test(t, teams{f, root})
	})
}

func loginOf(user string) sasl.Mechanism { return plain.Auth{User: user, Pass: user}.AsMechanism() }

func (s teams) registry(user string, broker int) fixture.RegistryClient {
	return as(fixture.Registry(s.Brokers[broker]), user, user)
}

func (s teams) limit(user, key string, value float64) {
	_, err := kadm.NewClient(s.root).AlterClientQuotas(s.T.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &user}}, Ops: []kadm.AlterClientQuotaOp{{Key: key, Value: value}}}})
	s.Must(err)
	<-time.After(time.Second)
}

// warning returns the text of the user's health finding of one kind, or "".
func (s teams) warning(user string, kind *finding.Kind, large bool) string {
	c := ops.DefaultClient()
	c.Brokers = []string{s.Brokers[0].Address()}
	c.Secured = ops.Secured{Network: s.World.Network.Host("client"), Sasl: []sasl.Mechanism{loginOf(user)}}
	client, links, err := c.NewClient(clock.Real{})
	s.Must(err)
	defer client.Close()
	conn := &ops.Conn{Client: client, Links: links, Config: &c, Target: c.Target(), Clock: clock.Real{}}
	h, err := health.CheckBySize(s.T.Context(), conn, kadm.NewClient(client), large)
	s.Must(err)
	if at := slices.IndexFunc(h.Findings, func(f finding.Finding) bool { return f.Kind == kind }); at >= 0 {
		return h.Findings[at].Text
	}
	return ""
}

// paddedSchema returns the request body of the nth schema of about `bytes` bytes. All are compatible.
func paddedSchema(n, bytes int) string {
	return fmt.Sprintf(`{"schema":%q}`,
		fmt.Sprintf(`{"type":"record","name":"R","doc":"%d %s","fields":[]}`, n, strings.Repeat("x", bytes)))
}

func TestSchemas_OnlyNewVersionsWaitForTheQuota(t *testing.T) {
	withTeams(t, 3, 0, func(t *testing.T, s teams) {
		s.limit("bob", "producer_byte_rate", 10_000)
		s.registry("ann", 0).Register("ann-t-value", paddedSchema(0, 10))
		began := time.Now()
		for n := range 6 {
			s.registry("bob", n%3).Register("bob-t-value", paddedSchema(n, 50_000))
		}
		if took := time.Since(began); took < 15*time.Second || took > 30*time.Second {
			t.Errorf("300 KB at 10 KB/s took %s, want 15 to 30 s, depending on the burst", took)
		}
		var waiting sync.WaitGroup
		defer waiting.Wait()
		for broker := range s.Brokers {
			waiting.Go(func() {
				s.registry("bob", broker).Ask("POST /subjects/bob-t-value/versions", paddedSchema(6+broker, 50_000))
			})
		}
		<-time.After(100 * time.Millisecond)
		began = time.Now()
		for broker := range s.Brokers {
			bob := s.registry("bob", broker)
			id := bob.Register("bob-t-value", paddedSchema(5, 50_000))
			bob.Want("POST /subjects/bob-t-value", paddedSchema(5, 50_000), `~"id":`+id)
			bob.Want("GET /schemas/ids/"+id, "", `~"schema"`)
			bob.Want("POST /subjects/bob-t-value/versions", fixture.AvroRecord("R", "f:int"), "!409")
			s.registry("ann", broker).Register("ann-t-value", paddedSchema(1+broker, 50_000))
		}
		if took := time.Since(began); took > time.Second {
			t.Errorf("requests that store nothing, and those of another user, took %s, want no wait", took)
		}
	})
}

func TestSchemas_ALargeVersionMustBePaidOffBeforeTheNext(t *testing.T) {
	withTeams(t, 1, 0, func(t *testing.T, s teams) {
		s.limit("bob", "producer_byte_rate", 1000)
		bob := s.registry("bob", 0)
		bob.Register("bob-t-value", paddedSchema(0, 50_000))
		<-time.After(15 * time.Second)
		bob.Want("POST /subjects/bob-t-value/versions", paddedSchema(1, 50_000), "!42901")
		bob.Register("bob-t-value", paddedSchema(0, 50_000))
		<-time.After(30 * time.Second)
		bob.Register("bob-t-value", paddedSchema(1, 50_000))
	})
}

func TestSchemas_MoreConnectionsRegisterNoFaster(t *testing.T) {
	withTeams(t, 3, 0, func(t *testing.T, s teams) {
		s.limit("bob", "producer_byte_rate", 10_000)
		s.registry("ann", 0).Register("ann-t-value", paddedSchema(0, 10))
		var all sync.WaitGroup
		var stored atomic.Int64
		for n := range 20 {
			all.Go(func() {
				status, body := s.registry("bob", n%3).Ask(fmt.Sprintf("POST /subjects/bob-%d/versions", n), paddedSchema(n, 50_000))
				if status == http.StatusOK {
					stored.Add(1)
				} else if status != http.StatusTooManyRequests || !strings.Contains(body, "producer_byte_rate") {
					t.Errorf("%d %s, want 200, or 429 with the quota's name", status, body)
				}
			})
		}
		all.Wait()
		if n := stored.Load(); n < 2 || n > 5 {
			t.Errorf("%d schemas of 50 KB were stored within 10 s at 10 KB/s, want 2 to 5", n)
		}
	})
}

func TestSchemas_HealthNamesTheLargestSubjectsThatTheUserMaySee(t *testing.T) {
	withTeams(t, 1, 16<<20, func(t *testing.T, s teams) {
		s.registry("ann", 0).Register("ann-t-value", paddedSchema(0, 10))
		for n := range 8 {
			s.registry("bob", 0).Register("bob-t-value", paddedSchema(n, 500_000))
		}
		s.registry("bob", 0).Want("DELETE /subjects/bob-t-value", "", "~[1,")
		s.registry("bob", 0).Want("DELETE /subjects/bob-t-value?permanent=true", "", "~[1,")
		<-time.After(5 * time.Second)
		got := s.warning("root", finding.SchemaMemory, false)
		for _, want := range []string{"may see: bob-t-value (3.8 MiB), ann-t-value (", "schema erase --subject", "unreadable"} {
			if !strings.Contains(got, want) {
				t.Errorf("root is told %q, want %q in it", got, want)
			}
		}
		got = s.warning("ann", finding.SchemaMemory, false)
		if !strings.Contains(got, "may see: ann-t-value (") || strings.Contains(got, "bob") {
			t.Errorf("Ann is told %q, want only her subject", got)
		}
		s.registry("ann", 0).Want("GET /holdfast/stored-ids/bob-t-value", "", "!40301")
	})
}

func TestHealth_NamesTheLargestTopicsThatTheUserMaySee(t *testing.T) {
	withTeams(t, 1, 0, func(t *testing.T, s teams) {
		disk := s.Brokers[0].Env.Disk
		disk.SetCapacity(1 << 30)
		s.CreateTopic(s.root, "ann-orders", 1, 1)
		s.CreateTopic(s.root, "bob-events", 1, 1)
		s.Must(brokertest.ProduceOne(s.root, "ann-orders", "x"))
		s.Produce(s.root, "bob-events", 0, 0, 100)
		if got := s.warning("root", finding.DiskNearlyFull, false); got != "" {
			t.Errorf("a disk with room: %q, want no warning", got)
		}
		free, total, err := disk.Space("/")
		s.Must(err)
		disk.SetCapacity(total - free + 1<<20)
		defer disk.SetCapacity(1 << 30)
		<-time.After(10 * time.Second)
		for _, large := range []bool{false, true} {
			got := s.warning("root", finding.DiskNearlyFull, large)
			if !strings.Contains(got, "may see: bob-events (") || !strings.Contains(got, "ann-orders (") {
				t.Errorf("large %v: root is told %q, want both topics, the larger first", large, got)
			}
			got = s.warning("ann", finding.DiskNearlyFull, large)
			if !strings.Contains(got, "may see: ann-orders (") || strings.Contains(got, "bob") {
				t.Errorf("large %v: Ann is told %q, want only her topic", large, got)
			}
		}
	})
}
