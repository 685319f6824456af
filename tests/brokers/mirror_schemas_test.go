package brokers_test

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

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/mirrorstatus"
	"holdfast/internal/protocol/schema"
)

// schemaSites is a pair of clusters with schema registries, and with the topic "orders" at the source.
type schemaSites struct {
	sites
	ours, theirs registryUser
}

// newSchemaSites creates the two clusters. `properties` alternates keys and values of the link's settings.
func newSchemaSites(t *testing.T, here int, properties ...string) schemaSites {
	s := newSites(t, here, 1)
	s.here.withRegistry()
	s.there.withRegistry()
	for p := range slices.Chunk(properties, 2) {
		s.here.extra = append(s.here.extra, setting("mirror.link."+linkName+"."+p[0], p[1]))
	}
	return schemaSites{s, s.here.boxes[0].registry(), s.there.boxes[0].registry()}
}

func (s schemaSites) start() schemaSites {
	s.there.begin()
	s.here.begin()
	s.topic("orders", 1)
	s.write("orders", 0, 3)
	return s
}

func (s schemaSites) standBy() mirrorcall.Status {
	s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
	return s.awaitRounds()
}

// wantSchemaTrouble checks that the link reports a problem with the given cause, or no problem at all if `cause` is
// empty.
func (s schemaSites) wantSchemaTrouble(cause mirrorsource.Cause) {
	s.t.Helper()
	all := mirrorstatus.Summarize(s.status()).Problems
	if !slices.ContainsFunc(all, func(x mirrorstatus.Problem) bool { return x.Cause == cause }) && len(all)+len(cause) > 0 {
		s.t.Errorf("want the trouble %q: %+v", cause, all)
	}
}

func (s schemaSites) wantSameAnswers(paths ...string) {
	s.t.Helper()
	for _, path := range paths {
		_, want := s.theirs.with("Confluent-Accept-Unknown-Properties", "true").ask("GET "+path, "")
		s.ours.with("Confluent-Accept-Unknown-Properties", "true").want("GET "+path, "", want)
	}
}

// orderSchema returns an Avro schema that is compatible with the schema for any other n.
func orderSchema(n int) string { return avroRecord("Order", fmt.Sprintf("f%d:int=0", n)) }

func TestMirrorSchemas_AreReadOnlyUntilTheirTopicIsPromoted_AndGoBack(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSchemaSites(t, 3).start()
		s.topic("bills", 1)
		s.topic("later", 1)
		s.mirror("orders", "bills")
		<-time.After(15 * time.Second)
		s.ours.want("GET /holdfast/export", "", `{"revision":".0"}`) // not even the schemas topic exists yet
		for _, subject := range []string{"orders-value", "bills-value", "shop.Order", "gone"} {
			s.theirs.register(subject, orderSchema(1))
		}
		<-time.After(3 * time.Second)
		s.wantSameAnswers("/schemas")
		s.ours.want("POST /subjects/orders-value/versions", orderSchema(2), "!42205")
		s.ours.register("own", orderSchema(2))
		s.theirs.want("DELETE /subjects/gone", "", "[1]")
		s.theirs.want("DELETE /subjects/gone?permanent=true", "", "[1]")

		s.promoteOnly("orders")
		s.ours.want("GET /subjects/gone/versions", "", "!40401")
		s.ours.register("orders-value", orderSchema(3))
		s.ours.want("POST /subjects/bills-value/versions", orderSchema(3), "!42205")
		s.ours.want("POST /subjects/shop.Order/versions", orderSchema(3), "!42205")
		s.promoteOnly("bills")
		s.ours.register("shop.Order", orderSchema(3))
		s.mirror("later")
		<-time.After(30 * time.Second)
		s.ours.want("GET /subjects/shop.Order/versions", "", "[1,2]")
		s.wantSchemaTrouble("")

		if p := s.wantFailback(s.failbackOf("orders")); p.Schemas.IDs != 2 || len(p.Schemas.Left) > 0 {
			t.Errorf("two ids should have gone back: %+v", p.Schemas)
		}
		s.wantSameAnswers("/subjects/orders-value/versions/2")
	})
}

func TestMirrorSchemas_AreThereAtAForcedFailOver_AndLateOnesFollow(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSchemaSites(t, 1).start()
		s.theirs.register("orders-value", orderSchema(1))
		s.standBy()
		id := s.theirs.register("orders-value", orderSchema(2))
		<-time.After(time.Second)
		s.there.boxes[0].kill(1)
		s.wantPromoted(cutover.Promotion{Force: true})
		s.ours.want("GET /schemas/ids/"+id, "", "~f2")
		s.ours.register("orders-value", orderSchema(3))
		s.there.startAll()
		late := s.theirs.register("orders-value", orderSchema(4))
		<-time.After(time.Minute)
		s.ours.want("GET /schemas/ids/"+late, "", "~f4")
		s.ours.want("GET /subjects/orders-value/versions/latest", "", "~f3")
	})
}

func TestMirrorSchemas_AnIDWithAnotherMeaningStopsThePromotion(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSchemaSites(t, 1).start()
		for i, u := range []registryUser{s.ours, s.theirs} {
			u.want("PUT /mode/old", `{"mode":"IMPORT"}`, "~IMPORT")
			u.register("old", also(orderSchema(i), `"id":7`))
		}
		s.theirs.register("orders-value", orderSchema(5))
		if status := s.standBy(); status.Window != mirrorcall.Never {
			t.Errorf("a loss window of %s without id 7", status.Window)
		}
		s.wantSameAnswers("/subjects/orders-value/versions/1")
		s.wantSchemaTrouble(mirrorcall.SchemasRefused)
		s.wantRefusedFor(cutover.Promotion{}, mirrorcall.SchemasRefused)
		s.wantPromoted(cutover.Promotion{AllowsMissingSchemas: true})
		s.ours.want("GET /schemas/ids/7", "", orderSchema(0))
		if p, err := s.failbackOf("orders").Plan(t.Context()); err != nil || !strings.Contains(fmt.Sprint(p.Obstacles), "misread") {
			t.Errorf("the way back has the obstacles %v, %v", p.Obstacles, err)
		}
		s.there.boxes[0].kill(1)
		s.here.boxes[0].kill(1)
		s.here.startAll()
		s.ours.with("Confluent-Accept-Unknown-Properties", "true").want("GET /schemas/ids/7", "", `~"disputed":true`)
	})
}

func TestMirrorSchemas_AnErasedIDThatReturnsIsCopied(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSchemaSites(t, 1).start()
		id := s.theirs.register("orders-value", orderSchema(1))
		s.theirs.want("DELETE /subjects/orders-value", "", "[1]")
		s.theirs.want("DELETE /subjects/orders-value?permanent=true", "", "[1]")
		s.theirs.want("DELETE "+schema.EraseRoute+id, "", id)
		s.standBy()
		s.theirs.register("orders-value", orderSchema(1))
		s.wantPromoted(cutover.Promotion{})
		s.ours.want("GET /schemas/ids/"+id, "", orderSchema(1))
	})
}

func TestMirrorSchemas_HiddenOnesNeedTheOperatorsWord(t *testing.T) {
	for wanted, subjects := range map[string]string{"all": `["orders-value"]`, "visible": `["orders-value"]`, "none": "[]"} {
		t.Run(wanted, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				s := newSchemaSites(t, 1, "schemas", wanted)
				b := s.there.boxes[0]
				b.extra = append(b.extra, setting("super.users", "User:ANONYMOUS"))
				s.start()
				s.theirs.register("orders-value", orderSchema(1))
				s.theirs.register("shop.Order", orderSchema(2))
				rights := kadm.NewACLs().Allow("User:ANONYMOUS").Topics("orders").Groups("*").Clusters().Operations(kadm.OpAll).
					ResourcePatternType(kadm.ACLPatternLiteral)
				s.mustAdmin(kadm.NewClient(s.there.admin).CreateACLs(t.Context(), rights))
				s.there.setMode(s.there.admin, "enforce")
				b.kill(1)
				b.extra = nil
				s.there.startAll()
				s.mirror("orders")
				if wanted == "all" {
					s.wantRefusedFor(cutover.Promotion{}, mirrorcall.SchemasHidden)
					s.wantSchemaTrouble(mirrorcall.SchemasHidden)
				} else {
					s.wantPromoted(cutover.Promotion{})
				}
				s.ours.want("GET /subjects", "", subjects)
			})
		})
	}
}

func TestMirrorSchemas_LinksInBothDirectionsLeaveEachSubjectOneOwner(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSchemaSites(t, 1)
		s.there.extra = append(s.there.extra, setting("mirror.link."+linkName+".bootstrap.servers", s.here.addresses()),
			setting("super.users", "User:ANONYMOUS"))
		s.start()
		back := sites{t, s.there, s.here}
		back.topic("bills", 1)
		s.ours.register("both", orderSchema(0))
		s.theirs.register("both", orderSchema(0))
		back.mirror("bills")
		s.mirror("orders")
		for n := range 3 {
			s.ours.register("ours", orderSchema(n))
			s.ours.register("both", orderSchema(n))
			s.theirs.register("theirs", orderSchema(n))
			<-time.After(25 * time.Second)
		}
		s.ours.want("DELETE /subjects/ours", "", "[1,2,3]")
		s.ours.want("DELETE /subjects/ours?permanent=true", "", "[1,2,3]")
		<-time.After(25 * time.Second)
		s.wantSameAnswers("/schemas")
		s.ours.register("ours", orderSchema(9))
		s.wantSchemaTrouble("")
	})
}

// serveForeign serves the source's schema registry like another vendor's registry: with basic authentication, and
// without Holdfast's own routes.
func (s schemaSites) serveForeign(isDown *atomic.Bool) {
	l, err := s.here.world.Network.Host("registry").Listen("registry:80")
	if err != nil {
		s.t.Fatal(err)
	}
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		conn := ops.Conn{Client: s.there.admin}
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
	s.t.Cleanup(func() { _ = server.Close() })
}

func TestMirrorSchemas_OfARegistryAtAURL(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSchemaSites(t, 1, "schema.registry.url", "http://link:hush@registry").start()
		var isDown atomic.Bool
		s.serveForeign(&isDown)
		s.theirs.register("shop%2Forder", also(orderSchema(1), `"metadata":{"properties":{"owner":"shop"}}`))
		s.theirs.want("PUT /config/orders-value", `{"compatibility":"NONE"}`, "~NONE")
		s.theirs.register("orders-value", orderSchema(2))
		s.theirs.register("orders-value", referring(avroRecord("Cart", "order:Order"), "Order", "shop/order", 1))
		s.theirs.want("DELETE /subjects/orders-value/versions/1", "", "1")
		rounds := s.standBy().Rounds
		s.wantSameAnswers("/schemas?deleted=true", "/config/orders-value")
		s.wantSchemaTrouble("")

		isDown.Store(true)
		s.theirs.register("orders-value", orderSchema(3))
		s.there.seek("billing", "orders", 2)
		<-time.After(40 * time.Second)
		if now := s.status().Rounds; now != rounds {
			t.Errorf("%d rounds have ended without the schemas", now-rounds)
		}
		status := s.awaitRounds()
		if text, err := json.Marshal(status); err != nil || strings.Contains(string(text), "hush") || status.Window != mirrorcall.Never ||
			s.here.position("billing", "orders") != 2 {
			t.Errorf("want the group's offset, no window and no password: %s, %v", text, err)
		}
		s.wantSchemaTrouble(mirrorcall.SchemasUnread)
		s.wantRefusedFor(cutover.Promotion{}, mirrorcall.SchemasUnread)
		isDown.Store(false)
		p := s.plan(cutover.Promotion{})
		s.theirs.register("orders-value", orderSchema(4))
		s.carryOut(cutover.Promotion{}, p)
		s.wantSameAnswers("/schemas?deleted=true")
		if p := s.wantFailback(s.failbackOf("orders")); len(p.Schemas.Left) != 1 {
			t.Errorf("the way back should say that it carries no schemas: %+v", p.Schemas)
		}
	})
}
