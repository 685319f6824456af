//go:build rig

package mirror_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/tests/harness/quiet"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// These names must match testdata/Count.java.
const (
	words, counts = "shop.words", "shop.counts"
	counter       = "shop.count"
)

// wordsAtOnce is the number of distinct words that each step writes.
const wordsAtOnce = 50

// A Kafka Streams application is killed once at the source, and migrates with input left to read. On Holdfast it
// must restore its state from the changelog alone.
func TestStreamsMoveWithExactlyOnce(t *testing.T) {
	t.Parallel()
	began, classpath := time.Now(), compileCounter(t)
	kafka := sites.NewKafka(t, sites.Kafka{Release: sites.Kafka44,
		Set: []string{"transaction.abort.timed.out.transaction.cleanup.interval.ms=1000"}})
	kafka.Start()
	there := newClient(t, kafka.Addr())
	awaitBrokers(t, there, 1)
	for _, name := range []string{words, counts} {
		must(t, rig.CreateTopic(within(t), admin(there), rig.Topic{Name: name, Partitions: partitions}))
	}
	here := sites.StartHoldfast(t, 3, sites.Link(old, kafka.Addr())...)
	start := func(addr string) *rig.Process {
		dir := rig.TempDir(t)
		return sites.Run(t, sites.Java(sites.Small, classpath, filepath.Join(dir, "log"), "Count", addr, dir))
	}

	var steps atomic.Int64
	input, program := writeWords(t, kafka.Addr(), &steps), start(kafka.Addr())
	awaitCounts(t, there, program, 1)
	here.Do("mirror", "create", old, "--topics", shop, "--yes")
	awaitCounts(t, there, program, steps.Load())
	program.Kill()
	program = start(kafka.Addr())
	awaitCounts(t, there, program, steps.Load()+10)
	here.AwaitPartitions(old, "the copy follows the purges", func(topic string, p mirrorcall.Progress) bool {
		return p.State == mirrorcall.Copying && (p.Start > 0 || !strings.HasSuffix(topic, "-repartition"))
	})
	program.Signal(syscall.SIGTERM)
	_, err := program.WaitExit(2 * time.Minute)
	must(t, err)
	sites.Await(t, "its group is empty", func() error { // Kafka Streams does not leave its group when it stops.
		groups, err := admin(there).DescribeGroups(within(t), counter)
		if err != nil || groups[counter].State != "Empty" {
			return fmt.Errorf("it is %s: %v", groups[counter].State, err)
		}
		return nil
	})
	input.finish(t)
	before := read(t, there, counts).count()
	if before >= int(steps.Load())*wordsAtOnce {
		t.Fatal("no input is left for after the move")
	}

	here.Do("mirror", "promote", "--link", old, "--yes")
	cl := newClient(t, here.Addr())
	input, program = writeWords(t, here.Addr(), &steps), start(here.Addr())
	awaitCounts(t, cl, program, steps.Load()+10)
	const purged = "Streams has purged records of its repartition topic before the mirror had copied them, so the mirror does lack them"
	defer quiet.Watch(t, here.Places,
		quiet.Allowance{Source: quiet.Health, Codes: []string{"mirror-missed-records"}, Matching: "-repartition", Reason: purged},
		quiet.Allowance{Source: quiet.Doctor, Codes: []string{"mirror-differs"}, Matching: "-repartition", Reason: purged}).End()
	input.finish(t)
	awaitCounts(t, cl, program, steps.Load())
	sites.Await(t, "it has read all", func() error { return hasReadAll(t, cl, counter, words) })
	results := awaitCounts(t, cl, program, steps.Load())
	if want := int(steps.Load()) * wordsAtOnce; results != want {
		t.Errorf("got %d results, want %d", results, want)
	}
	rig.Record(t, rig.Result{What: "a program of Kafka Streams with exactly-once moved from Apache Kafka 4.4", Acknowledged: int64(results),
		Figures: fmt.Sprintf("all %d word counts from Kafka Streams were correct, including %d computed after the migration to "+
			"Holdfast", results, results-before), Seconds: time.Since(began).Seconds()})
}

func compileCounter(t *testing.T) (classpath string) {
	jars, classes := sites.Kafka44.Classpath(t), rig.TempDir(t)
	if out, err := exec.Command("javac", "-proc:none", "-cp", jars, "-d", classes, "testdata/Count.java").CombinedOutput(); err != nil {
		t.Fatalf("javac: %v\n%s", err, out)
	}
	return classes + ":" + jars
}

func writeWords(t *testing.T, addr string, steps *atomic.Int64) *crew {
	c := newCrew(t)
	c.repeat(t, addr, 100*time.Millisecond, func(cl *kgo.Client) error {
		var records []*kgo.Record
		for i := range int64(wordsAtOnce) {
			partition := int32((i + steps.Load()) % partitions)
			records = append(records, &kgo.Record{Topic: words, Partition: partition, Value: fmt.Append(nil, "w", i)})
		}
		err := cl.ProduceSync(c.ctx, records...).FirstErr()
		if err == nil {
			steps.Add(1)
		}
		return err
	})
	return c
}

// awaitCounts waits until every word has been counted `least` times, and returns the number of output records. Each
// word's counts must be 1, 2, 3 and so on.
func awaitCounts(t *testing.T, cl *kgo.Client, program *rig.Process, least int64) (results int) {
	t.Helper()
	sites.Await(t, "the words are counted", func() error {
		if !program.Alive() {
			t.Fatalf("the program has ended:\n%s", program.Tail(4000))
		}
		all, reached, done := read(t, cl, counts), map[string]int64{}, 0
		for at, records := range all {
			for _, r := range records {
				if reached[string(r.Key)]++; string(r.Value) != fmt.Sprint(reached[string(r.Key)]) {
					t.Fatalf("%v: want the count %d, got %s", at, reached[string(r.Key)], text(r))
				}
				if reached[string(r.Key)] == least {
					done++
				}
			}
		}
		if results = all.count(); done < wordsAtOnce {
			time.Sleep(time.Second)
			return fmt.Errorf("%d have reached %d:\n%s", done, least, program.Tail(2000))
		}
		return nil
	})
	return results
}

// hasReadAll returns an error unless the group has committed past the last record of each partition. No partition
// may be empty.
func hasReadAll(t *testing.T, cl *kgo.Client, group, topic string) error {
	offsets := committed(t, cl, group)
	for at, records := range read(t, cl, topic) {
		if got, last := offsets[topic][at.partition].At, records[len(records)-1].Offset; got <= last {
			return fmt.Errorf("it is at %d of %v, whose last record is %d", got, at, last)
		}
	}
	return nil
}
