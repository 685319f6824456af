package brokers_test

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/datadir"
)

// TestScrub_ReportsRotInAClosedSegment: a bit flips on the disk in a segment that
// nobody reads. The scrub finds it while nothing is written, says so in health and
// metrics, and goes at its pace.
func TestScrub_ReportsRotInAClosedSegment(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1, "admin.listen", adminAddress, "scrub.bytes.per.second", "200000", "scrub.interval.ms", "60000")
		r.mustStart()
		defer func() { _ = r.stop() }()
		c := r.client()
		defer c.Close()
		r.createTopic(c, "t", 1, "segment.bytes", "1048576")
		for range 12 {
			if err := produceOne(c, "t", string(make([]byte, 300<<10))); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(5 * time.Minute) // checkpoints seal the segments; passes find nothing
		before := r.metrics()
		passed := before["holdfast_scrubbed_bytes_total"]
		if passed < 2<<20 || before["holdfast_corrupt_segments"] != 0 {
			t.Fatalf("%v bytes scrubbed, %v corrupt segments", passed, before["holdfast_corrupt_segments"])
		}
		if _, body := r.get("/healthz"); strings.Contains(body, "corrupt") {
			t.Errorf("health: %s", body)
		}
		file := path.Join(dataDir, "t-0", fmt.Sprintf("%020d.log", 0))
		if err := r.ground.Disk.FlipBit(file, 500<<10); err != nil {
			t.Fatal(err)
		}
		<-time.After(2 * time.Minute)
		after := r.metrics()
		if after["holdfast_corrupt_segments"] != 1 {
			t.Errorf("%v corrupt segments", after["holdfast_corrupt_segments"])
		}
		if rate := (after["holdfast_scrubbed_bytes_total"] - passed) / 120; rate > 210000 {
			t.Errorf("%.0f bytes a second, 200000 are allowed", rate)
		}
		code, body := r.get("/healthz")
		if code != 200 || !strings.Contains(body, "[!] data: 1 segment contains corrupt records") {
			t.Errorf("health %d: %s", code, body)
		}
		if _, err := r.readAll("t", 0); err == nil {
			t.Error("rot was served")
		}
		r.produceN(c, "t", 0, 3) // the partition goes on
	})
}

// TestScrub_StandsBackUnderLoad: while records are written the scrub takes what its interval
// needs, here less than a sixteenth of its pace, and with 0 nothing.
func TestScrub_StandsBackUnderLoad(t *testing.T) {
	for pace, most := range map[string]float64{"4000000": 400_000, "0": 0} {
		bubble(t, func(t *testing.T) {
			r := scrubbedRig(t, "scrub.bytes.per.second", pace, "scrub.interval.ms", "600000")
			defer func() { _ = r.stop() }()
			<-time.After(555 * time.Second)
			if rate := r.scrubRateUnderLoad(10 * time.Second); rate > most || rate < most/2 {
				t.Errorf("pace %s: %.0f bytes a second under load", pace, rate)
			}
		})
	}
}

// TestScrub_KeepsItsIntervalUnderLoad: with more than a sixteenth of its pace, where that is needed.
func TestScrub_KeepsItsIntervalUnderLoad(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := scrubbedRig(t, "scrub.bytes.per.second", "1000000", "scrub.interval.ms", "10000")
		defer func() { _ = r.stop() }()
		if rate := r.scrubRateUnderLoad(40 * time.Second); rate < scrubbedBytes/10*0.8 {
			t.Errorf("%.0f bytes a second under load", rate)
		}
	})
}

// scrubbedBytes is about what scrubbedRig has in closed segments.
const scrubbedBytes = 15 * 300 << 10

func (r *rig) scrubRateUnderLoad(d time.Duration) float64 {
	c := r.client()
	defer c.Close()
	from := r.metrics()["holdfast_scrubbed_bytes_total"]
	for end := time.Now().Add(d); time.Now().Before(end); <-time.After(200 * time.Millisecond) {
		if err := produceOne(c, "load", string(make([]byte, 300<<10))); err != nil {
			r.t.Fatal(err)
		}
	}
	return (r.metrics()["holdfast_scrubbed_bytes_total"] - from) / d.Seconds()
}

func (r *rig) restartInOrder() {
	if err := r.stop(); err != nil {
		r.t.Fatal(err)
	}
	r.mustStart()
}

// TestScrub_GoesOnAfterARestart: a broker that restarts more often than a pass takes still finds rot in its last segment, and has
// not forgotten that after the next restart.
func TestScrub_GoesOnAfterARestart(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := scrubbedRig(t, "scrub.bytes.per.second", "200000", "scrub.interval.ms", "600000")
		defer func() { _ = r.stop() }()
		if err := r.ground.Disk.FlipBit(path.Join(dataDir, "t-0", fmt.Sprintf("%020d.log", 12)), 500<<10); err != nil {
			t.Fatal(err)
		}
		<-time.After(555 * time.Second)
		for round := range 6 {
			r.restartInOrder()
			<-time.After(8 * time.Second)
			if n := r.metrics()["holdfast_corrupt_segments"]; round >= 3 && n != 1 {
				t.Errorf("start %d: %v corrupt segments", round, n)
			}
		}
	})
}

// TestScrub_KnownRotOutlivesARestart, also a sudden one, and also while the scrub is off. It ends when the segment is seen sound.
func TestScrub_KnownRotOutlivesARestart(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := scrubbedRig(t, "scrub.interval.ms", "60000")
		defer func() { _ = r.stop() }()
		flip := func() {
			if err := r.ground.Disk.FlipBit(path.Join(dataDir, "t-0", fmt.Sprintf("%020d.log", 12)), 500<<10); err != nil {
				t.Fatal(err)
			}
		}
		want := func(when string, segments float64) {
			t.Helper()
			_, body := r.get("/healthz")
			if n := r.metrics()["holdfast_corrupt_segments"]; n != segments || strings.Contains(body, "[!] data: ") != (n > 0) {
				t.Errorf("%s: %v corrupt segments, and health: %s", when, n, body)
			}
		}
		flip()
		for end := time.Now().Add(5 * time.Minute); r.metrics()["holdfast_corrupt_segments"] == 0 && time.Now().Before(end); {
			<-time.After(time.Second)
		}
		<-time.After(2 * time.Second)
		r.kill(3)
		r.flags = append(r.flags, setting("scrub.bytes.per.second", "0"))
		r.mustStart()
		want("at the start", 1)
		<-time.After(10 * time.Second)
		want("when it is read again", 1)
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		flip()
		r.mustStart()
		<-time.After(10 * time.Second)
		want("with a sound file", 0)
	})
}

// TestScrub_KnownRotStaysWithItsTopic, which a deletion renames.
func TestScrub_KnownRotStaysWithItsTopic(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := scrubbedRig(t, "scrub.interval.ms", "60000")
		defer func() { _ = r.stop() }()
		if err := r.ground.Disk.FlipBit(path.Join(dataDir, "t-0", fmt.Sprintf("%020d.log", 12)), 500<<10); err != nil {
			t.Fatal(err)
		}
		<-time.After(3 * time.Minute)
		r.flags = append(r.flags, setting("scrub.bytes.per.second", "0"))
		r.restartInOrder()
		r.deleteTopic("t")
		c := r.client()
		defer c.Close()
		r.createTopic(c, "t", 1)
		if n := r.metrics()["holdfast_corrupt_segments"]; n != 0 {
			t.Errorf("the new topic has %v corrupt segments", n)
		}
		<-time.After(10 * time.Second)
		if _, body := r.get("/healthz"); !strings.Contains(body, "damaged") {
			t.Errorf("health has forgotten the deleted topic's: %s", body)
		}
	})
}

// TestScrub_SaysWhenItIsOverdue: a pass that has left a segment out does not count, and neither does a record that is lost.
func TestScrub_SaysWhenItIsOverdue(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := scrubbedRig(t, "scrub.interval.ms", "60000")
		defer func() { _ = r.stop() }()
		want := func(least, most time.Duration, warning string) {
			t.Helper()
			age, told := r.metrics()["holdfast_scrub_age_seconds"]
			_, body := r.get("/healthz")
			if !told || age < least.Seconds() || age > most.Seconds() || strings.Contains(body, "scrub: ") != (warning != "") ||
				!strings.Contains(body, warning) {
				t.Errorf("an age of %v s (%v), and health: %s", age, told, body)
			}
		}
		<-time.After(15 * time.Minute)
		want(0, 2*time.Minute, "")
		r.restartInOrder()
		want(0, 2*time.Minute, "")
		r.ground.Disk.Inject(vfs.Fault{Op: vfs.OpRead, Path: path.Join(dataDir, "t-0", fmt.Sprintf("%020d.log", 3)), Err: fs.ErrPermission})
		<-time.After(15*time.Minute + 30*time.Second)
		want(15*time.Minute, 18*time.Minute, "[!] scrub: some closed segments may not have been checked")
		if err := errors.Join(r.stop(), r.ground.Disk.Remove(path.Join(dataDir, datadir.ScrubName))); err != nil {
			t.Fatal(err)
		}
		r.mustStart()
		want(30*time.Minute, time.Hour, "[!] scrub: it is unknown when closed segments were last checked")
	})
}

// TestScrub_GoesOnBehindWhatCannotBeRead: a segment that the disk does not give
// back does not keep the scrub from the ones after it.
func TestScrub_GoesOnBehindWhatCannotBeRead(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1, "admin.listen", adminAddress, "scrub.interval.ms", "60000")
		r.mustStart()
		defer func() { _ = r.stop() }()
		c := r.client()
		defer c.Close()
		r.createTopic(c, "t", 1, "segment.bytes", "1048576")
		for range 12 {
			if err := produceOne(c, "t", string(make([]byte, 300<<10))); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(time.Minute)
		name := func(base int) string { return path.Join(dataDir, "t-0", fmt.Sprintf("%020d.log", base)) }
		r.ground.Disk.Inject(vfs.Fault{Op: vfs.OpRead, Path: name(0)})
		if err := r.ground.Disk.FlipBit(name(6), 500<<10); err != nil {
			t.Fatal(err)
		}
		<-time.After(5 * time.Minute)
		if n := r.metrics()["holdfast_corrupt_segments"]; n != 2 {
			t.Errorf("%v corrupt segments", n)
		}
	})
}

// TestRead_ReportsRotInTheOpenSegment: the scrub looks at closed segments only. Rot
// in the one that is written is found by the first reader, and reported like any;
// what was acknowledged around it is still served.
func TestRead_ReportsRotInTheOpenSegment(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1, "admin.listen", adminAddress)
		r.mustStart()
		c := r.client()
		r.createTopic(c, "t", 1)
		for range 10 {
			if err := produceOne(c, "t", string(make([]byte, 10<<10))); err != nil {
				t.Fatal(err)
			}
		}
		c.Close()
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		if err := r.ground.Disk.FlipBit(path.Join(dataDir, "t-0", fmt.Sprintf("%020d.log", 0)), 55<<10); err != nil {
			t.Fatal(err)
		}
		r.mustStart()
		defer func() { _ = r.stop() }()
		c = r.client()
		defer c.Close()
		if err := produceOne(c, "t", "behind it"); err != nil {
			t.Fatal(err)
		}
		socket, err := r.world.Network.Host("consumer").Dial("broker:9092", time.Second)
		if err != nil {
			t.Fatal(err)
		}
		if _, isComplete := fetchHistory(t, socket, "t"); isComplete {
			t.Error("the response that meets the corruption first does not close its connection")
		}
		var codes []kafka.ErrorCode
		for offset := range int64(11) {
			codes = append(codes, r.fetchCode(c, "t", offset))
		}
		want := make([]kafka.ErrorCode, 11)
		want[5] = kafka.ErrKafkaStorageError
		if !slices.Equal(codes, want) {
			t.Errorf("fetches are answered with %v, want %v", codes, want)
		}
		if n := r.metrics()["holdfast_corrupt_segments"]; n != 1 {
			t.Errorf("%v corrupt segments", n)
		}
		if code, body := r.get("/healthz"); code != 200 || !strings.Contains(body, "[!] data: 1 segment contains corrupt records") {
			t.Errorf("health %d: %s", code, body)
		}
	})
}

// TestScrub_KnownRotOutlivesReadsThatFail: a segment that could not be read again was not seen sound.
func TestScrub_KnownRotOutlivesReadsThatFail(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := scrubbedRig(t, "scrub.interval.ms", "60000")
		defer func() { _ = r.stop() }()
		file := path.Join(dataDir, "t-0", fmt.Sprintf("%020d.log", 6))
		flip := func() {
			if err := r.ground.Disk.FlipBit(file, 500<<10); err != nil {
				t.Fatal(err)
			}
		}
		want := func(when string, segments float64) {
			t.Helper()
			<-time.After(30 * time.Second)
			if n := r.metrics()["holdfast_corrupt_segments"]; n != segments {
				t.Errorf("%s: %v corrupt segments", when, n)
			}
		}
		flip()
		<-time.After(3 * time.Minute)
		r.flags = append(r.flags, setting("scrub.bytes.per.second", "0"))
		heal := r.ground.Disk.Inject(vfs.Fault{Op: vfs.OpRead, Path: file, From: 400 << 10, To: 600 << 10, Err: syscall.ENOMEM})
		r.restartInOrder()
		want("while reads fail", 1)
		r.restartInOrder()
		want("after another restart", 1)
		flip()
		heal()
		want("when it is read sound", 0)
	})
}
