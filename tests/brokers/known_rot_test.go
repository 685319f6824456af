package brokers_test

import (
	"errors"
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// corruptBatch flips a bit in the batch at `offset` of t-0, whose batches are 300 KiB each.
func (r *rig) corruptBatch(segment, offset int64) {
	r.t.Helper()
	file := path.Join(dataDir, "t-0", fmt.Sprintf("%020d.log", segment))
	if err := r.ground.Disk.FlipBit(file, (offset-segment)*300<<10+200<<10); err != nil {
		r.t.Fatal(err)
	}
}

// wantCorrupt checks the number of corrupt segments that the broker reports, and returns the health report.
func (r *rig) wantCorrupt(when string, segments float64) string {
	r.t.Helper()
	_, body := r.get("/healthz")
	if n := r.metrics()["holdfast_corrupt_segments"]; n != segments || strings.Contains(body, "[!] data: ") != (n > 0) {
		r.t.Errorf("%s: %v corrupt segments, want %v; health: %s", when, n, segments, body)
	}
	return body
}

func TestKnownRot_OfAnOpenSegmentOutlivesARestart(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 2, "admin.listen", adminAddress)
		r.mustStart()
		defer func() { _ = r.stop() }()
		c := r.client()
		defer c.Close()
		r.createTopic(c, "t", 1)
		for range 16 {
			if err := produceOne(c, "t", string(make([]byte, 300<<10))); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(6 * time.Minute) // by then the broker verifies the written data on read
		r.corruptBatch(0, 4)
		if _, err := r.readAll("t", 0); err == nil {
			t.Fatal("rot was served")
		}
		r.wantCorrupt("when a reader has met it", 1)
		r.kill(3)
		r.mustStart()
		r.wantCorrupt("at the start", 1)
		<-time.After(10 * time.Second)
		r.wantCorrupt("when it is read again", 1)
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		r.corruptBatch(0, 4)
		r.mustStart()
		<-time.After(10 * time.Second)
		r.wantCorrupt("with a sound file", 0)
		r.kill(4)
		r.mustStart()
		r.wantCorrupt("after another sudden end", 0)
	})
}

func TestKnownRot_RecoverKnowsItAtOnceAfterARestart(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := scrubbedRig(t, "scrub.interval.ms", "60000")
		defer func() { _ = r.stop() }()
		r.corruptBatch(12, 13)
		<-time.After(3 * time.Minute)
		r.restartInOrder()
		c := r.client()
		defer c.Close()
		if text := goOnWith(t, c, "t", 1, "", false); text != "0 offset 13" {
			t.Errorf("the leader says: %s", text)
		}
		if body := r.wantCorrupt("before any repair was tried", 1); !strings.Contains(body, "no replica has a good copy") {
			t.Errorf("health expects a copy of the only replica: %s", body)
		}
	})
}

func TestKnownRot_EndsWithItsRecords(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := scrubbedRig(t, "scrub.interval.ms", "60000")
		defer func() { _ = r.stop() }()
		r.corruptBatch(3, 3)
		r.corruptBatch(9, 10)
		<-time.After(3 * time.Minute)
		r.wantCorrupt("at first", 2)
		c := r.client()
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
				if body := r.wantCorrupt("without "+step.gone, float64(1-i)); strings.Contains(body, step.gone) {
					t.Fatalf("health names a deleted record: %s", body)
				}
			}
		}
	})
}
