package mirrors_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/ops"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/protocol/schema"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func standBy(s fixture.SchemaSites) mirrorcall.Status {
	s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
	return s.AwaitRounds()
}

// wantSchemaTrouble checks that the link reports a problem with the given cause, or no problem at all if `cause` is
// empty.
func wantSchemaTrouble(s fixture.SchemaSites, cause mirrorsource.Cause) {
	s.T.Helper()
	all := mirrorstatus.Summarize(s.Status()).Problems
	if !slices.ContainsFunc(all, func(x finding.Finding) bool { return x.Cause == string(cause) }) && len(all)+len(cause) > 0 {
		s.T.Errorf("want the trouble %q: %+v", cause, all)
	}
}

func wantSameAnswers(s fixture.SchemaSites, paths ...string) {
	s.T.Helper()
	for _, path := range paths {
		_, want := s.SourceRegistry.With("Confluent-Accept-Unknown-Properties", "true").Ask("GET "+path, "")
		s.TargetRegistry.With("Confluent-Accept-Unknown-Properties", "true").Want("GET "+path, "", want)
	}
}

func TestMirrorSchemas_AreReadOnlyUntilTheirTopicIsPromoted_AndGoBack(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSchemaSites(t, 3).Start()
		s.Topic("bills", 1)
		s.Topic("later", 1)
		s.Mirror("orders", "bills")
		<-time.After(15 * time.Second)
		s.TargetRegistry.Want("GET /holdfast/export", "", `{"revision":".0"}`) // not even the schemas topic exists yet
		for _, subject := range []string{"orders-value", "bills-value", "shop.Order", "gone"} {
			s.SourceRegistry.Register(subject, fixture.OrderSchema(1))
		}
		<-time.After(3 * time.Second)
		wantSameAnswers(s, "/schemas")
		s.TargetRegistry.Want("POST /subjects/orders-value/versions", fixture.OrderSchema(2), "!42205")
		s.TargetRegistry.Register("own", fixture.OrderSchema(2))
		s.SourceRegistry.Want("DELETE /subjects/gone", "", "[1]")
		s.SourceRegistry.Want("DELETE /subjects/gone?permanent=true", "", "[1]")

		s.PromoteOnly("orders")
		s.TargetRegistry.Want("GET /subjects/gone/versions", "", "!40401")
		s.TargetRegistry.Register("orders-value", fixture.OrderSchema(3))
		s.TargetRegistry.Want("POST /subjects/bills-value/versions", fixture.OrderSchema(3), "!42205")
		s.TargetRegistry.Want("POST /subjects/shop.Order/versions", fixture.OrderSchema(3), "!42205")
		s.PromoteOnly("bills")
		s.TargetRegistry.Register("shop.Order", fixture.OrderSchema(3))
		s.Mirror("later")
		<-time.After(30 * time.Second)
		s.TargetRegistry.Want("GET /subjects/shop.Order/versions", "", "[1,2]")
		wantSchemaTrouble(s, "")

		if p := s.WantFailback(s.FailbackOf("orders")); p.Schemas.IDs != 2 || len(p.Schemas.Left) > 0 {
			t.Errorf("two ids should have gone back: %+v", p.Schemas)
		}
		wantSameAnswers(s, "/subjects/orders-value/versions/2")
	})
}

func TestMirrorSchemas_AreThereAtAForcedFailOver_AndLateOnesFollow(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSchemaSites(t, 1).Start()
		s.SourceRegistry.Register("orders-value", fixture.OrderSchema(1))
		standBy(s)
		id := s.SourceRegistry.Register("orders-value", fixture.OrderSchema(2))
		<-time.After(time.Second)
		s.Source.Brokers[0].Kill(1)
		s.WantPromoted(cutover.Promotion{Force: true})
		s.TargetRegistry.Want("GET /schemas/ids/"+id, "", "~f2")
		s.TargetRegistry.Register("orders-value", fixture.OrderSchema(3))
		s.Source.StartAll()
		late := s.SourceRegistry.Register("orders-value", fixture.OrderSchema(4))
		<-time.After(time.Minute)
		s.TargetRegistry.Want("GET /schemas/ids/"+late, "", "~f4")
		s.TargetRegistry.Want("GET /subjects/orders-value/versions/latest", "", "~f3")
	})
}

func TestMirrorSchemas_AnIDWithAnotherMeaningStopsThePromotion(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSchemaSites(t, 1).Start()
		for i, u := range []fixture.RegistryClient{s.TargetRegistry, s.SourceRegistry} {
			u.Want("PUT /mode/old", `{"mode":"IMPORT"}`, "~IMPORT")
			u.Register("old", fixture.WithFields(fixture.OrderSchema(i), `"id":7`))
		}
		s.SourceRegistry.Register("orders-value", fixture.OrderSchema(5))
		if status := standBy(s); status.Window != mirrorcall.Never {
			t.Errorf("a loss window of %s without id 7", status.Window)
		}
		wantSameAnswers(s, "/subjects/orders-value/versions/1")
		wantSchemaTrouble(s, mirrorcall.SchemasRefused)
		wantRefusedFor(s.Sites, cutover.Promotion{}, mirrorcall.SchemasRefused)
		s.WantPromoted(cutover.Promotion{AllowsMissingSchemas: true})
		s.TargetRegistry.Want("GET /schemas/ids/7", "", fixture.OrderSchema(0))
		if p, err := s.FailbackOf("orders").Plan(t.Context()); err != nil || !strings.Contains(fmt.Sprint(p.Obstacles), "misread") {
			t.Errorf("the way back has the obstacles %v, %v", p.Obstacles, err)
		}
		s.Source.Brokers[0].Kill(1)
		s.Target.Brokers[0].Kill(1)
		s.Target.StartAll()
		s.TargetRegistry.With("Confluent-Accept-Unknown-Properties", "true").Want("GET /schemas/ids/7", "", `~"disputed":true`)
	})
}

func TestMirrorSchemas_AnErasedIDThatReturnsIsCopied(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSchemaSites(t, 1).Start()
		id := s.SourceRegistry.Register("orders-value", fixture.OrderSchema(1))
		s.SourceRegistry.Want("DELETE /subjects/orders-value", "", "[1]")
		s.SourceRegistry.Want("DELETE /subjects/orders-value?permanent=true", "", "[1]")
		s.SourceRegistry.Want("DELETE "+schema.EraseRoute+id, "", id)
		standBy(s)
		s.SourceRegistry.Register("orders-value", fixture.OrderSchema(1))
		s.WantPromoted(cutover.Promotion{})
		s.TargetRegistry.Want("GET /schemas/ids/"+id, "", fixture.OrderSchema(1))
	})
}

func TestMirrorSchemas_HiddenOnesNeedTheOperatorsWord(t *testing.T) {
	for wanted, subjects := range map[string]string{"all": `["orders-value"]`, "visible": `["orders-value"]`, "none": "[]"} {
		t.Run(wanted, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				s := fixture.NewSchemaSites(t, 1, "schemas", wanted)
				b := s.Source.Brokers[0]
				b.Settings = append(b.Settings, brokertest.Setting("super.users", "User:ANONYMOUS"))
				s.Start()
				s.SourceRegistry.Register("orders-value", fixture.OrderSchema(1))
				s.SourceRegistry.Register("shop.Order", fixture.OrderSchema(2))
				rights := kadm.NewACLs().Allow("User:ANONYMOUS").Topics("orders").Groups("*").Clusters().Operations(kadm.OpAll).
					ResourcePatternType(kadm.ACLPatternLiteral)
				s.MustAdmin(kadm.NewClient(s.Source.Admin).CreateACLs(t.Context(), rights))
				s.Source.SetSecurityMode(s.Source.Admin, "enforce")
				b.Kill(1)
				b.Settings = nil
				s.Source.StartAll()
				s.Mirror("orders")
				if wanted == "all" {
					wantRefusedFor(s.Sites, cutover.Promotion{}, mirrorcall.SchemasHidden)
					wantSchemaTrouble(s, mirrorcall.SchemasHidden)
				} else {
					s.WantPromoted(cutover.Promotion{})
				}
				s.TargetRegistry.Want("GET /subjects", "", subjects)
			})
		})
	}
}

func TestMirrorSchemas_LinksInBothDirectionsLeaveEachSubjectOneOwner(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSchemaSites(t, 1)
		s.Source.Settings = append(s.Source.Settings, brokertest.Setting("mirror.link."+fixture.LinkName+".bootstrap.servers",
			s.Target.Addresses()),
			brokertest.Setting("super.users", "User:ANONYMOUS"))
		s.Start()
		back := fixture.Sites{T: t, Target: s.Source, Source: s.Target}
		back.Topic("bills", 1)
		s.TargetRegistry.Register("both", fixture.OrderSchema(0))
		s.SourceRegistry.Register("both", fixture.OrderSchema(0))
		back.Mirror("bills")
		s.Mirror("orders")
		for n := range 3 {
			s.TargetRegistry.Register("ours", fixture.OrderSchema(n))
			s.TargetRegistry.Register("both", fixture.OrderSchema(n))
			s.SourceRegistry.Register("theirs", fixture.OrderSchema(n))
			<-time.After(25 * time.Second)
		}
		s.TargetRegistry.Want("DELETE /subjects/ours", "", "[1,2,3]")
		s.TargetRegistry.Want("DELETE /subjects/ours?permanent=true", "", "[1,2,3]")
		<-time.After(25 * time.Second)
		wantSameAnswers(s, "/schemas")
		s.TargetRegistry.Register("ours", fixture.OrderSchema(9))
		wantSchemaTrouble(s, "")
	})
}

// serveForeign serves the source's schema registry like another vendor's registry: with basic authentication, and
// without Holdfast's own routes.
func serveForeign(s fixture.SchemaSites, isDown *atomic.Bool) {
	l, err := s.Target.World.Network.Host("registry").Listen("registry:80")
	if err != nil {
		s.T.Fatal(err)
	}
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		conn := ops.Conn{Client: s.Source.Admin}
		a, err := conn.CallSchemas(q.Context(), schema.Call{Method: q.Method, Target: q.RequestURI, AcceptsGUID: true})
		switch _, password, _ := q.BasicAuth(); {
		case err != nil || isDown.Load() || password != "hush":
			http.Error(w, password, http.StatusBadGateway)
		case strings.HasPrefix(q.RequestURI, "/holdfast"):
			http.NotFound(w, q)
		default:
			w.WriteHeader(a.Status)
			_, _ = w.Write(a.Body) // the link reports a failed read
		}
	})}
	go func() { _ = server.Serve(l) }() // Serve returns when the server is closed
	s.T.Cleanup(func() { _ = server.Close() })
}

func TestMirrorSchemas_OfARegistryAtAURL(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSchemaSites(t, 1, "schema.registry.url", "http://link:hush@registry").Start()
		var isDown atomic.Bool
		serveForeign(s, &isDown)
		s.SourceRegistry.Register("shop%2Forder", fixture.WithFields(fixture.OrderSchema(1), `"metadata":{"properties":{"owner":"shop"}}`))
		s.SourceRegistry.Want("PUT /config/orders-value", `{"compatibility":"NONE"}`, "~NONE")
		s.SourceRegistry.Register("orders-value", fixture.OrderSchema(2))
		s.SourceRegistry.Register("orders-value", fixture.WithReference(fixture.AvroRecord("Cart", "order:Order"), "Order", "shop/order",
			1))
		s.SourceRegistry.Want("DELETE /subjects/orders-value/versions/1", "", "1")
		rounds := standBy(s).Rounds
		wantSameAnswers(s, "/schemas?deleted=true", "/config/orders-value")
		wantSchemaTrouble(s, "")

		isDown.Store(true)
		s.SourceRegistry.Register("orders-value", fixture.OrderSchema(3))
		s.Source.SeekGroup("billing", "orders", 2)
		<-time.After(40 * time.Second)
		if now := s.Status().Rounds; now != rounds {
			t.Errorf("%d rounds have ended without the schemas", now-rounds)
		}
		status := s.AwaitRounds()
		if text, err := json.Marshal(status); err != nil || strings.Contains(string(text), "hush") || status.Window != mirrorcall.Never ||
			s.Target.Position("billing", "orders") != 2 {
			t.Errorf("want the group's offset, no window and no password: %s, %v", text, err)
		}
		wantSchemaTrouble(s, mirrorcall.SchemasUnread)
		wantRefusedFor(s.Sites, cutover.Promotion{}, mirrorcall.SchemasUnread)
		isDown.Store(false)
		p := s.Plan(cutover.Promotion{})
		s.SourceRegistry.Register("orders-value", fixture.OrderSchema(4))
		s.Execute(cutover.Promotion{}, p)
		wantSameAnswers(s, "/schemas?deleted=true")
		if p := s.WantFailback(s.FailbackOf("orders")); len(p.Schemas.Left) != 1 {
			t.Errorf("the way back should say that it carries no schemas: %+v", p.Schemas)
		}
	})
}
