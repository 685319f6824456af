package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/ops/sharesettings"
	"holdfast/internal/platform/vnet"
	"holdfast/tests/harness/flock"
)

const (
	retriesGroup = "retriers"
	tasksTopic   = "tasks"
	// bookingsTopic is written in transactions.
	bookingsTopic = "bookings"

	pauseMost, lockMost = 3 * time.Second, 5 * time.Second
	// headStart is how much earlier than the share consumer a broker may see their connection close.
	headStart = 100 * time.Millisecond
)

var (
	partitionsOf = map[string]int32{tasksTopic: replicasEach, bookingsTopic: 1}
	letterTopics = []string{"dlq.first", "dlq.second"}
)

// retriesSettings adds a default replication factor. Without it, the ledger of a resend that runs just after a
// recovery from one broker would have only one replica.
func retriesSettings(w *world) []string {
	return append(queueSettings(w), "default.replication.factor", "3")
}

// retries is a share group whose records fail, whose configs change while its consumers run, and whose dead letters
// are resent.
type retries struct {
	w                                          *world
	backoff, limit, isolation, letterTopicName *groupSetting
	// isPoisonOff stops poison pills from crashing consumers. Two consumers need a second per crash, so a backlog
	// of poison pills would exceed waitTimeout.
	isPoisonOff atomic.Bool

	mu       sync.Mutex
	jobs     map[string]*job // by value
	attempts map[place][]*attempt
	// disruptions are the times at which a consumer was stopped, lost a connection or was slow to close. At such a
	// time it may have held a good record on its last delivery attempt.
	disruptions []time.Time
}

// job is a record value that was produced. A resent dead letter has the same value.
type job struct {
	topic      string
	sent       time.Time
	committing time.Time // committing is when the commit began. It is zero while the transaction is open, or if it was aborted.
}

// place is the topic, partition and offset of a record.
type place struct {
	topic     string
	partition int32
	offset    int64
}

func placeOf(r *kgo.Record) place { return place{r.Topic, r.Partition, r.Offset} }

func (p place) String() string {
	return fmt.Sprintf("offset %d of %s-%d", p.offset, p.topic, p.partition)
}

// attempt is a delivery that a share consumer received. The consumer acknowledges it at the same instant.
type attempt struct {
	at          time.Time
	count       int
	answer      kgo.AckStatus
	isConfirmed bool
}

// dies is the pseudo-acknowledgement of a consumer that crashes on a poison pill.
const dies kgo.AckStatus = 0

func beginRetries(w *world) func() {
	for _, topic := range []string{tasksTopic, bookingsTopic} {
		w.main.createTopic(topic, partitionsOf[topic])
	}
	for _, topic := range letterTopics {
		w.main.createTopic(topic, 1, config.DeadLettersKey, "true")
	}
	x := &retries{w: w, jobs: map[string]*job{}, attempts: map[place][]*attempt{}}
	x.vary(config.ShareResetKey, "earliest")
	x.vary(config.ShareBackoffMaxKey, fmt.Sprint(pauseMost.Milliseconds()))
	x.vary(config.ShareLockKey, "2000", fmt.Sprint(lockMost.Milliseconds()))
	x.backoff = x.vary(config.ShareBackoffKey, "0", "300", "1000", "3000")
	x.limit = x.vary(config.ShareDeliveryLimitKey, "2", "3", "5")
	x.isolation = x.vary(config.ShareIsolationKey, "read_committed", "read_uncommitted")
	x.letterTopicName = x.vary(config.DeadLetterTopicKey, letterTopics[0], letterTopics[0], letterTopics[1], "")
	w.tasks.Go(x.sendTasks)
	w.repeat("bookings", time.Second, x.sendBookings)
	w.tasks.Go(func() { x.runConsumers(w.loading) })
	w.repeat("resend", 4*time.Second, func(dice *rand.Rand) {
		x.resend(oneOf(dice, letterTopics...), dice)
		w.rest(10 * w.pace(dice))
	})
	return func() {
		x.backoff.change("0")
		time.AfterFunc(5*time.Second, func() { x.isPoisonOff.Store(true) })
		var finished time.Time
		w.during(x.runConsumers, func() {
			x.awaitFinished()
			for _, topic := range letterTopics {
				x.resend(topic, w.dice("last resend of "+topic))
			}
			x.awaitFinished()
			finished = time.Now()
			<-time.After(3 * headStart) // Wait, so that stopping the consumers cannot excuse a failed record.
		})
		x.judgePauses()
		x.judgeEnds(finished)
		w.meet("retries")
	}
}

func (x *retries) newJob(topic string, partition int32) (*job, *kgo.Record) {
	x.mu.Lock()
	defer x.mu.Unlock()
	j, value := &job{topic: topic, sent: time.Now()}, strconv.Itoa(len(x.jobs))
	x.jobs[value] = j
	return j, &kgo.Record{Topic: topic, Partition: partition, Value: []byte(value)}
}

func (x *retries) sendTasks() {
	c, dice := x.w.main.producer(), x.w.dice("tasks")
	defer c.Close()
	for x.w.rest(7 * x.w.pace(dice)) {
		for range 1 + dice.IntN(6) {
			_, r := x.newJob(tasksTopic, dice.Int32N(partitionsOf[tasksTopic]))
			c.Produce(context.Background(), r, func(r *kgo.Record, err error) {
				if err != nil {
					x.w.fail("job %s has failed with an error that the producer does not retry: %v", r.Value, err)
				}
			})
		}
	}
	x.w.insist("the tasks are acknowledged", c.Flush)
}

// sendBookings runs one transactional producer until it fails or the loads end.
func (x *retries) sendBookings(dice *rand.Rand) {
	c := x.w.main.producer(kgo.TransactionalID("booker"), kgo.TransactionTimeout(10*time.Second))
	defer c.Close()
	for x.w.rest(7 * x.w.pace(dice)) {
		if err := x.book(c, dice); err != nil {
			x.w.record("%s: the producer ends: %v", bookingsTopic, err)
			return
		}
	}
}

func (x *retries) book(c *kgo.Client, dice *rand.Rand) error {
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	if err := c.BeginTransaction(); err != nil {
		return err
	}
	j, r := x.newJob(bookingsTopic, 0)
	var written kgo.FirstErrPromise
	c.Produce(ctx, r, written.Promise())
	if err := c.Flush(ctx); err != nil {
		return err
	}
	if err := written.Err(); err != nil {
		return err
	}
	<-time.After(between(dice, 0, 400*time.Millisecond))
	if dice.IntN(3) == 0 {
		return c.EndTransaction(ctx, kgo.TryAbort)
	}
	x.mu.Lock()
	j.committing = time.Now()
	x.mu.Unlock()
	return c.EndTransaction(ctx, kgo.TryCommit)
}

// runConsumers keeps two share consumers running until ctx ends.
func (x *retries) runConsumers(ctx context.Context) {
	var workers sync.WaitGroup
	for i := range 2 {
		dice := x.w.dice(fmt.Sprint("retrier ", i))
		workers.Go(func() {
			for ctx.Err() == nil {
				x.runConsumer(ctx, dice)
				<-time.After(between(dice, 0, 300*time.Millisecond))
			}
		})
	}
	workers.Wait()
}

func (x *retries) noteDisruption(what any) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.disruptions = append(x.disruptions, time.Now())
	x.w.record("%s: a mishap: %v", retriesGroup, what)
}

// runConsumer runs one share consumer until ctx ends or it gets a poison pill. On a poison pill, it either drops
// its connections abruptly or closes its client.
func (x *retries) runConsumer(ctx context.Context, dice *rand.Rand) {
	life, die := context.WithCancel(context.Background())
	born := time.Now()
	var refusals atomic.Int64
	seeds := flock.Seeds(killableNet{x.w.ground.Network.Host(clientHost), life, x}, x.w.main.addresses)
	c := x.w.main.client(append(seeds, kgo.WithContext(life), kgo.ShareGroup(retriesGroup),
		kgo.ConsumeTopics(tasksTopic, bookingsTopic), kgo.FetchMaxWait(time.Second),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if err := results.Error(); err != nil {
				refusals.Add(1)
			}
		}))...)
	var flushes sync.WaitGroup
	defer flushes.Wait()
	defer die()
	for ctx.Err() == nil {
		records := c.PollFetches(ctx).Records()
		<-time.After(between(dice, 0, 300*time.Millisecond)) // Simulate processing, while the client fetches ahead.
		before := refusals.Load()
		answered, isPoisoned := x.work(records, born, dice)
		if isPoisoned {
			x.end(c, oneOf(dice, nothing, die))
			return
		}
		flushes.Go(func() { // Flush in the background, because waiting here would let the locks of prefetched records expire.
			x.confirm(answered, c.FlushAcks(life) == nil && life.Err() == nil && refusals.Load() == before)
		})
	}
	x.noteDisruption("a worker is stopped")
	x.end(c, nothing)
}

func (x *retries) end(c *kgo.Client, first func()) {
	began := time.Now()
	first()
	c.Close()
	if took := time.Since(began); took > time.Second {
		x.noteDisruption(fmt.Sprint("a worker has taken ", took, " to close"))
	}
}

func (x *retries) confirm(answered []*attempt, isConfirmed bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, a := range answered {
		a.isConfirmed = isConfirmed
	}
}

// work acknowledges the records up to the first poison pill.
func (x *retries) work(records []*kgo.Record, born time.Time, dice *rand.Rand) (answered []*attempt, isPoisoned bool) {
	for _, r := range records {
		a := &attempt{at: time.Now(), count: int(r.DeliveryCount()), answer: x.answerTo(placeOf(r), dice)}
		x.w.record("%s: job %s at %v, delivery %d, gets the answer %d", retriesGroup, r.Value, placeOf(r), a.count, a.answer)
		x.mu.Lock()
		x.attempts[placeOf(r)] = append(x.attempts[placeOf(r)], a)
		j := *x.jobs[string(r.Value)]
		x.mu.Unlock()
		x.judgeIsolation(r, j, born)
		if a.answer == dies {
			return answered, true
		}
		r.Ack(a.answer)
		answered = append(answered, a)
	}
	return answered, false
}

// answerTo chooses a record's acknowledgement by its position and not its value, so a resent record may succeed or
// fail again.
func (x *retries) answerTo(p place, dice *rand.Rand) kgo.AckStatus {
	switch kind := x.w.dice(p.String()).IntN(16); {
	case kind == 0 && !x.isPoisonOff.Load():
		return dies
	case kind == 1:
		return kgo.AckReject
	case kind == 2, dice.IntN(5) == 0:
		return kgo.AckRelease
	}
	return kgo.AckAccept
}

// killableNet creates connections that are closed when the context `life` ends.
type killableNet struct {
	vnet.Net
	life context.Context
	x    *retries
}

func (m killableNet) Dial(address string, limit time.Duration) (net.Conn, error) {
	conn, err := m.Net.Dial(address, limit)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(m.life, func() { conn.Close() })
	return killableConn{conn, m.life, m.x}, nil
}

// killableConn is a connection that rejects writes once its consumer has crashed, so that the client cannot shut
// down cleanly.
type killableConn struct {
	net.Conn
	life context.Context
	x    *retries
}

func (m killableConn) Write(b []byte) (int, error) {
	if m.life.Err() != nil {
		return 0, net.ErrClosed
	}
	n, err := m.Conn.Write(b)
	return n, m.noted(err)
}

func (m killableConn) Read(b []byte) (int, error) {
	n, err := m.Conn.Read(b)
	return n, m.noted(err)
}

// noted records a connection error as a disruption, unless the client caused it by closing, and returns err.
func (m killableConn) noted(err error) error {
	if err != nil && m.life.Err() == nil && !errors.Is(err, net.ErrClosed) && !errors.Is(err, os.ErrDeadlineExceeded) {
		m.x.noteDisruption(err)
	}
	return err
}

// awaitFinished waits until the share group's start offset is at the end of every partition.
func (x *retries) awaitFinished() {
	x.w.insist("group "+retriesGroup+" finishes its jobs", func(ctx context.Context) error {
		ends, err := x.w.main.admin.ListEndOffsets(ctx, tasksTopic, bookingsTopic)
		if err := errors.Join(err, ends.Error()); err != nil {
			return err
		}
		starts := sharesettings.Offsets(ctx, x.w.main.admin, retriesGroup)[retriesGroup]
		for topic, partitions := range partitionsOf {
			for partition := range partitions {
				start, isKnown := starts.Offsets[topic][partition]
				if end := ends[topic][partition].Offset; !isKnown || start.Err != nil || start.StartOffset != end {
					return fmt.Errorf("it stands at %v, below %d (%v)", place{topic, partition, start.StartOffset}, end, starts.Err)
				}
			}
		}
		return nil
	})
}
