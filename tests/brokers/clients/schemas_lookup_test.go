package clients_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

const piiMetadata = `"metadata":{"tags":{"Order.n":["PII"]}}`

// inlinedOrder is the schema of a class that was generated from an Order with a reference to Money.
func inlinedOrder(cents string) string {
	return fmt.Sprintf(`{"schema":%q}`, `{"type":"record","name":"Order","fields":[{"name":"m","type":`+
		`{"type":"record","name":"Money","fields":[{"name":"cents","type":"`+cents+`"}]}}]}`)
}

func TestSchemas_AGeneratedClassFindsTheVersionWithReferences(t *testing.T) {
	withSchemas(t, 1, func(t *testing.T, f *brokertest.Cluster) {
		u, order, class := fixture.Registry(f.Brokers[0]), fixture.AvroRecord("Order", "m:Money"), inlinedOrder("long")
		u.Register("money", fixture.AvroRecord("Money", "cents:long"))
		id := u.Register("s", fixture.WithFields(fixture.WithReference(order, "Money", "money", 1), piiMetadata))
		u.Want("POST /subjects/s", class, `~"id":`+id)
		u.Want("POST /subjects/s/versions", class, `{"id":`+id+"}")
		u.Want("POST /subjects/s", inlinedOrder("int"), "!40403")

		own := u.Register("other", class)
		if u.Register("other", fixture.WithReference(order, "Money", "money", 1)) == own || own == id {
			t.Errorf("the class has the id %s of a schema with references", own)
		}
		u.Want("POST /subjects/other", class, `~"id":`+own)

		u.Register("coins", fixture.AvroRecord("Money", "cents:long"))
		second := u.Register("s", fixture.WithReference(order, "Money", "coins", 1))
		u.Want("POST /subjects/s", class, "~it could mean version 1 or version 2")
		u.Want("DELETE /subjects/s/versions/1", "", "1")
		u.Want("POST /subjects/s?deleted=true", class, `~"id":`+second)
	})
}

func TestSchemas_MetadataIsFoundAndInherited(t *testing.T) {
	withSchemas(t, 1, func(t *testing.T, f *brokertest.Cluster) {
		u := fixture.Registry(f.Brokers[0])
		for subject, text := range map[string]func(field string) string{
			"avro": func(field string) string { return fixture.AvroRecord("Order", field+":int=0") },
			"proto": func(field string) string {
				return proto2Message(groupG + messageA + "optional int32 " + field + " = 5;")
			},
			"json": func(field string) string { return `{"schemaType":"JSON","schema":"{\"title\":\"` + field + `\"}"}` },
		} {
			route := "/subjects/" + subject
			first := u.Register(subject, fixture.WithFields(text("a"), piiMetadata))
			u.Want("POST "+route, text("a"), `~"id":`+first)
			u.Want("POST "+route+"/versions", text("a"), `{"id":`+first+"}")
			u.Want("POST "+route, fixture.WithFields(text("a"), `"metadata":{"properties":{"x":"y"}}`), "!40403")

			second := u.Register(subject, text("b"))
			if elsewhere := u.Register(subject+"-untagged", text("b")); elsewhere != second {
				t.Errorf("%s: the id is %s with inherited metadata, and %s without", subject, second, elsewhere)
			}
			u.Want("DELETE "+route+"/versions/1", "", "1")
			u.Want("DELETE "+route+"/versions/1?permanent=true", "", "1")
			u.Want("GET "+route+"/versions/2", "", "~"+piiMetadata)
			u.Want("POST "+route+"/versions", fixture.WithFields(text("b"), piiMetadata), `{"id":`+second+"}")

			u.Register(subject, fixture.WithFields(text("c"), `"metadata":{"properties":{"owner":"shop"}}`))
			u.Register(subject, text("d"))
			u.Want("GET "+route+"/metadata?key=owner&value=shop", "", `~"version":4`)
			if _, latest := u.Ask("GET "+route+"/versions/latest", ""); strings.Contains(latest, "PII") {
				t.Errorf("%s: new metadata has not replaced the old: %s", subject, latest)
			}
		}
	})
}

// registerHeir gives the subject orders-value a single version, whose metadata comes from a version that is gone.
func registerHeir(u fixture.RegistryClient) {
	u.Broker.Cluster.T.Helper()
	u.Register("orders-value", fixture.WithFields(fixture.OrderSchema(1), piiMetadata))
	u.Register("orders-value", fixture.OrderSchema(2))
	u.Want("DELETE /subjects/orders-value/versions/1", "", "1")
	u.Want("DELETE /subjects/orders-value/versions/1?permanent=true", "", "1")
}

func TestSchemas_InheritedMetadataSurvivesARestartAndARestore(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, u := fixture.StartSchemaArchive(t)
		registerHeir(u)
		v.Point()
		w, there := v.AnotherWithRegistry()
		w.Call(fixture.RestoreWith(archivecall.RestoreOptions{OnlySchemas: true}, ""))
		w.Brokers[0].PowerCut(1)
		w.StartAll()
		there.Want("GET /subjects/orders-value/versions/2", "", "~"+piiMetadata)
	})
}

func TestSchemas_InheritedMetadataFollowsALinkAndGoesBack(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSchemaSites(t, 1).Start()
		registerHeir(s.SourceRegistry)
		s.Mirror("orders")
		<-time.After(15 * time.Second)
		s.TargetRegistry.Want("GET /subjects/orders-value/versions/2", "", "~"+piiMetadata)
		s.PromoteOnly("orders")
		s.TargetRegistry.Register("orders-value", fixture.OrderSchema(3))
		s.WantFailback(s.FailbackOf("orders"))
		s.SourceRegistry.Want("GET /subjects/orders-value/versions/3", "", "~"+piiMetadata)
	})
}

func TestSchemas_TheSameRequestFollowsItsReferenceToANewVersion(t *testing.T) {
	withSchemas(t, 1, func(t *testing.T, f *brokertest.Cluster) {
		u, order := fixture.Registry(f.Brokers[0]), fixture.WithReference(fixture.AvroRecord("Order", "m:Money"), "Money", "money", -1)
		u.Register("money", fixture.AvroRecord("Money"))
		first := u.Register("s", order)
		u.Register("money", fixture.AvroRecord("Money", "cents:long=0"))
		u.Want("POST /subjects/s", order, "!40403")
		if u.Register("s", order) == first {
			t.Errorf("the id %s stands for two schemas", first)
		}
	})
}

func TestSchemas_OnlyNewClientsGetTheGUID(t *testing.T) {
	withSchemas(t, 1, func(t *testing.T, f *brokertest.Cluster) {
		u := fixture.Registry(f.Brokers[0])
		u.Register("s", fixture.AvroRecord("A"))
		u.With("Confluent-Client-Version", "python/2.16.2").Want("GET /subjects/s/versions/latest", "", `~"guid"`)
		if _, got := u.Ask("GET /subjects/s/versions/latest", ""); strings.Contains(got, "guid") {
			t.Errorf("an old client gets %s", got)
		}
	})
}

func TestSchemas_AnOlderVersionIsComparedWithTheLatest(t *testing.T) {
	withSchemas(t, 1, func(_ *testing.T, f *brokertest.Cluster) {
		u, narrow, wide := fixture.Registry(f.Brokers[0]), fixture.AvroRecord("A", "n:int"), fixture.AvroRecord("A", "n:long")
		first, second := u.Register("s", narrow), u.Register("s", wide)
		u.Want("POST /compatibility/subjects/s/versions?verbose=true", narrow, "~cannot read version 2")
		u.Want("POST /compatibility/subjects/s/versions", wide, `{"is_compatible":true}`)
		u.Want("POST /subjects/s/versions", narrow, `{"id":`+first+"}")

		u.Want("POST /subjects/s/versions", fixture.WithFields(wide, `"version":-1`), `{"id":`+second+"}")
		u.Want("POST /subjects/s/versions", fixture.WithFields(narrow, `"version":1`), `{"id":`+first+"}")
		u.Want("POST /subjects/s/versions", fixture.WithFields(narrow, `"version":7`), "!42201")
		u.Want("POST /subjects/s/versions", fixture.WithFields(narrow, `"version":-1`), "!409")
		u.Want("PUT /config/s", `{"compatibility":"FORWARD"}`, "~FORWARD")
		for range 2 {
			u.Want("POST /subjects/s/versions", fixture.WithFields(narrow, `"version":-1`), `{"id":`+first+"}")
		}
		u.Want("GET /subjects/s/versions/latest", "", `~"version":3,"id":`+first)
	})
}

func TestSchemas_ANewSchemaCannotReferToAPermanentlyDeletedVersion(t *testing.T) {
	withSchemas(t, 1, func(_ *testing.T, f *brokertest.Cluster) {
		u := fixture.Registry(f.Brokers[0])
		user := func(name string) string {
			return fixture.WithReference(fixture.AvroRecord(name, "m:Money"), "Money", "money", 1)
		}
		u.Register("money", fixture.AvroRecord("Money"))
		id := u.Register("orders", user("Order"))
		for _, subject := range []string{"orders", "money"} {
			u.Want("DELETE /subjects/"+subject, "", "[1]")
			u.Want("DELETE /subjects/"+subject+"?permanent=true", "", "[1]")
		}
		for _, name := range []string{"Order", "Bill"} {
			u.Want("POST /subjects/new/versions", user(name), "~deleted permanently")
			u.Want("POST /compatibility/subjects/new/versions", user(name), "!42201")
		}
		u.Want("GET /schemas/ids/"+id, "", `~"subject":"money","version":1`)
		u.Want("GET /subjects/money/versions/1", "", "~Money")
	})
}

func TestSchemas_ALookupMayOmitOrAddTheVersionProperty(t *testing.T) {
	withSchemas(t, 1, func(_ *testing.T, f *brokertest.Cluster) {
		u := fixture.Registry(f.Brokers[0])
		with := func(properties string) string {
			return fixture.WithFields(fixture.AvroRecord("A"), `"metadata":{"properties":{`+properties+`}}`)
		}
		id := u.Register("plain", fixture.AvroRecord("A"))
		u.Want("POST /subjects/plain", with(`"confluent:version":"1"`), `~"id":`+id)
		u.Want("POST /subjects/plain", with(`"confluent:version":"2"`), "!40403")
		u.Want("POST /subjects/plain", with(`"confluent:version":"1","owner":"shop"`), "!40403")

		id = u.Register("numbered", with(`"confluent:version":"7","owner":"shop"`))
		u.Want("POST /subjects/numbered", with(`"owner":"shop"`), `~"id":`+id)
		u.Want("POST /subjects/numbered/versions", with(`"owner":"shop"`), `{"id":`+id+"}")
		u.Want("POST /subjects/numbered", with(`"owner":"bank"`), "!40403")
		u.Want("POST /subjects/numbered", with(`"confluent:version":"1","owner":"shop"`), "!40403")
	})
}

func TestSchemas_QueryParametersTakeEffectOrAreRefused(t *testing.T) {
	withSchemas(t, 1, func(_ *testing.T, f *brokertest.Cluster) {
		u, proto := fixture.Registry(f.Brokers[0]), proto2Message(messageA)
		u.Want("POST /subjects/p/versions?format=ignore_extensions", proto, "!42205")
		u.Want("GET /subjects", "", "[]")
		id := u.Register("p", proto)
		u.Want("GET /schemas/ids/"+id+"?format=ignore_extensions", "", "!42205")
		u.Want("GET /schemas/ids/"+id+"?format=resolved", "", "~message A")
		u.Want("GET /schemas?ruleType=ENCRYPT", "", "[]")

		u.Register("s", fixture.AvroRecord("A"))
		u.Register("s", fixture.AvroRecord("A", "n:int=0"))
		u.Want("DELETE /subjects/s/versions/1", "", "1")
		u.Want("GET /subjects/s/versions?deleted=true&deletedAsNegative=true", "", "[-1,2]")
	})
}
