package cluster_test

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
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/logtest"
)

// WantCode queries the other brokers as `cluster recover` does on this broker's directory, and checks that the
// error contains `refusal`. An empty `refusal` means that the recovery may proceed.
func wantRefusal(b *brokertest.Broker, t *testing.T, refusal string, secrets ...auth.Secret) {
	t.Helper()
	err := b.Offline(func(d *rescue.Directory) error {
		return survivor.CheckClusterDown(d.Ask(context.Background(), secrets), len(d.Remains().Voters))
	})
	if (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
		t.Errorf("%v, want %q", err, refusal)
	}
}

// After a power cut, two of three voters wait a few seconds before they vote. A recovery must be refused during
// that time.
func TestRecover_NotWhileAMajorityIsAboutToElect(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3350)
		defer f.StopAll()
		for i, b := range f.Brokers {
			b.PowerCut(uint64(i))
		}
		started := make(chan []error)
		go func() { started <- startFor(time.Minute, f.Brokers[1:]...) }()
		<-time.After(time.Second)
		wantRefusal(f.Brokers[0], t, "have no leader yet", f.Secret)
		if err := errors.Join(<-started...); err != nil {
			t.Fatal(err)
		}
	})
}

func TestRecover_NotBesideAnotherRecovery(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3360)
		defer f.StopAll()
		f.StopAll()
		backup := f.Brokers[2].CopyDisk()
		_, err := f.Brokers[2].RecoverCluster()
		if err := errors.Join(err, f.Brokers[2].Start(t.Context())); err != nil {
			t.Fatal(err)
		}
		other := auth.NewSecret(f.World.Rand)
		wantRefusal(f.Brokers[0], t, "--broker-secret-file")
		wantRefusal(f.Brokers[0], t, "already recovered", other, f.Secret)
		if _, err := f.Brokers[1].RecoverCluster(3); err != nil {
			t.Fatal(err)
		}
		wantRefusal(f.Brokers[1], t, "recovered twice", f.Secret)

		// A different cluster at the same address must not block a recovery.
		f.Brokers[2].Kill(1)
		f.Brokers[2].RestoreDisk(backup)
		_, err = f.Brokers[2].RecoverCopy(true)
		if err := errors.Join(err, f.Brokers[2].Start(t.Context())); err != nil {
			t.Fatal(err)
		}
		wantRefusal(f.Brokers[0], t, "", f.Secret)
	})
}

// Two voters restored from old backups wait for a cluster that works without them. They neither lead nor vote, so a
// recovery must be allowed.
func TestRecover_OlderCopiesThatWaitAreNoMajority(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3370)
		defer f.StopAll()
		backups := []*vfs.Mem{f.Brokers[0].CopyDisk(), f.Brokers[1].CopyDisk()}
		for i, b := range f.Brokers[:2] {
			b.Kill(uint64(i))
			f.StartAll()
		}
		write(f, "later", 0, 5)
		<-time.After(2 * time.Second)
		newest := copyTo(f.Brokers[2], f, "elsewhere")
		for i, b := range f.Brokers[:2] {
			b.Kill(uint64(i))
			b.RestoreDisk(backups[i])
		}
		gaveUp := make(chan []error)
		go func() { gaveUp <- startFor(30*time.Second, f.Brokers[:2]...) }()
		<-time.After(15 * time.Second)
		wantRefusal(newest, t, "", f.Secret)
		<-gaveUp
	})
}

func TestOlderCopy_IsNeitherDamageNorAnUnknownTopic(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3380)
		defer f.StopAll()
		b := f.Brokers[0]
		backup := b.CopyDisk()
		write(f, "later", 0, 5)
		<-time.After(2 * time.Second)
		b.Kill(1)
		b.RestoreDisk(backup)
		b.Log = &logtest.Buffer{}
		f.StartAll()
		said := b.Log.String()
		if !strings.Contains(said, "older copy") || strings.Contains(said, "is damaged") || strings.Contains(said, "level=ERROR") {
			t.Errorf("it said:\n%s", said)
		}
		if !strings.Contains(said, "was set aside") || strings.Contains(said, "does not belong to any replica") {
			t.Errorf("the old metadata counts as a partition:\n%s", said)
		}
	})
}
