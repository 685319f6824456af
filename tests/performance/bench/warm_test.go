package main

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// afterWarmUp returns a run of three rounds in which all figures of Holdfast are 40, and those of Kafka 10, 20 and 80.
func afterWarmUp(t *testing.T, speeds []float64, took time.Duration) *report {
	r := measured(t, 3, 40, "cloudlz4")
	r.f.endWarmUp(speeds, took)
	for block, kafka := range []float64{10, 20, 80} {
		for name, v := range map[string]float64{"holdfast": 40, "kafka": kafka} {
			r.add(block, r.rows[0], &system{name: name}, measurement{values: map[string]float64{"MB/s": v, "brokerCPUs/GB": v}})
		}
	}
	return r
}

func TestWarmUp_DecidesWhichRoundOfKafkaCounts(t *testing.T) {
	level, gaining := []float64{9, 9, 9, 9}, []float64{6, 7, 8, 9}
	for name, c := range map[string]struct {
		speeds              []float64
		took                time.Duration
		rate, cpu           string // Kafka's cells in the manual
		rateRatio, cpuRatio float64
	}{
		"levelled off":    {level, time.Minute, "20 (10–80)", "20 (10–80)", 2, 2},
		"still gains":     {gaining, warmMax, "80 (10–80)", "10 (10–80)", 0.5, 4},
		"a short warm-up": {gaining, time.Minute, "", "", 0.5, 4},
	} {
		r := afterWarmUp(t, c.speeds, c.took)
		row := r.rows[0]
		e := r.entry(row)
		if rate, cpu := e.lines[0].cells[kafkaTitle], e.lines[1].cells[kafkaTitle]; rate != c.rate || cpu != c.cpu {
			t.Errorf("%s: Kafka's rate is %q, and its CPU time %q", name, rate, cpu)
		}
		for i, want := range []float64{c.rateRatio, c.cpuRatio} {
			if got := median(r.against(row, row.figures[i], "holdfast", floor{against: "kafka"})); got != want {
				t.Errorf("%s: the ratio of %s is %v, want %v", name, row.figures[i].title, got, want)
			}
		}
		if page := (section{row.name: e}).text(3); strings.Contains(page, "best round") == r.f.levelled {
			t.Errorf("%s: the page says:\n%s", name, page)
		}
	}
}

func TestFigures_BetterDirectionAgreesWithTheFloors(t *testing.T) {
	for _, r := range slices.DeleteFunc(table(), func(r row) bool { return !r.isWarmedUp() }) {
		for _, fig := range r.figures {
			for _, fl := range slices.Concat(fig.floors[1], fig.floors[3]) {
				if fig.isRate() != (fl.least > 0) {
					t.Errorf("%s, %s: isRate is %t, but the ratio must be %v", r.name, fig.title, fig.isRate(), fl)
				}
			}
		}
	}
}

func TestWarmUps_UseTheCodecsAndTLSOfTheRows(t *testing.T) {
	rows, err := chosen([]string{"cloudlz4", "cloudzstd", "cloudtopiczstd", "cloudtls3"}, 3)
	base := strings.Join(likeJava, " ")
	want := []warmUp{
		{args: base + " -codec lz4", partitions: 6}, {args: base + " -codec zstd", partitions: 6},
		{args: base, partitions: 6, topicCodec: "zstd"}, {args: base + " -groups 3", partitions: 6, tls: true},
	}
	if got := warmUpsOf(rows, []*system{{name: "kafka", maker: apacheKafka}}); err != nil || !slices.Equal(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestTopicCodec_KeepsTheOtherSettings(t *testing.T) {
	s := &system{configs: map[string]string{"flush.messages": "1"}}
	got := s.withTopicCodec("zstd").withRetention().configs
	if got["compression.type"] != "zstd" || got["flush.messages"] != "1" || len(s.configs) != 1 {
		t.Errorf("the topic has %v, and the system %v", got, s.configs)
	}
}

func TestWarmUps_CoverJobsAndAcks(t *testing.T) {
	rows, err := chosen([]string{"prod1k", "history", "tlshistory", "acks1", "catchup", "compactcost"}, 3)
	want := []warmUp{
		{args: "prod -size 1024 -linger 5ms", partitions: 6}, {args: "lat -rate 10000 -size 1024"},
		{args: "prod -size 1024 -linger 5ms -groups 1", tls: true}, {args: "sync -clients 32 -size 1024 -acks1"},
		{job: "catchup"}, {job: "compactcost"},
	}
	if got := warmUpsOf(rows, []*system{{name: "kafka", maker: apacheKafka}}); err != nil || !slices.Equal(got, want) {
		t.Errorf("the warm-ups are %+v (%v), want %+v", got, err, want)
	}
}
