package planpages_test

import (
	"cmp"
	"fmt"
	"html"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/planpages"
	"holdfast/internal/ops/plan"
)

// fixture is a test cluster and a browser for its console.
type fixture struct {
	*consoletest.Cluster
	t *testing.T
	b *consoletest.Browser
}

func start(t *testing.T, o consoletest.Options) fixture {
	o.Set = append([]string{"offsets.topic.num.partitions=1"}, o.Set...)
	c := consoletest.Start(t, o, planpages.Pages())
	return fixture{c, t, c.Browser()}
}

func (d fixture) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

// topic creates a single-partition topic with one record of each age.
func (d fixture) topic(name string, ages ...time.Duration) {
	d.t.Helper()
	_, err := d.Admin.CreateTopic(d.t.Context(), 1, 1, nil, name)
	d.must(err)
	d.write(name, ages...)
}

// write produces one record of each age, all with the same key.
func (d fixture) write(topic string, ages ...time.Duration) {
	d.t.Helper()
	for _, age := range ages {
		r := &kgo.Record{Topic: topic, Key: []byte("k"), Value: []byte("v"), Timestamp: time.Now().Add(-age)}
		d.must(d.Client.ProduceSync(d.t.Context(), r).FirstErr())
	}
}

func (d fixture) commit(group, topic string, at int64) {
	d.t.Helper()
	offsets := kadm.Offsets{}
	offsets.AddOffset(topic, 0, at, -1)
	d.Await("the offset is committed", func() bool { return d.Admin.CommitAllOffsets(d.t.Context(), group, offsets) == nil })
}

func (d fixture) committed(group, topic string) int64 {
	d.t.Helper()
	all, err := d.Admin.FetchOffsets(d.t.Context(), group)
	d.must(err)
	if o, ok := all.Lookup(topic, 0); ok {
		return o.At
	}
	return -1
}

// setting returns the value of a topic setting, or "" if the topic does not exist.
func (d fixture) setting(topic, key string) string {
	d.t.Helper()
	all, err := plan.SettingsOf(d.t.Context(), d.Admin, topic)
	d.must(err)
	return all[topic].Values[key]
}

func (d fixture) want(a consoletest.Response, status int, texts ...string) consoletest.Response {
	d.t.Helper()
	for _, text := range texts {
		if !strings.Contains(a.Text(), text) {
			d.t.Errorf("%q is missing: %s", text, a.Text())
		}
	}
	if status != 0 && a.Status != status {
		d.t.Fatalf("status %d, want %d: %s", a.Status, status, a.Text())
	}
	return a
}

func (d fixture) get(path string, texts ...string) consoletest.Response {
	d.t.Helper()
	return d.want(d.b.Get(path), http.StatusOK, texts...)
}

var confirmation = regexp.MustCompile(`<input type="hidden" name="shown"`)

// confirm submits the confirmation form of a displayed plan.
func (d fixture) confirm(shown consoletest.Response, typed string) consoletest.Response {
	d.t.Helper()
	return d.b.Confirm(shown, "typed", typed)
}

// confirmInOtherTab confirms the same plan from a form of its own, which is not a second submit of `shown`.
func (d fixture) confirmInOtherTab(shown consoletest.Response) consoletest.Response {
	d.t.Helper()
	return d.b.Confirm(shown, "form-id", "other")
}

// done confirms a plan and checks the redirect to `next`. The page there belongs to another page set, so its
// content is not checked.
func (d fixture) done(shown consoletest.Response, typed, next string) {
	d.t.Helper()
	if got := d.confirm(shown, typed); got.URL.Path != next {
		d.t.Fatalf("status %d at %s, want %s: %s", got.Status, got.URL, next, got.Text())
	}
}

const grown = "this is not the plan that you were shown"

func TestForms(t *testing.T) {
	t.Parallel()
	all := start(t, consoletest.Options{})
	for name, test := range map[string]func(fixture){"create": creation, "retention": retention, "compaction": compaction,
		"delete topic": topicDeletion, "move": move, "delete group": groupDeletion, "members": members, "sizes": unevenSizes,
		"share group": shareGroup, "resend": resending, "reset times": resetTimes, "reset to a group": resetToGroup} {
		t.Run(name, func(t *testing.T) { test(fixture{all.Cluster, t, all.b}) })
	}
}

func creation(d fixture) {
	const form = "/change/create-topic"
	d.get(form, "Show the plan")
	for query, says := range map[string]string{"topic=a+b": "INVALID_TOPIC", "topic=": "no plan", "topic=new&partitions=0": "from 1",
		"topic=new&replicas=2": "INVALID_REPLICATION_FACTOR", "topic=new&settings=x": "KEY=VALUE",
		"topic=new&settings=x%3D1": "INVALID_CONFIG"} {
		d.want(d.b.Get(form+"?plan&"+query), http.StatusUnprocessableEntity, says, "Show the plan")
	}
	d.get(form+"?plan&topic=new&settings=retention.bytes%3D1GiB", "--set retention.bytes=1073741824")
	d.get(form+"?plan&topic=new&settings=leader.racks%3Dtypo%0Asegment.jitter.ms%3D5", "has the rack typo", "jitter.ms has no effect")
	const asked = form + "?plan&topic=new&partitions=2&settings=durability%3Dpage-cache"
	shown := d.get(asked, "durability=page-cache is not safe", "single replica", "Partitions 2", "retention.ms 604800000 7d",
		"holdfast topic create new -p 2 --set durability=page-cache")
	d.want(d.b.Post(asked, nil), http.StatusConflict, grown)
	if got := d.setting("new", "durability"); got != "" {
		d.t.Fatal("it was created without a confirmation")
	}
	d.done(shown, "", "/topics/new")
	if got := d.setting("new", "durability"); got != "page-cache" {
		d.t.Errorf("durability is %q", got)
	}
	d.done(shown, "", "/topics/new") // a second submit gets the first one's result
	d.want(d.confirmInOtherTab(shown), http.StatusUnprocessableEntity, "TOPIC_ALREADY_EXISTS")
}

func retention(d fixture) {
	const form = "/change/topic-settings?topic=kept"
	const hour = form + "&key=retention.ms&plan=set&value=3600000"
	d.topic("kept")
	d.get(form, "retention.bytes")
	d.get(form+"&key=retention.ms", "Now: 604800000 7d")
	d.want(d.b.Get(form+"&key=nonsense"), http.StatusNotFound)
	d.want(d.b.Get(form+"&key=retention.ms&plan=set&value=1y"), http.StatusUnprocessableEntity, "such as 7d")
	d.get(form+"&key=retention.ms&plan=set&value=2d", "Afterwards 172800000 2d", "--set retention.ms=172800000")
	d.get(form+"&key=retention.ms&plan=set&value=-1", "no limit", "does not lower a retention limit")
	shown := d.get(hour, "Records older than 1h are permanently deleted", "No record is due yet")

	// Records become due for deletion, and then a group appears that has not read them. Each is a new kind of loss
	// and needs a new confirmation.
	d.write("kept", 3*time.Hour, 3*time.Hour)
	shown = d.want(d.confirm(shown, ""), http.StatusConflict, grown, "permanently deletes at most 2 records")
	d.commit("late", "kept", 1)
	shown = d.want(d.confirm(shown, ""), http.StatusConflict, grown, "late 1")
	other := shown
	other.Body = strings.ReplaceAll(shown.Body, "value=3600000", "value=1")
	d.want(d.confirm(other, ""), http.StatusConflict, grown)
	if got := d.setting("kept", "retention.ms"); got != "604800000" {
		d.t.Fatalf("retention.ms is %s after three refusals", got)
	}
	d.write("kept", 3*time.Hour, 0) // more loss of the same kind needs no new confirmation
	d.get(form+"&key=retention.bytes&plan=set&value=1", "of a partition above 1 B", "permanently deletes about 3 records")
	d.done(shown, "", "/topics/kept/settings")
	if got := d.setting("kept", "retention.ms"); got != "3600000" {
		d.t.Errorf("retention.ms is %s", got)
	}
	for _, key := range []string{"retention.bytes", "cleanup.policy", "retention.ms"} {
		d.done(d.get(form+"&plan=default&key="+key, "the brokers' default: ", "--delete "+key), "", "/topics/kept/settings")
	}
	if got := d.setting("kept", "retention.ms"); got != "604800000" {
		d.t.Errorf("retention.ms is %s, and not its default", got)
	}
}

// unevenSizes tests retention.bytes estimates when record sizes differ: all the small records are in the older half
// of the bytes.
func unevenSizes(d fixture) {
	const form = "/change/topic-settings?topic=uneven&key=retention.bytes&plan=set&value="
	d.topic("uneven", 0, 0, 0, 0, 0, 0, 0, 0)
	for range 2 {
		large := make([]byte, 10_000)
		_, _ = rand.NewChaCha8([32]byte{}).Read(large) // Read never fails, and random bytes do not compress
		d.must(d.Client.ProduceSync(d.t.Context(), &kgo.Record{Topic: "uneven", Value: large}).FirstErr())
	}
	d.commit("far", "uneven", 1)
	shown := d.get(form+"10000", "about 5 records", "up to 10 are deleted", "far 4 or up to 9")
	d.commit("near", "uneven", 7)
	d.want(d.confirm(shown, ""), http.StatusConflict, grown, "near up to 3")
	d.get(form+"20000", "about 1 record", "far up to 9") // in proportion to bytes, less than one record would be deleted
}

func compaction(d fixture) {
	const compact = "/change/topic-settings?topic=keyed&key=cleanup.policy&plan=set&value=compact"
	d.topic("keyed", 0)
	shown := d.get(compact, "Only the newest record of each key is kept")
	d.write("keyed", 0, 0)
	shown = d.want(d.confirm(shown, ""), http.StatusConflict, grown, "about 2 of the 3 records")
	d.done(shown, "", "/topics/keyed/settings")
	d.get("/change/topic-settings?topic=keyed&key=retention.ms&plan=set&value=5", "has no effect while cleanup.policy is compact")
	d.get("/change/topic-settings?topic=keyed&key=delete.retention.ms&plan=set&value=5", "Tombstones are removed sooner")
	d.get("/change/delete-topic?topic=keyed", "at most 3 records")
}

func topicDeletion(d fixture) {
	const form = "/change/delete-topic?topic=doomed"
	d.want(d.b.Get(form), http.StatusNotFound, "no topic doomed")
	d.want(d.b.Get("/change/delete-topic"), http.StatusBadRequest)
	d.topic("doomed")
	shown := d.get(form, "1 partition without records")
	_, err := d.Admin.DeleteTopic(d.t.Context(), "doomed")
	d.must(err)
	d.topic("doomed")
	shown = d.want(d.confirm(shown, "doomed"), http.StatusConflict, grown) // the name belongs to a new topic
	d.write("doomed", 0, 0)
	d.commit("reader", "doomed", 1)
	d.want(d.b.Get("/change/delete-topic?topic=__consumer_offsets"), http.StatusBadRequest, "cannot be deleted")
	shown = d.want(d.confirm(shown, "doomed"), http.StatusConflict, grown, "1 partition with about 2 records", "reader 1")
	d.want(d.confirm(shown, "doome"), http.StatusConflict, "is not doomed")
	if d.setting("doomed", "retention.ms") == "" {
		d.t.Fatal("it was deleted all the same")
	}
	d.write("doomed", 0)
	d.done(shown, "doomed", "/topics")
	d.Await("the topic is gone", func() bool { return d.setting("doomed", "retention.ms") == "" })
	d.topic("doomed")
	d.Await("its offsets are gone, as the plan says", func() bool { return d.committed("reader", "doomed") == -1 })
}

func move(d fixture) {
	const group = "<b>a\r\nb/..%41" // a browser would normalize the line break in a form field
	form := "/change/move-group?name=" + url.QueryEscape(group)
	d.want(d.b.Get(form), http.StatusNotFound)
	d.topic("moved", 3*time.Hour, 3*time.Hour, 0, 0)
	d.commit(group, "moved", 4)
	field := regexp.MustCompile(`name="escaped" value="([^"\r\n<]*)"`).FindStringSubmatch(d.get(form, "Reset offsets to").Body)
	form = "/change/move-group?plan&escaped=" + url.QueryEscape(html.UnescapeString(field[1])) + "&to="
	for _, bad := range []string{"", "time&time=soon", "offset&offset=1:2", "offset&offset=1769860800", "shift&shift=x",
		"group&other=nobody", "end&partitions=9",
		"end&partitions=,", "end&topic=gone"} {
		d.want(d.b.Get(form+bad), http.StatusUnprocessableEntity, "Reset offsets to")
	}
	withState := kadm.Offsets{}
	withState.Add(kadm.Offset{Topic: "moved", At: 4, LeaderEpoch: -1, Metadata: "seq=19"})
	d.must(d.Admin.CommitAllOffsets(d.t.Context(), group, withState))
	shown := d.get(form+"end", "No record is skipped", "erases the metadata of 1 offset", "seq=19")
	d.write("moved", 0)
	d.want(d.confirm(shown, ""), http.StatusConflict, grown, "will never read 1 record")
	d.commit("model", "moved", 3)
	for _, c := range []struct {
		to, says string
		want     int64
	}{{"start", "read 4 records again", 0}, {"time&time=-1h", "never read 2 records", 2}, {"offset&offset=99", "never read 3", 5},
		{"group&other=model", "read 2 records again", 3}, {"shift&shift=-1&topic=moved&partitions=0", "read 1 record again", 2}} {
		shown = d.get(form+c.to, c.says)
		d.done(shown, "", "/group")
		if got := d.committed(group, "moved"); got != c.want || strings.Contains(shown.Body, "<b>") {
			d.t.Errorf("to %s: the group is at %d, want %d: %s", c.to, got, c.want, shown.Body)
		}
	}
	d.done(shown, "", "/group") // submitting twice does not shift the offsets again
	d.want(d.confirmInOtherTab(shown), http.StatusConflict, grown)
	if got := d.committed(group, "moved"); got != 2 {
		d.t.Errorf("the group is at %d", got)
	}
}

func resetTimes(d fixture) {
	const form = "/change/move-group?name=timed&plan&to=time&time="
	d.topic("timed", time.Hour, time.Hour)
	d.commit("timed", "timed", 0)
	d.get(form+"2200-01-01", "2200-01-01 00:00:00 UTC is in the future")

	// The record is after the plan's time, but before the time that -1ms means at the confirmation.
	shown := d.get(form+"-1ms", "never read 2 records", "--to @2")
	if strings.Contains(shown.Text(), "future") {
		d.t.Errorf("the plan says %q, want no warning for a time in the past", shown.Text())
	}
	d.write("timed", 0)
	written := time.Now()
	d.Await("the record is older than 1 ms", func() bool { return time.Since(written) > 5*time.Millisecond })
	d.done(shown, "", "/group")
	if got := d.committed("timed", "timed"); got != 2 {
		d.t.Errorf("the group is at %d, want 2 as in the plan", got)
	}
}

func resetToGroup(d fixture) {
	const form = "/change/move-group?name=follower&plan&to=group&other=leader+"
	d.topic("led", 0, 0, 0)
	d.commit("follower", "led", 0)
	d.commit("leader", "led", 1)
	d.get(form, "never read 1 record")
	d.commit("leader ", "led", 3)
	d.get(form, "never read 3 records")
}

func groupDeletion(d fixture) {
	d.topic("one")
	d.topic("two")
	d.commit("done", "one", 0)
	shown := d.get("/change/delete-group?name=done", "with 1 committed offset")
	d.commit("done", "two", 0)
	shown = d.want(d.confirm(shown, ""), http.StatusConflict, grown, "with 2 committed offsets")
	d.done(shown, "", "/groups")
	d.want(d.confirmInOtherTab(shown), http.StatusNotFound, "no group done")
}

func shareGroup(d fixture) {
	d.topic("jobs", 0, 0, 0)
	offsets := kadm.Offsets{}
	offsets.AddOffset("jobs", 0, 2, -1)
	d.Await("the group is created", func() bool {
		_, err := d.Admin.AlterShareGroupOffsets(d.t.Context(), "workers", offsets)
		return err == nil
	})
	d.get("/change/delete-topic?topic=jobs", "workers 1")
	d.done(d.get("/change/move-group?name=workers&plan&to=start", "read 2 records again", "upper bounds"), "", "/group")
	d.done(d.get("/change/delete-group?name=workers", "share group, with 3 unfinished records"), "", "/groups")
	d.want(d.b.Get("/change/delete-group?name=workers"), http.StatusNotFound)
}

func resending(d fixture) {
	d.topic("tasks")
	d.topic("more-tasks")
	d.topic("dlq.tasks")
	starts := kadm.Offsets{}
	starts.AddOffset("tasks", 0, 0, -1)
	starts.AddOffset("more-tasks", 0, 0, -1)
	d.Await("the group is created", func() bool {
		_, err := d.Admin.AlterShareGroupOffsets(d.t.Context(), "doers", starts)
		return err == nil
	})
	d.commit("watchers", "tasks", 0)
	post := func(topic, offset string, value []byte) {
		r := &kgo.Record{Topic: "dlq.tasks", Value: value}
		for name, told := range map[string]string{"group": "doers", "topic": topic, "partition": "0", "offset": offset} {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: "__dlq.errors." + name, Value: []byte(told)})
		}
		d.must(d.Client.ProduceSync(d.t.Context(), r).FirstErr())
	}
	post("tasks", "0", []byte("v"))
	post("tasks", "1", nil)
	const form = "/change/resend-letters?name=doers"
	d.get(form, "Failed since")
	d.want(d.b.Get(form+"&plan&since=then"), http.StatusUnprocessableEntity, "is not a time")
	d.get(form+"&plan&from=dlq.tasks&since=-1h", "sends 1 job again", "--since 2") // the command has the date that -1h means
	shown := d.get(form+"&plan&from=dlq.tasks", "sends 1 job again", "watchers", "no key, value", "group resend doers --from dlq.tasks")
	post("more-tasks", "0", []byte("v"))
	d.done(d.want(d.confirm(shown, ""), http.StatusConflict, grown, "more-tasks"), "", "/group")
	d.get(form+"&plan&from=dlq.tasks", "There is nothing to send", "Sent before: 2")
	if ends, err := d.Admin.ListEndOffsets(d.t.Context(), "tasks"); err != nil || ends["tasks"][0].Offset != 1 {
		d.t.Errorf("%v, %v", ends, err)
	}

	post("tasks", "2", []byte("v"))
	_, err := d.Admin.CreateTopic(d.t.Context(), 1, 1, map[string]*string{"cleanup.policy": new("compact")}, "task-table")
	d.must(err)
	_, err = d.Admin.CreateTopic(d.t.Context(), 1, 1, nil, "task-retries")
	d.must(err)
	starts.AddOffset("task-table", 0, 0, -1)
	starts.AddOffset("task-retries", 0, 0, -1)
	_, err = d.Admin.AlterShareGroupOffsets(d.t.Context(), "doers", starts)
	d.must(err)
	d.get(form+"&plan&from=dlq.tasks&to=task-table", "There is nothing to send",
		"holdfast group resend doers --from dlq.tasks --to task-table --force")
	d.done(d.get(form+"&plan&from=dlq.tasks&to=task-retries", "sends 1 job again", "--to task-retries"), "", "/group")
	if ends, err := d.Admin.ListEndOffsets(d.t.Context(), "task-retries"); err != nil || ends["task-retries"][0].Offset != 1 {
		d.t.Errorf("%v, %v", ends, err)
	}
}

func members(d fixture) {
	d.topic("read", 0)
	d.commit("busy", "read", 1)
	plans := []consoletest.Response{d.get("/change/move-group?name=busy&plan&to=start"), d.get("/change/delete-group?name=busy")}
	cl, err := kgo.NewClient(kgo.SeedBrokers(d.Addresses...), kgo.ClientID("latecomer"), kgo.ConsumerGroup("busy"),
		kgo.ConsumeTopics("read"))
	d.must(err)
	defer cl.Close()
	d.b.Await("/change/move-group?name=busy", "latecomer")
	for _, shown := range plans {
		d.want(d.confirm(shown, ""), http.StatusUnprocessableEntity, "stop its consumers first")
	}
	if got := d.committed("busy", "read"); got != 1 {
		d.t.Errorf("the group is at %d", got)
	}
}

const unknown = "would be lost cannot be worked out"

func TestForms_HaveOnlyTheRightsOfTheUser(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{Secure: true})
	d.topic("t", 0)
	d.commit("g", "t", 1)
	d.AddUser("alice")
	d.b = d.Login("admin")
	const lower = "/change/topic-settings?topic=t&key=retention.bytes&plan=set&value=1"
	plans := map[string]consoletest.Response{}
	for _, path := range []string{"/change/create-topic?plan&topic=u", lower, "/change/delete-topic?topic=t",
		"/change/move-group?name=g&plan&to=start", "/change/delete-group?name=g"} {
		plans[path] = d.get(path)
	}
	d.b = d.Login("alice")
	for path := range plans {
		d.want(d.b.Get(path), http.StatusForbidden)
	}
	allow := func(operations ...kadm.ACLOperation) {
		made, err := d.Admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:alice").AllowHosts("*").Topics("t").Groups("g").
			ResourcePatternType(kadm.ACLPatternLiteral).Operations(operations...))
		d.must(cmp.Or(err, made[0].Err))
	}
	allow(kadm.OpDescribe, kadm.OpDescribeConfigs)
	d.b.Await("/change/delete-group?name=g", "1 committed offset")
	for path, shown := range plans {
		typed := ""
		if strings.Contains(path, "delete-topic") {
			// the plan shown to admin promised an undelete
			typed, shown = "t", d.get(path, "Whether it can be undone is not known")
		}
		d.want(d.confirm(shown, typed), http.StatusForbidden)
	}
	// With ALTER_CONFIGS the user may lower the limit, but cannot read the log sizes that show what would be
	// deleted.
	allow(kadm.OpAlterConfigs)
	if got := d.b.Await(lower, unknown); confirmation.MatchString(got.Body) {
		t.Errorf("it can be confirmed: %s", got.Text())
	}
	d.want(d.confirm(plans[lower], ""), http.StatusConflict, "Nothing was changed: what "+unknown)
	if d.setting("t", "retention.bytes") != "-1" || d.setting("u", "retention.ms") != "" || d.committed("g", "t") != 1 {
		t.Error("something was changed")
	}
}

func TestForms_RefuseWhatABrokerThatIsDownWouldHaveToTell(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{Brokers: 3, Set: []string{"offsets.topic.num.partitions=3", "offsets.topic.replication.factor=1"}})
	on := map[int32]string{} // maps a broker ID to a topic that the broker leads
	for i := 0; on[1] == "" || on[3] == ""; i++ {
		name := fmt.Sprint("t", i)
		d.topic(name, 0)
		leader, _, err := d.Client.PartitionLeader(name, 0)
		d.must(err)
		on[leader] = name
	}
	d.commit("g", on[1], 0)
	plans := map[string]consoletest.Response{}
	for _, topic := range on {
		plans[topic] = d.b.Await("/change/delete-topic?topic="+topic, "to confirm")
	}
	d.Stop(2)
	d.b.Await("/change/delete-topic?topic="+on[1], "no leader for 1 partition of __consumer_offsets")
	d.want(d.confirm(plans[on[1]], on[1]), http.StatusConflict, unknown)
	d.want(d.confirm(plans[on[3]], on[3]), http.StatusConflict, unknown, "1 partition that no broker serves now")
}

func TestDeletion_APromisedUndeleteIsKeptOrNothingIsDeleted(t *testing.T) {
	t.Parallel()
	const form = "/change/delete-topic?topic=orders"
	d := start(t, consoletest.Options{})
	d.topic("orders", 0)
	shown := d.get(form, "This deletes 1 partition with about 1 record", "For 1d, holdfast topic undelete -b ", "brings back")
	if strings.Contains(shown.Text(), "permanently") || strings.Contains(shown.Text(), "cannot be undone") {
		t.Errorf("it can be undone: %s", shown.Text())
	}
	_, err := d.Admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "topic.delete.retention.ms", Value: new("0")}})
	d.must(err)
	d.b.Await(form, "This permanently deletes 1 partition")
	d.done(d.want(d.confirm(shown, "orders"), http.StatusConflict, grown, "It cannot be undone"), "orders", "/topics")
}
