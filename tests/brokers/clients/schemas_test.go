package clients_test

import (
	"fmt"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/ops"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/schemaformats"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func TestSchemas_EveryBrokerAnswers(t *testing.T) {
	withSchemas(t, 3, func(t *testing.T, f *brokertest.Cluster) {
		first, second := fixture.AvroRecord("Order", "id:int"), fixture.AvroRecord("Order", "id:long", "n:int=0")
		fixture.Registry(f.Brokers[0]).Want("GET /subjects", "", "[]")
		id := fixture.Registry(f.Brokers[0]).Register("orders-value", first)
		fixture.Registry(f.Brokers[1]).Register("orders-value", second)
		for _, b := range f.Brokers {
			u := fixture.Registry(b)
			u.Want("GET /schemas/ids/"+id+"?subject=&fetchMaxId=False", "", first)
			u.Want("POST /subjects/a%2Fb/versions?normalize=False", fixture.WithFields(first, `"metadata":null,"ruleSet":null,"id":-1`),
				`{"id":`+id+`}`)
			u.Want("POST /subjects/orders-value", first, `{"subject":"orders-value","version":1,"id":`+id+","+first[1:])
			u.Want("GET /subjects", "", `["a/b","orders-value"]`)
			u.Want("GET /subjects?offset=1", "", `["orders-value"]`)
			u.Want("GET /subjects/orders-value/versions/", "", "[1,2]")
			u.Want("GET /subjects/orders-value/versions/latest/schema", "", `~"default":0`)
			u.Want("GET /schemas/ids/"+id+"/versions", "", `[{"subject":"a/b","version":1},{"subject":"orders-value","version":1}]`)
			u.Want("POST /subjects/orders-value/versions", fixture.AvroRecord("Order", "id:string"), "!409")
			u.Want("POST /compatibility/subjects/orders-value/versions/1", fixture.AvroRecord("Order", "id:int", "x:int=1"),
				`{"is_compatible":true}`)
			u.Want("POST /compatibility/subjects/orders-value/versions?verbose=true", fixture.AvroRecord("Order", "x:int"),
				"~cannot read version 2")
			_, answer := u.With("Confluent-Accept-Unknown-Properties", "true").Ask("GET /schemas/ids/"+id, "")
			u.Want("GET /schemas/guids/"+strings.Split(answer, `"`)[3], "", answer)
		}
		c := f.Client()
		defer c.Close()
		f.AwaitISR(c, kafka.SchemasTopic, 0, 3)
		_, deleted := kadm.NewClient(c).DeleteTopic(t.Context(), kafka.SchemasTopic)
		if written := c.ProduceSync(t.Context(), &kgo.Record{Topic: kafka.SchemasTopic, Key: []byte("k")}).FirstErr(); deleted == nil ||
			written == nil {
			t.Errorf("a client deletes the topic: %v; writes to it: %v", deleted, written)
		}
	})
}

func TestSchemas_BadInput(t *testing.T) {
	withSchemas(t, 1, func(_ *testing.T, f *brokertest.Cluster) {
		u, good := fixture.Registry(f.Brokers[0]), fixture.AvroRecord("A")
		u.Register("a", strings.Replace(good, `":"`, `":"\ufeff`, 1))
		const post = "POST /subjects/b/versions"
		for _, x := range [][3]string{
			{post, "[", "!400"}, {post, "{}", "!42201"}, {post, `{"schema":"{"}`, "!42201"},
			{post, fixture.AvroRecord("A", `x:int="s"`), "!42201"},
			{post, fixture.WithFields(good, `"schemaType":"XML"`), "!42201"}, {post, fixture.WithReference(good, "B", "b", 1), "!42201"},
			{post, `{"schema":"` + strings.Repeat("[", 100_000) + `"}`, "!42201"},
			{post, fixture.AvroRecord(strings.Repeat("A", 1<<20)), "!42209"},
			{post, fixture.WithFields(good, `"ruleSet":{"domainRules":[{"type":"ENCRYPT"}]}`), "!42210"},
			{post, fixture.WithFields(good, `"id":7`), "!42205"},
			{post, fixture.WithReference(`{"schemaType":"JSON","schema":"{}"}`, "A", "a", 1), "!42201"},
			{"POST /subjects/:.other:b/versions", good, "!42208"}, {"POST /subjects/b%1B/versions", good, "!42208"},
			{"GET /associations/resources/x", "", "!404"}, {"PUT /subjects", "", "!405"}, {"GET /schemas/ids/1", "", "!40403"},
			{"GET /subjects/b/versions/1", "", "!40401"}, {"GET /subjects/a/versions/2", "", "!40402"},
			{"GET /subjects/a/versions/0", "", "!42202"}, {"POST /subjects/a", fixture.AvroRecord("B"), "!40403"},
			{"POST /compatibility/subjects/b/versions/1", good, "!40402"},
			{"GET /config/a", "", "!40408"}, {"GET /mode/a", "", "!40409"}, {"PUT /config", `{"compatibility":"SOME"}`, "!42203"},
			{"PUT /config/a", `{"alias":"b"}`, "!42205"}, {"PUT /mode", `{"mode":"SOME"}`, "!42204"},
			{"PUT /config/a", `{"validateNewSchemas":false}`, "!42205"}, {"PUT /config/a", `{"other":false}`, "!42205"},
			{"PUT /config/a", `{"validateNewSchemas":true,"validateFields":false,"validateRules":false}`, "{}"},
			{"PUT /mode", `{"mode":"READONLY","recursive":true}`, "!42205"}, {post, fixture.WithFields(good, `"version":-2`), "!42202"},
			{post, fixture.WithFields(good, `"schemaTagsToRemove":[{"tags":["PII"]}]`), "!42210"},
			{post, fixture.WithFields(good, `"propagateSchemaTags":true`), "!42210"},
			{post, fixture.WithFields(good, `"ruleSet":[`+strings.Repeat("[],", 100_000)+"[]]"), "!42209"},
		} {
			u.Want(x[0], x[1], x[2])
		}
		u.With("Origin", "https://example.com").Want(post, good, "!40301")
		u.Want("GET /subjects?deleted=true", "", `["a"]`)
	})
}

func TestSchemas_SevenLevels(t *testing.T) {
	withSchemas(t, 1, func(_ *testing.T, f *brokertest.Cluster) {
		u := fixture.Registry(f.Brokers[0])
		// Each candidate is incompatible in one way: backward or forward, with the latest version or only with the
		// first.
		candidates := [][]string{{"a:int=0", "c:int=0", "d:int"}, {"a:int=0", "b:int", "c:int=0"}, {"a:int=0"}, {"c:int=0"}}
		for level, want := range map[string]string{"NONE": "++++", "BACKWARD": "-+++", "BACKWARD_TRANSITIVE": "--++", "FORWARD": "++-+",
			"FORWARD_TRANSITIVE": "++--", "FULL": "-+-+", "FULL_TRANSITIVE": "----"} {
			for i, fields := range candidates {
				subject := fmt.Sprint(level, i)
				u.Register(subject, fixture.AvroRecord("R", "a:int", "c:int"))
				u.Register(subject, fixture.AvroRecord("R", "a:int=0", "b:int=0", "c:int"))
				u.Want("PUT /config/"+subject, `{"compatibility":"`+strings.ToLower(level)+`"}`, `{"compatibility":"`+level+`"}`)
				u.Want("POST /subjects/"+subject+"/versions", fixture.AvroRecord("R", fields...),
					map[byte]string{'+': `~{"id"`, '-': "!409"}[want[i]])
			}
		}
	})
}

// Three schemas are registered concurrently. Each is compatible with the latest version but not with the other two,
// so only one may be accepted.
func TestSchemas_VersionsThatFitTheLastButNotEachOther(t *testing.T) {
	withSchemas(t, 3, func(_ *testing.T, f *brokertest.Cluster) {
		fixture.Registry(f.Brokers[0]).Register("s", fixture.AvroRecord("R"))
		f.World.Network.SetUsualLink(vnet.Link{Latency: time.Millisecond})
		var all sync.WaitGroup
		for i, field := range []string{"x:int=0", `x:string=""`, "x:boolean=true"} {
			all.Go(func() {
				fixture.Registry(f.Brokers[i]).Ask("POST /subjects/s/versions", fixture.AvroRecord("R", field))
			})
		}
		all.Wait()
		fixture.Registry(f.Brokers[0]).Want("GET /subjects/s/versions", "", "[1,2]")
	})
}

func TestSchemas_DeletionKeepsWhatRecordsNeed(t *testing.T) {
	withSchemas(t, 1, func(t *testing.T, f *brokertest.Cluster) {
		u, order := fixture.Registry(f.Brokers[0]), fixture.WithReference(fixture.AvroRecord("Order", "m:Money"), "Money", "money", 1)
		money, id := u.Register("money", fixture.AvroRecord("Money", "cents:long")), u.Register("orders", order)
		for _, x := range [][2]string{
			{"GET /subjects/money/versions/1/referencedby", "[" + id + "]"}, {"DELETE /subjects/money", "!42206"},
			{"DELETE /subjects/orders?permanent=true", "!40405"}, {"DELETE /subjects/orders/versions/1?permanent=true", "!40407"},
			{"DELETE /subjects/orders/versions/latest", "1"}, {"DELETE /subjects/orders/versions/1", "!40406"},
			{"DELETE /subjects/orders", "!40404"}, {"GET /subjects/orders/versions/1?deleted=True", "~" + id},
			{"DELETE /holdfast/ids/" + id, "!42205"}, {"DELETE /subjects/orders?permanent=true", "[1]"},
			{"DELETE /subjects/money", "[1]"}, {"DELETE /subjects/money?permanent=true", "[1]"}, {"GET /subjects?deleted=true", "[]"},
			{"DELETE /holdfast/ids/" + money, "!42206"},
		} {
			u.Want(x[0], "", x[1])
		}
		f.Brokers[0].PowerCut(1)
		f.StartAll()
		u.Register("money", fixture.AvroRecord("Money", "euros:double"))
		u.Want("GET /schemas/ids/"+id, "", `~"subject":"money","version":1`)
		u.Want("GET /subjects/money/versions/1", "", "~cents")
		u.Want("GET /subjects/money/versions", "", "[2]")

		u.Want("DELETE /holdfast/ids/"+id+"?reason=a+secret", "", id)
		u.Want("GET /schemas/ids/"+id, "", "!40403")
		c := f.Client()
		defer c.Close()
		if ledger, err := brokertest.ReportOf(t, c, 1, "/v1/losses"); !strings.Contains(string(ledger),
			id+": erasure requested: a secret") {
			t.Errorf("the ledger has %s, %v", ledger, err)
		}
		u.Want("PUT /mode", `{"mode":"IMPORT"}`, "!42205")
		u.Want("PUT /mode?force=true", `{"mode":"IMPORT"}`, `{"mode":"IMPORT"}`)
		u.Want("POST /subjects/other/versions", fixture.WithFields(fixture.AvroRecord("Other"), `"id":`+id), "!42205")
		u.Want("POST /subjects/other/versions", fixture.WithFields(fixture.AvroRecord("Other"), `"id":41,"version":3`), `{"id":41}`)
		u.Want("PUT /mode", `{"mode":"READONLY"}`, "~READONLY")
		u.Want("POST /subjects/other/versions", fixture.AvroRecord("Other"), `{"id":41}`)
		u.Want("POST /subjects/new/versions", fixture.AvroRecord("Other"), "!42205")
		u.Want("DELETE /subjects/other", "", "!42205")
	})
}

// A large export is merged into a registry that already uses version 1 of the referenced subject for another
// schema.
func TestSchemas_ExportAndMergeInPieces(t *testing.T) {
	var all schema.Page
	through := func(t *testing.T, f *brokertest.Cluster) schemacopy.Registry {
		conn := &ops.Conn{Client: f.Client()}
		t.Cleanup(conn.Client.Close)
		return conn.CallSchemas
	}
	var ids []string
	withSchemas(t, 1, func(t *testing.T, f *brokertest.Cluster) {
		fixture.Registry(f.Brokers[0]).Register("money", fixture.AvroRecord("Money", "cents:long"))
		for i := range 12 {
			order := fixture.AvroRecord(fmt.Sprint("Order", i), "m:Money", `note:string="`+strings.Repeat("x", 200_000)+`"`)
			ids = append(ids, fixture.Registry(f.Brokers[0]).Register(fmt.Sprint("orders", i),
				fixture.WithReference(order, "Money", "money", 1)))
		}
		var err error
		if all, err = through(t, f).Export(t.Context(), ""); err != nil || len(all.Schemas) != 13 {
			t.Fatal(len(all.Schemas), err)
		}
		if again, err := through(t, f).Export(t.Context(), all.Revision); !again.IsUnchanged {
			t.Errorf("the revision has changed: %v", err)
		}
	})
	if sealed, obstacles := schemaformats.Seal(all.Bundle); len(obstacles) > 0 || !reflect.DeepEqual(sealed, all.Bundle) {
		t.Errorf("sealing changes an export: %v", obstacles)
	}
	withSchemas(t, 1, func(t *testing.T, f *brokertest.Cluster) {
		u := fixture.Registry(f.Brokers[0])
		u.Register("money", fixture.AvroRecord("Money", "euros:double"))
		for _, want := range []string{"{13 12 []}", "{0 0 []}"} {
			got, err := through(t, f).Merge(t.Context(), schema.Merge{Bundle: all.Bundle, Mode: schema.MergeRestore})
			if err != nil || fmt.Sprint(got) != want {
				t.Errorf("merged %v, %v", got, err)
			}
		}
		for _, id := range ids {
			u.Want("GET /schemas/ids/"+id, "", `~"subject":"money","version":1000000000}`)
		}
		u.Want("GET /subjects/money/versions/1000000000", "", "~cents")
		u.Want("GET /subjects/money/versions/latest", "", "~euros")
	})
}
