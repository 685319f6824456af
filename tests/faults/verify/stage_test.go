//go:build rig

package verify_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/ackfile"
	"holdfast/internal/trial/verifier"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// waitTimeout limits every wait. Apache Kafka needs minutes on a busy machine.
const waitTimeout = 4 * time.Minute

// stage is a cluster against which `holdfast verify` runs.
type stage struct {
	*cluster.Cluster
	t     *testing.T
	dir   string
	seed  uint64
	rng   *rand.Rand
	disks []*rig.Disk
	// lazy is true if the brokers do not fsync the files that they need to restart. The test then syncs the disks
	// once, so that only records are lost.
	lazy   bool
	began  time.Time
	runs   int
	rounds int
}

// newStage starts the brokers. If `power` is true, each broker has its own disk that can lose power.
func newStage(t *testing.T, o cluster.Options, power bool) *stage {
	_, apache := o.Target.(rig.ApacheKafka)
	s := &stage{t: t, dir: rig.TempDir(t), seed: rig.Seed(t), lazy: apache || o.Fault != "", began: time.Now()}
	s.rng = rand.New(rand.NewPCG(s.seed, 1))
	for i := 0; power && i < o.Brokers; i++ {
		disk := rig.NewDisk(t, 3<<10)
		s.disks, o.Roots = append(s.disks, disk), append(o.Roots, disk.Path())
	}
	o.Dir = s.dir
	s.Cluster = cluster.Run(t, o)
	return s
}

func (s *stage) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// holdfast starts a command of the regular holdfast binary against the cluster.
func (s *stage) holdfast(log string, args ...string) *rig.Process {
	p, err := rig.Start(rig.Command{Path: rig.Binary(s.t), Args: append(args, "-b", s.Addr()), Log: filepath.Join(s.dir, log),
		Env: []string{"HOME=" + s.dir}})
	s.must(err)
	s.t.Cleanup(p.Kill)
	return p
}

// run is a `holdfast verify` process that writes records.
type run struct {
	*rig.Process
	s           *stage
	topic, file string
}

// begin starts `holdfast verify` and waits until every partition has acknowledged records.
func (s *stage) begin(flags ...string) *run {
	s.runs++
	r := &run{s: s, topic: fmt.Sprintf("run-%d", s.runs)}
	r.file = filepath.Join(s.dir, r.topic+".acks")
	r.Process = s.holdfast(r.topic+".log", slices.Concat([]string{"verify", "--duration", "0", "--topic", r.topic, "--file", r.file,
		"-O", "jsonl", "--wait", waitTimeout.String(), "-X", "request.timeout.ms=2000"}, flags)...)
	s.must(r.awaitAcks())
	for _, disk := range s.disks {
		if s.lazy {
			s.must(disk.Sync())
		}
	}
	return r
}

// noted returns the number of acknowledgements in the run's file, by partition.
func (r *run) noted() ([]int64, error) {
	f, err := os.Open(r.file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	file, err := ackfile.NewReader(f)
	if err != nil {
		return nil, err
	}
	counts := make([]int64, len(file.Header.Starts))
	for {
		acks, err := file.Next()
		if err == io.EOF {
			return counts, nil
		}
		if err != nil {
			return nil, err
		}
		counts[acks.Partition] += int64(acks.Count)
	}
}

// awaitAcks waits until every partition has acknowledged further records.
func (r *run) awaitAcks() error {
	const more = 100
	var before []int64
	for until := time.Now().Add(waitTimeout); r.Alive() && time.Now().Before(until); time.Sleep(100 * time.Millisecond) {
		counts, err := r.noted()
		if err != nil { // The command has not created its file yet.
			continue
		}
		if before == nil {
			before = counts
		}
		if slices.EqualFunc(before, counts, func(was, is int64) bool { return is >= was+more }) {
			return nil
		}
	}
	return fmt.Errorf("verify does not go on writing:\n%s\n%s", r.Tail(2000), r.s.Tails(1500))
}

// accident injects a fault, and may leave brokers down.
type accident func(*run) error

// suffer injects the faults in order. After each fault, it restarts the brokers and waits until writes continue.
func (r *run) suffer(accidents ...accident) error {
	for _, happen := range accidents {
		time.Sleep(time.Duration(r.s.rng.Int64N(int64(500 * time.Millisecond))))
		r.s.rounds++
		if err := happen(r); err != nil {
			return err
		}
		if err := r.s.Start(); err != nil {
			return err
		}
		if err := r.awaitAcks(); err != nil {
			return err
		}
	}
	return nil
}

func killSome(r *run) error { return cluster.KillRandom(r.s.Cluster, r.s.rng) }

func killAll(r *run) error { return cluster.KillAll(r.s.Cluster, r.s.rng) }

// cutPower returns a fault that cuts the power of `dark` brokers, which keep running for a moment without a disk.
func cutPower(dark int) accident {
	return func(r *run) (err error) {
		victims := r.s.rng.Perm(len(r.s.disks))[:dark]
		for _, i := range victims {
			err = errors.Join(err, r.s.disks[i].Cut())
		}
		time.Sleep(time.Duration(r.s.rng.Int64N(int64(200 * time.Millisecond))))
		for _, i := range victims {
			r.s.Nodes[i].Kill()
		}
		for _, i := range victims {
			err = errors.Join(err, r.s.disks[i].Restore())
		}
		return err
	}
}

// killLeaderAlone pauses the followers of partition 0 for half a second and then kills its leader.
func killLeaderAlone(r *run) error {
	c, first := r.s.Cluster, kafka.TopicPartition{Topic: r.topic}
	if err := c.WaitISR(waitTimeout, r.topic); err != nil {
		return err
	}
	p, err := c.WaitPartition(waitTimeout, first, "a leader", func(p cluster.Partition) bool { return p.Leader > 0 })
	if err != nil {
		return err
	}
	followers := c.Others(p.Leader)
	for _, n := range followers {
		err = errors.Join(err, n.Pause())
	}
	time.Sleep(500 * time.Millisecond)
	c.Node(p.Leader).Kill()
	for _, n := range followers {
		n.Resume()
	}
	replaced := func(q cluster.Partition) bool { return q.Leader > 0 && q.Leader != p.Leader }
	_, late := c.WaitPartition(waitTimeout, first, "another leader", replaced)
	return errors.Join(err, late)
}

// verdictOf waits for a verify process to exit and returns its verdict. The exit status must match the verdict.
func (s *stage) verdictOf(p *rig.Process) (v verifier.Verdict) {
	s.t.Helper()
	status, err := p.WaitExit(3 * waitTimeout)
	s.must(err)
	for line := range strings.Lines(p.Tail(1 << 24)) {
		if strings.HasPrefix(line, "{") {
			s.must(json.Unmarshal([]byte(line), &v))
		}
	}
	want, known := map[verifier.Result]int{verifier.OK: 0, verifier.Broken: 10, verifier.Undecided: 11}[v.Result]
	if !known || status != want || v.Acknowledged != v.Present+v.Lost+v.Undecided {
		s.t.Fatalf("status %d:\n%s", status, p.Tail(4000))
	}
	return v
}

// checkAgain runs `holdfast verify --check` on the run's acknowledgement file and returns the verdict.
func (r *run) checkAgain() verifier.Verdict {
	r.s.runs++
	log := fmt.Sprintf("check-%d.log", r.s.runs)
	return r.s.verdictOf(r.s.holdfast(log, "verify", "--check", r.file, "-O", "jsonl", "--wait", waitTimeout.String()))
}

// end interrupts the run and returns its verdict. A second check from the file must report the same lost records.
func (r *run) end() verifier.Verdict {
	r.s.t.Helper()
	r.Signal(os.Interrupt)
	v := r.s.verdictOf(r.Process)
	again := r.checkAgain()
	if again.Acknowledged != v.Acknowledged || v.Undecided+again.Undecided == 0 && named(again, "lost") != named(v, "lost") {
		r.s.t.Errorf("the run says %+v\nand its file %+v", v, again)
	}
	return v
}

// named formats the verdict's offset ranges of one kind, such as "lost".
func named(v verifier.Verdict, what string) string {
	var list []string
	for _, r := range v.Offsets {
		if r.What == what {
			list = append(list, fmt.Sprintf("%d-%d of partition %d", r.First, r.Last, r.Partition))
		}
	}
	return strings.Join(list, ", ")
}

// awaitWhole waits until all replicas and voters are in sync, so that the cluster can lose a broker again.
func (r *run) awaitWhole() error {
	return errors.Join(r.s.WaitISR(waitTimeout, r.topic), r.s.WaitVoters(waitTimeout))
}

func (s *stage) record(what string, v verifier.Verdict, figures string) {
	result := rig.Result{What: what, Seed: s.seed, Rounds: s.rounds, Acknowledged: v.Acknowledged, Lost: v.Lost, Duplicated: v.Duplicates,
		Other: v.Reordered, Figures: figures, Seconds: time.Since(s.began).Seconds()}
	for _, n := range v.Other {
		result.Other += n
	}
	rig.Record(s.t, result)
}
