package cluster_test

import (
	"errors"
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// corruptBatch flips a bit in the batch at `offset` of t-0, whose batches are 300 KiB each.
func corruptBatch(r *brokertest.Standalone, segment, offset int64) {
	r.T.Helper()
	file := path.Join(brokertest.DataDir, "t-0", fmt.Sprintf("%020d.log", segment))
	if err := r.Env.Disk.FlipBit(file, (offset-segment)*300<<10+200<<10); err != nil {
		r.T.Fatal(err)
	}
}

// wantCorrupt checks the number of corrupt segments that the broker reports, and returns the health report.
func wantCorrupt(r *brokertest.Standalone, when string, segments float64) string {
	r.T.Helper()
	_, body := r.Get("/healthz")
	if n := r.Metrics()["holdfast_corrupt_segments"]; n != segments || strings.Contains(body, "[!] data: ") != (n > 0) {
		r.T.Errorf("%s: %v corrupt segments, want %v; health: %s", when, n, segments, body)
	}
	return body
}

func TestKnownRot_OfAnOpenSegmentOutlivesARestart(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 2, "admin.listen", brokertest.StandaloneAdminAddress)
		r.MustStart()
		c := r.Client()
		r.CreateTopic(c, "t", 1)
		for range 16 {
			if err := brokertest.ProduceOne(c, "t", string(make([]byte, 300<<10))); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(6 * time.Minute) // by then the broker verifies the written data on read
		corruptBatch(r, 0, 4)
		if _, err := r.ReadAll("t", 0); err == nil {
			t.Fatal("rot was served")
		}
		wantCorrupt(r, "when a reader has met it", 1)
		r.Kill(3)
		r.MustStart()
		wantCorrupt(r, "at the start", 1)
		<-time.After(10 * time.Second)
		wantCorrupt(r, "when it is read again", 1)
		if err := r.Stop(); err != nil {
			t.Fatal(err)
		}
		corruptBatch(r, 0, 4)
		r.MustStart()
		<-time.After(10 * time.Second)
		wantCorrupt(r, "with a sound file", 0)
		r.Kill(4)
		r.MustStart()
		wantCorrupt(r, "after another sudden end", 0)
	})
}

func TestKnownRot_RecoverKnowsItAtOnceAfterARestart(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		r := fixture.StartWithSegments(t, "scrub.interval.ms", "60000")
		defer func() { _ = r.Stop() }()
		corruptBatch(r, 12, 13)
		<-time.After(3 * time.Minute)
		r.Restart()
		c := r.Client()
		defer c.Close()
		if text := brokertest.RecoverTopic(t, c, "t", 1, ""); text != "0 offset 13" {
			t.Errorf("the leader says: %s", text)
		}
		if body := wantCorrupt(r, "before any repair was tried", 1); !strings.Contains(body, "no replica has a good copy") {
			t.Errorf("health expects a copy of the only replica: %s", body)
		}
	})
}

func TestKnownRot_EndsWithItsRecords(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		r := fixture.StartWithSegments(t, "scrub.interval.ms", "60000")
		defer func() { _ = r.Stop() }()
		corruptBatch(r, 3, 3)
		corruptBatch(r, 9, 10)
		<-time.After(3 * time.Minute)
		wantCorrupt(r, "at first", 2)
		c := r.Client()
		defer c.Close()
		for i, step := range []struct {
			before int64
			gone   string
		}{{4, "offset 3"}, {11, "offset 10"}} {
			var offsets kadm.Offsets
			offsets.Add(kadm.Offset{Topic: "t", At: step.before})
			answers, err := kadm.NewClient(c).DeleteRecords(t.Context(), offsets)
			if err = errors.Join(err, answers.Error()); err != nil {
				t.Fatal(err)
			}
			for range 20 {
				<-time.After(10 * time.Second)
				if body := wantCorrupt(r, "without "+step.gone, float64(1-i)); strings.Contains(body, step.gone) {
					t.Fatalf("health names a deleted record: %s", body)
				}
			}
		}
	})
}
