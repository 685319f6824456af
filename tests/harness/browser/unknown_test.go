//go:build rig

package browser_test

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/pages"
	"holdfast/internal/serving/admin"
	"holdfast/tests/harness/browser"
)

// lossyHost loses the broker's responses to one kind of the console's requests.
type lossyHost struct {
	admin.Host
	lost *atomic.Pointer[kmsg.Key]
}

func (h lossyHost) Dial(ctx context.Context, address string, who admin.User, from netip.AddrPort) (net.Conn, error) {
	conn, err := h.Host.Dial(ctx, address, who, from)
	if err != nil {
		return nil, err
	}
	return lossyConn{conn, h.lost}, nil
}

type lossyConn struct {
	net.Conn
	lost *atomic.Pointer[kmsg.Key]
}

func (c lossyConn) Write(request []byte) (int, error) {
	const keyAt = 4
	n, err := c.Conn.Write(request)
	lost := c.lost.Load()
	if lost != nil && *lost == kmsg.Key(binary.BigEndian.Uint16(request[keyAt:])) {
		return n, errors.New("the response was lost")
	}
	return n, err
}

// scene is one broker with a console, and a tab in which an administrator is logged in.
type scene struct {
	*consoletest.Cluster
	t    *testing.T
	p    *browser.Page
	lost *atomic.Pointer[kmsg.Key]
}

func TestConsole_SaysWhatItDoesNotKnow(t *testing.T) {
	t.Parallel()
	lost := new(atomic.Pointer[kmsg.Key])
	c := consoletest.Start(t, consoletest.Options{Secure: true, Set: []string{"offsets.topic.num.partitions=1"},
		Host: func(h admin.Host) admin.Host { return lossyHost{h, lost} }}, pages.All()...)
	s := scene{c, t, browser.Open(t, c.URL(0)+"/topics"), lost}
	consoleLogIn(s.p, "admin")
	s.tailInRecreatedTopic()
	s.searchInRecreatedTopic()
	s.downloadWithoutLeader()
	s.downloadOfTypedKey()
	s.compareTimes()
	s.countDeadLetters()
	s.failedChange()
	s.backButton()
	s.copyOfKey()
	s.checkedForms()
	s.stalePage() // This step stops the broker.
}

// wantText checks the visible text of the matching elements. It must not contain a text that begins with "!".
func wantText(t *testing.T, p *browser.Page, selector string, texts ...string) {
	t.Helper()
	shown := p.Text(selector)
	for _, text := range texts {
		part, isUnwanted := strings.CutPrefix(text, "!")
		if strings.Contains(shown, part) == isUnwanted {
			t.Errorf("%s shows %q, want %q. The page says: %s", p.URL(), shown, text, p.Text("main"))
		}
	}
}

// open loads a page, and checks its text as wantText does.
func (s scene) open(path string, texts ...string) {
	s.t.Helper()
	s.p.Go(s.URL(0) + path)
	wantText(s.t, s.p, "main", texts...)
}

// fill creates a topic with the keys k0, k1 and so on, in the partitions that librdkafka chooses for them.
func (s scene) fill(topic string, partitions, records int, value string) {
	s.t.Helper()
	_, err := s.Admin.CreateTopic(s.t.Context(), int32(partitions), 1, nil, topic)
	s.Must(err)
	cl, err := kgo.NewClient(append(s.Client.Opts(), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	s.Must(err)
	defer cl.Close()
	var list []*kgo.Record
	for i := range records {
		key := fmt.Append(nil, "k", i)
		list = append(list, &kgo.Record{Topic: topic, Key: key, Value: []byte(value),
			Partition: int32(crc32.ChecksumIEEE(key) % uint32(partitions))})
	}
	s.Must(cl.ProduceSync(s.t.Context(), list...).FirstErr())
}

func (s scene) recreate(topic string, records int) {
	s.t.Helper()
	_, err := s.Admin.DeleteTopic(s.t.Context(), topic)
	s.Must(err)
	s.fill(topic, 1, records, "new")
}

func (s scene) tailInRecreatedTopic() {
	s.fill("news", 1, 20, "old")
	s.open("/topics/news/records?live=1")
	s.p.ClickText("button", "Stop")
	s.recreate("news", 30)
	follow(s.p, "a", "Continue")
	s.p.Await("#progress", "shown")
	wantText(s.t, s.p, "main", "30 new offsets, 30 shown", "deleted and created again")
}

func (s scene) searchInRecreatedTopic() {
	s.fill("paged", 1, 60, "old")
	s.open("/topics/paged/records?order=oldest")
	s.recreate("paged", 70)
	follow(s.p, "a", "Newer records")
	wantText(s.t, s.p, "main", "deleted and created again", "!That is all")
	_, query, _ := strings.Cut(s.p.URL(), "?")
	status := browser.Eval[int](s.p, fmt.Sprintf(`fetch("/topics/paged/records/download?%s").then(r => r.status)`, query))
	if status != 400 {
		s.t.Errorf("a download that resumes in the new topic has the status %d, want 400", status)
	}
}

func (s scene) downloadWithoutLeader() {
	s.fill("lacking", 3, 30, "v")
	s.open("/topics/lacking/records")
	s.lost.Store(new(kmsg.ListOffsets))
	name, file := s.p.Download(".button, button", "Download results")
	s.lost.Store(nil)
	var trailer struct {
		Continue string `json:"continue"`
	}
	s.Must(json.Unmarshal([]byte(file), &trailer))
	rest := browser.Eval[string](s.p, fmt.Sprintf("fetch(%q).then(r => r.text())", trailer.Continue))
	if name != "lacking-incomplete.jsonl" || strings.Count(rest, `"key"`) != 30 || strings.Contains(rest, "incomplete") {
		s.t.Errorf("the download %s continues with %s, want an incomplete one, and then all 30 records", name, rest)
	}
}

func (s scene) downloadOfTypedKey() {
	s.fill("typed", 1, 3, "v")
	s.open("/topics/typed/records")
	s.p.Type("#key", "k1")
	_, file := s.p.Download(".button, button", "Download results")
	if strings.Count(file, "\n") != 1 || !strings.Contains(file, `"key":"k1"`) {
		s.t.Errorf("the download is %s, want only the key k1", file)
	}
}

func (s scene) compareTimes() {
	s.fill("times", 1, 1, `{"at":"2027-01-01T10:00:00Z"}`)
	for typed, want := range map[string]string{"2027-01-01 11:00": "No record matches", "2027-01-01T06:00:00-05:00": "No record matches",
		"2027-01-01T11:00:00+02:00": "1 record. That is all"} {
		s.open("/topics/times/records?field=at&compare=above&with=" + url.QueryEscape(typed))
		s.p.AwaitGone("[data-state=running]")
		wantText(s.t, s.p, "#progress", want)
	}
}

func (s scene) countDeadLetters() {
	ctx := s.t.Context()
	s.fill("jobs", 1, 3, "job")
	_, err := s.Admin.CreateTopic(ctx, 1, 1, map[string]*string{config.DeadLettersKey: new("true")}, "dlq.jobs")
	s.Must(err)
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "workers",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: config.DeadLetterTopicKey, Value: new("dlq.jobs")},
			{Name: config.ShareResetKey, Value: new("earliest")}}}}
	answer, err := q.RequestWith(ctx, s.Client)
	s.Must(err)
	s.Must(kerr.ErrorForCode(answer.Resources[0].ErrorCode))
	cl, err := kgo.NewClient(append(s.Client.Opts(), kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"))...)
	s.Must(err)
	defer cl.Close()
	jobs := cl.PollFetches(ctx).Records()
	for i, job := range jobs[:2] {
		job.Ack(kgo.AckReject)
		s.Must(cl.FlushAcks(ctx))
		if i == 0 {
			s.open("/group?name=workers")
		}
		s.p.Await(".stat", fmt.Sprint("Dead letters ", i+1))
		wantText(s.t, s.p, "main", fmt.Sprint("!not resent: ", i))
		s.p.Await("main", fmt.Sprint("not resent: ", i+1))
	}
	s.open("/change/resend-letters?plan&name=workers&to=absent", `under "Send to topic" does not exist`, "!--to")
}

// commit gives a group the offset 0 in the first partition of a topic.
func (s scene) commit(group, topic string) {
	offsets := kadm.Offsets{}
	offsets.AddOffset(topic, 0, 0, -1)
	s.Await("the group exists", func() bool { return s.Admin.CommitAllOffsets(s.t.Context(), group, offsets) == nil })
}

func (s scene) failedChange() {
	s.fill("read", 1, 2, "v")
	s.commit("reader", "read")
	for _, x := range []struct {
		lost kmsg.Key
		want string
	}{
		{kmsg.OffsetFetch, "Nothing was changed"},
		{kmsg.ListOffsets, "Nothing was changed"},
		{kmsg.OffsetCommit, "It is not known whether the change was made"},
	} {
		s.open("/change/move-group?plan&name=reader&to=end")
		s.lost.Store(&x.lost)
		follow(s.p, "button", "Reset the offsets")
		s.lost.Store(nil)
		wantText(s.t, s.p, "main", x.want, "!shard error")
	}
}

func (s scene) backButton() {
	s.fill("back", 1, 1, "v")
	s.fill("retry", 1, 0, "")
	s.open("/topics/back/records/write")
	s.p.Type("#key", "id")
	s.p.Type("[name=value]", "v")
	follow(s.p, "button", "Write")
	s.p.Back()
	s.p.AwaitTrue(`document.querySelector("[name=value]").value == "v"`)
	follow(s.p, "button", "Write")
	wantText(s.t, s.p, "main", "offset 2")
	if key := s.Login("admin").Get("/topics/back/records/0/2/key").Body; key != "id" {
		s.t.Errorf("the second record has the key %.80q, want id", key)
	}

	s.open("/topics/back/records/0/0/edit")
	s.p.Type("[name=to]", "retry")
	s.p.Type("[name=value]", "w")
	follow(s.p, "button", "Show the plan")
	s.p.Back()
	s.p.AwaitTrue(`document.querySelector("[name=value]").value == "w"`)
	follow(s.p, "button", "Show the plan")
	wantText(s.t, s.p, "main", "Consumers of retry")
}

// Of six partitions, librdkafka puts the key k0 into partition 3, and Java's partitioner into another one.
func (s scene) copyOfKey() {
	s.fill("source", 1, 1, "v")
	s.fill("keyed", 6, 12, "v")
	const again, elsewhere = "/topics/source/records/0/0/again?plan&to=keyed", "The key has records in another partition"
	home := fmt.Sprint("keyed, partition ", crc32.ChecksumIEEE([]byte("k0"))%6)
	s.open(again, "To keyed, partition ", "!To "+home, elsewhere, "match the partitioner librdkafka")
	s.open(again+"&into=0", "To keyed, partition 0", elsewhere)
	s.open(again+"&partitioner=librdkafka", "To "+home, "!another partition")
	follow(s.p, "button", "Write the record")
	wantText(s.t, s.p, "#notice", home)
}

func (s scene) checkedForms() {
	s.fill("four", 4, 8, "v")
	s.commit("partial", "four")
	s.open("/change/move-group?plan&name=partial&to=end&partitions=1,9", "has no partition 9", "!Reset the offsets")
	s.open("/change/grant-role?plan&role=producer&user=bob&topics=fuor%0Afour%0Anew-*",
		"Unknown user: bob", "Unknown topic: fuor.")
	s.open("/change/grant-role?plan&role=producer&user=admin&topics=four", "This creates the ACLs", "!Unknown")
	s.open("/change/grant-role?plan&role=producer&user=admin&topics=four%0Ano+topic", "could match no request", "!Create the ACLs")

	const quota = "/change/set-quota?plan&user=bob&quota=request_percentage&limit="
	s.open(quota+"10MiB", "There is no plan")
	s.open(quota+"50%25", "Afterwards 50", "Unknown user: bob")
	s.open("/change/set-quota?plan&user=bob&quota=producer_byte_rate&limit=1025KiB")
	follow(s.p, "button", "Set the quota")
	follow(s.p, "main a", "Change")
	if limit := browser.Eval[string](s.p, `document.querySelector("[name=limit]").value`); limit != "1025KiB" {
		s.t.Errorf("the form to change a quota has the limit %q, want 1025KiB", limit)
	}
}

func (s scene) stalePage() {
	s.open("/")
	s.p.Await("#health", "ealthy")
	s.Stop(0)
	s.p.Await("#stale", "This broker does not answer")
	wantText(s.t, s.p, "main", "!ealthy", "!checked", "!survives right now", "!No loss is on record")
	s.p.AwaitTrue(`getComputedStyle(document.querySelector(".ov-verdict"), "::before").content.includes("Health unknown")`)
}
