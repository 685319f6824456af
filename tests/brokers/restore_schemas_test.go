package brokers_test

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// startSchemaArchive starts one broker with an archive, a schema registry listener, and one record in "orders".
func startSchemaArchive(t *testing.T, settings ...string) (archiveRig, registryUser) {
	v := newArchiveRig(t, 1, settings...)
	v.withRegistry()
	v.begin()
	v.call(archivecall.Call{Kind: archivecall.Init})
	v.topic("orders", 1)
	v.produce(v.admin, "orders", 0, 0, 1)
	return v, v.boxes[0].registry()
}

func (v archiveRig) anotherWithRegistry() (archiveRig, registryUser) {
	w := v.another(1, "schema.registry.listen", "new1:8081")
	return w, w.boxes[0].registry()
}

// dirOf returns the store directory with the objects of a topic's first partition.
func (v archiveRig) dirOf(topic string) string {
	shown := v.call(archivecall.Call{Kind: archivecall.Show, Topics: []string{topic}})
	return path.Join(storeDir, shown.Archive, shown.Topics[0].ID.String(), "0")
}

func (v archiveRig) schemaChunks() []string {
	dir := v.dirOf(kafka.SchemasTopic)
	return slices.DeleteFunc(v.stored(".chunk"), func(name string) bool { return path.Dir(name) != dir })
}

func restoreWish(wish archivecall.RestoreOptions, point string) archivecall.Call {
	return archivecall.Call{Kind: archivecall.Restore, Restore: wish, Choice: archivecall.Choice{Point: point}}
}

// wantNotBegun checks that the restore's plan has an obstacle containing `text`, and that no restore has started.
func (v archiveRig) wantNotBegun(call archivecall.Call, text string) {
	v.t.Helper()
	if plan := v.call(call).Plan; !strings.Contains(fmt.Sprint(plan.Obstacles), text) || len(v.state().Restores) > 0 {
		v.t.Fatalf("the plan should have the obstacle %q: %+v", text, plan)
	}
}

func TestRestoreSchemas_ComeBeforeTheRecordsOfARenamedTopic(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v, u := startSchemaArchive(t)
		before := v.point()
		u.register("money", avroRecord("Money", "cents:long"))
		order := u.register("orders-value", referring(avroRecord("Order", "price:Money"), "Money", "money", 1))
		u.want("PUT /config/orders-value", `{"compatibility":"FULL"}`, "~FULL")
		gone := u.register("gone", avroRecord("Gone"))
		u.want("DELETE /subjects/gone", "", "[1]")
		u.want("DELETE /subjects/gone?permanent=true", "", "[1]")
		v.point()
		chunks := v.schemaChunks()
		if v.point(); len(chunks) == 0 || !slices.Equal(chunks, v.schemaChunks()) {
			t.Errorf("without a change, the chunks %v have become %v", chunks, v.schemaChunks())
		}

		w, there := v.anotherWithRegistry()
		own := there.register("money", avroRecord("Money", "euros:int"))
		w.awaitRestore(w.beginRestore(restoreAs("orders", "early", before.Point)))
		call := restoreAs("orders", "copy", "")
		call.DryRun = true
		if got := *w.call(call).Plan.Schemas; got != (archivecall.PlannedSchemas{InPoint: 3, Added: 3, Subjects: 1}) {
			t.Errorf("the plan has %+v", got)
		}
		there.want("GET /schemas/ids/"+order, "", "!40403")
		heal := v.store.Inject(vfs.Fault{Op: vfs.OpOpen, Path: v.dirOf("orders") + "/*"})
		call.DryRun = false
		number := w.beginRestore(call)
		there.want("GET /schemas/ids/"+order, "", `~"version":1000000000`)
		there.want("GET /subjects/money/versions/1000000000?deleted=true", "", "~cents")
		there.want("GET /subjects/money/versions/latest", "", `~"id":`+own)
		there.want("GET /schemas/ids/"+gone, "", "~Gone")
		there.want("GET /subjects", "", `["money","orders-value"]`)
		there.want("GET /config/orders-value", "", "~FULL")
		if again := w.call(call).Plan; !again.Resumed || again.Schemas.AddsAny() || len(again.Obstacles) > 0 {
			t.Errorf("the same call has the plan %+v", again)
		}
		heal()
		w.awaitRestore(number)
	})
}

func TestRestoreSchemas_OneThatIsRegisteredWhileThePointIsMade(t *testing.T) {
	for _, isFirst := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			v, u := startSchemaArchive(t)
			if !isFirst {
				u.register("early", avroRecord("Early"))
			}
			v.point()
			v.produce(v.admin, "orders", 0, 1, 2)
			heal := v.store.Inject(vfs.Fault{Op: vfs.OpRename, Path: v.dirOf("orders") + "/*"})
			call := archivecall.Call{Kind: archivecall.Point}
			call.After = v.call(call).After
			<-time.After(10 * time.Second)
			id := u.register("orders-value", avroRecord("Late"))
			v.produce(v.admin, "orders", 0, 2, 3)
			heal()
			v.eventually("the point is made", func() bool { return v.call(call).Point != nil })
			w, there := v.anotherWithRegistry()
			w.wantRestored("orders", v.call(call).Point.Point, v.records("orders"))
			there.want("GET /schemas/ids/"+id, "", "~Late")
		})
	}
}

func TestRestoreSchemas_APointThatLacksSomeIsIncomplete(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v, u := startSchemaArchive(t, "archive.interval.ms", "30000")
		early := u.register("early", avroRecord("Early"))
		v.point()
		v.store.Inject(vfs.Fault{Op: vfs.OpRename, Path: v.dirOf(kafka.SchemasTopic) + "/*"})
		u.register("late", avroRecord("Late"))
		point := v.anyPoint()
		if point.IsComplete() {
			t.Fatal("the point is called complete")
		}
		w, there := v.anotherWithRegistry()
		call := restoreAs("orders", "orders", point.Point)
		w.wantNotBegun(call, "may lack schemas")
		call.Restore.AllowIncomplete = true
		w.awaitRestore(w.beginRestore(call))
		there.want("GET /schemas/ids/"+early, "", "~Early")
	})
}

func TestRestoreSchemas_APointIsIncompleteWhileOnlyTheyHaveNoLeader(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := newArchiveRig(t, 6, "archive.interval.ms", "30000")
		v.withRegistry()
		v.begin()
		v.call(archivecall.Call{Kind: archivecall.Init})
		v.topic("orders", 1)
		u, adm := v.boxes[0].registry(), kadm.NewClient(v.admin)
		u.register("early", avroRecord("Early"))
		v.move(adm, "orders", 1, 2, 3)
		v.move(adm, kafka.SchemasTopic, 4, 5, 6)
		<-time.After(time.Minute)
		v.point()
		late := u.register("orders-value", avroRecord("Late"))
		for _, b := range v.boxes[3:] {
			b.kill(1)
		}
		<-time.After(20 * time.Second)
		v.produce(v.admin, "orders", 0, 0, 1)
		u.want("GET /subjects", "", "~has no leader")
		point := v.anyPoint()
		if point.IsComplete() || point.Incomplete != 1 || point.Silent != 0 {
			t.Fatalf("only the schemas should be incomplete: %+v", point)
		}
		w, there := v.anotherWithRegistry()
		call := restoreAs("orders", "orders", point.Point)
		call.Restore.Replicas = 1
		w.wantNotBegun(call, "may lack schemas")
		v.startAll()
		call.Choice.Point = v.point().Point
		w.awaitRestore(w.beginRestore(call))
		there.want("GET /schemas/ids/"+late, "", "~Late")
	})
}

func TestRestoreSchemas_AnIDWithAnotherMeaningIsAnObstacle(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v, u := startSchemaArchive(t)
		id, other := u.register("orders-value", avroRecord("Order")), u.register("other", avroRecord("Other"))
		v.point()
		w, there := v.anotherWithRegistry()
		there.want("PUT /mode", `{"mode":"IMPORT"}`, "~IMPORT")
		there.register("mine", also(avroRecord("Mine"), `"version":1,"id":`+id))
		w.wantNotBegun(restoreWish(archivecall.RestoreOptions{All: true}, ""), "id "+id+" stands for another schema")
		w.awaitRestore(w.beginRestore(restoreWish(archivecall.RestoreOptions{All: true, SkipSchemas: true}, "")))
		there.want("GET /schemas/ids/"+id, "", "~Mine")
		there.with("Confluent-Accept-Unknown-Properties", "true").want("GET /schemas/ids/"+id, "", `~"disputed":true`)
		there.want("GET /schemas/ids/"+other, "", "!40403")
		w.wantFailure(archivecall.Call{Kind: archivecall.Claim}, archivecall.Refused, "lacks 2 of the schemas")
	})
}

func TestRestoreSchemas_AloneAndBeforeAClaim(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v, u := startSchemaArchive(t)
		v.point()
		only := restoreWish(archivecall.RestoreOptions{OnlySchemas: true}, "")
		v.wantFailure(only, archivecall.Refused, "none was registered")
		id := u.register("orders-value", avroRecord("Order"))
		v.point()
		w, there := v.anotherWithRegistry()
		w.wantNotBegun(restoreAs(kafka.SchemasTopic, "copy", ""), "is not restored as a topic")
		w.awaitRestore(w.beginRestore(restoreWish(archivecall.RestoreOptions{All: true, SkipSchemas: true}, "")))
		w.wantFailure(archivecall.Call{Kind: archivecall.Claim}, archivecall.Refused, "archive restore --schemas")
		w.beginRestore(only)
		w.beginRestore(only) // repeated, as after a lost reply
		there.want("GET /schemas/ids/"+id, "", "~Order")
		w.call(archivecall.Call{Kind: archivecall.Claim})
	})
}

func TestRestoreSchemas_DamageIsFoundAndMended(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v, u := startSchemaArchive(t)
		id := u.register("orders-value", avroRecord("Order"))
		point := v.point()
		v.must(v.store.Remove(v.schemaChunks()[0]))
		verify := archivecall.Call{Kind: archivecall.Verify, Topics: []string{"orders"}, Choice: archivecall.Choice{Point: point.Point}}
		if found := v.call(verify).Verified.Damaged; len(found) != 1 || found[0].Topic != kafka.SchemasTopic {
			t.Errorf("a verification of orders finds %v", found)
		}
		w, there := v.anotherWithRegistry()
		w.wantNotBegun(restoreAs("orders", "orders", point.Point), "is missing")
		w.wantRestored("orders", v.point().Point, v.records("orders"))
		there.want("GET /schemas/ids/"+id, "", "~Order")
	})
}

func TestRestoreSchemas_CannotBeExcludedAndNeedTheirLevel(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v, u := startSchemaArchive(t)
		u.register("orders-value", avroRecord("Order"))
		off := []kadm.AlterConfig{{Name: "archive.enable", Value: new("false")}}
		got, err := kadm.NewClient(v.admin).AlterTopicConfigs(t.Context(), off, kafka.SchemasTopic)
		if err != nil || !errors.Is(got[0].Err, kerr.PolicyViolation) {
			t.Errorf("archive.enable=false: %v, %v", got, err)
		}
		v.point()
		old := newRigOnStore(t, v.store, 1)
		old.boxes[0].level = meta.LevelSchemas - 1
		old.begin()
		old.wantNotBegun(restoreAs("orders", "orders", ""), "holdfast cluster upgrade")
	})
}

func TestRestoreSchemas_AClientsTopicOfThatNameStaysATopic(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v, _ := startSchemaArchive(t)
		v.topic("other", 1)
		name := v.stored(v.point().Point + ".point")[0]
		content, err := vfs.ReadFile(v.store, name, archive.BodyBytesMax)
		v.must(err)
		head, at, err := archive.ParseHead(content)
		v.must(err)
		point, err := archive.ParseBody(head, content[at:])
		v.must(err)
		i := slices.IndexFunc(point.Body.Topics, func(t archive.Topic) bool { return t.Name == "orders" })
		point.Body.Topics[i].Name = kafka.SchemasTopic // only earlier versions let a client create a topic with this name
		content, err = point.Encode()
		v.must(err)
		v.must(vfs.WriteFile(v.store, name, content))
		w := v.another(1)
		w.wantNotBegun(restoreWish(archivecall.RestoreOptions{OnlySchemas: true}, ""), "is a client's")
		w.awaitRestore(w.beginRestore(restoreWish(archivecall.RestoreOptions{All: true}, "")))
		w.wantRestored(kafka.SchemasTopic, "", v.records("orders"))
	})
}
