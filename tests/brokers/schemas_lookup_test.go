package brokers_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/internal/copying/archivecall"
)

const piiMetadata = `"metadata":{"tags":{"Order.n":["PII"]}}`

// inlinedOrder is the schema of a class that was generated from an Order with a reference to Money.
func inlinedOrder(cents string) string {
	return fmt.Sprintf(`{"schema":%q}`, `{"type":"record","name":"Order","fields":[{"name":"m","type":`+
		`{"type":"record","name":"Money","fields":[{"name":"cents","type":"`+cents+`"}]}}]}`)
}

func TestSchemas_AGeneratedClassFindsTheVersionWithReferences(t *testing.T) {
	withSchemas(t, 1, func(t *testing.T, f *flock) {
		u, order, class := f.boxes[0].registry(), avroRecord("Order", "m:Money"), inlinedOrder("long")
		u.register("money", avroRecord("Money", "cents:long"))
		id := u.register("s", also(referring(order, "Money", "money", 1), piiMetadata))
		u.want("POST /subjects/s", class, `~"id":`+id)
		u.want("POST /subjects/s/versions", class, `{"id":`+id+"}")
		u.want("POST /subjects/s", inlinedOrder("int"), "!40403")

		own := u.register("other", class)
		if u.register("other", referring(order, "Money", "money", 1)) == own || own == id {
			t.Errorf("the class has the id %s of a schema with references", own)
		}
		u.want("POST /subjects/other", class, `~"id":`+own)

		u.register("coins", avroRecord("Money", "cents:long"))
		second := u.register("s", referring(order, "Money", "coins", 1))
		u.want("POST /subjects/s", class, "~it could mean version 1 or version 2")
		u.want("DELETE /subjects/s/versions/1", "", "1")
		u.want("POST /subjects/s?deleted=true", class, `~"id":`+second)
	})
}

func TestSchemas_MetadataIsFoundAndInherited(t *testing.T) {
	withSchemas(t, 1, func(t *testing.T, f *flock) {
		u := f.boxes[0].registry()
		for subject, text := range map[string]func(field string) string{
			"avro": func(field string) string { return avroRecord("Order", field+":int=0") },
			"proto": func(field string) string {
				return proto2Message(groupG + messageA + "optional int32 " + field + " = 5;")
			},
			"json": func(field string) string { return `{"schemaType":"JSON","schema":"{\"title\":\"` + field + `\"}"}` },
		} {
			route := "/subjects/" + subject
			first := u.register(subject, also(text("a"), piiMetadata))
			u.want("POST "+route, text("a"), `~"id":`+first)
			u.want("POST "+route+"/versions", text("a"), `{"id":`+first+"}")
			u.want("POST "+route, also(text("a"), `"metadata":{"properties":{"x":"y"}}`), "!40403")

			second := u.register(subject, text("b"))
			if elsewhere := u.register(subject+"-untagged", text("b")); elsewhere != second {
				t.Errorf("%s: the id is %s with inherited metadata, and %s without", subject, second, elsewhere)
			}
			u.want("DELETE "+route+"/versions/1", "", "1")
			u.want("DELETE "+route+"/versions/1?permanent=true", "", "1")
			u.want("GET "+route+"/versions/2", "", "~"+piiMetadata)
			u.want("POST "+route+"/versions", also(text("b"), piiMetadata), `{"id":`+second+"}")

			u.register(subject, also(text("c"), `"metadata":{"properties":{"owner":"shop"}}`))
			u.register(subject, text("d"))
			u.want("GET "+route+"/metadata?key=owner&value=shop", "", `~"version":4`)
			if _, latest := u.ask("GET "+route+"/versions/latest", ""); strings.Contains(latest, "PII") {
				t.Errorf("%s: new metadata has not replaced the old: %s", subject, latest)
			}
		}
	})
}

// registerHeir gives the subject orders-value a single version, whose metadata comes from a version that is gone.
func (u registryUser) registerHeir() {
	u.b.f.t.Helper()
	u.register("orders-value", also(orderSchema(1), piiMetadata))
	u.register("orders-value", orderSchema(2))
	u.want("DELETE /subjects/orders-value/versions/1", "", "1")
	u.want("DELETE /subjects/orders-value/versions/1?permanent=true", "", "1")
}

func TestSchemas_InheritedMetadataSurvivesARestartAndARestore(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v, u := startSchemaArchive(t)
		u.registerHeir()
		v.point()
		w, there := v.anotherWithRegistry()
		w.call(restoreWish(archivecall.RestoreOptions{OnlySchemas: true}, ""))
		w.boxes[0].powerCut(1)
		w.startAll()
		there.want("GET /subjects/orders-value/versions/2", "", "~"+piiMetadata)
	})
}

func TestSchemas_InheritedMetadataFollowsALinkAndGoesBack(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSchemaSites(t, 1).start()
		s.theirs.registerHeir()
		s.mirror("orders")
		<-time.After(15 * time.Second)
		s.ours.want("GET /subjects/orders-value/versions/2", "", "~"+piiMetadata)
		s.promoteOnly("orders")
		s.ours.register("orders-value", orderSchema(3))
		s.wantFailback(s.failbackOf("orders"))
		s.theirs.want("GET /subjects/orders-value/versions/3", "", "~"+piiMetadata)
	})
}

func TestSchemas_TheSameRequestFollowsItsReferenceToANewVersion(t *testing.T) {
	withSchemas(t, 1, func(t *testing.T, f *flock) {
		u, order := f.boxes[0].registry(), referring(avroRecord("Order", "m:Money"), "Money", "money", -1)
		u.register("money", avroRecord("Money"))
		first := u.register("s", order)
		u.register("money", avroRecord("Money", "cents:long=0"))
		u.want("POST /subjects/s", order, "!40403")
		if u.register("s", order) == first {
			t.Errorf("the id %s stands for two schemas", first)
		}
	})
}

func TestSchemas_OnlyNewClientsGetTheGUID(t *testing.T) {
	withSchemas(t, 1, func(t *testing.T, f *flock) {
		u := f.boxes[0].registry()
		u.register("s", avroRecord("A"))
		u.with("Confluent-Client-Version", "python/2.16.2").want("GET /subjects/s/versions/latest", "", `~"guid"`)
		if _, got := u.ask("GET /subjects/s/versions/latest", ""); strings.Contains(got, "guid") {
			t.Errorf("an old client gets %s", got)
		}
	})
}

func TestSchemas_AnOlderVersionIsComparedWithTheLatest(t *testing.T) {
	withSchemas(t, 1, func(_ *testing.T, f *flock) {
		u, narrow, wide := f.boxes[0].registry(), avroRecord("A", "n:int"), avroRecord("A", "n:long")
		first, second := u.register("s", narrow), u.register("s", wide)
		u.want("POST /compatibility/subjects/s/versions?verbose=true", narrow, "~cannot read version 2")
		u.want("POST /compatibility/subjects/s/versions", wide, `{"is_compatible":true}`)
		u.want("POST /subjects/s/versions", narrow, `{"id":`+first+"}")

		u.want("POST /subjects/s/versions", also(wide, `"version":-1`), `{"id":`+second+"}")
		u.want("POST /subjects/s/versions", also(narrow, `"version":1`), `{"id":`+first+"}")
		u.want("POST /subjects/s/versions", also(narrow, `"version":7`), "!42201")
		u.want("POST /subjects/s/versions", also(narrow, `"version":-1`), "!409")
		u.want("PUT /config/s", `{"compatibility":"FORWARD"}`, "~FORWARD")
		for range 2 {
			u.want("POST /subjects/s/versions", also(narrow, `"version":-1`), `{"id":`+first+"}")
		}
		u.want("GET /subjects/s/versions/latest", "", `~"version":3,"id":`+first)
	})
}

func TestSchemas_ANewSchemaCannotReferToAPermanentlyDeletedVersion(t *testing.T) {
	withSchemas(t, 1, func(_ *testing.T, f *flock) {
		u := f.boxes[0].registry()
		user := func(name string) string { return referring(avroRecord(name, "m:Money"), "Money", "money", 1) }
		u.register("money", avroRecord("Money"))
		id := u.register("orders", user("Order"))
		for _, subject := range []string{"orders", "money"} {
			u.want("DELETE /subjects/"+subject, "", "[1]")
			u.want("DELETE /subjects/"+subject+"?permanent=true", "", "[1]")
		}
		for _, name := range []string{"Order", "Bill"} {
			u.want("POST /subjects/new/versions", user(name), "~deleted permanently")
			u.want("POST /compatibility/subjects/new/versions", user(name), "!42201")
		}
		u.want("GET /schemas/ids/"+id, "", `~"subject":"money","version":1`)
		u.want("GET /subjects/money/versions/1", "", "~Money")
	})
}

func TestSchemas_ALookupMayOmitOrAddTheVersionProperty(t *testing.T) {
	withSchemas(t, 1, func(_ *testing.T, f *flock) {
		u := f.boxes[0].registry()
		with := func(properties string) string {
			return also(avroRecord("A"), `"metadata":{"properties":{`+properties+`}}`)
		}
		id := u.register("plain", avroRecord("A"))
		u.want("POST /subjects/plain", with(`"confluent:version":"1"`), `~"id":`+id)
		u.want("POST /subjects/plain", with(`"confluent:version":"2"`), "!40403")
		u.want("POST /subjects/plain", with(`"confluent:version":"1","owner":"shop"`), "!40403")

		id = u.register("numbered", with(`"confluent:version":"7","owner":"shop"`))
		u.want("POST /subjects/numbered", with(`"owner":"shop"`), `~"id":`+id)
		u.want("POST /subjects/numbered/versions", with(`"owner":"shop"`), `{"id":`+id+"}")
		u.want("POST /subjects/numbered", with(`"owner":"bank"`), "!40403")
		u.want("POST /subjects/numbered", with(`"confluent:version":"1","owner":"shop"`), "!40403")
	})
}

func TestSchemas_QueryParametersTakeEffectOrAreRefused(t *testing.T) {
	withSchemas(t, 1, func(_ *testing.T, f *flock) {
		u, proto := f.boxes[0].registry(), proto2Message(messageA)
		u.want("POST /subjects/p/versions?format=ignore_extensions", proto, "!42205")
		u.want("GET /subjects", "", "[]")
		id := u.register("p", proto)
		u.want("GET /schemas/ids/"+id+"?format=ignore_extensions", "", "!42205")
		u.want("GET /schemas/ids/"+id+"?format=resolved", "", "~message A")
		u.want("GET /schemas?ruleType=ENCRYPT", "", "[]")

		u.register("s", avroRecord("A"))
		u.register("s", avroRecord("A", "n:int=0"))
		u.want("DELETE /subjects/s/versions/1", "", "1")
		u.want("GET /subjects/s/versions?deleted=true&deletedAsNegative=true", "", "[-1,2]")
	})
}
