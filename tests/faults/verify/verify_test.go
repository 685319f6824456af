//go:build rig

package verify_test

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"holdfast/internal/trial/verifier"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

// loop is the cycle of faults that is applied to both Holdfast and Apache Kafka.
var loop = []accident{cutPower(3), killSome, cutPower(1), killAll}

// `holdfast verify` must find no lost or duplicated record after kills and power cuts.
func TestVerifyFindsNothingLost(t *testing.T) {
	t.Parallel()
	s := newStage(t, cluster.Options{Brokers: 3}, true)
	r := s.begin()
	for round := range rig.Rounds(t, len(loop), 60) {
		s.must(r.awaitWhole())
		s.must(r.suffer(loop[round%len(loop)]))
	}
	v := r.end()
	if v.Result != verifier.OK || v.Present != v.Acknowledged || v.Duplicates != 0 || !v.Idempotent {
		t.Errorf("seed %d: %+v", s.seed, v)
	}
	s.record("holdfast verify beside kill -9 and power cuts of one broker and of all three", v,
		fmt.Sprintf("longest pause %d ms", v.LongestPause.Millis))
}

// `holdfast verify` is killed together with the broker. Every record that its file lists as acknowledged must be
// present afterwards.
func TestVerifyKilledLeavesItsFile(t *testing.T) {
	t.Parallel()
	s := newStage(t, cluster.Options{Brokers: 1}, false)
	r := s.begin()
	s.must(killAll(r))
	r.Kill()
	s.must(s.Start())
	noted, err := r.noted()
	s.must(err)
	v := r.checkAgain()
	if v.Result != verifier.OK || v.Present != noted[0] || len(v.Notes) == 0 {
		t.Errorf("the file has %d acknowledgements: %+v", noted[0], v)
	}
	s.record("holdfast verify killed together with the broker, and its file checked", v, "")
}

// until repeats verify runs with the given faults until a verdict reports offsets of the kind `what`, and returns
// that verdict.
func (s *stage) until(what string, runs int, accidents []accident, flags ...string) verifier.Verdict {
	for left := runs; ; left-- {
		r := s.begin(flags...)
		err := r.suffer(accidents...)
		if err != nil { // A broker that has lost data may fail to restart. The verdict still covers what could be read.
			s.t.Logf("the accidents ended early: %v", err)
		}
		v := r.end()
		if v.Result == verifier.Broken && named(v, what) != "" {
			return v
		}
		if left == 1 || err != nil {
			s.t.Fatalf("nothing is %s after %d accidents (seed %d): %+v", what, s.rounds, s.seed, v)
		}
	}
}

// `holdfast verify` must detect brokers that have a deliberately planted bug.
func TestVerifyCatchesPlantedFaults(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		fault, what string
		brokers     int
		accidents   []accident
	}{
		{rig.FaultAckBeforeWrite, "lost", 1, []accident{killAll}},
		{rig.FaultNoProducerTable, "doubled", 1, slices.Repeat([]accident{killAll}, 3)},
		{rig.FaultAckEarly, "lost", 3, []accident{killLeaderAlone}},
		{rig.FaultNoFsync, "lost", 1, []accident{cutPower(1)}},
	} {
		t.Run(c.fault, func(t *testing.T) {
			t.Parallel()
			// Disable push replication. Data pushed to a paused follower waits in its socket, and would survive the
			// leader's death.
			o := cluster.Options{Brokers: c.brokers, Fault: c.fault, Set: []string{"replica.push.enable=false"}}
			s := newStage(t, o, c.fault == rig.FaultNoFsync)
			v := s.until(c.what, 20, c.accidents)
			s.record("planted fault "+c.fault+": caught by holdfast verify", v, c.what+": "+named(v, c.what))
		})
	}
	t.Run("clean-drops-latest", func(t *testing.T) {
		t.Parallel()
		s := newStage(t, cluster.Options{Brokers: 1, Fault: "clean-drops-latest"}, false)
		v := s.compacted()
		if v.Result != verifier.Broken || named(v, "lost") == "" {
			t.Fatalf("nothing is lost: %+v", v)
		}
		s.record("planted fault clean-drops-latest: caught by holdfast verify", v, "lost: "+named(v, "lost"))
	})
}

// compacted runs verify on a compacted topic, compacts it, and returns the verdict of a second check.
func (s *stage) compacted() verifier.Verdict {
	r := s.begin("--set", "cleanup.policy=compact")
	r.Signal(os.Interrupt)
	s.verdictOf(r.Process)
	compact := s.holdfast("compact.log", "topic", "compact", r.topic)
	if status, err := compact.WaitExit(waitTimeout); status != 0 || err != nil {
		s.t.Fatalf("topic compact: status %d, %v\n%s", status, err, compact.Tail(2000))
	}
	return r.checkAgain()
}

// This is the control for the planted compaction bug. A verify run uses each key once, so correct compaction
// removes no record.
func TestVerifySurvivesCompaction(t *testing.T) {
	t.Parallel()
	s := newStage(t, cluster.Options{Brokers: 1}, false)
	v := s.compacted()
	if v.Result != verifier.OK {
		t.Errorf("%+v", v)
	}
	s.record("holdfast verify on a topic that was compacted", v, "")
}

// This test is for comparison. Kafka's defaults leave records in the page cache, so a power cut of all brokers
// loses some. Like Holdfast, Kafka runs with three replicas and min.insync.replicas=2.
func TestVerifyNamesWhatApacheKafkaLoses(t *testing.T) {
	if !rig.Full() {
		t.Skip("belongs to full runs (HOLDFAST_RIG_FULL=1)")
	}
	s := newStage(t, cluster.Options{Brokers: 3, Target: rig.ApacheKafka{}}, true)
	v := s.until("lost", 3, loop)
	lost := named(v, "lost")
	t.Logf("lost: %s", lost)
	v.Offsets = v.Offsets[:min(3, len(v.Offsets))] // The lost ranges come first in the list.
	s.record("for comparison: holdfast verify beside kill -9 and power cuts of three brokers of Apache Kafka in its default mode", v,
		fmt.Sprintf("Apache Kafka lost %d of %d acknowledged records, including the offsets %s; all: %s",
			v.Lost, v.Acknowledged, named(v, "lost"), lost))
}
