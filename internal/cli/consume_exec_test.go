//go:build unix

package cli_test

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/lag"
	"holdfast/internal/platform/clock"
	"holdfast/tests/harness/brokertest"
)

func TestExec(t *testing.T) {
	t.Parallel()
	addr := brokertest.StartLoopback(t, brokertest.LoopbackOptions{Brokers: 3,
		Set: append([]string{"group.share.min.record.lock.duration.ms=1000"}, quickGroups...)}).Addresses[0]
	for name, test := range map[string]func(queue){"status": statusAnswers, "data": jobsAreData, "brokers": jobsOfAllBrokers,
		"long": longJobKeepsItsLock, "start": commandCannotStart, "finish": ctrlCLetsItFinish, "stop": secondCtrlCStops,
		"warning": pipeIsWarnedOf, "guide": execOfTheGuide, "limit": hungCommandIsStopped, "slow": longCommandIsToldOf} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(queue{t, addr, name})
		})
	}
}

func (q queue) awaitFigures(want lag.ShareStats) {
	q.t.Helper()
	await(q.t, fmt.Sprintf("the figures are %+v", want), func() bool {
		got := q.described().Queue
		return got.Waiting == want.Waiting && got.InFlight == want.InFlight && got.Accepted == want.Accepted
	})
}

func statusAnswers(q queue) {
	q.fill(2)
	line := `echo $JOB_TOPIC $JOB_PARTITION $JOB_OFFSET $JOB_DELIVERY_COUNT; [ $JOB_OFFSET$JOB_DELIVERY_COUNT != 01 ] || exit 3`
	q.run(q.worker("-n", "3", "--exec", line)...).want(q.t, 0, "exit status 3", "status 0 0 1\n", "status 0 0 2\n", "status 0 1 1\n")
	q.awaitFigures(lag.ShareStats{Accepted: 2})
}

func jobsAreData(q queue) {
	q.fill(0)
	const text = `$(echo) "; 'x' *`
	hf(q.t, text+"\nb\n", q.args("produce", q.name, "-k", text)...).want(q.t, 0)
	q.run(q.worker("-n", "1", "--exec", `printf '%s|' "$JOB_KEY"; cat`)...).want(q.t, 0).prints(q.t, text+"|"+text)
	q.run(q.worker("-n", "1", "--exec", "cat", "-f", "%o=%v")...).want(q.t, 0).prints(q.t, "1=b")
	// A key with a NUL byte cannot be put in an environment variable, and the child process never reads the large
	// value.
	hf(q.t, strings.Repeat("v", 500_000)+"\n", q.args("produce", q.name, "-k", "a\x00b")...).want(q.t, 0)
	c := newCall("")
	c.env = []string{"JOB_KEY=of another job"}
	if code := c.run(q.t, q.args(q.worker("-n", "1", "--exec", `echo ${JOB_KEY-none}`)...)...); code != 0 || c.out.String() != "none\n" {
		q.t.Errorf("status %d: %s%s", code, c.out, c.err)
	}
	q.awaitFigures(lag.ShareStats{Accepted: 3})
}

// `consume --exec` must not prefetch while it holds a record. Prefetching happens only in a narrow race, so the
// test uses a large backlog. It runs alone, because its 900 processes take minutes beside the other tests.
func TestExec_FetchesNothingAhead(t *testing.T) {
	cluster, addr := fake(t, "ahead")
	q := queue{t, addr, "ahead"}
	hf(t, strings.Repeat("j\n", 1000), q.args("produce", q.name, "-p", "0")...).want(t, 0)
	var fetchesSinceAnswer, ahead atomic.Int32
	fetchesSinceAnswer.Store(math.MinInt32)
	cluster.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		switch r.(type) {
		case *kmsg.ShareAcknowledgeRequest:
			fetchesSinceAnswer.Store(0)
		case *kmsg.ShareFetchRequest:
			if fetchesSinceAnswer.Add(1) > 1 {
				ahead.Add(1)
			}
		}
		return nil, nil, false
	})
	q.run(q.worker("-n", "900", "--exec", ":")...).want(t, 0)
	if ahead.Load() > 0 || fetchesSinceAnswer.Load() != 0 {
		t.Errorf("%d fetches while a job was held, and %d behind the last answer", ahead.Load(), fetchesSinceAnswer.Load())
	}
}

func jobsOfAllBrokers(q queue) {
	q.run("topic", "create", q.name, "-p", "3").want(q.t, 0)
	for p := range 3 {
		hf(q.t, "j\nj\n", q.args("produce", q.name, "-p", fmt.Sprint(p))...).want(q.t, 0)
	}
	for range 3 {
		q.run(q.worker("-n", "2", "--exec", "printf $JOB_DELIVERY_COUNT")...).want(q.t, 0).prints(q.t, "11")
	}
}

// begin starts a share consumer with --exec, and returns once the child process has printed "begun".
func (q queue) begin(line string, more ...string) (c *call, end func()) {
	c, done := newCall(""), make(chan int)
	go func() { done <- c.run(q.t, q.args(q.worker(append(more, "--exec", line)...)...)...) }()
	c.out.wait(q.t, "begun")
	return c, func() {
		if code := <-done; code != 0 {
			q.t.Errorf("status %d: %s", code, c.err)
		}
	}
}

func longJobKeepsItsLock(q queue) {
	q.fill(2)
	q.run("group", "config", "set", q.name, "share.record.lock.duration.ms=3000").want(q.t, 0)
	_, end := q.begin("echo begun; sleep 4", "-n", "1")
	end()
	if got := q.take("1"); got[0] != [2]int{1, 1} {
		q.t.Errorf("the next offset and its attempt: %v", got)
	}
}

func commandCannotStart(q queue) {
	q.fill(3)
	plain := filepath.Join(q.t.TempDir(), "plain")
	if err := os.WriteFile(plain, nil, 0o600); err != nil {
		q.t.Fatal(err)
	}
	for _, line := range []string{"no-such-program --flag", "./no-such-program", plain, "echo 'open", " "} {
		q.run(q.worker("--exec", line)...).want(q.t, 2, "--exec")
	}
	q.run("consume", q.name, "--exec", "cat").want(q.t, 2, "--share-group")
	q.run(q.worker("--exec", "true && no-such-program")...).want(q.t, 1, "could not be started", "after attempt 1")
	if got := fmt.Sprint(q.take("1"), q.take("1")); got != "[[0 2]] [[1 1]]" {
		q.t.Errorf("offsets and attempts: %s", got)
	}
}

func ctrlCLetsItFinish(q queue) {
	q.fill(3)
	gate := filepath.Join(q.t.TempDir(), "gate")
	c, end := q.begin("echo begun; until [ -e " + gate + " ]; do sleep 0.05; done")
	c.interrupts <- os.Interrupt
	c.err.wait(q.t, "another Ctrl-C")
	if err := os.WriteFile(gate, nil, 0o600); err != nil {
		q.t.Error(err)
	}
	end()
	q.awaitFigures(lag.ShareStats{Waiting: 2, Accepted: 1})
}

// If the child process exits with 0 because it was told to stop, its record must not be accepted.
func secondCtrlCStops(q queue) {
	q.fill(3)
	c, end := q.begin("trap 'exit 0' TERM; echo begun; while :; do sleep 0.05; done")
	c.interrupts <- os.Interrupt
	c.err.wait(q.t, "another Ctrl-C")
	c.interrupts <- os.Interrupt
	end()
	q.awaitFigures(lag.ShareStats{Waiting: 3})
}

func hungCommandIsStopped(q queue) {
	q.fill(1)
	for i, line := range []string{"trap 'exit 0' TERM; sleep 600", "trap '' TERM; sleep 600", "trap 'exit 127' TERM; sleep 600"} {
		q.run(q.worker("-n", "1", "--exec", line, "--exec-timeout", "300ms")...).
			want(q.t, 0, "has reached --exec-timeout 300ms", fmt.Sprint("released after attempt ", i+1))
	}
	q.run(q.worker("-n", "1", "--exec", ":", "--exec-timeout", "1h")...).want(q.t, 0)
	q.awaitFigures(lag.ShareStats{Accepted: 1})
	q.run(q.worker("--exec", ":", "--exec-timeout", "-1s")...).want(q.t, 2, "--exec-timeout")
	q.run(q.worker("-n", "1", "--exec-timeout", "1s")...).want(q.t, 2, "--exec-timeout")
}

// minuteless is a clock on which timers of exactly one minute fire almost immediately.
type minuteless struct{ clock.Clock }

type minutelessTimer struct{ clock.Timer }

func (c minuteless) NewTimer(d time.Duration) clock.Timer {
	if d == time.Minute {
		return minutelessTimer{c.Clock.NewTimer(time.Millisecond)}
	}
	return c.Clock.NewTimer(d)
}

func (t minutelessTimer) Reset(time.Duration) bool { return t.Timer.Reset(10 * time.Millisecond) }

func longCommandIsToldOf(q queue) {
	q.fill(1)
	gate := filepath.Join(q.t.TempDir(), "gate")
	c, done := newCall(""), make(chan int)
	c.clock = minuteless{c.clock}
	go func() {
		done <- c.run(q.t, q.args(q.worker("-n", "1", "--exec", "until [ -e "+gate+" ]; do sleep 0.05; done")...)...)
	}()
	c.err.wait(q.t, "warning: job slow/0 at offset 0 has been running for 2m")
	if err := os.WriteFile(gate, nil, 0o600); err != nil {
		q.t.Error(err)
	}
	if code := <-done; code != 0 || !strings.Contains(c.err.String(), "--exec-timeout") {
		q.t.Errorf("status %d: %s", code, c.err)
	}
	q.awaitFigures(lag.ShareStats{Accepted: 1})
}

func pipeIsWarnedOf(q queue) {
	q.fill(4)
	reader, pipe, err := os.Pipe()
	if err != nil {
		q.t.Fatal(err)
	}
	defer pipe.Close()
	to := func(out *os.File, args ...string) result {
		c := newCall("")
		return result{code: c.runTo(q.t, out, q.args(q.worker(args...)...)...), err: c.err.String()}
	}
	to(pipe, "-n", "1").want(q.t, 0, "warning: stdout is a pipe", "--exec")
	if said := to(pipe, "-n", "1", "--exec", "cat").err + q.run(q.worker("-n", "1")...).err; said != "" {
		q.t.Error(said)
	}
	if err := reader.Close(); err != nil {
		q.t.Fatal(err)
	}
	to(pipe, "--exec", "cat").want(q.t, 1, "closed pipe", "after attempt 1")
}

func execOfTheGuide(q queue) {
	const line = `read n; echo $((n * n))`
	page, err := os.ReadFile("../../docs/guide/queues.md")
	if err != nil || !strings.Contains(string(page), "--share-group squares -n 1 --exec '"+line+"'\n4\n") {
		q.t.Fatalf("the guide has another example: %v", err)
	}
	q.fill(0)
	hf(q.t, "2\n", q.args("produce", q.name)...).mustSucceed(q.t)
	q.run(q.worker("-n", "1", "--exec", line)...).want(q.t, 0).prints(q.t, "4\n")
}
