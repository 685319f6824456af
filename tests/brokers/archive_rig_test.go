package brokers_test

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/archivestatus"
	"holdfast/internal/ops/trouble"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/auth"
	"holdfast/internal/storage/objects"
)

const storeDir = "/backups"

// archiveRig is a test cluster whose brokers all mount the same object store.
type archiveRig struct {
	*txnFlock
	store *vfs.Mem
}

// newArchiveRig creates a cluster with an empty object store, and does not start it.
func newArchiveRig(t *testing.T, brokers int, settings ...string) archiveRig {
	store := vfs.NewMem(55)
	if err := store.MkdirAll(storeDir); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { <-time.After(time.Minute) }) // a slow store read outlives the broker that abandoned it
	return newRigOnStore(t, store, brokers, settings...)
}

func newRigOnStore(t *testing.T, store *vfs.Mem, brokers int, settings ...string) archiveRig {
	v := archiveRig{newTxnFlock(t, 2, brokers, append(settings, "archive.url", storeDir, "super.users", "User:ANONYMOUS")...), store}
	v.mounts = store
	return v
}

// startArchiveRig starts a cluster and initializes its archive.
func startArchiveRig(t *testing.T, brokers int, settings ...string) archiveRig {
	v := newArchiveRig(t, brokers, settings...)
	v.begin()
	v.call(archivecall.Call{Kind: archivecall.Init})
	return v
}

// another starts a new, empty cluster with the same archive.url.
func (v archiveRig) another(brokers int, settings ...string) archiveRig {
	return v.anotherOn("new", brokers, settings...)
}

func (v archiveRig) anotherOn(hosts string, brokers int, settings ...string) archiveRig {
	w := newRigOnStore(v.t, v.store, brokers, settings...)
	w.world, w.secret = v.world, auth.NewSecret(v.world.Rand)
	for i, b := range w.boxes {
		b.host = fmt.Sprint(hosts, b.id)
		b.ground = v.world.Host(b.host, uint64(5500+i))
	}
	w.begin()
	return w
}

func (v archiveRig) topic(name string, partitions int32, settings ...string) {
	v.t.Helper()
	sites{t: v.t, there: v.txnFlock}.topic(name, partitions, settings...)
}

func (v archiveRig) try(call archivecall.Call) (archivecall.Reply, error) {
	defer settle()
	return ops.CallArchive(v.t.Context(), &ops.Conn{Client: v.admin}, call)
}

func (v archiveRig) call(call archivecall.Call) archivecall.Reply {
	v.t.Helper()
	answer, err := v.try(call)
	if err != nil {
		v.t.Fatalf("%s: %v", call.Kind, err)
	}
	return answer
}

func (v archiveRig) wantFailure(call archivecall.Call, cause objects.Cause, text string) {
	v.t.Helper()
	if _, err := v.try(call); objects.CauseOf(err) != cause || !strings.Contains(err.Error(), text) {
		v.t.Fatalf("%s should fail as %s with %q: %s, %v", call.Kind, cause, text, objects.CauseOf(err), err)
	}
}

// state returns the archive's status, or the zero value if no broker replies.
func (v archiveRig) state() archivecall.Status {
	status, _ := ops.Archive(v.t.Context(), &ops.Conn{Client: v.admin})
	return status
}

func (v archiveRig) eventually(what string, done func() bool) {
	v.t.Helper()
	for range 1200 {
		if done() {
			return
		}
		<-time.After(250 * time.Millisecond)
	}
	v.t.Fatalf("not within five minutes: %s; troubles: %v", what, archivestatus.Findings(v.state()))
}

// anyPoint creates a new restore point and returns it, even if it is incomplete.
func (v archiveRig) anyPoint() archive.Head {
	v.t.Helper()
	call, answer := archivecall.Call{Kind: archivecall.Point}, archivecall.Reply{}
	v.eventually("a point is made", func() bool {
		answer, _ = v.try(call)
		call.After = max(call.After, answer.After)
		return answer.Point != nil
	})
	return *answer.Point
}

func (v archiveRig) point() archive.Head {
	v.t.Helper()
	h := v.anyPoint()
	if !h.IsComplete() {
		v.t.Fatalf("the point is not complete: %+v", v.state().Watch)
	}
	return h
}

// beginRestore starts a restore and returns its number.
func (v archiveRig) beginRestore(call archivecall.Call) int64 {
	v.t.Helper()
	call.Kind = archivecall.Restore
	plan := v.call(call).Plan
	if len(plan.Obstacles) > 0 {
		v.t.Fatal(plan.Obstacles)
	}
	return plan.Number
}

func (v archiveRig) awaitRestore(number int64) (r archivecall.RestoreStatus) {
	v.t.Helper()
	v.eventually("the restore ends", func() bool {
		all := v.state().Restores
		if i := slices.IndexFunc(all, func(x archivecall.RestoreStatus) bool { return x.Number == number }); i >= 0 {
			r = all[i]
		}
		return r.Number == number && !r.Running
	})
	return r
}

func restoreAs(topic, as, point string) archivecall.Call {
	return archivecall.Call{Kind: archivecall.Restore, Topics: []string{topic},
		Restore: archivecall.RestoreOptions{As: as, GroupOffsets: true}, Choice: archivecall.Choice{Point: point}}
}

// wantRestored restores a topic under a new name, and compares the records of its first partition.
func (v archiveRig) wantRestored(topic, point string, want []string) {
	v.t.Helper()
	as := fmt.Sprint("restored", len(v.state().Restores))
	r := v.awaitRestore(v.beginRestore(restoreAs(topic, as, point)))
	if got := v.records(as); r.Phase != "restored" || !slices.Equal(got, want) {
		v.t.Fatalf("%s is %s with\n%q\nand should have\n%q", topic, r.Phase, got, want)
	}
}

func (v archiveRig) awaitTrouble(cause objects.Cause, severity trouble.Severity) {
	v.t.Helper()
	v.eventually(fmt.Sprintf("there is the %s %s", severity, cause), func() bool {
		return slices.ContainsFunc(archivestatus.Findings(v.state()), func(t archivestatus.Finding) bool {
			return t.Cause == cause && t.Severity == severity
		})
	})
}

func (v archiveRig) awaitNoTrouble() {
	v.t.Helper()
	v.eventually("all troubles end", func() bool {
		s := v.state()
		return s.Watch != nil && len(archivestatus.Findings(s)) == 0
	})
}

func (v archiveRig) setForAll(key, value string) {
	v.t.Helper()
	answers, err := kadm.NewClient(v.admin).AlterBrokerConfigs(v.t.Context(), []kadm.AlterConfig{{Name: key, Value: &value}})
	if err != nil || answers[0].Err != nil {
		v.t.Fatal(err, answers)
	}
}

// stored lists the store's files whose names end with `suffix`.
func (v archiveRig) stored(suffix string) (names []string) {
	for dirs := []string{storeDir}; len(dirs) > 0; dirs = dirs[1:] {
		entries, _ := v.store.ReadDir(dirs[0]) // the directory may just have been deleted
		for _, e := range entries {
			if name := path.Join(dirs[0], e.Name); e.IsDir {
				dirs = append(dirs, name)
			} else if strings.HasSuffix(name, suffix) {
				names = append(names, name)
			}
		}
	}
	return names
}

func (v archiveRig) must(err error) {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
}

// damage verifies a restore point and returns the errors found.
func (v archiveRig) damage(point string) (notes []archivecall.PartitionError) {
	v.t.Helper()
	for call := (archivecall.Call{Kind: archivecall.Verify, Choice: archivecall.Choice{Point: point}}); ; {
		x := v.call(call).Verified
		if notes, call.Position = append(notes, x.Damaged...), x.Next; x.Done {
			return notes
		}
	}
}
