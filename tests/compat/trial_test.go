//go:build rig

package compat_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/quiet"
	"holdfast/tests/harness/rig"
)

// killEvery is the interval between broker kills.
const killEvery = 10 * time.Second

// quickGroups are settings that let KIP-848 groups rebalance, and expire a killed member, within a short test.
var quickGroups = []string{
	"group.consumer.min.heartbeat.interval.ms=500", "group.consumer.heartbeat.interval.ms=500",
	"group.consumer.min.session.timeout.ms=10000", "group.consumer.session.timeout.ms=10000",
}

// repeated is an action that runs periodically in the background of a test.
type repeated struct {
	done atomic.Int64 // number of successful calls
	stop func()       // stop ends the action and waits for the current call. It may be called more than once.
}

// errLater is returned by a periodic action to be retried at the next interval.
var errLater = errors.New("later")

// repeat calls `do` at each interval with the number of successful calls so far. Any error other than errLater
// fails the test.
func repeat(t *testing.T, interval time.Duration, do func(turn int) error) *repeated {
	over, ended := make(chan struct{}), make(chan struct{})
	r := &repeated{stop: sync.OnceFunc(func() {
		close(over)
		<-ended
	})}
	go func() {
		defer close(ended)
		for ticks := time.Tick(interval); ; {
			select {
			case <-over:
				return
			case <-ticks:
			}
			switch err := do(r.count()); {
			case err == nil:
				r.done.Add(1)
			case !errors.Is(err, errLater):
				t.Error(err)
				return
			}
		}
	}()
	t.Cleanup(r.stop)
	return r
}

func (r *repeated) count() int { return int(r.done.Load()) }

// killInTurn kills the brokers round-robin in the background, and restarts each after a second. `watch` may be nil.
func killInTurn(t *testing.T, stand *cluster.Cluster, watch *quiet.Watcher) *repeated {
	return repeat(t, killEvery, func(turn int) error {
		n := stand.Nodes[turn%len(stand.Nodes)]
		t.Logf("%s: broker %d is killed", time.Now().Format("15:04:05.000"), n.ID)
		defer time.Sleep(2 * time.Second) // Keep two seconds before the next kill, even if the restart took the whole interval.
		return watch.Outage(func() error {
			n.Kill()
			time.Sleep(time.Second)
			return n.Start()
		})
	})
}

// feed produces the values 0, 1, 2, ... in the background. Each round sends one value per key.
func feed(t *testing.T, send func(context.Context, []*kgo.Record) error) *repeated {
	return repeat(t, 300*time.Millisecond, func(turn int) error {
		ctx, cancel := context.WithTimeout(context.Background(), rig.Limit(time.Minute))
		defer cancel()
		var records []*kgo.Record
		for k := range keys {
			records = append(records, kgo.KeyStringRecord(strconv.Itoa(k), strconv.Itoa(turn*keys+k)))
		}
		if err := send(ctx, records); err != nil {
			return fmt.Errorf("send the values from %d: %w", turn*keys, err)
		}
		return nil
	})
}

// reader consumes a topic from the start, including transaction markers, until the test ends.
type reader struct {
	mu      sync.Mutex
	entries []entry
}

func follow(t *testing.T, addr, topic string, level kgo.IsolationLevel) *reader {
	r, ended := &reader{}, make(chan struct{})
	cl := rig.NewClient(t, addr, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(level), kgo.KeepControlRecords(),
		kgo.MetadataMinAge(250*time.Millisecond), kgo.FetchMaxWait(time.Second))
	go func() {
		defer close(ended)
		for t.Context().Err() == nil {
			fetches := cl.PollFetches(t.Context())
			fetches.EachError(func(_ string, partition int32, err error) {
				if loss := new(kgo.ErrDataLoss); errors.As(err, &loss) {
					t.Errorf("a reader of partition %d: %v", partition, err)
				}
			})
			fetches.EachRecord(r.take)
		}
	}()
	t.Cleanup(func() { <-ended })
	return r
}

func (r *reader) take(record *kgo.Record) {
	e := entry{position: position{record.Partition, record.Offset}, producer: record.ProducerID}
	switch {
	case !record.Attrs.IsControl():
		e.value = string(record.Value)
	case string(record.Key) == "\x00\x00\x00\x01":
		e.marker = commitMarker
	default:
		e.marker = abortMarker
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.entries = append(r.entries, e)
}

func (r *reader) read() []entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clip(r.entries)
}

// values returns the number of records received, not counting transaction markers.
func (r *reader) values() (n int) {
	for _, e := range r.read() {
		if e.marker == noMarker {
			n++
		}
	}
	return n
}

// reached reports whether the reader has consumed every partition up to the offsets in `ends`.
func (r *reader) reached(ends kadm.ListedOffsets) bool {
	next, all := map[int32]int64{}, true
	for _, e := range r.read() {
		next[e.partition] = e.offset + 1
	}
	ends.Each(func(end kadm.ListedOffset) { all = all && next[end.Partition] >= end.Offset })
	return all
}

// hasTurn reports whether `read` contains all values that feed produced in the round `turn`.
func hasTurn(read []entry, turn int) bool {
	found := map[int]bool{}
	for _, e := range read {
		if v, err := strconv.Atoi(e.value); err == nil && v/keys == turn {
			found[v] = true
		}
	}
	return len(found) == keys
}

// trial is a run in which a program works on a transactional topic while brokers are killed.
type trial struct {
	t           *testing.T
	addr, topic string
	began       time.Time
	fed, kills  *repeated
	log         *reader      // log is a read_uncommitted consumer of the topic.
	attend      func() error // attend is called regularly during waits, to supervise the program.
}

func newTrial(t *testing.T, addr, topic string, attend func() error) *trial {
	return &trial{t: t, addr: addr, topic: topic, began: time.Now(), log: follow(t, addr, topic, kgo.ReadUncommitted()), attend: attend}
}

// inTurn runs the steps in order and returns the first error.
func inTurn(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// await polls until holds returns true. It fails on an error from tr.attend, when the test has failed, or after
// five minutes.
func (tr *trial) await(what string, holds func() bool) error {
	const limit = 5 * time.Minute // A program's start or a session timeout can span several broker kills.
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		switch err := tr.attend(); {
		case err != nil:
			return fmt.Errorf("%s: %w", what, err)
		case tr.t.Failed():
			return fmt.Errorf("%s: given up, because the test has failed", what)
		case holds():
			tr.t.Logf("%s: %s", time.Now().Format("15:04:05.000"), what)
			return nil
		case time.Since(began) > limit:
			return fmt.Errorf("%s: not after %v", what, limit)
		}
	}
}

// nextKill waits until one more broker has been killed and restarted.
func (tr *trial) nextKill() error {
	before := tr.kills.count()
	return tr.await("a broker is killed and back", func() bool { return tr.kills.count() > before })
}

// settle waits until no transaction is open and the readers are at the end of the topic.
func (tr *trial) settle(readers ...*reader) error {
	adm := kadm.NewClient(rig.NewClient(tr.t, tr.addr))
	return tr.await("no transaction is open, and the readers are at the end", func() bool {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		ends, err := adm.ListEndOffsets(ctx, tr.topic)
		if err != nil || ends.Error() != nil || len(ends) == 0 {
			return false
		}
		behind := func(r *reader) bool { return !r.reached(ends) }
		return !behind(tr.log) && !slices.ContainsFunc(readers, behind) && outcomesOf(tr.log.read()).open == 0
	})
}

// verdict checks what each consumer received and records the result. A run without a kill or an aborted transaction
// fails, because it proves nothing.
func (tr *trial) verdict(what, figures string, reads ...[]entry) error {
	o, sent := outcomesOf(tr.log.read()), tr.fed.count()*keys
	result := rig.Result{
		What:   fmt.Sprintf("%s, while a broker is killed (kill -9) every %v%s", what, killEvery, onBrokers()),
		Rounds: tr.kills.count(), Acknowledged: int64(sent), Seconds: time.Since(tr.began).Seconds(),
		Figures: fmt.Sprintf("%d commit and %d abort markers; %s", o.commits, o.aborts, figures),
	}
	var errs []error
	if tr.kills.count() == 0 || o.aborts == 0 || sent == 0 {
		errs = append(errs, fmt.Errorf("nothing is shown by %d kills, %d aborts and %d values", tr.kills.count(), o.aborts, sent))
	}
	for _, read := range reads {
		f := judge(o, read, sent)
		result.Lost = max(result.Lost, int64(len(f.lost)))
		result.Duplicated = max(result.Duplicated, int64(len(f.doubled)))
		result.Other = max(result.Other, int64(len(f.uncommitted)+len(f.foreign)))
		errs = append(errs, f.err())
	}
	err := errors.Join(errs...)
	if err != nil {
		tr.t.Fail() // Fail now, so that the recorded result shows the failure.
	}
	rig.Record(tr.t, result)
	return err
}
