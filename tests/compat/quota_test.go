//go:build rig

package compat_test

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/tests/harness/rig"
)

// These are the quota and the expected durations of TestQuota_OfLibrdkafka. A client can save up ten seconds of
// unused quota at the brokers that it might have used.
const (
	quotaRate  = 400_000
	quotaBytes = 8_000_000
	quotaLeast = (quotaBytes - 10*quotaRate) / quotaRate * time.Second
	quotaMost  = quotaBytes / quotaRate * time.Second
	// quotaLast is the throttle time of librdkafka's largest batch. A client does not wait out the throttle time of
	// its last batch.
	quotaLast = 1_000_000 * time.Second / quotaRate
)

// A client that produces and consumes at full speed must get the throughput that its quotas allow, receive throttle
// times, and lose no records.
func TestQuota_OfLibrdkafka(t *testing.T) {
	if _, err := exec.LookPath("kcat"); err != nil {
		rig.Missing(t, "kcat", "kcat is not installed (apt-get install kcat)")
	}
	b := start(t)
	began := time.Now()
	cl, topic, who := rig.NewClient(t, b.addr), topicName("quota"), "limited"
	rig.CreateTopics(t, cl, rig.Topic{Name: topic, Partitions: 1, Replicas: rig.DefaultReplicas})
	limit := kadm.AlterClientQuotaEntry{Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: &who}},
		Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: quotaRate}, {Key: "consumer_byte_rate", Value: quotaRate}}}
	if got, err := kadm.NewClient(cl).AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{limit}); err != nil || got[0].Err != nil {
		t.Fatal(got, err)
	}
	var lines strings.Builder
	for i := 0; lines.Len() < quotaBytes; i++ {
		fmt.Fprintf(&lines, "%08d %s\n", i, strings.Repeat("x", 990))
	}
	to := []string{"-b", b.addr, "-t", topic, "-p", "0", "-X", "client.id=" + who}
	_, wrote := throttled(t, lines.String(), append([]string{"-P"}, to...)...)
	read, took := throttled(t, "", append([]string{"-C", "-e", "-o", "beginning"}, to...)...)
	if read != lines.String() {
		t.Errorf("%d bytes come back, want %d", len(read), lines.Len())
	}
	rig.Record(t, rig.Result{What: "librdkafka under quotas for writes and reads: slowed down, told so, nothing lost",
		Seconds: time.Since(began).Seconds(), Figures: fmt.Sprintf("%v and %v, want %v to %v", wrote, took, quotaLeast, quotaMost)})
}

// throttled runs kcat and checks that it reports throttling and takes as long as the quota requires.
func throttled(t *testing.T, stdin string, args ...string) (out string, took time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "kcat", args...)
	cmd.Stdin = strings.NewReader(stdin)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	began := time.Now()
	err := cmd.Run()
	took = time.Since(began).Round(100 * time.Millisecond)
	if err != nil || !strings.Contains(stderr.String(), "throttled request for") || took < quotaLeast-quotaLast || took > quotaMost*12/10 {
		t.Errorf("kcat %s took %v, want %v to %v: %v\n%s", args[0], took, quotaLeast, quotaMost, err, stderr.String())
	}
	return stdout.String(), took
}
