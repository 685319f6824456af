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

// The quotas of TestQuota_OfLibrdkafka. What a client does not use for ten seconds is saved for it,
// at the brokers that it might have used.
const (
	quotaRate  = 400_000
	quotaBytes = 8_000_000
	quotaLeast = (quotaBytes - 10*quotaRate) / quotaRate * time.Second
	quotaMost  = quotaBytes / quotaRate * time.Second
	quotaLast  = 1_000_000 * time.Second / quotaRate // for librdkafka's largest batch: nobody waits for the last one's
)

// TestQuota_OfLibrdkafka: a client that writes and reads as fast as it can gets what its quotas
// allow, hears for how long it has to wait, and loses nothing.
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

// throttled runs kcat, which has to hear that it is slowed down, for as long as the quota wants.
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
