package cli_test

import (
	"io"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// hesitant is a clock and a user in one. An hour passes while the user reads a prompt.
type hesitant struct {
	unhurried
	answer  io.Reader
	hasRead atomic.Bool
}

func (h *hesitant) Now() time.Time {
	if h.hasRead.Load() {
		return time.Now().Add(time.Hour)
	}
	return time.Now()
}

func (h *hesitant) Read(p []byte) (int, error) {
	h.hasRead.Store(true)
	return h.answer.Read(p)
}

func TestRelativeTime_MeansWhatThePlanShowed(t *testing.T) {
	t.Parallel()
	addr := startTxnBroker(t).address
	hf(t, "", "topic", "create", "orders", "-p", "1", "-b", addr).want(t, 0)
	client, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, age := range []time.Duration{150 * time.Minute, 90 * time.Minute, 0} {
		record := &kgo.Record{Topic: "orders", Timestamp: time.Now().Add(-age)}
		if err := client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	user := &hesitant{answer: strings.NewReader("yes\n")}
	run := func(line string) result {
		c := newCall("")
		c.clock, c.in, c.inTTY = user, user, true
		code := c.run(t, append(strings.Fields(line), "-b", addr)...)
		return result{code, c.out.String(), c.err.String()}
	}

	const seek = "group seek billing --topic orders -O jsonl "
	plan := run(seek+"--to @-2h").want(t, 0, `"to":1`)
	flags := regexp.MustCompile(`use (.*) to apply this`).FindStringSubmatch(plan.err)
	if flags == nil {
		t.Fatalf("the plan ends with %q, want the flags that apply it", plan.err)
	}
	run("topic trim orders -o @-2h").want(t, 0, "1 record of orders", "begins at 1")
	run(seek+"--to @-2h").want(t, 0, `"to":2`) // The hour has passed.
	run(seek+flags[1]).want(t, 0, `"to":1`, "offsets reset")
}
