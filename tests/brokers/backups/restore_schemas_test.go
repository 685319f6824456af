package backups_test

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

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// dirOf returns the store directory with the objects of a topic's first partition.
func dirOf(v fixture.ArchiveCluster, topic string) string {
	shown := v.Call(archivecall.Call{Kind: archivecall.Show, Topics: []string{topic}})
	return path.Join(fixture.StoreDir, shown.Archive, shown.Topics[0].ID.String(), "0")
}

func schemaChunks(v fixture.ArchiveCluster) []string {
	dir := dirOf(v, kafka.SchemasTopic)
	return slices.DeleteFunc(v.Stored(".chunk"), func(name string) bool { return path.Dir(name) != dir })
}

// wantNotBegun checks that the restore's plan has an obstacle containing `text`, and that no restore has started.
func wantNotBegun(v fixture.ArchiveCluster, call archivecall.Call, text string) {
	v.T.Helper()
	if plan := v.Call(call).Plan; !strings.Contains(fmt.Sprint(plan.Obstacles), text) || len(v.State().Restores) > 0 {
		v.T.Fatalf("the plan should have the obstacle %q: %+v", text, plan)
	}
}

func TestRestoreSchemas_ComeBeforeTheRecordsOfARenamedTopic(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, u := fixture.StartSchemaArchive(t)
		before := v.Point()
		u.Register("money", fixture.AvroRecord("Money", "cents:long"))
		order := u.Register("orders-value", fixture.WithReference(fixture.AvroRecord("Order", "price:Money"), "Money", "money", 1))
		u.Want("PUT /config/orders-value", `{"compatibility":"FULL"}`, "~FULL")
		gone := u.Register("gone", fixture.AvroRecord("Gone"))
		u.Want("DELETE /subjects/gone", "", "[1]")
		u.Want("DELETE /subjects/gone?permanent=true", "", "[1]")
		v.Point()
		chunks := schemaChunks(v)
		if v.Point(); len(chunks) == 0 || !slices.Equal(chunks, schemaChunks(v)) {
			t.Errorf("without a change, the chunks %v have become %v", chunks, schemaChunks(v))
		}

		w, there := v.AnotherWithRegistry()
		own := there.Register("money", fixture.AvroRecord("Money", "euros:int"))
		w.AwaitRestore(w.BeginRestore(fixture.RestoreAs("orders", "early", before.Point)))
		call := fixture.RestoreAs("orders", "copy", "")
		call.DryRun = true
		if got := *w.Call(call).Plan.Schemas; got != (archivecall.PlannedSchemas{InPoint: 3, Added: 3, Subjects: 1}) {
			t.Errorf("the plan has %+v", got)
		}
		there.Want("GET /schemas/ids/"+order, "", "!40403")
		heal := v.Store.Inject(vfs.Fault{Op: vfs.OpOpen, Path: dirOf(v, "orders") + "/*"})
		call.DryRun = false
		number := w.BeginRestore(call)
		there.Want("GET /schemas/ids/"+order, "", `~"version":1000000000`)
		there.Want("GET /subjects/money/versions/1000000000?deleted=true", "", "~cents")
		there.Want("GET /subjects/money/versions/latest", "", `~"id":`+own)
		there.Want("GET /schemas/ids/"+gone, "", "~Gone")
		there.Want("GET /subjects", "", `["money","orders-value"]`)
		there.Want("GET /config/orders-value", "", "~FULL")
		if again := w.Call(call).Plan; !again.Resumed || again.Schemas.AddsAny() || len(again.Obstacles) > 0 {
			t.Errorf("the same call has the plan %+v", again)
		}
		heal()
		w.AwaitRestore(number)
	})
}

func TestRestoreSchemas_OneThatIsRegisteredWhileThePointIsMade(t *testing.T) {
	for _, isFirst := range []bool{false, true} {
		brokertest.Bubble(t, func(t *testing.T) {
			v, u := fixture.StartSchemaArchive(t)
			if !isFirst {
				u.Register("early", fixture.AvroRecord("Early"))
			}
			v.Point()
			v.Produce(v.Admin, "orders", 0, 1, 2)
			heal := v.Store.Inject(vfs.Fault{Op: vfs.OpRename, Path: dirOf(v, "orders") + "/*"})
			call := archivecall.Call{Kind: archivecall.Point}
			call.After = v.Call(call).After
			<-time.After(10 * time.Second)
			id := u.Register("orders-value", fixture.AvroRecord("Late"))
			v.Produce(v.Admin, "orders", 0, 2, 3)
			heal()
			v.Await("the point is made", func() bool { return v.Call(call).Point != nil })
			w, there := v.AnotherWithRegistry()
			w.WantRestored("orders", v.Call(call).Point.Point, v.Records("orders"))
			there.Want("GET /schemas/ids/"+id, "", "~Late")
		})
	}
}

func TestRestoreSchemas_APointThatLacksSomeIsIncomplete(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, u := fixture.StartSchemaArchive(t, "archive.interval.ms", "30000")
		early := u.Register("early", fixture.AvroRecord("Early"))
		v.Point()
		v.Store.Inject(vfs.Fault{Op: vfs.OpRename, Path: dirOf(v, kafka.SchemasTopic) + "/*"})
		u.Register("late", fixture.AvroRecord("Late"))
		point := v.AnyPoint()
		if point.IsComplete() {
			t.Fatal("the point is called complete")
		}
		w, there := v.AnotherWithRegistry()
		call := fixture.RestoreAs("orders", "orders", point.Point)
		wantNotBegun(w, call, "may lack schemas")
		call.Restore.AllowIncomplete = true
		w.AwaitRestore(w.BeginRestore(call))
		there.Want("GET /schemas/ids/"+early, "", "~Early")
	})
}

func TestRestoreSchemas_APointIsIncompleteWhileOnlyTheyHaveNoLeader(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.NewArchiveCluster(t, 6, "archive.interval.ms", "30000")
		fixture.WithRegistry(v.TxnCluster.Cluster)
		v.Start()
		v.Call(archivecall.Call{Kind: archivecall.Init})
		v.Topic("orders", 1)
		u, adm := fixture.Registry(v.Brokers[0]), kadm.NewClient(v.Admin)
		u.Register("early", fixture.AvroRecord("Early"))
		v.Reassign(adm, "orders", 1, 2, 3)
		v.Reassign(adm, kafka.SchemasTopic, 4, 5, 6)
		<-time.After(time.Minute)
		v.Point()
		late := u.Register("orders-value", fixture.AvroRecord("Late"))
		for _, b := range v.Brokers[3:] {
			b.Kill(1)
		}
		<-time.After(20 * time.Second)
		v.Produce(v.Admin, "orders", 0, 0, 1)
		u.Want("GET /subjects", "", "~has no leader")
		point := v.AnyPoint()
		if point.IsComplete() || point.Incomplete != 1 || point.Silent != 0 {
			t.Fatalf("only the schemas should be incomplete: %+v", point)
		}
		w, there := v.AnotherWithRegistry()
		call := fixture.RestoreAs("orders", "orders", point.Point)
		call.Restore.Replicas = 1
		wantNotBegun(w, call, "may lack schemas")
		v.StartAll()
		call.Choice.Point = v.Point().Point
		w.AwaitRestore(w.BeginRestore(call))
		there.Want("GET /schemas/ids/"+late, "", "~Late")
	})
}

func TestRestoreSchemas_AnIDWithAnotherMeaningIsAnObstacle(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, u := fixture.StartSchemaArchive(t)
		id, other := u.Register("orders-value", fixture.AvroRecord("Order")), u.Register("other", fixture.AvroRecord("Other"))
		v.Point()
		w, there := v.AnotherWithRegistry()
		there.Want("PUT /mode", `{"mode":"IMPORT"}`, "~IMPORT")
		there.Register("mine", fixture.WithFields(fixture.AvroRecord("Mine"), `"version":1,"id":`+id))
		wantNotBegun(w, fixture.RestoreWith(archivecall.RestoreOptions{All: true}, ""), "id "+id+" stands for another schema")
		w.AwaitRestore(w.BeginRestore(fixture.RestoreWith(archivecall.RestoreOptions{All: true, SkipSchemas: true}, "")))
		there.Want("GET /schemas/ids/"+id, "", "~Mine")
		there.With("Confluent-Accept-Unknown-Properties", "true").Want("GET /schemas/ids/"+id, "", `~"disputed":true`)
		there.Want("GET /schemas/ids/"+other, "", "!40403")
		wantFailure(w, archivecall.Call{Kind: archivecall.Claim}, archivecall.Refused, "lacks 2 of the schemas")
	})
}

func TestRestoreSchemas_AloneAndBeforeAClaim(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, u := fixture.StartSchemaArchive(t)
		v.Point()
		only := fixture.RestoreWith(archivecall.RestoreOptions{OnlySchemas: true}, "")
		wantFailure(v, only, archivecall.Refused, "none was registered")
		id := u.Register("orders-value", fixture.AvroRecord("Order"))
		v.Point()
		w, there := v.AnotherWithRegistry()
		wantNotBegun(w, fixture.RestoreAs(kafka.SchemasTopic, "copy", ""), "is not restored as a topic")
		w.AwaitRestore(w.BeginRestore(fixture.RestoreWith(archivecall.RestoreOptions{All: true, SkipSchemas: true}, "")))
		wantFailure(w, archivecall.Call{Kind: archivecall.Claim}, archivecall.Refused, "archive restore --schemas")
		w.BeginRestore(only)
		w.BeginRestore(only) // repeated, as after a lost reply
		there.Want("GET /schemas/ids/"+id, "", "~Order")
		w.Call(archivecall.Call{Kind: archivecall.Claim})
	})
}

func TestRestoreSchemas_DamageIsFoundAndMended(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, u := fixture.StartSchemaArchive(t)
		id := u.Register("orders-value", fixture.AvroRecord("Order"))
		point := v.Point()
		v.Must(v.Store.Remove(schemaChunks(v)[0]))
		verify := archivecall.Call{Kind: archivecall.Verify, Topics: []string{"orders"}, Choice: archivecall.Choice{Point: point.Point}}
		if found := v.Call(verify).Verified.Damaged; len(found) != 1 || found[0].Topic != kafka.SchemasTopic {
			t.Errorf("a verification of orders finds %v", found)
		}
		w, there := v.AnotherWithRegistry()
		wantNotBegun(w, fixture.RestoreAs("orders", "orders", point.Point), "is missing")
		w.WantRestored("orders", v.Point().Point, v.Records("orders"))
		there.Want("GET /schemas/ids/"+id, "", "~Order")
	})
}

func TestRestoreSchemas_CannotBeExcluded(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, u := fixture.StartSchemaArchive(t)
		u.Register("orders-value", fixture.AvroRecord("Order"))
		off := []kadm.AlterConfig{{Name: "archive.enable", Value: new("false")}}
		got, err := kadm.NewClient(v.Admin).AlterTopicConfigs(t.Context(), off, kafka.SchemasTopic)
		if err != nil || !errors.Is(got[0].Err, kerr.PolicyViolation) {
			t.Errorf("archive.enable=false: %v, %v", got, err)
		}
	})
}

func TestRestoreSchemas_AClientsTopicOfThatNameStaysATopic(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, _ := fixture.StartSchemaArchive(t)
		v.Topic("other", 1)
		name := v.Stored(v.Point().Point + ".point")[0]
		content, err := vfs.ReadFile(v.Store, name, archive.BodyBytesMax)
		v.Must(err)
		head, at, err := archive.ParseHead(content)
		v.Must(err)
		point, err := archive.ParseBody(head, content[at:])
		v.Must(err)
		i := slices.IndexFunc(point.Body.Topics, func(t archive.Topic) bool { return t.Name == "orders" })
		point.Body.Topics[i].Name = kafka.SchemasTopic // only earlier versions let a client create a topic with this name
		content, err = point.Encode()
		v.Must(err)
		v.Must(vfs.WriteFile(v.Store, name, content))
		w := v.Another(1)
		wantNotBegun(w, fixture.RestoreWith(archivecall.RestoreOptions{OnlySchemas: true}, ""), "is a client's")
		w.AwaitRestore(w.BeginRestore(fixture.RestoreWith(archivecall.RestoreOptions{All: true}, "")))
		w.WantRestored(kafka.SchemasTopic, "", v.Records("orders"))
	})
}
