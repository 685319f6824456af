package clients_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// importsRig is a cluster in which ann may write to the topic orders. The schema of orders references version 1 of
// shop/money, which references version 1 of shop/unit.
type importsRig struct {
	*brokertest.Cluster
	admin     *kgo.Client
	root, ann fixture.RegistryClient
	unitID    string
}

const moneyRoute, unitRoute = "/subjects/shop%2Fmoney", "/subjects/shop%2Funit"

func moneySchema(more ...string) string {
	return fixture.WithReference(fixture.AvroRecord("Money", append(more, "u:Unit")...), "Unit", "shop/unit", 1)
}

func orderWithMoney(version int, more ...string) string {
	return fixture.WithReference(fixture.AvroRecord("Order", append(more, "m:Money")...), "Money", "shop/money", version)
}

func withImports(t *testing.T, test func(*testing.T, importsRig)) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		f := fixture.WithRegistry(brokertest.New(t,
			brokertest.Options{Brokers: 1, Seed: 70, Settings: []string{"super.users", "User:root", "sasl.enabled.mechanisms", "PLAIN",
				"sasl.plain.without.encryption", "true", "listeners", "SASL_PLAINTEXT://broker1:9092",
				"listener.name.sasl_plaintext.plain.sasl.jaas.config",
				`org.apache.kafka.common.security.plain.PlainLoginModule required user_root="r" user_ann="a" user_bob="b";`}}))
		f.StartAll()
		defer f.StopAll()
		u := fixture.Registry(f.Brokers[0])
		r := importsRig{Cluster: f, admin: f.Client(kgo.SASL(plain.Auth{User: "root", Pass: "r"}.AsMechanism())),
			root: as(u, "root", "r"), ann: as(u, "ann", "a")}
		defer r.admin.Close()
		f.SetSecurityMode(r.admin, "enforce")
		r.create(kadm.NewACLs().Topics("orders").Allow("User:ann").AllowHosts("*"), kadm.OpWrite)
		r.unitID = r.root.Register("shop%2Funit", fixture.AvroRecord("Unit"))
		r.root.Register("shop%2Fmoney", moneySchema())
		r.root.Register("shop%2Fmoney", moneySchema("secret:int=0"))
		r.root.Register("orders-value", orderWithMoney(1))
		test(t, r)
	})
}

func (r importsRig) create(acl *kadm.ACLBuilder, op kadm.ACLOperation) {
	r.T.Helper()
	acl.ResourcePatternType(kadm.ACLPatternLiteral).Operations(op)
	if got, err := kadm.NewClient(r.admin).CreateACLs(r.T.Context(), acl); err != nil || got[0].Err != nil {
		r.T.Fatal(got, err)
	}
	<-time.After(time.Second)
}

func TestSchemas_AReaderMayReadTheExactImports(t *testing.T) {
	withImports(t, func(t *testing.T, r importsRig) {
		allowed := [][2]string{{"GET " + moneyRoute + "/versions/1"}, {"GET " + unitRoute + "/versions/1/schema"},
			{"GET /schemas/ids/" + r.unitID}, {"POST " + unitRoute, fixture.AvroRecord("Unit")}, {"POST " + moneyRoute, moneySchema()},
			{"POST " + moneyRoute + "/versions", moneySchema()}, {"POST /subjects/orders-value", orderWithMoney(1)},
			{"POST /subjects/orders-value/versions", orderWithMoney(1)}}
		for _, x := range allowed {
			if status, got := r.ann.Ask(x[0], x[1]); status != 200 {
				t.Errorf("%s: %d %s", x[0], status, got)
			}
			as(r.ann, "bob", "b").Want(x[0], x[1], "!40301")
		}
		for _, x := range [][2]string{{"GET " + moneyRoute + "/versions/2"}, {"GET " + moneyRoute + "/versions/3"},
			{"GET " + unitRoute + "/versions/latest"}, {"GET " + moneyRoute + "/versions"},
			{"GET " + moneyRoute + "/versions/1/referencedby"}, {"POST " + moneyRoute, moneySchema("secret:int=0")},
			{"POST " + moneyRoute + "/versions", moneySchema("secret:int=0")},
			{"POST " + moneyRoute + "/versions", fixture.WithFields(moneySchema(), `"version":-1`)},
			{"POST /subjects/orders-value", orderWithMoney(2)}, {"POST /subjects/orders-key/versions", orderWithMoney(1)},
			{"POST /subjects/orders-value/versions", orderWithMoney(1, "n:int=0")}} {
			r.ann.Want(x[0], x[1], "!40301")
		}
		r.ann.Want("GET /subjects", "", `["orders-value"]`)
		r.ann.Want("GET /schemas/ids/"+r.unitID+"/subjects", "", "[]")
		if _, all := r.ann.Ask("GET /holdfast/export", ""); !strings.Contains(all, `"id":`+r.unitID+`,"guid"`) ||
			strings.Contains(all, "secret") {
			t.Errorf("the export is %s", all)
		}

		// The DENY also ends the access to shop/unit, which ann reads only through shop/money.
		r.create(kadm.NewACLs().Topics("/subjects/shop/money").Deny("User:ann").DenyHosts("*"), kadm.OpDescribe)
		for _, x := range allowed {
			r.ann.Want(x[0], x[1], "!40301")
		}
	})
}

func TestSchemas_AResolvedSchemaContainsOnlyReadableImports(t *testing.T) {
	withImports(t, func(_ *testing.T, r importsRig) {
		const resolved = `{"type":"record","name":"Order","fields":[{"name":"m","type":{"type":"record","name":"Money",` +
			`"fields":[{"name":"u","type":{"type":"record","name":"Unit","fields":[]}}]}}]}`
		byID := "GET /schemas/ids/" + r.root.Register("orders-value", orderWithMoney(1)) + "/schema"
		routes := []string{byID, "GET /subjects/orders-value/versions/latest/schema"}
		for _, route := range routes {
			r.ann.Want(route+"?format=resolved", "", resolved)
		}
		r.create(kadm.NewACLs().Topics("/subjects/shop/unit").Deny("User:ann").DenyHosts("*"), kadm.OpDescribe)
		for _, route := range routes {
			r.root.Want(route+"?format=resolved", "", resolved)
			r.ann.Want(route+"?format=resolved", "", "!40301")
			r.ann.Want(route, "", `~"type":"Money"`)
		}
	})
}

func TestSchemas_AnACLNamesASubject(t *testing.T) {
	withImports(t, func(_ *testing.T, r importsRig) {
		const post = "POST /subjects/orders-value/versions"
		r.ann.Want(post, orderWithMoney(2), `~DESCRIBE permission on subject \"shop/money\"`)
		r.create(kadm.NewACLs().Topics("/subjects/shop/money").Allow("User:ann").AllowHosts("*"), kadm.OpDescribe)
		r.ann.Want(post, orderWithMoney(2), `~{"id"`)
		r.ann.Want("POST "+moneyRoute+"/versions", moneySchema("n:int=0"), "~WRITE permission on subject")
		r.ann.Want("GET /subjects", "", `["orders-value","shop/money"]`)
		r.ann.Want("GET /subjects/bills-value/versions", "", `~permission on TOPIC \"bills\"`)
	})
}

func TestSchemas_ObserveModeReportsNoImport(t *testing.T) {
	withImports(t, func(t *testing.T, r importsRig) {
		r.SetSecurityMode(r.admin, "observe")
		r.ann.Want("POST "+moneyRoute, moneySchema(), `~"version":1`)
		r.ann.Want("GET /schemas/ids/"+r.unitID, "", "~Unit")
		r.ann.Want("GET "+moneyRoute+"/versions/2", "", "~secret")
		report, err := brokertest.ReportOf(t, r.admin, 1, "/v1/access")
		if err != nil || !strings.Contains(string(report), "/subjects/shop/money") || strings.Contains(string(report), "shop/unit") {
			t.Errorf("the report is %s, %v", report, err)
		}
	})
}

func TestSchemas_AnACLMayNameASubject(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 1, Seed: 2, Settings: []string{"super.users", "User:ANONYMOUS"}})
		c := f.Client()
		acl := kadm.NewACLs().Topics("/subjects/a/b").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe).
			Deny("User:ann").DenyHosts("*")
		if got, err := kadm.NewClient(c).CreateACLs(t.Context(), acl); err != nil || got[0].Err != nil {
			t.Errorf("%+v, %v", got, err)
		}
	})
}
