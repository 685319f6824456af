//go:build rig

package registry_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/meanings"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

const (
	topic    = "typed"
	brokers  = 3
	imageMiB = 3 << 10
)

// site is a cluster together with a schema registry client for each broker.
type site struct {
	sites.Holdfast
	registries []schemacopy.Registry
}

// stage is the state of one run. The load and the checks go to the embedded site, which is the cluster currently in
// use.
type stage struct {
	site
	t      *testing.T
	dice   *rand.Rand
	ledger *meanings.Ledger
	disks  []*rig.Disk
	store  string // the archive.url setting
}

func TestAnIDKeepsItsMeaning(t *testing.T) {
	began, seed, rounds := time.Now(), rig.Seed(t), rig.Rounds(t, 4, 20)
	s := &stage{t: t, dice: rand.New(rand.NewPCG(seed, 0)), ledger: &meanings.Ledger{Topic: topic}, store: "archive.url=" + rig.TempDir(t)}
	s.site = s.newSite(s.store, "archive.interval.ms=2000", "replica.lag.time.max.ms=4000")
	for i := range s.Places {
		s.disks = append(s.disks, rig.NewDisk(t, imageMiB))
		s.Places[i].DataDir = filepath.Join(s.disks[i].Path(), "data")
	}
	s.Start()
	s.Do("archive", "init")
	rig.CreateTopics(t, rig.NewClient(t, s.Addr()), rig.Topic{Name: topic, Partitions: 3, Replicas: brokers})
	s.underLoad(func() {
		for round := range rounds {
			s.accident(round)
		}
	})
	s.checkIDs(time.Now())
	figures := []any{s.recoverFromStaleDisk(), s.restoreElsewhere(), s.failOver()}
	rig.Record(t, rig.Result{What: "schemas were registered during kills, power cuts, a forced recovery, a restore and a fail-over",
		Seed: seed, Rounds: rounds, Acknowledged: int64(len(s.ledger.Entries())), Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("%s; %s; %s; %d versions were deleted", append(figures, s.ledger.Deleted())...)})
}

func (s *stage) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// newSite creates a cluster with schema registry listeners, but does not start it.
func (s *stage) newSite(settings ...string) site {
	x := site{Holdfast: sites.NewHoldfast(s.t, brokers)}
	dial := func(address string, limit time.Duration) (net.Conn, error) {
		return net.DialTimeout("tcp", address, limit)
	}
	for i := range x.Places {
		address := fmt.Sprint("127.0.0.1:", rig.FreePort(s.t))
		x.Places[i].Set = append(slices.Clone(settings), "schema.registry.listen="+address)
		x.registries = append(x.registries, meanings.At(address, dial))
	}
	return x
}

// underLoad calls happen while producers register schemas and write records with them.
func (s *stage) underLoad(happen func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	cl, registries := rig.NewClient(s.t, s.Addr(), kgo.RecordPartitioner(kgo.RoundRobinPartitioner())), s.registries
	defer cl.Close()
	var producers sync.WaitGroup
	defer producers.Wait()
	defer cancel()
	write := func(e meanings.Entry) {
		cl.TryProduce(ctx, &kgo.Record{Topic: s.ledger.Topic, Key: e.Key(), Value: e.Value()}, nil)
	}
	for range brokers {
		dice := rand.New(rand.NewPCG(s.dice.Uint64(), 0))
		producers.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(time.Duration(dice.IntN(40)) * time.Millisecond) {
				if err := s.ledger.Step(ctx, registries, dice, write); meanings.IsFinding(err) {
					s.t.Error(err)
				}
			}
		})
	}
	s.goesOn()
	happen()
}

func (s *stage) goesOn() {
	goal := len(s.ledger.Entries()) + 10
	sites.Await(s.t, "schemas are registered", func() error {
		if has := len(s.ledger.Entries()); has < goal {
			return fmt.Errorf("%d of %d", has, goal)
		}
		return nil
	})
}

// awaitInSync waits until the schemas topic has a full ISR, and returns the index of its leader.
func (s *stage) awaitInSync() (leader int) {
	cl := rig.NewClient(s.t, s.Addr())
	defer cl.Close()
	sites.Await(s.t, "all brokers have the schemas", func() error {
		all, err := kadm.NewClient(cl).Metadata(s.t.Context(), kafka.SchemasTopic)
		p := all.Topics[kafka.SchemasTopic].Partitions[0]
		if leader = int(p.Leader) - 1; err != nil || leader < 0 || len(p.ISR) < brokers {
			return fmt.Errorf("%+v: %v", p, err)
		}
		return nil
	})
	return leader
}

// accident kills the registry's leader or all brokers, with a power cut in every second round.
func (s *stage) accident(round int) {
	victims, isPowerCut := []int{s.awaitInSync()}, round%2 == 1
	if round%4 >= 2 {
		victims = s.dice.Perm(brokers)
	}
	s.t.Logf("the brokers at %v end; by a power cut: %t", victims, isPowerCut)
	if isPowerCut {
		for _, i := range victims {
			s.must(s.disks[i].Cut())
		}
	}
	time.Sleep(time.Duration(s.dice.IntN(200)) * time.Millisecond)
	for _, i := range victims {
		if s.Kill(i); isPowerCut {
			s.must(s.disks[i].Restore())
		}
	}
	if len(victims) == 1 {
		s.goesOn()
	}
	s.Start()
	s.goesOn()
}

// ask retries a registry call on random brokers until it succeeds.
func (s *stage) ask(question func(context.Context, schemacopy.Registry) error) {
	s.t.Helper()
	sites.Await(s.t, "the registry answers", func() error {
		err := question(s.t.Context(), s.registries[s.dice.IntN(brokers)])
		if meanings.IsFinding(err) {
			s.t.Fatal(err)
		}
		return err
	})
}

// checkIDs checks that every schema id returned before `since` still resolves. It returns the number of later ids
// that were lost and came back when their schemas were registered again.
func (s *stage) checkIDs(since time.Time) (revived int) {
	for _, e := range s.ledger.Entries() {
		s.ask(func(ctx context.Context, at schemacopy.Registry) error {
			if e.Answered.Before(since) {
				return s.ledger.Decode(ctx, at, e.Key(), e.Value())
			}
			wasLost, err := s.ledger.RestoreIfLost(ctx, at, e)
			if wasLost {
				revived++
			}
			return err
		})
	}
	return revived
}

func (s *stage) countDenied() (denied int) {
	for _, e := range s.ledger.Entries() {
		s.ask(func(ctx context.Context, at schemacopy.Registry) error {
			err := s.ledger.Decode(ctx, at, e.Key(), e.Value())
			if errors.Is(err, meanings.ErrSchemaMissing) {
				denied++
				return nil
			}
			return err
		})
	}
	return denied
}

func (s *stage) decodeRecords() (decoded int) {
	cl := rig.NewClient(s.t, s.Addr())
	defer cl.Close()
	for _, records := range sites.Read(s.t, cl, topic) {
		for _, r := range records {
			s.ask(func(ctx context.Context, at schemacopy.Registry) error {
				return s.ledger.Decode(ctx, at, r.Key, r.Value)
			})
			decoded++
		}
	}
	if decoded == 0 {
		s.t.Fatal("there is no record to decode")
	}
	return decoded
}

// makePoint creates a complete restore point and returns its name.
func (s *stage) makePoint() string {
	var made struct{ Point struct{ Point string } }
	sites.Await(s.t, "a point is complete", func() error {
		out, err := s.Try("archive", "point", "-O", "json")
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		_, object, _ := strings.Cut(out, "{") // The command may print a progress message before the JSON.
		return sites.DecodeFirst("{"+object, &made)
	})
	return made.Point.Point
}

// recoverFromStaleDisk recovers the cluster from a stale disk, which loses schemas. New schemas are registered
// before the lost ones are restored, so that ids taken from a counter would be reused.
func (s *stage) recoverFromStaleDisk() string {
	var point string
	var asked time.Time
	s.underLoad(func() {
		s.awaitInSync()
		s.Kill(2)
		s.goesOn()
		asked, point = time.Now(), s.makePoint()
		s.goesOn()
		s.KillAll()
	})
	s.must(errors.Join(os.RemoveAll(s.Places[0].DataDir), os.RemoveAll(s.Places[1].DataDir)))
	if out, err := exec.Command(rig.Binary(s.t), "cluster", "recover", s.Places[2].DataDir, "--yes").CombinedOutput(); err != nil {
		s.t.Fatalf("recover: %v\n%s", err, out)
	}
	s.StartOne(2) // Start the recovered broker first, or the two empty brokers would form a new cluster.
	s.Start()
	s.awaitInSync()
	s.AwaitOutput("cluster-recovered", "loss", "list")
	lost := s.countDenied()
	for range lost {
		s.ask(func(ctx context.Context, at schemacopy.Registry) error {
			_, err := s.ledger.Register(ctx, at)
			return err
		})
	}
	s.Do("archive", "restore", "--schemas", "--point", point, "--yes")
	revived := s.checkIDs(asked)
	if revived == 0 || revived == lost {
		s.t.Errorf("too little has happened: of %d lost ids, %d were not in the point", lost, revived)
	}
	s.decodeRecords()
	s.Do("archive", "claim", "--force", "--yes")
	return fmt.Sprintf("a forced cluster recovery lost %d schema ids, of which %d were restored from the backup and %d by "+
		"registering the schemas again", lost, lost-revived, revived)
}

// restoreElsewhere restores a point that was made under load into a new cluster, which has its own producers during
// the restore.
func (s *stage) restoreElsewhere() string {
	var point string
	var asked time.Time
	s.underLoad(func() {
		asked, point = time.Now(), s.makePoint()
		s.goesOn()
		s.KillAll()
	})
	s.site = s.newSite(s.store)
	s.Start()
	s.besideOthers("restoring", func() { s.Do("archive", "restore", "--all", "--point", point, "--yes") })
	return fmt.Sprintf("%d restored records decoded, and %d later ids came back", s.decodeRecords(), s.checkIDs(asked))
}

// besideOthers calls happen while producers register the schemas of another topic.
func (s *stage) besideOthers(name string, happen func()) {
	others := *s
	others.ledger = &meanings.Ledger{Topic: name}
	s.Do("topic", "create", name)
	others.underLoad(happen)
	others.checkIDs(time.Now())
}

// failOver kills the cluster under load and promotes its standby, which must have every schema older than the
// replication lag.
func (s *stage) failOver() string {
	const link = "site"
	standby := s.newSite(sites.Link(link, s.Addr())...)
	standby.Start()
	var safe time.Time
	s.underLoad(func() {
		standby.Do("mirror", "standby", link, "--topics", topic, "--yes")
		s.goesOn()
		safe = time.Now()
		standby.AwaitStatus(link, "a round has begun and ended since", func(status mirrorcall.Status) error {
			if status.Window == mirrorcall.Never || status.Window+time.Second > time.Since(safe) {
				return fmt.Errorf("the loss window is %v", status.Window)
			}
			return nil
		})
		s.goesOn()
		s.KillAll()
	})
	s.site = standby
	s.besideOthers("promoting", func() { s.Do("mirror", "promote", "--link", link, "--force", "--yes") })
	revived := s.checkIDs(safe)
	s.underLoad(func() {})
	return fmt.Sprintf("after a fail-over, %d ids of the loss window came back, and %d records decoded", revived, s.decodeRecords())
}
