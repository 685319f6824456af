package overview

import (
	"math"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/platform/clock"
	"holdfast/internal/serving/report"
)

func TestOverview_FollowsTheCluster(t *testing.T) {
	t.Parallel()
	t.Run("small", func(t *testing.T) { followsTheCluster(t, false) })
	t.Run("large", func(t *testing.T) { followsTheCluster(t, true) })
}

func followsTheCluster(t *testing.T, large bool) {
	c := consoletest.Start(t, consoletest.Options{Brokers: 3, Secure: true, Large: large}, Pages())
	b := c.Login("admin")
	b.Await("/", "No loss is on record")
	if _, err := c.Admin.CreateTopics(t.Context(), 3, 3, nil, "orders", "old"); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Admin.DeleteTopic(t.Context(), "old"); err != nil {
		t.Fatal(err)
	}
	awaitAll := func(patterns ...string) {
		t.Helper()
		text, all := "", regexp.MustCompile(strings.Join(patterns, ".*"))
		defer func() { t.Log(text) }()
		c.Await("the overview matches "+all.String(), func() bool {
			if err := c.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("x")}).FirstErr(); err != nil {
				t.Fatal(err)
			}
			text = b.Get("/").Text()
			return all.MatchString(text)
		})
	}
	awaitAll(`Overview Cluster \S+ Live Healthy`, "checked", "Brokers up 3 of 3 Topics 1 Partitions 3", "2 without losing a record",
		"1 without stopping writes", `Records last 10 minutes Written [1-9]\d*/s`, `Median [\d.,]+ ms`, "topic-deleted")
	if large {
		b.Await("/", "this page does not list the risks")
	}
	b.Await("/ledger", "User:admin")

	c.AddUser("alice")
	alice := c.Login("alice")
	if got := alice.Get("/"); got.URL.Path != "/topics" {
		t.Errorf("a user without rights reads: %s", got.Text())
	}
	if got := alice.Get("/ledger"); got.Status != 403 || strings.Contains(got.Body, "topic-deleted") {
		t.Errorf("a user without rights gets the ledger: %d %s", got.Status, got.Text())
	}

	c.Stop(2)
	b.Await("/", "Brokers up 2 of 3")
	b.Await("/", "Not healthy")
	isFolded := regexp.MustCompile(`(?s)ov-cause">\s*<summary>[^\n]*Broker 3[^\n]*</summary>\s*<ul>[^\n]*a replica is not in sync`)
	c.Await("the replica is an effect of the outage", func() bool { return isFolded.MatchString(b.Get("/").Body) })
	b.Await("/", "0 without stopping writes")
	b.Await("/", "Not counted: broker 3")
}

func TestOverview_ListsTheRisksOfClients(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{}, Pages())
	if _, err := c.Admin.CreateTopic(t.Context(), 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	producer, err := kgo.NewClient(append(c.Client.Opts(), kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite())...)
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	c.Await("the record is stored", func() bool {
		ends, err := c.Admin.ListEndOffsets(t.Context(), "orders")
		return err == nil && ends["orders"][0].Offset == 1
	})
	c.Browser().Await("/", "acks=0")
}

func TestOverview_UnfoldsItsOnlyWarning(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{}, Pages())
	b := c.Browser()
	c.Await("the warnings are unfolded", func() bool { return strings.Contains(b.Get("/").Body, `id="warnings" open>`) })
}

func TestBetween(t *testing.T) {
	before := sample{1: {Started: 1, BytesIn: 100, Acks: map[int64]int64{1000: 5, 64000: 7}},
		2: {Started: 1}, 3: {Started: 1, BytesIn: 9000}}
	after := sample{
		1: {Started: 1, BytesIn: 300, RecordsIn: 4, Flushes: 2, FlushMicros: 3000, Acks: map[int64]int64{1000: 103, 8000: 2, 64000: 7}},
		2: {Started: 2, BytesIn: 5000}, // broker 2 has restarted
		3: {Started: 1, BytesIn: 10},   // broker 3 has lost a partition
		4: {Started: 1, BytesIn: 7000}, // broker 4 is new
	}
	if got, want := trafficBetween(before, after, 2*time.Second), [valueCount]float64{100, 0, 2, 1, 8, 1.5}; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
	if idle := trafficBetween(after, after, time.Second); idle[bytesIn] != 0 || !math.IsNaN(idle[ackMedian]) ||
		!math.IsNaN(idle[flushMean]) {
		t.Errorf("an idle cluster has %v", idle)
	}
}

func TestHistory_ShowsAGap_WhereBrokersTellNoPast(t *testing.T) {
	var h history
	start := time.Unix(1000, 0)
	for _, second := range []int64{0, 1, 2, 60, 62} { // the sample at second 1 comes from another user, too soon to be kept
		h.add(start.Add(time.Duration(second)*time.Second), sample{1: {Started: 1, RecordsIn: 10 * second}})
	}
	got := plots(h.upTo(start.Add(63 * time.Second)))[1]
	if got.Data != "[[1000,1002,1060,1062],[null,10,null,10]]" || got.Lines[0].Now != "10/s" {
		t.Errorf("got %v", got)
	}
	if got := plots(h.upTo(start.Add(time.Hour)))[1]; got.Data != "[[4600],[null]]" || got.Lines[0].Now != "–" {
		t.Errorf("an hour later: %v", got)
	}
}

// steady returns the traffic report of a broker that has received `perSecond` records each second since it started.
func steady(up time.Duration, perSecond int64) report.Traffic {
	at := func(d time.Duration) report.Traffic {
		return report.Traffic{Started: 1, Up: d.Milliseconds(), RecordsIn: perSecond * d.Milliseconds() / 1000}
	}
	now := at(up)
	for d := max(0, up-report.TrafficKept-report.TrafficStep).Truncate(report.TrafficStep); d <= up; d += report.TrafficStep {
		now.Past = append(now.Past, at(d))
	}
	return now
}

func TestHistory_FillsWhatNobodyLookedAt(t *testing.T) {
	start := time.Unix(1000, 0)
	for name, c := range map[string]struct {
		sample
		want string
	}{
		"notes at other moments": {sample{1: steady(11*time.Second, 10), 2: steady(14*time.Second, 100)},
			"[[980,985,990,995,1000],[null,null,82,110,110]]"},
		"one has restarted": {sample{1: steady(15*time.Second, 10), 2: steady(2*time.Second, 100)},
			"[[980,985,990,995,1000],[null,null,10,10,50]]"},
		"one has no past": {sample{1: steady(time.Hour, 10), 2: {Started: 1}}, "[[1000],[null]]"},
		"none answers":    {sample{}, "[[1000],[null]]"},
	} {
		var h history
		h.add(start, c.sample)
		if got := plots(h.upTo(start))[1].Data; got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
	var h history
	h.add(start.Add(-sampleEvery), sample{}, 1) // an empty first sample must not prevent backfilling the history
	for _, later := range []time.Duration{0, 2 * time.Second, 63 * time.Second} {
		h.add(start.Add(later), sample{1: steady(time.Hour+later, 10)})
	}
	points := h.upTo(start.Add(63 * time.Second))
	for i, p := range points {
		if math.Abs(p.values[recordsIn]-10) > 0.3 || i > 0 && !p.at.After(points[i-1].at) || len(points) < 120 {
			t.Fatalf("point %d of %d is %v", i, len(points), p)
		}
	}
}

func TestOverview_PlotsWhatCameBeforeTheFirstLook(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{}, Pages())
	if _, err := c.Admin.CreateTopic(t.Context(), 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	if err := c.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 1000)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	b := c.Browser()
	for _, plot := range []string{"bytes", "records", "latency"} { // no records are produced while the page is polled
		hasValue := regexp.MustCompile(`id="lines-` + plot + `"[^>]* data-points="\[\[[^]]*\],\[[^]]*[1-9]`)
		c.Await("the plot of "+plot+" has a value", func() bool { return hasValue.MatchString(b.Get("/").Body) })
	}
}

func TestHistory_TakesOneSampleForAllUsers(t *testing.T) {
	var h history
	start := time.Unix(1000, 0)
	if !h.begin(start) || h.begin(start) || h.begin(start.Add(sampleEvery-1)) || !h.begin(start.Add(sampleEvery)) {
		t.Errorf("not one sample every %s", sampleEvery)
	}
	h.add(start, sample{1: {Started: 1}}, 2)
	if silent := h.uncounted(); len(silent) != 1 || silent[0] != 2 {
		t.Errorf("%v are not counted, want broker 2", silent)
	}
}

func TestTurn_IsNotWaitedForWithoutEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := make(checkSlot, 1)
		take := func(want time.Duration) (leave func()) {
			t.Helper()
			began := time.Now()
			if leave = x.acquire(clock.Real{}); time.Since(began) != want {
				t.Errorf("waited for %s, want %s", time.Since(began), want)
			}
			return leave
		}
		leaveFirst := take(0)
		take(healthSlotWait)() // times out without getting the slot, so it must not release one
		time.AfterFunc(healthSlotWait/2, leaveFirst)
		take(healthSlotWait / 2)()
		take(0)()
	})
}

func TestLiveBrokers_OneThatIsBackBeginsANewPeriod(t *testing.T) {
	var live liveBrokers
	before, same, without, back := live.generation("1 2 3"), live.generation("1 2 3"), live.generation("1 2"), live.generation("1 2 3")
	if same != before || without == before || back == before || back == without {
		t.Errorf("periods %s, %s, %s, %s", before, same, without, back)
	}
}
