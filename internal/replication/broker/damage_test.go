package broker_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
)

// settled is a topic on brokers 1 and 2, led here, in sealed segments.
func settled(r *rig) kafka.TopicIDPartition {
	r.t.Helper()
	id := r.create("t", "2", 1, 2)
	for range 12 {
		r.produce(id, 300<<10)
		synctest.Wait()
		r.catchUp(id, 2)
	}
	for range 150 {
		<-time.After(2 * time.Second)
		r.catchUp(id, 2)
	}
	return id
}

func (r *rig) file(base kafka.Offset) string {
	return path.Join("/data", "t-0", fmt.Sprintf("%020d.log", base))
}

// content is all that the log holds, batch by batch.
func content(t *testing.T, p *partition.Partition) (batches [][]byte) {
	t.Helper()
	for from, end := kafka.Offset(0), p.Log().End(); from < end; {
		rng, err := p.Log().Read(from, end, 1, true)
		if err != nil {
			t.Fatal(err)
		}
		b := make([]byte, rng.Length)
		if _, err := rng.Source.ReadAt(b, rng.Position); err != nil && !errors.Is(err, io.EOF) {
			t.Fatal(err)
		}
		rng.Source.Release()
		batches, from = append(batches, b), rng.End
	}
	return batches
}

// Rot in a closed segment is mended with another replica's copy. The replica leads on
// meanwhile, with two replicas and min ISR 2 as well.
func TestMend_FromAnotherReplica(t *testing.T) {
	inBubble(t, func(r *rig) {
		id := settled(r)
		before, was := r.state(id), content(t, r.partition(id))
		if err := r.ground.Disk.FlipBit(r.file(0), 500<<10); err != nil {
			t.Fatal(err)
		}
		<-time.After(30 * time.Second)
		synctest.Wait()
		if len(r.Corrupt()) != 1 {
			t.Fatalf("corrupt %v: the scrub has not found it", r.Corrupt())
		}
		asked := 0
		r.followers.answer(func(from kafka.BrokerID, _ kafka.TopicIDPartition, at kafka.Offset, _ int) ([]byte, error) {
			asked++
			if from != 2 {
				t.Errorf("broker %d is asked, which has no replica", from)
			}
			for _, b := range was {
				if h, _ := record.ParseHeader(b); h.End() > at {
					return b, nil
				}
			}
			return nil, nil
		})
		<-time.After(time.Minute + 2*time.Second)
		synctest.Wait()
		if len(r.Corrupt()) != 0 || asked != 1 {
			t.Errorf("corrupt %v after %d questions", r.Corrupt(), asked)
		}
		if now := content(t, r.partition(id)); !slices.EqualFunc(now, was, bytes.Equal) {
			t.Error("the log holds something else now")
		}
		after := r.state(id)
		if o := r.partition(id).Offsets(); !o.Leading || after.LeaderEpoch != before.LeaderEpoch || !slices.Equal(after.ISR, before.ISR) || len(r.controller.reports()) > 0 {
			t.Errorf("%+v, in sync %v", o, after.ISR)
		}
	})
}

// Rot in the segment that is being written is mended there, as soon as somebody reads it, and
// nothing else is done to the log.
func TestMend_InWhatIsBeingWritten(t *testing.T) {
	inBubble(t, func(r *rig) {
		id := settled(r)
		p := r.partition(id)
		for range 300 { // more than it remembers the places of
			r.produce(id, 100)
		}
		synctest.Wait()
		r.catchUp(id, 2)
		file, start, was := p.Log().Writes(), p.Log().Start(), content(t, p)
		r.followers.answer(func(_ kafka.BrokerID, _ kafka.TopicIDPartition, at kafka.Offset, _ int) ([]byte, error) {
			for _, b := range was {
				if h, _ := record.ParseHeader(b); h.End() > at {
					return b, nil
				}
			}
			return nil, nil
		})
		if err := r.ground.Disk.FlipBit(file, 3*307272+9); err != nil { // the length of the batch that is read
			t.Fatal(err)
		}
		read := partition.ConsumerRead{ReadRequest: partition.ReadRequest{From: p.Log().End() - 300, MaxBytes: 1, MinOne: true,
			CurrentEpoch: kafka.NoLeaderEpoch, LastFetchedEpoch: kafka.NoLeaderEpoch}}
		if got := p.ReadForConsumer(read); got.Code != kafka.ErrKafkaStorageError {
			t.Fatalf("%+v", got)
		}
		synctest.Wait()
		if now := content(t, p); !slices.EqualFunc(now, was, bytes.Equal) || len(r.Corrupt()) > 0 {
			t.Errorf("the log holds something else now, or corrupt is %v", r.Corrupt())
		}
		if p.Log().Writes() != file || p.Log().Start() != start {
			t.Errorf("%s is written, the log start is %d after %d", p.Log().Writes(), p.Log().Start(), start)
		}
	})
}

// A log that does not open hands over to whoever has everything, is set aside as soon as
// that one is seen to have its log, and is deleted when the new one is in sync.
func TestDamage_ALogThatDoesNotOpen(t *testing.T) {
	for what, lose := range map[string]func(r *rig) error{
		"a segment":     func(r *rig) error { return r.ground.Disk.Remove(r.file(0)) },
		"the directory": func(r *rig) error { return r.ground.Disk.RemoveAll("/data/t-0") },
	} {
		t.Run(what, func(t *testing.T) { inBubble(t, func(r *rig) { doesNotOpen(r, lose) }) })
	}
}

func doesNotOpen(r *rig, lose func(r *rig) error) {
	t, id := r.t, settled(r)
	r.close()
	if err := lose(r); err != nil {
		t.Fatal(err)
	}
	r.open()
	<-time.After(10 * time.Second)
	synctest.Wait()
	if state := r.state(id); !slices.Equal(state.Lost, []kafka.BrokerID{self}) || state.Leader != 2 {
		t.Fatalf("lost %v, leader %d", state.Lost, state.Leader)
	}
	epoch := r.state(id).LeaderEpoch
	r.must(controller.AlterConfigs{Resources: []controller.ResourceChange{{Resource: meta.TopicResource("t"),
		Changes: []controller.ConfigChange{{Key: "retention.ms", Value: new("86400000")}}}}}) // the topic is looked at again
	<-time.After(10 * time.Second)
	synctest.Wait()
	if _, code := r.ByID(id.TopicID, 0); len(r.Failed()) != 1 || code != kafka.ErrKafkaStorageError {
		t.Errorf("failed %v, %v: want it to stay what it is, for the leader is not heard", r.Failed(), code)
	}
	r.followers.answer(func(kafka.BrokerID, kafka.TopicIDPartition, kafka.Offset, int) ([]byte, error) { return nil, nil })
	<-time.After(10 * time.Second)
	synctest.Wait()
	if o := r.partition(id).Offsets(); !o.Following || o.LogEnd != 0 || len(r.Failed()) != 0 || r.Damaged()[id] == nil {
		t.Errorf("%+v, failed %v, damaged %v: want it to follow from the beginning", o, r.Failed(), r.Damaged())
	}
	if n := aside(r); n > 1 {
		t.Errorf("%d directories are set aside", n)
	}
	<-time.After(time.Minute)
	synctest.Wait()
	if _, err := r.partition(id).Log().Checkpoint(); err != nil || r.state(id).LeaderEpoch != epoch {
		t.Errorf("the new log: %v; epoch %d after %d", err, r.state(id).LeaderEpoch, epoch)
	}
	r.alterISR(id, 1, 2)
	<-time.After(10 * time.Minute)
	synctest.Wait()
	if n := aside(r); n != 0 || len(r.Damaged()) != 0 {
		t.Errorf("%d directories are set aside, damaged %v", n, r.Damaged())
	}
}

// A log that does not open because a write failed is not damaged: nobody is told so, and
// the next start finds it as it was.
func TestDamage_AFailedWriteIsNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		id := r.create("t", "1", 1, 2)
		r.produce(id, 100)
		synctest.Wait()
		r.catchUp(id, 2)
		r.close()
		if err := r.ground.Disk.Remove("/data/t-0/holdfast.state"); err != nil {
			t.Fatal(err)
		}
		r.ground.Disk.Inject(vfs.Fault{Op: vfs.OpWrite, Path: "/data/t-0/*"})
		r.open()
		<-time.After(10 * time.Second)
		synctest.Wait()
		if state := r.state(id); len(r.Failed()) != 1 || len(r.Damaged()) != 0 || len(r.controller.reports()) != 0 || len(state.Lost) != 0 {
			t.Errorf("failed %v, damaged %v, lost %v", r.Failed(), r.Damaged(), state.Lost)
		}
		r.stop()
		<-r.done
		if r.dir.Close() == nil {
			t.Error("the data directory goes on")
		}
	})
}

// aside counts the logs that were set aside.
func aside(r *rig) (n int) {
	r.t.Helper()
	entries, err := r.ground.Disk.ReadDir("/data")
	if err != nil {
		r.t.Fatal(err)
	}
	for _, e := range entries {
		if ok, _ := path.Match("*-0.*-damaged", e.Name); ok {
			n++
		}
	}
	return n
}

// A log that has lost records while the broker was down: the controller knows before
// the broker counts as caught up, and what is missing comes from the leader.
func TestDamage_LossWhileDown(t *testing.T) {
	losses := map[string]func(*rig){"shortened": shorten, "gone": func(r *rig) {
		if err := r.ground.Disk.RemoveAll(path.Join("/data", "t-0")); err != nil {
			r.t.Fatal(err)
		}
	}}
	for name, lose := range losses {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(r *rig) {
				id := r.create("t", "1", 1, 2)
				for range 5 {
					r.produce(id, 100)
					synctest.Wait()
					r.catchUp(id, 2)
					synctest.Wait()
				}
				if o := r.partition(id).Offsets(); o.HighWatermark != 5 {
					t.Fatalf("%+v", o)
				}
				r.close()
				lose(r)
				r.controller.reports()
				r.followers.answer(func(kafka.BrokerID, kafka.TopicIDPartition, kafka.Offset, int) ([]byte, error) { return nil, nil })
				r.open()
				if n := len(r.controller.reports()); n != 1 || !slices.Contains(r.state(id).Lost, self) {
					t.Errorf("%d reports before the broker counted as caught up, lost %v, failed %v", n, r.state(id).Lost, r.Failed())
				}
				<-time.After(2 * time.Second)
				synctest.Wait()
				p, code := r.ByID(id.TopicID, 0)
				if code != kafka.ErrNone {
					t.Fatalf("%v, failed %v, damaged %v", code, r.Failed(), r.Damaged())
				}
				if o := p.Offsets(); !o.Following || o.LogEnd != 0 || r.Damaged()[id] == nil {
					t.Errorf("%+v, damaged %v", o, r.Damaged())
				}
			})
		})
	}
}

// shorten cuts the partition's log in the middle, behind the broker's back.
func shorten(r *rig) {
	r.t.Helper()
	name := path.Join("/data", "t-0", fmt.Sprintf("%020d.log", 0))
	f, err := r.ground.Disk.OpenFile(name, vfs.Write)
	if err != nil {
		r.t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	if err := f.Truncate(300); err != nil {
		r.t.Fatal(err)
	}
	if err := f.Sync(); err != nil {
		r.t.Fatal(err)
	}
}
