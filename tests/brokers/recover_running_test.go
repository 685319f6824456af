package brokers_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/rescue"
	"holdfast/internal/cluster/rescue/survivor"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/auth"
)

// wantRefusal queries the other brokers as `cluster recover` does on this broker's directory, and checks that the
// error contains `refusal`. An empty `refusal` means that the recovery may proceed.
func (b *box) wantRefusal(t *testing.T, refusal string, secrets ...auth.Secret) {
	t.Helper()
	err := b.offline(func(d *rescue.Directory) error {
		return survivor.CheckClusterDown(d.Ask(context.Background(), secrets), len(d.Remains().Voters))
	})
	if (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
		t.Errorf("%v, want %q", err, refusal)
	}
}

// After a power cut, two of three voters wait a few seconds before they vote. A recovery must be refused during
// that time.
func TestRecover_NotWhileAMajorityIsAboutToElect(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3350)
		defer f.stopAll()
		for i, b := range f.boxes {
			b.powerCut(uint64(i))
		}
		started := make(chan []error)
		go func() { started <- startFor(time.Minute, f.boxes[1:]...) }()
		<-time.After(time.Second)
		f.boxes[0].wantRefusal(t, "have no leader yet", f.secret)
		if err := errors.Join(<-started...); err != nil {
			t.Fatal(err)
		}
	})
}

func TestRecover_NotBesideAnotherRecovery(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3360)
		defer f.stopAll()
		f.stopAll()
		backup := f.boxes[2].copyDisk()
		_, err := f.boxes[2].foundAnew()
		if err := errors.Join(err, f.boxes[2].start(t.Context())); err != nil {
			t.Fatal(err)
		}
		other := auth.NewSecret(f.world.Rand)
		f.boxes[0].wantRefusal(t, "--broker-secret-file")
		f.boxes[0].wantRefusal(t, "already recovered", other, f.secret)
		if _, err := f.boxes[1].foundAnew(3); err != nil {
			t.Fatal(err)
		}
		f.boxes[1].wantRefusal(t, "recovered twice", f.secret)

		// A different cluster at the same address must not block a recovery.
		f.boxes[2].kill(1)
		f.boxes[2].restore(backup)
		_, err = f.boxes[2].foundCopy(true)
		if err := errors.Join(err, f.boxes[2].start(t.Context())); err != nil {
			t.Fatal(err)
		}
		f.boxes[0].wantRefusal(t, "", f.secret)
	})
}

// Two voters restored from old backups wait for a cluster that works without them. They neither lead nor vote, so a
// recovery must be allowed.
func TestRecover_OlderCopiesThatWaitAreNoMajority(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3370)
		defer f.stopAll()
		backups := []*vfs.Mem{f.boxes[0].copyDisk(), f.boxes[1].copyDisk()}
		for i, b := range f.boxes[:2] {
			b.kill(uint64(i))
			f.startAll()
		}
		f.write("later", 0, 5)
		<-time.After(2 * time.Second)
		newest := f.boxes[2].copyTo(f, "elsewhere")
		for i, b := range f.boxes[:2] {
			b.kill(uint64(i))
			b.restore(backups[i])
		}
		gaveUp := make(chan []error)
		go func() { gaveUp <- startFor(30*time.Second, f.boxes[:2]...) }()
		<-time.After(15 * time.Second)
		newest.wantRefusal(t, "", f.secret)
		<-gaveUp
	})
}

func TestOlderCopy_IsNeitherDamageNorAnUnknownTopic(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3380)
		defer f.stopAll()
		b := f.boxes[0]
		backup := b.copyDisk()
		f.write("later", 0, 5)
		<-time.After(2 * time.Second)
		b.kill(1)
		b.restore(backup)
		b.said = &journal{}
		f.startAll()
		said := b.said.String()
		if !strings.Contains(said, "older copy") || strings.Contains(said, "is damaged") || strings.Contains(said, "level=ERROR") {
			t.Errorf("it said:\n%s", said)
		}
		if !strings.Contains(said, "was set aside") || strings.Contains(said, "does not belong to any replica") {
			t.Errorf("the old metadata counts as a partition:\n%s", said)
		}
	})
}
