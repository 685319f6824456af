package brokers_test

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
)

func TestSchemas_EveryBrokerAnswers(t *testing.T) {
	withSchemas(t, 3, func(t *testing.T, f *flock) {
		first, second := avroRecord("Order", "id:int"), avroRecord("Order", "id:long", "n:int=0")
		f.boxes[0].registry().want("GET /subjects", "", "[]")
		id := f.boxes[0].registry().register("orders-value", first)
		f.boxes[1].registry().register("orders-value", second)
		for _, b := range f.boxes {
			u := b.registry()
			u.want("GET /schemas/ids/"+id+"?subject=&fetchMaxId=False", "", first)
			u.want("POST /subjects/a%2Fb/versions?normalize=False", also(first, `"metadata":null,"ruleSet":null,"id":-1`), `{"id":`+id+`}`)
			u.want("POST /subjects/orders-value", first, `{"subject":"orders-value","version":1,"id":`+id+","+first[1:])
			u.want("GET /subjects", "", `["a/b","orders-value"]`)
			u.want("GET /subjects?offset=1", "", `["orders-value"]`)
			u.want("GET /subjects/orders-value/versions/", "", "[1,2]")
			u.want("GET /subjects/orders-value/versions/latest/schema", "", `~"default":0`)
			u.want("GET /schemas/ids/"+id+"/versions", "", `[{"subject":"a/b","version":1},{"subject":"orders-value","version":1}]`)
			u.want("POST /subjects/orders-value/versions", avroRecord("Order", "id:string"), "!409")
			u.want("POST /compatibility/subjects/orders-value/versions/1", avroRecord("Order", "id:int", "x:int=1"),
				`{"is_compatible":true}`)
			u.want("POST /compatibility/subjects/orders-value/versions?verbose=true", avroRecord("Order", "x:int"),
				"~cannot read version 2")
			_, answer := u.with("Confluent-Accept-Unknown-Properties", "true").ask("GET /schemas/ids/"+id, "")
			u.want("GET /schemas/guids/"+strings.Split(answer, `"`)[3], "", answer)
		}
		c := f.client()
		defer c.Close()
		f.awaitISR(c, kafka.SchemasTopic, 0, 3)
		_, deleted := kadm.NewClient(c).DeleteTopic(t.Context(), kafka.SchemasTopic)
		if written := c.ProduceSync(t.Context(), &kgo.Record{Topic: kafka.SchemasTopic, Key: []byte("k")}).FirstErr(); deleted == nil ||
			written == nil {
			t.Errorf("a client deletes the topic: %v; writes to it: %v", deleted, written)
		}
	})
}

func TestSchemas_BadInput(t *testing.T) {
	withSchemas(t, 1, func(_ *testing.T, f *flock) {
		u, good := f.boxes[0].registry(), avroRecord("A")
		u.register("a", strings.Replace(good, `":"`, `":"\ufeff`, 1))
		const post = "POST /subjects/b/versions"
		for _, x := range [][3]string{
			{post, "[", "!400"}, {post, "{}", "!42201"}, {post, `{"schema":"{"}`, "!42201"}, {post, avroRecord("A", `x:int="s"`), "!42201"},
			{post, also(good, `"schemaType":"XML"`), "!42201"}, {post, referring(good, "B", "b", 1), "!42201"},
			{post, `{"schema":"` + strings.Repeat("[", 100_000) + `"}`, "!42201"},
			{post, avroRecord(strings.Repeat("A", 1<<20)), "!42209"},
			{post, also(good, `"ruleSet":{"domainRules":[{"type":"ENCRYPT"}]}`), "!42210"}, {post, also(good, `"id":7`), "!42205"},
			{post, referring(`{"schemaType":"JSON","schema":"{}"}`, "A", "a", 1), "!42201"},
			{"POST /subjects/:.other:b/versions", good, "!42208"}, {"POST /subjects/b%1B/versions", good, "!42208"},
			{"GET /associations/resources/x", "", "!404"}, {"PUT /subjects", "", "!405"}, {"GET /schemas/ids/1", "", "!40403"},
			{"GET /subjects/b/versions/1", "", "!40401"}, {"GET /subjects/a/versions/2", "", "!40402"},
			{"GET /subjects/a/versions/0", "", "!42202"}, {"POST /subjects/a", avroRecord("B"), "!40403"},
			{"POST /compatibility/subjects/b/versions/1", good, "!40402"},
			{"GET /config/a", "", "!40408"}, {"GET /mode/a", "", "!40409"}, {"PUT /config", `{"compatibility":"SOME"}`, "!42203"},
			{"PUT /config/a", `{"alias":"b"}`, "!42205"}, {"PUT /mode", `{"mode":"SOME"}`, "!42204"},
			{"PUT /config/a", `{"validateNewSchemas":false}`, "!42205"}, {"PUT /config/a", `{"other":false}`, "!42205"},
			{"PUT /config/a", `{"validateNewSchemas":true,"validateFields":false,"validateRules":false}`, "{}"},
			{"PUT /mode", `{"mode":"READONLY","recursive":true}`, "!42205"}, {post, also(good, `"version":-2`), "!42202"},
			{post, also(good, `"schemaTagsToRemove":[{"tags":["PII"]}]`), "!42210"},
			{post, also(good, `"propagateSchemaTags":true`), "!42210"},
			{post, also(good, `"ruleSet":[`+strings.Repeat("[],", 100_000)+"[]]"), "!42209"},
		} {
			u.want(x[0], x[1], x[2])
		}
		u.with("Origin", "https://example.com").want(post, good, "!40301")
		u.want("GET /subjects?deleted=true", "", `["a"]`)
	})
}

func TestSchemas_SevenLevels(t *testing.T) {
	withSchemas(t, 1, func(_ *testing.T, f *flock) {
		u := f.boxes[0].registry()
		// Each candidate is incompatible in one way: backward or forward, with the latest version or only with the
		// first.
		candidates := [][]string{{"a:int=0", "c:int=0", "d:int"}, {"a:int=0", "b:int", "c:int=0"}, {"a:int=0"}, {"c:int=0"}}
		for level, want := range map[string]string{"NONE": "++++", "BACKWARD": "-+++", "BACKWARD_TRANSITIVE": "--++", "FORWARD": "++-+",
			"FORWARD_TRANSITIVE": "++--", "FULL": "-+-+", "FULL_TRANSITIVE": "----"} {
			for i, fields := range candidates {
				subject := fmt.Sprint(level, i)
				u.register(subject, avroRecord("R", "a:int", "c:int"))
				u.register(subject, avroRecord("R", "a:int=0", "b:int=0", "c:int"))
				u.want("PUT /config/"+subject, `{"compatibility":"`+strings.ToLower(level)+`"}`, `{"compatibility":"`+level+`"}`)
				u.want("POST /subjects/"+subject+"/versions", avroRecord("R", fields...),
					map[byte]string{'+': `~{"id"`, '-': "!409"}[want[i]])
			}
		}
	})
}

// Three schemas are registered concurrently. Each is compatible with the latest version but not with the other two,
// so only one may be accepted.
func TestSchemas_VersionsThatFitTheLastButNotEachOther(t *testing.T) {
	withSchemas(t, 3, func(_ *testing.T, f *flock) {
		f.boxes[0].registry().register("s", avroRecord("R"))
		f.world.Network.SetUsualLink(vnet.Link{Latency: time.Millisecond})
		var all sync.WaitGroup
		for i, field := range []string{"x:int=0", `x:string=""`, "x:boolean=true"} {
			all.Go(func() { f.boxes[i].registry().ask("POST /subjects/s/versions", avroRecord("R", field)) })
		}
		all.Wait()
		f.boxes[0].registry().want("GET /subjects/s/versions", "", "[1,2]")
	})
}

func TestSchemas_DeletionKeepsWhatRecordsNeed(t *testing.T) {
	withSchemas(t, 1, func(t *testing.T, f *flock) {
		u, order := f.boxes[0].registry(), referring(avroRecord("Order", "m:Money"), "Money", "money", 1)
		money, id := u.register("money", avroRecord("Money", "cents:long")), u.register("orders", order)
		for _, x := range [][2]string{
			{"GET /subjects/money/versions/1/referencedby", "[" + id + "]"}, {"DELETE /subjects/money", "!42206"},
			{"DELETE /subjects/orders?permanent=true", "!40405"}, {"DELETE /subjects/orders/versions/1?permanent=true", "!40407"},
			{"DELETE /subjects/orders/versions/latest", "1"}, {"DELETE /subjects/orders/versions/1", "!40406"},
			{"DELETE /subjects/orders", "!40404"}, {"GET /subjects/orders/versions/1?deleted=True", "~" + id},
			{"DELETE /holdfast/ids/" + id, "!42205"}, {"DELETE /subjects/orders?permanent=true", "[1]"},
			{"DELETE /subjects/money", "[1]"}, {"DELETE /subjects/money?permanent=true", "[1]"}, {"GET /subjects?deleted=true", "[]"},
			{"DELETE /holdfast/ids/" + money, "!42206"},
		} {
			u.want(x[0], "", x[1])
		}
		f.boxes[0].powerCut(1)
		f.startAll()
		u.register("money", avroRecord("Money", "euros:double"))
		u.want("GET /schemas/ids/"+id, "", `~"subject":"money","version":1`)
		u.want("GET /subjects/money/versions/1", "", "~cents")
		u.want("GET /subjects/money/versions", "", "[2]")

		u.want("DELETE /holdfast/ids/"+id+"?reason=a+secret", "", id)
		u.want("GET /schemas/ids/"+id, "", "!40403")
		c := f.client()
		defer c.Close()
		if ledger, err := reportOf(t, c, 1, "/v1/losses"); !strings.Contains(string(ledger), id+": erasure requested: a secret") {
			t.Errorf("the ledger has %s, %v", ledger, err)
		}
		u.want("PUT /mode", `{"mode":"IMPORT"}`, "!42205")
		u.want("PUT /mode?force=true", `{"mode":"IMPORT"}`, `{"mode":"IMPORT"}`)
		u.want("POST /subjects/other/versions", also(avroRecord("Other"), `"id":`+id), "!42205")
		u.want("POST /subjects/other/versions", also(avroRecord("Other"), `"id":41,"version":3`), `{"id":41}`)
		u.want("PUT /mode", `{"mode":"READONLY"}`, "~READONLY")
		u.want("POST /subjects/other/versions", avroRecord("Other"), `{"id":41}`)
		u.want("POST /subjects/new/versions", avroRecord("Other"), "!42205")
		u.want("DELETE /subjects/other", "", "!42205")
	})
}

// A large export is merged into a registry that already uses version 1 of the referenced subject for another
// schema.
func TestSchemas_ExportAndMergeInPieces(t *testing.T) {
	var all schema.Page
	through := func(t *testing.T, f *flock) schemacopy.Registry {
		conn := &ops.Conn{Client: f.client()}
		t.Cleanup(conn.Client.Close)
		return conn.CallSchemas
	}
	var ids []string
	withSchemas(t, 1, func(t *testing.T, f *flock) {
		f.boxes[0].registry().register("money", avroRecord("Money", "cents:long"))
		for i := range 12 {
			order := avroRecord(fmt.Sprint("Order", i), "m:Money", `note:string="`+strings.Repeat("x", 200_000)+`"`)
			ids = append(ids, f.boxes[0].registry().register(fmt.Sprint("orders", i), referring(order, "Money", "money", 1)))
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
	withSchemas(t, 1, func(t *testing.T, f *flock) {
		u := f.boxes[0].registry()
		u.register("money", avroRecord("Money", "euros:double"))
		for _, want := range []string{"{13 12 []}", "{0 0 []}"} {
			got, err := through(t, f).Merge(t.Context(), schema.Merge{Bundle: all.Bundle, Mode: schema.MergeRestore})
			if err != nil || fmt.Sprint(got) != want {
				t.Errorf("merged %v, %v", got, err)
			}
		}
		for _, id := range ids {
			u.want("GET /schemas/ids/"+id, "", `~"subject":"money","version":1000000000}`)
		}
		u.want("GET /subjects/money/versions/1000000000", "", "~cents")
		u.want("GET /subjects/money/versions/latest", "", "~euros")
	})
}
