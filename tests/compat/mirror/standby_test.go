//go:build rig

package mirror_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// sitesAtOnce is the number of source clusters that share one standby, each with its own link. They run in parallel
// because each kill waits for a chosen moment in the standby's ten-second round.
const sitesAtOnce = 5

func TestStandbyKeepsItsWindow(t *testing.T) {
	t.Parallel()
	began, seed, killsEach := time.Now(), rig.Seed(t), max(rig.Rounds(t, 10, 50)/sitesAtOnce, 1)
	var all []*site
	var links []string
	for i := range sitesAtOnce {
		s := &site{name: fmt.Sprint("site", i), rng: rand.New(rand.NewPCG(seed, uint64(i))),
			acknowledged: map[string]map[string]time.Time{}}
		s.in, s.out, s.brokers = s.name+".in", s.name+".out", sites.StartHoldfast(t, 1)
		rig.CreateTopics(t, newClient(t, s.brokers.Addr()), rig.Topic{Name: s.in, Partitions: partitions},
			rig.Topic{Name: s.out, Partitions: partitions})
		all, links = append(all, s), append(links, sites.Link(s.name, s.brokers.Addr())...)
	}
	standby := sites.StartHoldfast(t, 3, links...)
	var group sync.WaitGroup
	for _, s := range all {
		standby.Do("mirror", "standby", s.name, "--topics", s.name+`\..*`, "--yes")
		group.Go(func() {
			t.Run(s.name, func(t *testing.T) {
				s.standby, s.brokers = standby.For(t), s.brokers.For(t)
				for range killsEach {
					s.runAndKill(t)
					s.judge(t)
				}
				s.failOver(t)
			})
		})
	}
	group.Wait()

	var windows []time.Duration
	vouched, lacking := 0, 0
	for _, s := range all {
		windows, vouched, lacking = append(windows, s.windows...), vouched+s.vouched, lacking+s.lacking
	}
	if slices.Sort(windows); t.Failed() {
		return
	}
	if lacking == 0 {
		t.Error("no kill has left the standby behind its source, so a wrong window would not have shown")
	}
	rig.Record(t, rig.Result{What: "sites were killed under a transactional copier, and then failed over", Seed: seed, Rounds: len(windows),
		Acknowledged: int64(vouched), Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("the standby cluster's reported replication lag (RPO) was %.1f s (median) and %.1f s (worst case); "+
			"after %d kills the standby lacked records of the window",
			windows[len(windows)/2].Seconds(), windows[len(windows)-1].Seconds(), lacking)})
}

// site is a source cluster with its producer and its copier application. The copier's group has the site's name,
// and each output record has the value of its input record.
type site struct {
	name, in, out    string
	brokers, standby sites.Holdfast
	rng              *rand.Rand
	inputs           atomic.Int64

	mu           sync.Mutex
	acknowledged map[string]map[string]time.Time // time of acknowledgement, by topic and value

	windows []time.Duration // the replication lag that the standby reported after each kill
	vouched int             // vouched counts the records acknowledged before the last reported replication lag began.
	lacking int             // lacking counts the kills after which the standby lacked acknowledged records.
	passed  int             // passed counts the input records below the group's committed offsets at the standby.
}

func (s *site) acknowledge(records []*kgo.Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range records {
		if s.acknowledged[r.Topic] == nil {
			s.acknowledged[r.Topic] = map[string]time.Time{}
		}
		s.acknowledged[r.Topic][string(r.Value)] = time.Now()
	}
}

// runAndKill starts the source and its clients, waits until the standby has finished a round, and kills the source
// and the clients at a random later moment.
func (s *site) runAndKill(t *testing.T) {
	s.brokers.Start()
	started, programs := time.Now(), newCrew(t)
	s.feed(t, programs, s.brokers.Addr())
	s.copy(t, programs, s.brokers.Addr())
	s.delay(t, programs, rand.New(rand.NewPCG(s.rng.Uint64(), 0)))
	status := s.standby.AwaitStatus(s.name, "a round has ended", func(status mirrorcall.Status) error {
		if status.Window == mirrorcall.Never || status.Window > time.Since(started) {
			return fmt.Errorf("the window is %v: %+v", status.Window, status.Controller)
		}
		return nil
	})
	moment := time.Duration(s.rng.Int64N(int64(10 * time.Second)))
	if s.rng.IntN(3) > 0 || len(s.windows) == 0 { // Kill during the standby's next round, or just after it.
		moment = 10*time.Second + moment*2/5
	}
	time.Sleep(moment - status.Window)
	s.brokers.KillAll()
	programs.kill()
}

func (s *site) feed(t *testing.T, c *crew, addr string) {
	c.repeat(t, addr, 100*time.Millisecond, func(cl *kgo.Client) error {
		var records []*kgo.Record
		for i := range int32(2 * partitions) {
			records = append(records, &kgo.Record{Topic: s.in, Partition: i % partitions, Value: fmt.Append(nil, s.inputs.Add(1))})
		}
		err := cl.ProduceSync(c.ctx, records...).FirstErr()
		if err == nil {
			s.acknowledge(records)
		}
		return err
	})
}

// copy runs a consume-transform-produce loop in transactions, and aborts every tenth transaction.
func (s *site) copy(t *testing.T, c *crew, addr string) {
	c.restart(t, func() error {
		session, err := kgo.NewGroupTransactSession(rig.Options(addr, longTimeout, kgo.WithContext(c.ctx), kgo.TransactionalID(s.name),
			kgo.ConsumerGroup(s.name), kgo.InstanceID(s.name), kgo.ConsumeTopics(s.in), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
			kgo.FetchMaxWait(200*time.Millisecond), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
		if err != nil {
			return err
		}
		defer c.closes(session.Client())()
		// Initializing the producer id aborts the previous run's open transaction, whose pending offsets would
		// block the group.
		if _, _, err := session.Client().ProducerID(c.ctx); err != nil {
			return err
		}
		for n := 1; c.rest(100 * time.Millisecond); n++ {
			if err := s.copySome(c, session, n%10 != 0); err != nil {
				return err
			}
		}
		return nil
	})
}

func (s *site) copySome(c *crew, session *kgo.GroupTransactSession, commit kgo.TransactionEndTry) error {
	var results []*kgo.Record
	for r := range session.PollFetches(c.ctx).RecordsAll() {
		results = append(results, &kgo.Record{Topic: s.out, Partition: (r.Partition + 1) % partitions, Value: r.Value})
	}
	if err := session.Begin(); err != nil {
		return err
	}
	if err := session.ProduceSync(c.ctx, results...).FirstErr(); err != nil {
		return err
	}
	done, err := session.End(c.ctx, commit)
	if done && err == nil {
		s.acknowledge(results)
	}
	return err
}

// delay keeps transactions open in the output topic for seconds. The mirror of that topic then lags behind the
// group's offsets, as on a slow network. Without the delay, offsets that were copied too early would rarely be
// ahead of the output.
func (s *site) delay(t *testing.T, c *crew, rng *rand.Rand) {
	c.repeat(t, s.brokers.Addr(), 0, func(cl *kgo.Client) error {
		if err := cl.BeginTransaction(); err != nil {
			return err
		}
		r := &kgo.Record{Topic: s.out, Partition: rng.Int32N(partitions), Value: []byte(abortedValue)}
		if err := cl.ProduceSync(c.ctx, r).FirstErr(); err != nil {
			return err
		}
		c.rest(time.Duration(rng.Int64N(int64(4 * time.Second))))
		return cl.EndTransaction(c.ctx, kgo.TryAbort)
	}, kgo.TransactionalID(s.name+"-slow"))
}

// values counts how often each record value occurs.
func values(all logs) map[string]int {
	count := map[string]int{}
	for _, records := range all {
		for _, r := range records {
			count[string(r.Value)]++
		}
	}
	return count
}

// judge checks that the standby has what its reported replication lag and committed offsets promise. It reads those
// before the records, because the standby may still finish a round.
func (s *site) judge(t *testing.T) {
	cl, asked := newClient(t, s.standby.Addr()), time.Now()
	defer cl.Close()
	status, err := s.standby.Status(s.name)
	must(t, err)
	if status.Listed > 0 {
		t.Fatalf("the round has left something out: %+v", status.Controller)
	}
	offsets, inputs := committed(t, cl, s.name), read(t, cl, s.in)
	has := map[string]map[string]int{s.in: values(inputs), s.out: values(read(t, cl, s.out))}

	stated, lacks := asked.Add(-status.Window), false
	s.windows, s.vouched, s.passed = append(s.windows, status.Window), 0, 0
	for topic, all := range s.acknowledged {
		for value, at := range all {
			switch count := has[topic][value]; {
			case count > 1, count == 0 && at.Before(stated):
				t.Fatalf("%s has %s %d times, which was acknowledged %v before the stated time", topic, value, count, stated.Sub(at))
			case at.Before(stated):
				s.vouched++
			case count == 0:
				lacks = true
			}
		}
	}
	if lacks {
		s.lacking++
	}
	if has[s.out][abortedValue] > 0 {
		t.Fatal("the standby has aborted records")
	}
	for at, records := range inputs {
		for _, r := range records {
			if offset := offsets[s.in][at.partition].At; r.Offset >= offset {
				break
			} else if s.passed++; has[s.out][string(r.Value)] == 0 {
				t.Fatalf("the group is at %d of %v, but the result of offset %d is missing", offset, at, r.Offset)
			}
		}
	}
}

// failOver promotes the standby and runs the copier there. The copier may repeat input from within the replication
// lag, but none from before the group's committed offsets.
func (s *site) failOver(t *testing.T) {
	if s.passed == 0 {
		t.Fatal("the standby has no offset of the group")
	}
	s.standby.Do("mirror", "promote", "--link", s.name, "--force", "--yes")
	cl, feeder, copier := newClient(t, s.standby.Addr()), newCrew(t), newCrew(t)
	offsets := committed(t, cl, s.name)
	s.feed(t, feeder, s.standby.Addr())
	s.copy(t, copier, s.standby.Addr())
	feeder.finish(t)
	sites.Await(t, "the copier has read all", func() error { return hasReadAll(t, cl, s.name, s.in) })
	sites.Await(t, "every input has its result", func() error {
		results := values(read(t, cl, s.out))
		for at, records := range read(t, cl, s.in) {
			for _, r := range records {
				if count := results[string(r.Value)]; count == 0 || count > 1 && r.Offset < offsets[s.in][at.partition].At {
					return fmt.Errorf("offset %d of %v has %d results", r.Offset, at, count)
				}
			}
		}
		return nil
	})
}
