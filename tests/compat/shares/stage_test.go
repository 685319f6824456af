package shares_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/polling"
)

// settings apply to both Kafka and Holdfast. They make the limits small enough for a test to reach.
var settings = []string{
	"group.share.max.size=3", "group.share.max.share.sessions=6", "group.share.min.record.lock.duration.ms=1000",
	"auto.create.topics.enable=false",
}

// broker is the Kafka or Holdfast broker against which the scenarios run.
type broker struct {
	addr string
	dial func() (net.Conn, error)
}

// answer is the broker's response to one step of a scenario, as text.
type answer struct{ step, text string }

// stage is the state of a running scenario. Its group and its topic have the scenario's name.
type stage struct {
	t       *testing.T
	broker  broker
	name    string
	topic   [16]byte
	client  *kgo.Client
	admin   *kadm.Client
	conn    *conn
	answers []answer
}

// scene is a test scenario. It starts with a topic of two empty partitions and no group.
type scene struct {
	name string
	play func(*stage)
}

func (sc scene) on(t *testing.T, b broker) []answer {
	s := &stage{t: t, broker: b, name: sc.name}
	s.client, s.conn = s.newClient(), s.connect()
	s.admin = kadm.NewClient(s.client)
	s.topic = s.createTopic(s.name, 2)
	// Kafka creates the coordinator's internal topic on the first request.
	s.await("the coordinator is loaded", func() bool {
		return s.admin.FindGroupCoordinators(t.Context(), s.name).Ok() && !strings.Contains(s.describe(s.name), "COORDINATOR")
	})
	sc.play(s)
	return s.answers
}

func (s *stage) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// note records the broker's response to a step.
func (s *stage) note(step, text string) {
	s.answers = append(s.answers, answer{s.name + ": " + step, text})
}

// settle sleeps so that Kafka can finish the work that it does asynchronously after a response.
func settle() { time.Sleep(700 * time.Millisecond) }

func (s *stage) await(what string, holds func() bool) {
	s.t.Helper()
	polling.Within(time.Minute).Every(100*time.Millisecond).Until(s.t, what, holds)
}

func (s *stage) newClient(more ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(more, kgo.SeedBrokers(s.broker.addr), kgo.DisableClientMetrics(),
		kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return s.broker.dial() }),
		kgo.MetadataMinAge(50*time.Millisecond), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ManualFlushing(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.UnknownTopicRetries(-1))...)
	s.must(err)
	s.t.Cleanup(cl.Close)
	return cl
}

// createTopic creates a topic with configs given as key=value, waits for its leaders and returns its id.
func (s *stage) createTopic(name string, partitions int32, set ...string) [16]byte {
	configs := map[string]*string{}
	for _, kv := range set {
		key, value, _ := strings.Cut(kv, "=")
		configs[key] = &value
	}
	created, err := s.admin.CreateTopic(s.t.Context(), partitions, 1, configs, name)
	s.must(err)
	s.await("the topic has leaders", func() bool {
		ends, err := s.admin.ListEndOffsets(s.t.Context(), name)
		return err == nil && ends.Error() == nil && len(ends[name]) == int(partitions)
	})
	return created.ID
}

// produce writes one batch of each size into partition 0.
func (s *stage) produce(sizes ...int) {
	for _, n := range sizes {
		s.batch(s.client, 0, n)
	}
}

func (s *stage) batch(cl *kgo.Client, partition int32, n int) {
	first := kgo.AbortingFirstErrPromise(cl)
	for i := range n {
		cl.Produce(s.t.Context(), &kgo.Record{Topic: s.name, Partition: partition, Key: fmt.Append(nil, "k", i),
			Value: fmt.Append(nil, "v", i), Headers: []kgo.RecordHeader{{Key: "own", Value: []byte("header")}}}, first.Promise())
	}
	s.must(errors.Join(cl.Flush(s.t.Context()), first.Err()))
}

// trySet changes one group config, given as key=value, and returns the error code as text.
func (s *stage) trySet(kv string) string {
	key, value, _ := strings.Cut(kv, "=")
	r := ask[*kmsg.IncrementalAlterConfigsResponse](s.conn, &kmsg.IncrementalAlterConfigsRequest{Version: 1,
		Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: s.name,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}}}}})
	return code(r.Resources[0].ErrorCode)
}

func (s *stage) set(all ...string) {
	for _, kv := range all {
		if got := s.trySet(kv); got != ok {
			s.t.Fatalf("set %s: %s", kv, got)
		}
	}
	settle()
}

// conn is a raw connection to the broker. A share session ends with its connection, so a client's connection pool
// cannot be used.
type conn struct {
	s *stage
	net.Conn
}

func (s *stage) connect() *conn {
	c, err := s.broker.dial()
	s.must(err)
	s.t.Cleanup(func() { c.Close() })
	return &conn{s, c}
}

// ask sends a request in the version that is set in q, and returns the response.
func ask[R kmsg.Response](c *conn, q kmsg.Request) R {
	c.s.t.Helper()
	c.send(q)
	return receive[R](c, q)
}

func (c *conn) send(q kmsg.Request) {
	c.s.must(c.SetDeadline(time.Now().Add(2 * time.Minute)))
	_, err := c.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("scenes")).AppendRequest(nil, q, 1))
	c.s.must(err)
}

func receive[R kmsg.Response](c *conn, q kmsg.Request) R {
	c.s.t.Helper()
	var size uint32
	if err := binary.Read(c, binary.BigEndian, &size); err != nil {
		c.s.t.Fatalf("%s after %v: %v", kmsg.NameForKey(q.Key()), c.s.answers[max(len(c.s.answers)-1, 0):], err)
	}
	frame, r := make([]byte, size), q.ResponseKind()
	_, err := io.ReadFull(c, frame)
	c.s.must(err)
	header := 4
	if r.IsFlexible() {
		header++ // the byte for an empty list of tagged fields
	}
	c.s.must(r.ReadFrom(frame[header:]))
	return r.(R)
}

const ok = "ok"

func code(c int16) string {
	if c == 0 {
		return ok
	}
	return kerr.TypedErrorForCode(c).Message
}

// list joins the parts of a response with commas, or returns "nothing".
func list(parts []string) string {
	if len(parts) == 0 {
		return "nothing"
	}
	return strings.Join(parts, ", ")
}
