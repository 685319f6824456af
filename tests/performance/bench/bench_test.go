package main

import (
	"encoding/xml"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

const latLine = "LAT tag= rate=10000 size=1024 linger=0s sent=40000 acked=40000 errs=0 late=0 " +
	"produce[p50=0.65 p90=1.00 p99=3.95 p99.9=8.82 max=12.40ms] e2e[p50=0.80 p90=1.1 p99=4.26 p99.9=9 max=13ms n=30000] " +
	"clientCPU=0.50 brokerCPU=0.75 foreign=0.02" +
	" each[1.50 20.00]\n"

func TestParseOfALine(t *testing.T) {
	m := parse(latLine)
	for key, want := range map[string]float64{"produce.p99": 3.95, "produce.max": 12.4, "e2e.p99": 4.26, "brokerCPU": 0.75, "errs": 0, "foreign": 0.02} {
		if got, ok := m.values[key]; !ok || got != want {
			t.Errorf("%s is %v, %v, want %v", key, got, ok, want)
		}
	}
	if !slices.Equal(m.series, []float64{1.5, 20}) {
		t.Errorf("the series is %v", m.series)
	}
	if m = parse("SYNC tag= clients=1 size=100 req/s=4724 p50=186us p99=518us brokerCPUus/req=121.0 foreign=0.30"); m.values["req/s"] != 4724 || m.values["p50"] != 186 || m.foreign != 0.3 {
		t.Errorf("parsed %v", m)
	}
}

// report3 is a row with three blocks in which ours is twice theirs.
func report3(fl floor) (*report, row) {
	rw := row{name: "r", title: "R", figures: []figure{{"x/s", "x", "", floors{1: {fl}}}}}
	ours, theirs, limit := &system{name: "holdfast", title: "H"}, &system{name: "kafka", title: "K"}, &system{name: "l1", title: "L", maker: limitBroker}
	r := newReport(options{}, &field{brokers: 1, systems: []*system{ours, theirs, limit}}, []row{rw})
	for block, x := range []float64{10, 20, 1000} {
		r.add(block, rw, ours, measurement{values: map[string]float64{"x": 2 * x}})
		r.add(block, rw, theirs, measurement{values: map[string]float64{"x": x}})
		r.add(block, rw, limit, measurement{values: map[string]float64{"x": 3 * x}})
	}
	return r, rw
}

func TestFloors(t *testing.T) {
	for _, tt := range []struct {
		floor floor
		want  string
	}{
		{least("kafka", 2), "2 [2-2] | at least 2 | holds"},
		{least("kafka", 2.1), "2 [2-2] | at least 2.1 | **below the floor**; L1 3"},
		{most("kafka", 2), "2 [2-2] | at most 2 | holds"},
		{most("kafka", 1.9), "2 [2-2] | at most 1.9 | **below the floor**; L1 3"},
		{most("l1f", 1), "NOT SHOWN | at most 1 | "},
		{floor{against: "kafka", inRow: "r", least: 2}, "2 [2-2] | at least 2 | holds"},
		{floor{against: "kafka", inRow: "not run", least: 2}, "NOT SHOWN | at least 2 | "},
		{most("", 50), "40 [20-2e+03] | at most 50 | holds"},
	} {
		r, rw := report3(tt.floor)
		if got := r.verdict(rw, rw.figures[0], tt.floor); got != strings.Replace(tt.want, "2e+03", "2000", 1) {
			t.Errorf("%+v: %q, want %q", tt.floor, got, tt.want)
		}
	}
}

// An entry has each figure once, in the columns of the page. Floors stay in the report.
func TestEntryOfThePage(t *testing.T) {
	r, rw := report3(least("kafka", 2.1))
	r.got["r"]["l1f"], r.f.levelled = r.got["r"]["l1"], true
	want := []line{{"x/s", map[string]string{
		ourTitle: "40 (20–2,000)", kafkaTitle: "20 (10–1,000)", "limit broker (fsync)": "60 (30–3,000)",
	}}}
	if e := r.entry(rw); !reflect.DeepEqual(e.lines, want) {
		t.Errorf("the entry is %+v", e)
	}
}

func TestOnlySureFiguresReachTheManual(t *testing.T) {
	for _, c := range []struct {
		row          string
		levelled     bool
		rounds       int
		ours, theirs bool
	}{
		{"cloud1m", true, 2, true, true}, {"cloud1m", false, 2, true, false}, {"cloud1m", true, 1, false, false},
		{"first", false, 2, true, true}, {"txn1", true, 2, true, false}, {"idle", true, 1, true, false},
	} {
		r := measured(t, 3, 7, c.row)
		r.f.levelled = c.levelled
		for _, blocks := range r.got[c.row] {
			delete(blocks, c.rounds)
		}
		text := section{c.row: r.entry(r.rows[0])}.text(3)
		if strings.Contains(text, "| "+ourTitle) != c.ours || strings.Contains(text, kafkaTitle) != c.theirs {
			t.Errorf("%+v:\n%s", c, text)
		}
		if plot := r.plots()["throughput.svg"]; c.row == "cloud1m" && strings.Contains(plot, kafkaTitle) != c.theirs {
			t.Errorf("%+v: the plot is %s", c, plot)
		}
	}
}

func TestNumbersArePlain(t *testing.T) {
	for v, want := range map[float64]string{0.0339: "0.0339", 99.99: "100", 2779: "2,779", 194_900: "195,000", 1.02e6: "1,020,000"} {
		if got := plain(v); got != want {
			t.Errorf("%v is %q, want %q", v, got, want)
		}
	}
}

func TestEveryFloorNamesASystemOfItsRow(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		rows, err := chosen(nil, brokers)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range rows {
			measured := map[string]bool{"": true}
			for _, s := range everybody(brokers) {
				measured[s.name] = r.measures(s)
			}
			for _, f := range r.figures {
				for _, fl := range f.floors[brokers] {
					if !measured[fl.against] || !measured[fl.ours] {
						t.Errorf("%d brokers, %s, %s: nobody measures %+v", brokers, r.name, f.title, fl)
					}
				}
			}
		}
	}
}

// measured is a run of two blocks in which every figure of Holdfast is x, and every one of Kafka 1.
func measured(t *testing.T, brokers int, x float64, names ...string) *report {
	t.Helper()
	rows, err := chosen(names, brokers)
	if err != nil {
		t.Fatal(err)
	}
	r := newReport(options{rows: names, blocks: 2, last: 30 * time.Second, given: []string{"-blocks", fmt.Sprint(x)}},
		&field{brokers: brokers, systems: everybody(brokers), levelled: true}, rows)
	for _, rw := range rows {
		for name, v := range map[string]float64{"holdfast": x, "kafka": 1} {
			m := measurement{values: map[string]float64{}, series: []float64{v, 2 * v}, turn: 1}
			for _, fig := range rw.figures {
				m.values[fig.key] = v
			}
			r.add(0, rw, &system{name: name}, m)
			r.add(1, rw, &system{name: name}, m)
		}
	}
	return r
}

func TestOnlyMeasuredRowsAreReplaced(t *testing.T) {
	path := filepath.Join(t.TempDir(), "p.md")
	start1, end1 := sectionMarkers(1)
	start3, end3 := sectionMarkers(3)
	other := "before\n" + start1 + "\n| one (`prod1k`) |\n" + end1 + "\n"
	if err := os.WriteFile(path, []byte(other+start3+end3+"\nafter\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	write := func(r *report) (string, section) {
		t.Helper()
		if err := r.writePage(path); err != nil {
			t.Fatal(err)
		}
		b, err := os.ReadFile(path)
		text, ok := strings.CutPrefix(string(b), other)
		if err != nil || !ok || !strings.HasSuffix(text, end3+"\nafter\n") {
			t.Fatalf("the rest of the page has changed: %v\n%s", err, b)
		}
		return text, readSection(text)
	}
	first, second := measured(t, 3, 7, "prod1k", "sync1"), measured(t, 3, 9, "prod1k", "cold")
	write(first)
	text, got := write(second)
	want := section{"sync1": first.entry(first.rows[1]), "prod1k": second.entry(second.rows[0]), "cold": second.entry(second.rows[1])}
	if !reflect.DeepEqual(got, want) || len(got["sync1"].lines) == 0 {
		t.Errorf("the section is\n%s", text)
	}
	for _, line := range []string{
		"    sync1: go run ./tests/performance/bench -brokers 3 -rows prod1k,sync1 -blocks 7  # ",
		"    prod1k, cold: go run ./tests/performance/bench -brokers 3 -rows prod1k,cold -blocks 9  # ",
	} {
		if !strings.Contains(text, line) {
			t.Errorf("%q is not in\n%s", line, text)
		}
	}
	clear(second.got)
	if again, _ := write(second); again != text {
		t.Errorf("a run that measured nobody has made it\n%s", again)
	}
	if err := os.WriteFile(path, []byte("by hand"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := first.writePage(path); err == nil {
		t.Error("a file without the section was overwritten")
	}
}

// Reading the real page and writing it and the sizing guide again changes nothing.
func TestThePagesAreReadAsTheyAreWritten(t *testing.T) {
	page := filepath.Join(rig.Root(), resultsPage)
	check := func(file string, write func(path string) error) {
		t.Helper()
		want, err := os.ReadFile(filepath.Join(rig.Root(), file))
		path := filepath.Join(t.TempDir(), "copy.md")
		err = errors.Join(err, os.WriteFile(path, want, 0o644), write(path))
		if got, _ := os.ReadFile(path); err != nil || string(got) != string(want) {
			t.Errorf("%s would become (%v)\n%s", file, err, got)
		}
	}
	for _, brokers := range []int{1, 3} {
		check(resultsPage, newReport(options{}, &field{brokers: brokers}, nil).writePage)
	}
	check(sizingGuide, func(path string) error { return writeSizing(page, path) })
}

func sectionOf(r *report) section {
	s := section{}
	for _, rw := range r.rows {
		s[rw.name] = r.entry(rw)
	}
	return s
}

func TestWriteRows_RunOnKafkaWithFsync(t *testing.T) {
	flushed := &system{name: "kafkaf", maker: apacheKafka}
	for _, r := range table() {
		writes := r.args != nil && r.args[0] != "cons" && !r.alone() && !r.compacts
		if writes && !r.measures(flushed) {
			t.Errorf("%s does not run on Kafka with fsync", r.name)
		}
	}
}

func TestPage_HasTheDisksWritesAndLimit(t *testing.T) {
	r := measured(t, 3, 7, "local16k100")
	r.f.diskLimit = 612
	for _, m := range r.got["local16k100"]["holdfast"] {
		m.values["diskMB/s"] = 590
	}
	text := sectionOf(r).text(3)
	for _, want := range []string{"which writes 612 MB/s", "| disk writes, MB/s | 590 |", "In `local16k100`, about"} {
		if !strings.Contains(text, want) {
			t.Errorf("the page lacks %q:\n%s", want, text)
		}
	}
}

func TestAFullPage_HasTheLimitBrokerOfEachRow(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		path := filepath.Join(t.TempDir(), "p.md")
		r := measured(t, brokers, 123_456)
		r.rows = onDisk(r.rows, false)
		for _, got := range r.got {
			for _, s := range everybody(brokers) {
				got[s.name] = got["holdfast"]
			}
		}
		err := r.writePage(path)
		b, _ := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		line := "(`prod16k1`) | records/s" + strings.Repeat(" | 123,000", len(columns(brokers, row{leads: true}))) + " |\n"
		before, _, found := strings.Cut(string(b), line)
		if !found || strings.LastIndex(before, "limit broker (journal) |") <= strings.LastIndex(before, "limit broker (fsync) |") {
			t.Errorf("%d brokers: no table with the journal's limit broker has %q", brokers, line)
		}
	}
}

func TestResultsOfClients(t *testing.T) {
	const (
		produced = "900 records sent, 180.0 records/sec (0.18 MB/sec), 9.0 ms avg latency, 20.0 ms max latency.\n" +
			"1000 records sent, 190.500000 records/sec (0.19 MB/sec), 9.00 ms avg latency, 20.00 ms max latency, " +
			"8 ms 50th, 15 ms 95th, 19 ms 99th, 20 ms 99.9th.\n"
		consumed = "2026-01-01 10:00:00:000, 2026-01-01 10:00:04:000, 0.9766, 0.2441, 1000, 250.0000, 3000, 1000, 0.9766, 1000.0000\n"
		waited   = "0\t40.1\nAvg latency: 2.2500 ms\nPercentiles: 50th = 1, 99th = 7, 99.9th = 30\n"
	)
	for _, c := range []struct {
		client   *client
		out, key string
		count    int
		want     float64 // 0: an error
	}{
		{javaProducer, produced, "msgs/s", 1000, 190.5}, {javaProducer, produced, "msgs/s", 1001, 0},
		{javaProducer, waited, "msgs/s", 1, 0},
		{javaConsumer, consumed, "msgs/s", 1000, 1000}, {javaConsumer, consumed, "msgs/s", 1001, 0},
		{javaLatency, waited, "mean", 1000, 2.25}, {javaLatency, waited, "p99", 1000, 7},
		{kcatProducer, "", "msgs/s", 1000, 500}, {kcatProducer, "", "brokerCPUs/GB", 1_000_000, 1},
	} {
		m, err := c.client.result(c.out, c.count, usage{seconds: 2, brokers: 1.024})
		if m.values[c.key] != c.want || (err != nil) != (c.want == 0) {
			t.Errorf("%s of %d, %s: %v, %v; want %v", c.client.name, c.count, c.key, m, err, c.want)
		}
	}
}

func TestWarmUpsAreThoseOfTheRows(t *testing.T) {
	rows, err := chosen([]string{"javaprod1", "javaprod6", "young", "sync1", "sync32", "txn1", "sustained"}, 3)
	want := []warmUp{{client: javaProducer}, {args: "sync -clients 32 -size 1024"}}
	if got := warmUpsOf(rows, []*system{{name: "kafka", maker: apacheKafka}}); err != nil || !slices.Equal(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestYoungRatio(t *testing.T) {
	if m, err := youngRatio(parse("each[3 6 9 1 1 1 12 12 12 12]")); err != nil || m.values["ratio"] != 0.5 {
		t.Errorf("%v, %v", m, err)
	}
	if _, err := youngRatio(parse("each[3 6]")); err == nil {
		t.Error("two seconds have a ratio")
	}
}

func TestPlotsOfMeasuredRows(t *testing.T) {
	single := measured(t, 3, 5, "cloud1m")
	single.f.brokers = 1
	if got := single.plots(); len(got) > 0 {
		t.Error("one broker is drawn in the place of three")
	}
	got := measured(t, 3, 5, "cloud1m", "sync1").plots()
	var picture struct {
		Curves []struct {
			Points string `xml:"points,attr"`
		} `xml:"polyline"`
	}
	if err := xml.Unmarshal([]byte(got["throughput.svg"]), &picture); err != nil || len(got) != 1 {
		t.Fatalf("%d plots; %v", len(got), err)
	}
	// The axis ends at 10, the largest value.
	if want := "[{217.0,170.0 539.0,78.0} {217.0,243.6 539.0,225.2}]"; fmt.Sprint(picture.Curves) != want {
		t.Errorf("curves %v, want %v", picture.Curves, want)
	}
}

func TestWarmUpEndsWhenKafkaHasLevelled(t *testing.T) {
	speeds := []float64{10, 20, 19, 20, 25, 24, 25.5, 25}
	for n := range len(speeds) + 1 {
		if got := hasLevelled(speeds[:n]); got != (n == len(speeds)) {
			t.Errorf("after %v: %v", speeds[:n], got)
		}
	}
}

func TestSizingHasTheFiguresOfCloudVolumes(t *testing.T) {
	page, guide := filepath.Join(t.TempDir(), "page.md"), filepath.Join(t.TempDir(), "guide.md")
	err := errors.Join(measured(t, 3, 7, "cloudlat1k").writePage(page), measured(t, 3, 58, "cloud16k100").writePage(page),
		writeSizing(page, guide))
	b, _ := os.ReadFile(guide)
	for _, want := range []string{"| produce p99 7 ms, produce p50 7 ms |", "100 partitions | cloud | 58 MB/s, 58 CPU seconds per GB |"} {
		if err != nil || !strings.Contains(string(b), want) {
			t.Errorf("the guide lacks %q: %v\n%s", want, err, b)
		}
	}
}

func TestEachBuildIsComparedWithKafkaAndHasItsDiskWrites(t *testing.T) {
	r := measured(t, 3, 8, "prodlz4")
	builds := otherBuilds([]string{"/a/old", "/b/older"})
	r.f.systems, r.f.disks = append(r.f.systems, builds...), disks{"loop0"}
	for i, s := range builds {
		if !r.rows[0].measures(s) {
			t.Errorf("%s is not measured", s.title)
		}
		r.add(0, r.rows[0], s, parse(fmt.Sprintf("msgs/s=%d diskWrites/s=%d diskFlushes/s=30 diskMB/s=5.5", 2<<i, 700+i)))
	}
	for _, want := range []string{
		"| Holdfast, old | Holdfast, older |",
		"| 2 [2-2]; ÷ Kafka: 2 [2-2]; ours: 4 [4-4] times that | 4 [4-4]; ÷ Kafka: 4 [4-4]; ours: 2 [2-2] times that |",
		"| 700 [700-700] | 701 [701-701] |", "| 30 [30-30] |", "| 5.5 [5.5-5.5] |",
	} {
		if text := r.full(); !strings.Contains(text, want) {
			t.Errorf("the report lacks %q:\n%s", want, text)
		}
	}
}

func TestUnusableFileSystemsAreRefused(t *testing.T) {
	for want, o := range map[string]options{
		"choose ext4 or xfs":            {fs: "fat", rows: []string{"prod16k100"}},
		"does not apply to the rows on": {fs: "xfs", rows: []string{"cloud16k100"}},
	} {
		if err := bench(t.Context(), o, 3); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", o, err, want)
		}
	}
}

func TestConsoleRow_HasTheGroupWhosePagesItMeasures(t *testing.T) {
	for topics, want := range map[int]int{0: 1, 5: 1, 10_000: 1000} {
		if got := groupsFor(topics); got != want {
			t.Errorf("%d topics have %d groups, want %d", topics, got, want)
		}
	}
}
