//go:build rig

package compat_test

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/faults/compact"
	"holdfast/tests/harness/rig"
)

// Every client must read each kind of compacted topic up to the end offset.
func TestCleanedTopics(t *testing.T) {
	b := start(t, cleanSoon)
	topics := makeShapes(t, b)
	for _, c := range clients {
		if !c.chosen() {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			began := time.Now()
			bench := bench{client: c, program: install(t, c), broker: b}
			s := bench.program.open(t)
			info, err := s.ask(request{Verb: "info"}, time.Minute)
			if err != nil || len(info) == 0 {
				t.Fatal(err)
			}
			bench.version = info[0].Value
			for _, topic := range topics {
				outer := t
				bench.feature(t, "compacted "+topic.name, func(t *testing.T) error {
					err := bench.readCleaned(s, topic)
					if err != nil {
						// Start a new client process, because the old one may have crashed or hung.
						s = bench.program.open(outer)
					}
					return err
				})
			}
			rig.Record(t, rig.Result{
				What:    c.name + " " + bench.version + " reads compacted topics from the start and from removed offsets" + onBrokers(),
				Seconds: time.Since(began).Seconds(),
			})
		})
	}
	t.Run("kcat", func(t *testing.T) { kcatReadsCleaned(t, b, "compacted ", topics) })
}

// readCleaned reads a compacted topic and checks that the last record directly precedes the end offset, so that a
// consumer that waits for that offset reaches it.
func (b bench) readCleaned(s *session, c cleaned) error {
	if err := b.readFromHoles(s, c); err != nil {
		return err
	}
	end := c.left[len(c.left)-1].Offset + 1
	return b.step(s, request{Verb: "admin", Addr: b.broker.addr, Topic: c.topic, Op: "list-offsets"}, fmt.Sprint(end))
}

// readFromHoles reads a topic from three positions: the start, the first removed offset after a record (like a
// consumer that has committed there), and the timestamp of the last removed record.
func (b bench) readFromHoles(s *session, c cleaned) error {
	if why := b.client.lacks[c.codec]; why != "" {
		return unsupported(why)
	}
	var holes []int // indexes of the records that follow an offset gap
	for i := 1; i < len(c.left); i++ {
		if c.left[i].Offset > c.left[i-1].Offset+1 {
			holes = append(holes, i)
		}
	}
	start := request{}
	if len(holes) == 0 { // A topic without offset gaps was trimmed by DeleteRecords.
		holes, start = []int{1}, request{Offset: c.left[0].Offset}
	}
	first, last := holes[0], holes[len(holes)-1]
	for _, from := range []struct {
		name string
		request
		want []event
	}{
		{"the start", start, c.left},
		{"a removed offset", request{Offset: c.left[first-1].Offset + 1}, c.left[first:]},
		{"the time of a removed record", request{Op: "time", Time: max(c.left[last].Time-1000, c.left[last-1].Time+1)}, c.left[last:]},
	} {
		from.Verb, from.Addr, from.Topic, from.Count = "consume", b.broker.addr, c.topic, len(from.want)
		got, err := s.ask(from.request, time.Minute)
		if wrong := sameEvents(got, from.want); err != nil || wrong != nil {
			return fmt.Errorf("from %s: %w", from.name, errors.Join(wrong, err))
		}
	}
	return nil
}

// kcatReadsCleaned checks that kcat reads each topic completely and detects the end of the partition by itself.
func kcatReadsCleaned(t *testing.T, b broker, kind string, topics []cleaned) {
	if _, err := exec.LookPath("kcat"); err != nil {
		rig.Missing(t, "kcat", "kcat is not installed (apt-get install kcat)")
	}
	bench := bench{client: client{name: "kcat (librdkafka)"}, version: kcatVersion(t)}
	for _, c := range topics {
		bench.feature(t, kind+c.name, func(t *testing.T) error {
			var want strings.Builder
			for _, e := range c.left {
				fmt.Fprintf(&want, "%d %d %s %s\n", e.Offset, e.Time, e.Key, e.Value)
			}
			got := kcat(t, "", "-C", "-b", b.addr, "-t", c.topic, "-o", "beginning", "-e", "-q", "-f", `%o %T %k %s\n`)
			if got != want.String() {
				return fmt.Errorf("it prints:\n%s\nwant:\n%s", got, want.String())
			}
			return nil
		})
	}
}

var (
	dumpedRecord = regexp.MustCompile(`(?m)^\| offset: (\d+) CreateTime: (\d+) `)
	// DumpLogSegments lists the offset gaps of every compacted log, including logs that Kafka wrote.
	dumpedHoles = regexp.MustCompile(`Non-consecutive offsets in .*\n(  -?\d+ is followed by \d+\n)+`)
)

// Apache Kafka's DumpLogSegments must read the segments of each kind of compacted topic. The test does not pass the
// index files, because the tool would look for a matching file <base>.log.
func TestKafkaDumpToolReadsCleanedFiles(t *testing.T) {
	rig.Kafka(t)
	b := start(t, cleanSoon)
	if b.data == "" && b.cluster == nil {
		t.Skip("no data directory named")
	}
	began, topics := time.Now(), makeShapes(t, b)
	if b.stop(); b.cluster != nil {
		b.data = stopInSync(t, b.cluster, topics[0].topic)[0]
	}
	files, empty := 0, 0
	for _, c := range topics {
		log, err := compact.ReadLog(filepath.Join(b.data, c.topic+"-0"))
		if err != nil {
			t.Fatal(err)
		}
		var paths, got, want []string
		for _, s := range log {
			if paths = append(paths, s.Path); s.Cleaned {
				files++
			}
		}
		for _, r := range log.Records() {
			want = append(want, fmt.Sprint(r.Offset, r.Timestamp))
		}
		out := dump(t, "--files", strings.Join(paths, ","), "--deep-iteration")
		complaints(t, c.name, dumpedHoles.ReplaceAllString(out, ""))
		for _, m := range dumpedRecord.FindAllStringSubmatch(out, -1) {
			got = append(got, m[1]+" "+m[2])
		}
		if len(want) < len(c.left) || !slices.Equal(got, want) {
			t.Errorf("%s: the tool shows the offsets and times %q, want %q", c.name, got, want)
		}
		empty += strings.Count(out, " count: 0 ")
	}
	if files == 0 || empty == 0 {
		t.Errorf("the tool has read %d cleaned files and %d empty batches", files, empty)
	}
	rig.Record(t, rig.Result{
		What:    "Apache Kafka's DumpLogSegments reads cleaned segments without a complaint" + onBrokers(),
		Figures: fmt.Sprintf("%d cleaned files, %d empty batches", files, empty), Seconds: time.Since(began).Seconds(),
	})
}
