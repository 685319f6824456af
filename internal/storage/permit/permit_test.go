package permit_test

import (
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/permit"
)

func TestPermit_EndsWithItsScope(t *testing.T) {
	disk := vfs.NewMem(1)
	scope := permit.NewScope(disk, nil)
	allowed, err := scope.Grant(permit.Removal{To: 1, Cause: permit.RetentionMs})
	if err := errors.Join(err, vfs.WriteFile(scope, "a", nil), vfs.WriteFile(scope, "b", nil), allowed.Delete("a")); err != nil {
		t.Fatal(err)
	}
	if (permit.Permit{}).Delete("b") == nil {
		t.Error("the zero permit deletes")
	}
	scope.End()
	_, granted := scope.Grant(permit.Removal{})
	for i, err := range []error{granted, allowed.Delete("b"), allowed.DeleteAll("b"), allowed.Move("b", "c"), scope.Remove("b"),
		scope.RemoveAll("b"), scope.Rename("b", "c"), scope.MkdirAll("c"), vfs.WriteFile(scope, "c", nil)} {
		if !errors.Is(err, permit.ErrClosed) {
			t.Errorf("call %d: %v", i, err)
		}
	}
	if left, err := disk.ReadDir("."); err != nil || len(left) != 1 || left[0].Name != "b" {
		t.Errorf("the disk has %v, %v", left, err)
	}
}

// hanging is a file system whose Remove blocks until the test releases it.
type hanging struct {
	vfs.FS
	letGo chan struct{}
}

func (h hanging) Remove(string) error {
	<-h.letGo
	return nil
}

func TestScope_EndWaitsForWhatIsUnderWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := hanging{letGo: make(chan struct{})}
		scope := permit.NewScope(disk, nil)
		go func() { _ = scope.Remove("a") }() // never fails
		synctest.Wait()
		var ended atomic.Int32
		for range 2 {
			go func() {
				scope.End()
				ended.Add(1)
			}()
		}
		synctest.Wait()
		if ended.Load() != 0 {
			t.Error("the scope has ended, and a removal may still reach the disk")
		}
		close(disk.letGo)
		synctest.Wait()
		if ended.Load() != 2 {
			t.Error("the scope does not end")
		}
	})
}

func TestOffsets_AllAreSaidInBoundedLines(t *testing.T) {
	o := permit.Offsets{Group: "g", Topic: "t", Cause: "expired"}
	for i := range 101 {
		o.Committed = append(o.Committed, permit.Committed{Partition: kafka.PartitionIndex(i), Offset: 7})
	}
	var said strings.Builder
	o.Record(slog.New(slog.NewTextHandler(&said, nil)))
	if text := said.String(); strings.Count(text, "\n") != 2 || !strings.Contains(text, ",99:7 ") ||
		!strings.Contains(text, "offsets=100:7 ") {
		t.Error(text)
	}
}

func TestScope_EndWaitsForTheLastOfSeveralCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := hanging{letGo: make(chan struct{})}
		scope := permit.NewScope(disk, nil)
		for range 2 {
			go func() { _ = scope.Remove("a") }() // never fails
		}
		synctest.Wait()
		var ended atomic.Bool
		go func() {
			scope.End()
			ended.Store(true)
		}()
		for left := 2; left >= 0; left-- {
			synctest.Wait()
			if ended.Load() != (left == 0) {
				t.Fatalf("%d removals are under way, and the scope has ended: %t", left, ended.Load())
			}
			if left > 0 {
				disk.letGo <- struct{}{}
			}
		}
	})
}
