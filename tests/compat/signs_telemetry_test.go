//go:build rig

package compat_test

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/telemetry"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sizetest"
)

// Java producers with default settings must report their failed records through client telemetry. One producer
// keeps running, and many close before their first periodic push.
func TestSignsThatJavaReports(t *testing.T) {
	t.Parallel()
	programs, began := []*careless{startCareless(t, carelessJava("3.9.1")), startCareless(t, carelessJava(newestJava))}, time.Now()
	c := cluster.Run(t, cluster.Options{Dir: rig.TempDir(t)})
	for _, p := range programs {
		failRecords(t, c, p, "lives."+p.version)
	}
	var figures []string
	for _, p := range programs {
		idle, busy := reportsOnClose(t, c, p, 0), reportsOnClose(t, c, p, 1)
		figures = append(figures, fmt.Sprintf("of %d producers of %s, %d report if they close when idle, and %d right after a send",
			shortLives, p.version, idle, busy))
		if busy == 0 {
			t.Errorf("no producer of %s has reported when it closed", p.version)
		}
	}
	t.Log(figures)
	for _, p := range programs {
		topic := "lives." + p.version
		awaitProducerViews(t, c, func(seen map[string]producerView) bool { return seen[topic].evidence[drop.Reported] > 0 })
		must(t, p.close(topic)) // The producer's final telemetry push must not count the failed records again.
		reported, missing := awaitProducerViews(t, c, anyProducerViews)[topic].evidence[drop.Reported], p.missing(t, c.Addr(), topic)
		if reported != missing {
			t.Errorf("%s: %d records are reported, and %d are missing", topic, reported, missing)
		}
	}
	rig.Record(t, rig.Result{What: "Java's producer reports its failed records while it runs, and when it closes",
		Figures: strings.Join(figures, "; "), Seconds: time.Since(began).Seconds()})
}

// failRecords opens a producer and makes two records fail in the client and one at the broker.
func failRecords(t *testing.T, c *cluster.Cluster, p *careless, topic string) {
	must(t, c.CreateTopics(rig.Topic{Name: topic, Partitions: 1, Replicas: 3, Configs: map[string]string{"max.message.bytes": topicLimit}}))
	must(t, p.open(c.Addr(), topic, withNothingSet))
	must(t, errors.Join(p.hand(topic, 2, overOwnLimit), p.hand(topic, 1, overTopicLimit), p.flush(topic)))
}

const shortLives = 10

// reportsOnClose counts the producers whose final telemetry push arrives. A closing producer uses the network only
// while it has records in flight.
func reportsOnClose(t *testing.T, c *cluster.Cluster, p *careless, underWay int) (arrived int) {
	for i := range shortLives {
		topic := fmt.Sprintf("closes-%s-%v-%d", p.version, underWay, i)
		failRecords(t, c, p, topic)
		time.Sleep(300 * time.Millisecond) // Let the producer fetch its telemetry subscription.
		must(t, p.do(request{Verb: "close", Topic: topic, First: p.handed[topic], Count: underWay}))
		p.handed[topic] += underWay
		missing := p.missing(t, c.Addr(), topic)
		if reported := awaitProducerViews(t, c, anyProducerViews)[topic].evidence[drop.Reported]; reported == missing {
			arrived++
		} else if reported > 0 {
			t.Errorf("%s: %d records are reported, and %d are missing", topic, reported, missing)
		}
	}
	return arrived
}

// closeSlack is the extra time that closing may take with telemetry. It is above the noise of a shared machine, and
// far below the 30 s that a client may wait for a push.
const closeSlack = time.Second

// The same clients run with and without telemetry. Telemetry must neither slow down closing nor cause new warnings.
func TestSignsTelemetryDisturbsNoClient(t *testing.T) {
	t.Parallel()
	const quickJoins = "group.initial.rebalance.delay.ms=0"
	on, off := start(t, quickJoins), start(t, quickJoins, config.TelemetryKey+"=false")
	for _, version := range []string{"3.7.0", "3.9.1", newestJava} {
		t.Run("Java "+version, func(t *testing.T) {
			usual, usualWarnings := closeJava(t, version, off)
			took, warnings := closeJava(t, version, on)
			for kind := range took {
				if slices.Max(took[kind]) > slices.Max(usual[kind])+closeSlack {
					t.Errorf("the %s closes in %v, and without telemetry in %v", kind, took[kind], usual[kind])
				}
			}
			if added := without(warnings, usualWarnings); len(added) > 0 {
				t.Errorf("new warnings: %q", added)
			}
			rig.Record(t, rig.Result{What: "Java's clients close as fast with telemetry as without, and have no new warning",
				Figures: fmt.Sprintf("with: %v; without: %v", took, usual)})
		})
	}
	// This version aborts on a telemetry push without metrics, including the push when it closes.
	t.Run("librdkafka 2.5.0", func(t *testing.T) {
		c, topic := carelessPython("librdkafka", "confluent"), topicName("librdkafka")
		c.age = "confluent-kafka==2.5.0"
		c.fetch = []string{"sh", "-c", "python3 -m venv venv && venv/bin/pip install -q " + c.age}
		p := startCareless(t, c)
		rig.CreateTopics(t, rig.NewClient(t, on.addr), rig.Topic{Name: topic, Partitions: 1})
		must(t, errors.Join(p.open(on.addr, topic, withDefaults), p.hand(topic, goodRecords, smallRecord), p.flush(topic)))
		time.Sleep(sizetest.Pick(2*time.Second, telemetry.Interval*5/4))
		must(t, p.close(topic))
		if warnings, missing := p.exit(t), p.missing(t, on.addr, topic); len(warnings) > 0 || missing > 0 {
			t.Errorf("%d records are missing; warnings: %q", missing, warnings)
		}
	})
}

// closeJava returns how long the Java producer, consumer and admin client took to close after several different
// lifetimes, and their log lines.
func closeJava(t *testing.T, version string, b broker) (took map[string][]time.Duration, warnings []string) {
	p, topic, took := startCareless(t, carelessJava(version)), topicName("closing"), map[string][]time.Duration{}
	rig.CreateTopics(t, rig.NewClient(t, b.addr), rig.Topic{Name: topic, Partitions: 1})
	for _, kind := range []string{"producer", "consumer", "admin"} {
		for _, life := range []int64{0, 0, 200, 1000} {
			closed, err := p.ask(request{Verb: "live", Addr: b.addr, Topic: topic, Op: kind, Time: life}, 2*time.Minute)
			must(t, err)
			took[kind] = append(took[kind], time.Duration(closed[0].Time)*time.Millisecond)
		}
	}
	return took, p.exit(t)
}

// exit stops the program and returns its log lines, with numbers replaced by N.
func (p *careless) exit(t *testing.T) []string {
	must(t, p.in.Close())
	select {
	case e, more := <-p.events:
		if more || !p.cmd.ProcessState.Success() {
			t.Fatalf("%s has not ended well: %+v", p.name, e)
		}
	case <-time.After(time.Minute):
		t.Fatalf("%s does not end", p.name)
	}
	return slices.Collect(strings.Lines(regexp.MustCompile(`\d+`).ReplaceAllString(p.errs.String(), "N")))
}
