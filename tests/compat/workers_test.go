//go:build rig

package compat_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/quiet"
	"holdfast/tests/harness/rig"
)

// workerClients lists the clients that have a share consumer.
var workerClients = []string{"Apache Kafka Java client", "confluent-kafka (Python)", "franz-go"}

// quickLocks lets an acquisition lock expire within a short test.
var quickLocks = []string{"group.share.min.record.lock.duration.ms=1000"}

// deliveriesOf maps a record value to its expected number of deliveries in a run without faults. See
// testdata/clients/README.md.
var deliveriesOf = map[string]int{"good": 1, "slow": 1, "bad": 1, "again": 2, "never": 5}

// mixedJobs is the repeating sequence of record values.
var mixedJobs = slices.Concat(slices.Repeat([]string{"good"}, 17), []string{"again", "bad", "never"})

var failingJobs = quiet.Allowance{Source: quiet.Doctor, Codes: []string{"dead-letters-wait", "no-pause"},
	Reason: "the test has jobs that always fail, retries them without a pause, and resends none"}

// For each client, two share consumers process one topic.
func TestWorkers(t *testing.T) {
	for _, name := range workerClients {
		if c := clientCalled(name); c.chosen() {
			t.Run(name, func(t *testing.T) {
				b := bench{client: c, program: install(t, c), broker: start(t, quickLocks...)}
				defer b.broker.watch(t, failingJobs).End()
				info, err := b.program.open(t).ask(request{Verb: "info"}, time.Minute)
				if err != nil || len(info) == 0 {
					t.Fatalf("%s says nothing of itself: %v", name, err)
				}
				b.version = info[0].Value
				b.feature(t, "share implicit", func(t *testing.T) error {
					return b.newQueue(t, 3, "good").workOff(request{Mode: "implicit"}, 50)
				})
				b.feature(t, "share explicit", func(t *testing.T) error {
					return b.newQueue(t, 3, mixedJobs...).workOff(request{Mode: "explicit"}, 5)
				})
				b.feature(t, "share renew", func(t *testing.T) error {
					// Use one partition. The Java client 4.4.0 can forget a renewed record if its commit goes to
					// several brokers, also with Apache Kafka.
					q := b.newQueue(t, 1, append(slices.Repeat([]string{"good"}, jobsInTurn-1), "slow")...)
					setGroup(t, q.client, q.group, "share.record.lock.duration.ms=5000")
					return q.workOff(request{Mode: "explicit", Time: 12_000}, 1)
				})
				b.feature(t, "share with kills", b.workUnderKills)
			})
		}
	}
}

// jobsInTurn is the number of records produced at a time.
const jobsInTurn = 60

// queue is a topic with a share group and a dead letter topic. Each record's key is its sequence number.
type queue struct {
	bench
	t            *testing.T
	topic, group string
	values       []string
	client       *kgo.Client
	letters      *kgo.Client
	workers      []*session
	listening    sync.WaitGroup

	mu         sync.Mutex
	deliveries map[int][]int // delivery counts seen, by record number
	accepted   map[int]int   // confirmed accepts, by record number
	dead       map[int]int
	failures   []string // errors after which a consumer continued
	ends       []error
}

func (b bench) newQueue(t *testing.T, partitions int32, values ...string) *queue {
	q := &queue{bench: b, t: t, topic: b.topic(t, partitions), group: topicName("workers"), values: values,
		deliveries: map[int][]int{}, accepted: map[int]int{}, dead: map[int]int{}}
	addr, letters := b.broker.addr, "dlq."+q.topic
	if b.broker.cluster != nil {
		addr = b.broker.cluster.Addr()
	}
	q.client = rig.NewClient(t, addr, kgo.DefaultProduceTopic(q.topic))
	rig.CreateTopics(t, q.client, rig.Topic{Name: letters, Partitions: 1, Replicas: rig.DefaultReplicas,
		Configs: map[string]string{"errors.deadletterqueue.group.enable": "true"}})
	q.letters = rig.NewClient(t, addr, kgo.ConsumeTopics(letters), kgo.FetchMaxWait(time.Second))
	setGroup(t, q.client, q.group, "share.auto.offset.reset=earliest", "errors.deadletterqueue.topic.name="+letters,
		"errors.deadletterqueue.copy.record.enable=true")
	return q
}

// setGroup changes group configs, given as key=value.
func setGroup(t *testing.T, cl *kgo.Client, group string, set ...string) {
	t.Helper()
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
	for _, kv := range set {
		key, value, _ := strings.Cut(kv, "=")
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value})
	}
	q := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	r, err := q.RequestWith(t.Context(), cl)
	if err != nil || r.Resources[0].ErrorCode != 0 {
		t.Fatalf("set %v: %v, %+v", set, err, r)
	}
}

func (q *queue) valueOf(job int) string { return q.values[job%len(q.values)] }

func (q *queue) send(turn int) error {
	ctx, cancel := context.WithTimeout(context.Background(), rig.Limit(time.Minute))
	defer cancel()
	var jobs []*kgo.Record
	for job := turn * jobsInTurn; job < (turn+1)*jobsInTurn; job++ {
		jobs = append(jobs, kgo.KeyStringRecord(strconv.Itoa(job), q.valueOf(job)))
	}
	return q.client.ProduceSync(ctx, jobs...).FirstErr()
}

func (q *queue) startWorkers(r request) error {
	r.Verb, r.Addr, r.Topic, r.Group = "share", q.broker.addr, q.topic, q.group
	for range 2 {
		s := q.program.open(q.t)
		if err := s.send(r); err != nil {
			return err
		}
		q.workers = append(q.workers, s)
		q.listening.Go(func() {
			for e := range s.events {
				q.take(e)
			}
			if !s.cmd.ProcessState.Success() {
				q.take(event{Event: "end", Error: tail(s.errs.String()) + s.cmd.ProcessState.String()})
			}
		})
	}
	return nil
}

func (q *queue) take(e event) {
	q.mu.Lock()
	defer q.mu.Unlock()
	job, err := strconv.Atoi(e.Key)
	switch {
	case e.Event == "failed":
		q.failures = append(q.failures, e.Error)
	case e.Unsupported != "":
		q.ends = append(q.ends, unsupported(e.Unsupported))
	case e.Error != "":
		q.ends = append(q.ends, errors.New(e.Error))
	case e.Event == "end":
	case err != nil:
		q.ends = append(q.ends, fmt.Errorf("%s of a job that nobody has sent: %w", e.Event, err))
	case e.Event == "record":
		q.deliveries[job] = append(q.deliveries[job], e.Index)
	case e.Event == "accepted":
		q.accepted[job]++
	case e.Value != q.valueOf(job):
		q.ends = append(q.ends, fmt.Errorf("the dead letter of job %d has the value %q", job, e.Value))
	default:
		q.dead[job]++
	}
}

// await polls until holds returns true. It fails if a consumer exits with an error, or after three minutes.
func (q *queue) await(what string, holds func() bool) error {
	for began := time.Now(); !holds(); time.Sleep(200 * time.Millisecond) {
		q.mu.Lock()
		err, failures := errors.Join(q.ends...), q.failures
		q.mu.Unlock()
		if err != nil {
			return err
		}
		if time.Since(began) > 3*time.Minute {
			return fmt.Errorf("waited three minutes until %s; the workers said %s", what, tail(fmt.Sprint(failures)))
		}
	}
	return nil
}

// finish waits until the share group has finished every record, stops the consumers and reads the dead letter
// topic.
func (q *queue) finish(jobs int) error {
	adm := kadm.NewClient(q.client)
	if err := q.await("every job is finished", func() bool {
		ctx, cancel := context.WithTimeout(q.t.Context(), 5*time.Second)
		defer cancel()
		return startsOf(ctx, q.client, q.group) == int64(jobs)
	}); err != nil {
		return err
	}
	for _, s := range q.workers {
		s.in.Close()
		defer time.AfterFunc(2*time.Minute, func() { _ = s.cmd.Process.Kill() }).Stop()
	}
	q.listening.Wait()
	ctx, cancel := context.WithTimeout(q.t.Context(), time.Minute)
	defer cancel()
	ends, err := adm.ListEndOffsets(ctx, "dlq."+q.topic)
	if err := errors.Join(err, ends.Error()); err != nil {
		return err
	}
	for left := ends["dlq."+q.topic][0].Offset; left > 0 && ctx.Err() == nil; {
		q.letters.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			q.take(event{Event: "letter", Key: string(r.Key), Value: string(r.Value)})
			left--
		})
	}
	return errors.Join(append(q.ends, ctx.Err())...)
}

// startsOf returns the sum of a share group's start offsets. An unavailable offset counts as 0.
func startsOf(ctx context.Context, cl *kgo.Client, group string) (sum int64) {
	q := kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}}
	r, err := q.RequestWith(ctx, cl)
	if err != nil || len(r.Groups) == 0 {
		return 0
	}
	for _, topic := range r.Groups[0].Topics {
		for _, p := range topic.Partitions {
			sum += max(p.StartOffset, 0)
		}
	}
	return sum
}

func fails(value string) bool { return value == "bad" || value == "never" }

// workOff runs the consumers without faults, and checks each record's exact delivery counts and its single expected
// outcome.
func (q *queue) workOff(r request, turns int) error {
	for turn := range turns {
		if err := q.send(turn); err != nil {
			return err
		}
	}
	if err := inTurn(func() error { return q.startWorkers(r) }, func() error { return q.finish(turns * jobsInTurn) }); err != nil {
		return err
	}
	if len(q.failures) > 0 {
		return fmt.Errorf("%d polls or commits failed, first: %s", len(q.failures), q.failures[0])
	}
	for job := range turns * jobsInTurn {
		value, accepted, dead := q.valueOf(job), 1, 0
		if fails(value) {
			accepted, dead = 0, 1
		}
		counts := slices.Sorted(slices.Values(q.deliveries[job]))
		if !slices.Equal(counts, []int{1, 2, 3, 4, 5}[:deliveriesOf[value]]) || q.accepted[job] != accepted || q.dead[job] != dead {
			return fmt.Errorf("job %d (%s) has the deliveries %v, %d acceptances and %d dead letters",
				job, value, counts, q.accepted[job], q.dead[job])
		}
	}
	return nil
}

// workUnderKills kills brokers while consumers run. Each record must be processed or dead-lettered, and no accept
// may be confirmed twice.
func (b bench) workUnderKills(t *testing.T) error {
	began, rounds := time.Now(), rig.Rounds(t, 3, 9)
	stand := cluster.Run(t, cluster.Options{Brokers: brokers(), Dir: rig.TempDir(t)})
	watch := quiet.Watch(t, placesOf(stand), failingJobs)
	defer watch.End()
	b.broker = broker{addr: stand.Nodes[0].Place.Addr, cluster: stand}
	q := b.newQueue(t, 3, mixedJobs...)
	fed := repeat(t, 100*time.Millisecond, q.send)
	busy := func() bool {
		q.mu.Lock()
		defer q.mu.Unlock()
		return len(q.accepted) > 0
	}
	if err := errors.Join(q.startWorkers(request{Mode: "explicit"}), q.await("a job is accepted", busy)); err != nil {
		return err
	}
	kills := killInTurn(t, stand, watch)
	for round := range rounds {
		if err := q.await("a broker is killed and back", func() bool { return kills.count() > round }); err != nil {
			return err
		}
	}
	kills.stop()
	fed.stop()
	jobs := fed.count() * jobsInTurn
	if err := q.finish(jobs); err != nil {
		return err
	}
	var lost, twice []int
	unconfirmed, givenUp := 0, 0
	for job := range jobs {
		value := q.valueOf(job)
		done := !fails(value) && slices.ContainsFunc(q.deliveries[job], func(count int) bool { return count >= deliveriesOf[value] })
		switch {
		case q.accepted[job] > 1, q.accepted[job] == 1 && q.dead[job] > 0:
			twice = append(twice, job)
		case q.dead[job] > 0 && !fails(value):
			givenUp++
		case q.accepted[job] == 1, q.dead[job] > 0:
		case done: // The response to the accept was lost when a broker was killed.
			unconfirmed++
		default:
			lost = append(lost, job)
		}
	}
	if len(lost)+len(twice) > 0 {
		t.Errorf("of %d jobs, %d are unaccounted for (%v) and %d were finished again after a confirmed acceptance (%v)",
			jobs, len(lost), lost[:min(len(lost), 20)], len(twice), twice[:min(len(twice), 20)])
	}
	rig.Record(t, rig.Result{
		What: fmt.Sprintf("%s %s: two workers of a share group, while a broker is killed (kill -9) every %v%s",
			b.client.name, b.version, killEvery, onBrokers()),
		Rounds: kills.count(), Acknowledged: int64(jobs), Lost: int64(len(lost)), Duplicated: int64(len(twice)),
		Figures: fmt.Sprintf("%d accepted, %d more without a confirmation, %d in the dead letter topic, %d of them good jobs",
			len(q.accepted), unconfirmed, len(q.dead), givenUp),
		Seconds: time.Since(began).Seconds(),
	})
	return nil
}
