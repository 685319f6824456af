//go:build rig

package streams_test

import (
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

const (
	atLeastOnce = "processing.guarantee=at_least_once"
	exactlyOnce = "processing.guarantee=exactly_once_v2"
)

// The repartition topic is deleted while input arrives, and undeleted later. The application has the default timeouts: its
// producer blocks for a minute, and its records expire after two. The cases mostly wait, so they all run at once.
func TestCountsSurviveAnUndelete(t *testing.T) {
	began, classpath := time.Now(), compileCounter(t)
	cases := []struct {
		guarantee string
		after     time.Duration
		kills     bool
	}{
		{atLeastOnce, 10 * time.Second, false},
		{atLeastOnce, 90 * time.Second, false},
		{atLeastOnce, 200 * time.Second, false},
		{atLeastOnce, 150 * time.Second, true},
		{atLeastOnce, 5 * time.Minute, true},
		{exactlyOnce, 40 * time.Second, false},
		{exactlyOnce, 5 * time.Minute, true},
	}
	var all sync.WaitGroup
	for _, c := range cases {
		name := fmt.Sprintf("%s after %v, kills %t", strings.TrimPrefix(c.guarantee, "processing.guarantee="), c.after, c.kills)
		all.Go(func() {
			t.Run(name, func(t *testing.T) { countThroughUndelete(t, classpath, c.guarantee, c.after, c.kills) })
		})
	}
	all.Wait()
	rig.Record(t, rig.Result{What: "Kafka Streams counted all input after its repartition topic was deleted for up to five minutes",
		Rounds: len(cases), Seconds: time.Since(began).Seconds()})
}

func countThroughUndelete(t *testing.T, classpath, guarantee string, after time.Duration, kills bool) {
	brokers := 1
	if kills {
		brokers = 3
	}
	h := sites.StartHoldfast(t, brokers, append([]string{"slow.broker.ms=0"}, fewPartitions...)...)
	s := newShop(t, h.Addr())
	settings := []string{streamsProtocol, guarantee, "bootstrap.servers=" + h.Addr(), "num.stream.threads=1"}
	if guarantee == atLeastOnce {
		settings = append(settings, "commit.interval.ms=30000")
	}
	in := startInstance(t, classpath, settings...)
	must(t, s.writeRound(s.within()))
	s.awaitEveryRound(in)

	h.Do("topic", "delete", repartition, "--yes")
	deleted := time.Now()
	for kill := 0; time.Since(deleted) < after; time.Sleep(2 * time.Second) {
		must(t, s.writeRound(s.within()))
		// Kafka Streams 4.4 exits if it commits a transaction in which a send has waited for max.block.ms.
		if guarantee == exactlyOnce && !in.process.Alive() {
			t.Logf("the application has ended after %v, and is started again", time.Since(deleted).Round(time.Second))
			in.start()
		}
		in.requireAlive()
		if kills && kill < 2 && time.Since(deleted) > time.Duration(kill)*after/2 { // at once, and when the group waits
			h.Kill(s.coordinator())
			h.Start()
			kill++
		}
	}
	h.Do("topic", "undelete", repartition)
	must(t, s.writeRound(s.within()))
	s.awaitEveryRound(in)
	if guarantee == exactlyOnce {
		s.requireExact(in)
	}
}

// After a final deletion, the application follows the advice in its log, and processes its input again.
func TestTheResetToolEndsTheWait(t *testing.T) {
	began, classpath, h := time.Now(), compileCounter(t), sites.StartHoldfast(t, 1, fewPartitions...)
	s := newShop(t, h.Addr())
	settings := []string{streamsProtocol, "bootstrap.servers=" + h.Addr(), "num.stream.threads=1"}
	in := startInstance(t, classpath, settings...)
	must(t, s.writeRound(s.within()))
	s.requireExact(in)
	h.Do("topic", "delete", repartition, "--now", "--yes")
	sites.Await(t, "the log names the way out", func() error {
		if log := in.process.Tail(20_000); !strings.Contains(log, "kafka-streams-application-reset") {
			return fmt.Errorf("it has:\n%s", log)
		}
		return nil
	})
	in.stop()
	s.awaitGroup("streams", "Empty")
	reset := []string{"-cp", rig.KafkaOf(t, kafkaArtifacts), "org.apache.kafka.tools.StreamsResetter", "--bootstrap-server", h.Addr(),
		"--application-id", group, "--input-topics", words + "," + known}
	out, err := exec.CommandContext(s.within(), "java", slices.Concat(sites.Small, reset)...).CombinedOutput()
	if err != nil {
		t.Fatalf("the reset: %v\n%s", err, out)
	}
	h.Do("topic", "trim", counts, "-o", "end", "--yes")
	must(t, s.writeRound(s.within()))
	s.requireExact(startInstance(t, classpath, settings...))
	rig.Record(t, rig.Result{What: "Kafka's reset tool let Kafka Streams start afresh after the final deletion of an internal topic",
		Seconds: time.Since(began).Seconds()})
}

// awaitEveryRound waits until every input record has passed the repartition topic. Counts could not show that, because a record
// that is counted twice makes up for one that is lost.
func (s *shop) awaitEveryRound(in *instance) {
	s.t.Helper()
	sites.Await(s.t, "every round is counted", func() error {
		in.requireAlive()
		seen := map[string]bool{}
		for _, records := range sites.Read(s.t, s.client, counts) {
			for _, r := range records {
				for _, h := range r.Headers {
					seen[string(r.Key)+" "+string(h.Value)] = true
				}
			}
		}
		for round := range int(s.rounds.Load()) {
			for _, word := range vocabulary {
				if !seen[word+" "+strconv.Itoa(round)] {
					time.Sleep(2 * time.Second)
					return fmt.Errorf("%d of %d records are counted, but not %s of round %d; see %s",
						len(seen), int(s.rounds.Load())*len(vocabulary), word, round, in.process.Log())
				}
			}
		}
		return nil
	})
}
