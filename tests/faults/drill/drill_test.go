//go:build rig

package drill_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/storage/objects"
	"holdfast/tests/faults/drill"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
	"holdfast/tests/harness/sizetest"
	"holdfast/tests/harness/stores"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

func TestDrillWithDirectory(t *testing.T) {
	t.Parallel()
	run(t, "a directory", stores.StartDirectory(t, rig.TempDir(t)))
}

func TestDrillWithGarage(t *testing.T) {
	t.Parallel()
	run(t, "Garage", stores.StartGarage(t))
}

func TestDrillWithSeaweedFS(t *testing.T) {
	t.Parallel()
	run(t, "SeaweedFS", stores.StartSeaweedFS(t))
}

const (
	user, password = "billing", "the-password-of-billing"
	// The ballast topic makes a restore take long enough for the kills to interrupt it.
	ballast, ballastBytes = "ballast", 100_000
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// within returns a context whose timeout ends a test step that hangs.
func within(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func newClient(t *testing.T, addr string, more ...kgo.Opt) *kgo.Client {
	return rig.NewClient(t, addr, append(more, kgo.RequestTimeoutOverhead(20*time.Second))...)
}

// stage is the state of one backup and restore drill.
type stage struct {
	t       *testing.T
	rng     *rand.Rand
	store   stores.Store
	brokers sites.Holdfast
	logins  string // address of a SASL listener
}

func run(t *testing.T, name string, store stores.Store) {
	began, seed, rounds, heavy := time.Now(), rig.Seed(t), rig.Rounds(t, 2, 30), sizetest.Pick(100, 3000)
	s := &stage{t: t, rng: rand.New(rand.NewPCG(seed, 0)), store: store}
	s.startCluster("archive.interval.ms=2000", "log.cleaner.backoff.ms=200")
	s.populate(heavy)
	l := startLoad(t, s.brokers.Addr(), seed)
	l.goesOn()
	for round := range rounds {
		s.accident(round, l)
	}
	s.awaitCompaction(l)
	asked := time.Now().Truncate(time.Millisecond)
	s.makePoint()
	// The next restore point may be in progress at the kill.
	time.Sleep(time.Duration(s.rng.Int64N(int64(2500 * time.Millisecond))))
	s.brokers.KillAll()
	l.kill()
	s.wipe()

	s.startCluster()
	point := s.lastComplete()
	pointBegan, pointFinished := time.UnixMilli(int64(point.Began)), time.UnixMilli(int64(point.Finished)+1)
	if pointBegan.Before(asked) {
		t.Fatalf("`archive point` has succeeded, but the last complete point began %v before it", asked.Sub(pointBegan))
	}
	interrupted := s.restore(point)
	cl := newClient(t, s.brokers.Addr())
	restored := sites.Read(t, cl, topics...)
	v := l.Judge(restored, pointBegan, pointFinished)
	for what, lines := range map[string][]string{"lost": v.Lost, "wrong": v.Wrong} {
		if len(lines) > 0 {
			t.Errorf("%d records are %s, the first of them:\n%s", len(lines), what, strings.Join(lines[:min(len(lines), 10)], "\n"))
		}
	}
	if v.Kept == 0 || v.Trimmed == 0 || v.Aborted == 0 || rig.Full() && (v.Superseded == 0 || interrupted == 0) {
		t.Errorf("too little has happened: %+v, and %d kills during the restore", v, interrupted)
	}
	s.hasBallast(cl, heavy)
	s.goesOn(cl)
	s.userGoesOn(l, restored, pointBegan)
	rig.Record(t, rig.Result{What: "a cluster was wiped and restored from " + name, Seed: seed, Rounds: rounds,
		Acknowledged: int64(v.Kept + v.Superseded + v.Trimmed), Lost: int64(len(v.Lost)), Other: int64(len(v.Wrong)),
		Seconds: time.Since(began).Seconds(), Figures: fmt.Sprintf("%s as the backup store: %d records were restored, not "+
			"counting %d that compaction had removed and %d that had been deleted on purpose; "+
			"none of %d aborted ones; %d kills during the restore", name, v.Kept, v.Superseded, v.Trimmed, v.Aborted, interrupted)})
}

// startCluster starts a new cluster that shares only the object store with any earlier cluster.
func (s *stage) startCluster(settings ...string) {
	s.brokers = sites.NewHoldfast(s.t, 3, slices.Concat(s.store.Settings(), settings,
		[]string{"sasl.enabled.mechanisms=SCRAM-SHA-512", "group.initial.rebalance.delay.ms=0"})...)
	s.brokers.Confine(stores.Environment(s.t)...)
	for i := range s.brokers.Places {
		p := &s.brokers.Places[i]
		s.logins = fmt.Sprint("127.0.0.1:", rig.FreePort(s.t))
		p.Listeners = "PLAINTEXT://" + p.Addr + ",SASL_PLAINTEXT://" + s.logins
	}
	s.brokers.Start()
}

func (s *stage) populate(heavy int) {
	file := filepath.Join(s.t.TempDir(), "password")
	must(s.t, os.WriteFile(file, []byte(password), 0o600))
	s.brokers.Do("archive", "init", "--yes")
	s.brokers.Do("cluster", "config", "set", "archive.history.ms=30000", "--yes")
	s.brokers.Do("user", "create", user, "--password-file", file)
	s.brokers.Do("acl", "grant", "consumer", user, "--topic", drill.Plain, "--group", group, "--yes")
	cl := newClient(s.t, s.brokers.Addr(), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer cl.Close()
	rig.CreateTopics(s.t, cl, rig.Topic{Name: ballast, Partitions: 1, Replicas: 3})
	var records []*kgo.Record
	for i := range heavy {
		records = append(records, &kgo.Record{Topic: ballast, Value: ballastAt(i)})
	}
	must(s.t, cl.ProduceSync(within(s.t), records...).FirstErr())
}

func ballastAt(offset int) []byte {
	return []byte(strings.Repeat(fmt.Sprintf("%10d", offset), ballastBytes/10))
}

func (s *stage) hasBallast(cl *kgo.Client, heavy int) {
	records := sites.Read(s.t, cl, ballast)[sites.Partition{Topic: ballast}]
	if len(records) != heavy {
		s.t.Errorf("the ballast has %d records, want %d", len(records), heavy)
	}
	for i, r := range records {
		if r.Offset != int64(i) || !slices.Equal(r.Value, ballastAt(i)) {
			s.t.Fatalf("record %d of the ballast has offset %d, and begins with %.10q", i, r.Offset, r.Value)
		}
	}
}

// accident kills one broker, the object store and a broker, or all brokers. Producers must never wait for the
// object store.
func (s *stage) accident(round int, l *load) {
	time.Sleep(time.Duration(s.rng.Int64N(int64(time.Second))))
	switch victim := s.rng.IntN(3); {
	case round%2 == 0:
		s.t.Logf("the store is killed, and then broker %d", victim+1)
		s.store.Kill()
		s.brokers.AwaitBackups("the store is missed", missesStore)
		l.goesOn()
		s.brokers.Kill(victim)
		s.store.Start()
	case round%6 == 5:
		s.t.Log("all brokers are killed")
		s.brokers.KillAll()
	default:
		s.t.Logf("broker %d is killed", victim+1)
		s.brokers.Kill(victim)
		l.goesOn()
	}
	s.brokers.Start()
	l.goesOn()
}

func missesStore(status archivecall.Status) error {
	isGone := func(e *objects.Error) bool {
		return e != nil && (e.Cause == objects.NoStore || e.Cause == objects.Unreachable)
	}
	if status.Watch != nil && isGone(status.Watch.PointError) ||
		slices.ContainsFunc(status.Brokers, func(w archivecall.BrokerStatus) bool { return isGone(w.StoreError) }) {
		return nil
	}
	return fmt.Errorf("the brokers say %+v, and the controller %+v", status.Brokers, status.Watch)
}

// awaitCompaction waits until compaction has removed at least half of the records of every partition.
func (s *stage) awaitCompaction(l *load) {
	cl := newClient(s.t, s.brokers.Addr())
	defer cl.Close()
	sites.Await(s.t, "the cleaner has run", func() error {
		for p, records := range sites.Read(s.t, cl, drill.Compacted) {
			if 2*len(records) > int(l.End(p)) {
				return fmt.Errorf("%v has %d records in %d offsets", p, len(records), l.End(p))
			}
		}
		return nil
	})
}

// makePoint creates a restore point. It retries if the point is incomplete, because an open transaction may outlast
// the short archive interval.
func (s *stage) makePoint() {
	sites.Await(s.t, "a point is complete", func() error {
		out, err := s.brokers.Try("archive", "point")
		s.t.Logf("$ holdfast archive point\n%s", out)
		return err
	})
}

func (s *stage) wipe() {
	for _, p := range s.brokers.Places {
		must(s.t, os.RemoveAll(p.DataDir))
		must(s.t, os.RemoveAll(p.Shared))
	}
}

func (s *stage) lastComplete() archive.Head {
	var listed struct{ Points []archivecall.PointInfo }
	out, err := s.brokers.Try("archive", "list", "--output", "json")
	if err := errors.Join(err, sites.DecodeFirst(out, &listed)); err != nil {
		s.t.Fatalf("archive list: %v\n%s", err, out)
	}
	for _, p := range slices.Backward(listed.Points) {
		if p.Error != nil {
			s.t.Errorf("point %s cannot be read: %v", p.Point, p.Error)
		} else if p.IsComplete() {
			return p.Head
		}
	}
	s.t.Fatalf("no point is complete:\n%s", out)
	return archive.Head{}
}

// restore restores a point while it kills brokers, and returns how many kills interrupted the restore. The object
// store is down around each kill, so that the restore cannot finish first.
func (s *stage) restore(point archive.Head) (interrupted int) {
	s.brokers.Do("archive", "verify", "--point", point.Point)
	s.brokers.Do("archive", "restore", "--all", "--point", point.Point, "--no-wait", "--yes")
	for _, victim := range s.rng.Perm(3)[:sizetest.Pick(1, 3)] {
		s.store.Kill()
		if s.awaitRestore(func(archivecall.RestoreStatus) bool { return true }).Running {
			interrupted++
		}
		s.brokers.Kill(victim)
		s.store.Start()
		s.brokers.Start()
	}
	r := s.awaitRestore(func(r archivecall.RestoreStatus) bool { return !r.Running })
	if r.Phase != "restored" || r.NoteCount > 0 || r.Groups != 1 {
		s.t.Fatalf("the restore has ended as %+v", r)
	}
	return interrupted
}

func (s *stage) awaitRestore(holds func(archivecall.RestoreStatus) bool) archivecall.RestoreStatus {
	return s.brokers.AwaitBackups("the restore has come so far", func(status archivecall.Status) error {
		if len(status.Restores) != 1 || !holds(status.Restores[0]) {
			return fmt.Errorf("%+v", status.Restores)
		}
		return nil
	}).Restores[0]
}

// goesOn checks that the restored cluster accepts writes to every topic and can be backed up.
func (s *stage) goesOn(cl *kgo.Client) {
	must(s.t, cl.ProduceSync(within(s.t), draw(s.rng, topics...)...).FirstErr())
	s.brokers.Do("archive", "claim", "--yes")
	s.makePoint()
	s.brokers.Do("archive", "verify")
}

// userGoesOn checks that the restored user and group resume at the committed offsets and that ACLs are enforced.
// The group had committed half of the records, so it must not resume at the end.
func (s *stage) userGoesOn(l *load, restored sites.Logs, began time.Time) {
	s.brokers.Do("cluster", "config", "set", "security.mode=enforce", "--yes")
	login := kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism())
	reader := newClient(s.t, s.logins, login, kgo.ConsumerGroup(group), kgo.ConsumeTopics(drill.Plain), kgo.DisableAutoCommit(),
		kgo.FetchMaxWait(200*time.Millisecond))
	defer reader.Close()
	first := map[sites.Partition]int64{}
	for ctx := within(s.t); len(first) < partitions; {
		fetches := reader.PollFetches(ctx)
		must(s.t, fetches.Err())
		for _, r := range fetches.Records() {
			p := sites.Partition{Topic: r.Topic, Partition: r.Partition}
			if _, seen := first[p]; !seen {
				first[p] = r.Offset
			}
		}
	}
	for p, offset := range first {
		if least := l.CommittedOffset(p, began); least == 0 || offset < least || offset > l.End(p)/2 || offset > int64(len(restored[p])) {
			s.t.Errorf("the group goes on at %d of %v, and had committed %d when the point began", offset, p, least)
		}
	}
	writer := newClient(s.t, s.logins, login, kgo.DisableIdempotentWrite())
	sites.Await(s.t, "a consumer may not write", func() error {
		err := writer.ProduceSync(within(s.t), &kgo.Record{Topic: drill.Plain}).FirstErr()
		if !errors.Is(err, kerr.TopicAuthorizationFailed) {
			return fmt.Errorf("got error %v", err)
		}
		return nil
	})
}
