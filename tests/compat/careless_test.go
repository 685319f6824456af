//go:build rig

package compat_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/serving/drop"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

const newestJava = "4.4.0"

// carelessClients are producer programs that ignore send errors. See testdata/clients/README.md.
var carelessClients = []client{
	carelessJava(newestJava),
	carelessPython("librdkafka", "confluent"),
	goClient("", "careless", false).runAs("franz-go", "./bin-careless", "github.com/twmb/franz-go"),
	goClient("", "careless", false).runAs("sarama", "./bin-careless", "github.com/IBM/sarama"),
	{name: "KafkaJS", dir: "programs/kafkajs", needs: []string{"node", "npm"}, deps: []string{"package.json"},
		fetch: clientCalled("kafkajs").fetch, run: []string{"node", "careless.js"}},
	carelessPython("kafka-python", "kafkapython"),
}

func (c client) runAs(name string, command ...string) client {
	c.name, c.run = name, command
	return c
}

func carelessPython(name, sub string) client {
	return pythonClient("", sub).runAs(name, "venv/bin/python", "careless.py")
}

func carelessJava(version string) client {
	return client{
		name: "Java", dir: "programs/careless", needs: []string{"java", "javac", "mvn"}, deps: []string{"pom.xml"}, age: version,
		fetch: []string{"mvn", "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=libs", "-Dkafka.version=" + version},
		build: []string{"javac", "-cp", "libs/*", "-d", "classes", "Careless.java"},
		run: []string{"java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx256m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
			"-cp", "classes:libs/*", "Careless"},
	}
}

// These are the configurations in which a program of carelessClients can open a producer.
const (
	withDefaults    = "defaults"
	withIdempotence = "idempotent"
	withoutAcks     = "acks=0"
	withSafety      = "safe"
	withNothingSet  = "untouched"
)

// These are the record sizes and the topic's size limit, in bytes.
const (
	smallRecord    = 100
	topicLimit     = "5000"
	overTopicLimit = 6000 // Two records of this size fit into one batch of each client.
	overOwnLimit   = 1_200_000
)

// careless is a running program of carelessClients.
type careless struct {
	*session
	version string
	handed  map[string]int // handed counts, per topic, the records that were passed to the producer.
}

func startCareless(t *testing.T, c client) *careless {
	s := install(t, c).open(t)
	info, err := s.ask(request{Verb: "info"}, time.Minute)
	must(t, err)
	return &careless{session: s, version: info[0].Value, handed: map[string]int{}}
}

func startAllCareless(t *testing.T) (all []*careless) {
	for _, c := range carelessClients {
		all = append(all, startCareless(t, c))
	}
	return all
}

func (p *careless) do(r request) error {
	if _, err := p.ask(r, 2*time.Minute); err != nil {
		return fmt.Errorf("topic %s: %w", r.Topic, err)
	}
	return nil
}

func (p *careless) open(addr, topic, mode string) error {
	return p.do(request{Verb: "open", Addr: addr, Topic: topic, Mode: mode})
}

// hand passes records to the producer. The values are random, so that snappy cannot compress them.
func (p *careless) hand(topic string, records, size int) error {
	var noise strings.Builder
	for noise.Len() < size {
		noise.WriteString(rand.Text())
	}
	first := p.handed[topic]
	p.handed[topic] += records
	return p.do(request{Verb: "send", Topic: topic, First: first, Count: records, Value: noise.String()})
}

func (p *careless) flush(topic string) error { return p.do(request{Verb: "flush", Topic: topic}) }
func (p *careless) close(topic string) error { return p.do(request{Verb: "close", Topic: topic}) }

// missing returns the true number of dropped records: the records passed to the client minus the distinct records
// in the topic.
func (p *careless) missing(t *testing.T, addr, topic string) int64 {
	cl := rig.NewClient(t, addr, kgo.ConsumeTopics(topic))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	ends, err := kadm.NewClient(cl).ListEndOffsets(ctx, topic)
	must(t, errors.Join(err, ends.Error()))
	left, stored := int64(0), map[string]bool{}
	ends.Each(func(o kadm.ListedOffset) { left += o.Offset })
	for left > 0 {
		fetched := cl.PollFetches(ctx)
		must(t, fetched.Err())
		fetched.EachRecord(func(r *kgo.Record) { stored[string(r.Value[:8])] = true })
		left -= int64(fetched.NumRecords())
	}
	return int64(p.handed[topic] - len(stored))
}

func sideBySide(t *testing.T, programs []*careless, do func(*careless) error) {
	t.Helper()
	var all sync.WaitGroup
	errs := make([]error, len(programs))
	for i, p := range programs {
		all.Go(func() { errs[i] = do(p) })
	}
	all.Wait()
	must(t, errors.Join(errs...))
}

// producerView is the drop evidence and the record counts that the cluster reports for one client id.
type producerView struct {
	evidence         map[drop.Kind]int64
	waiting, unknown int64
	retried          int64
}

// awaitProducerViews polls the cluster's producer report until it is complete and satisfies `enough`, and returns
// it by client id.
func awaitProducerViews(t *testing.T, c *cluster.Cluster, enough func(map[string]producerView) bool) (seen map[string]producerView) {
	t.Helper()
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(500 * time.Millisecond) {
		var r drop.Report
		body, err := c.Nodes[0].Get(t.Context(), "/v1/producers")
		must(t, err)
		must(t, json.Unmarshal(body, &r))
		if seen = producerViewsOf(r); len(r.BlindSpots) == 0 && enough(seen) {
			return seen
		}
		if time.Now().After(end) {
			t.Fatalf("the report is not as expected after two minutes: %+v; flaws: %v", seen, r.BlindSpots)
		}
	}
}

func producerViewsOf(r drop.Report) map[string]producerView {
	seen := map[string]producerView{}
	for _, p := range r.Producers {
		s := seen[p.ClientID]
		if s.evidence == nil {
			s.evidence = map[drop.Kind]int64{}
		}
		for _, evidence := range p.Evidence {
			s.evidence[evidence.Kind] += evidence.Records
		}
		seen[p.ClientID] = producerView{s.evidence, s.waiting + p.Waiting, s.unknown + p.Unknown, s.retried + p.Retried}
	}
	return seen
}

func anyProducerViews(map[string]producerView) bool { return true }

func nothingWaits(seen map[string]producerView) bool {
	return !slices.ContainsFunc(slices.Collect(maps.Values(seen)), func(s producerView) bool { return s.waiting > 0 })
}
