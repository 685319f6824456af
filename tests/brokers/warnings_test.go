package brokers_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vfs"
)

// TestOpenFiles_NobodyIsLockedOut: more partitions than a process may have files are
// refused with the limit to raise. A directory that has them already opens as many as leave
// room for clients, says so, and opens the rest when others are deleted.
func TestOpenFiles_NobodyIsLockedOut(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1, "admin.listen", adminAddress, "offsets.topic.num.partitions", "5")
		limit := func(files int) {
			t.Helper()
			if err := r.stop(); err != nil {
				t.Fatal(err)
			}
			r.world.Network.Kill("broker")
			r.ground.Env.FS = vfs.FewFiles{FS: r.ground.Disk, Most: files}
			r.mustStart()
		}
		limit(0)
		defer func() { _ = r.stop() }()
		c := r.client()
		defer c.Close()
		r.createTopic(c, "many", 60)
		r.createTopic(c, "few", 1)
		r.produceN(c, "few", 0, 3)

		limit(160) // 40 of them are for logs
		if code, body := r.get("/readyz"); code != 200 {
			t.Errorf("not ready: %s", body)
		}
		<-time.After(5 * time.Second) // those that were opened side by side may have been refused for each other
		if _, body := r.get("/v1/status"); !strings.Contains(body, "21 partitions are closed") || !strings.Contains(body, "160 files") {
			t.Errorf("status: %s", body)
		}
		more, err := kadm.NewClient(c).CreateTopic(context.Background(), 1, 1, nil, "more")
		if err == nil || !strings.Contains(more.ErrMessage, "ulimit -n") {
			t.Errorf("another topic: %v %s", err, more.ErrMessage)
		}
		if _, err := kadm.NewClient(c).DeleteTopics(context.Background(), "many"); err != nil {
			t.Fatal(err)
		}
		<-time.After(5 * time.Second)
		if _, body := r.get("/v1/status"); strings.Contains(body, "are closed") {
			t.Errorf("status after the deletion: %s", body)
		}
		got, err := r.readAll("few", 0)
		if err != nil {
			t.Fatal(err)
		}
		wantValues(t, got, numbers(0, 3))
		group := r.client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("few"))
		defer group.Close()
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if n := group.PollFetches(ctx).NumRecords(); n == 0 {
			t.Error("a group gets nothing")
		}
	})
}

// TestMinISR_DefaultAboveTheCopies: groups work, writes too, and the warning names the topics.
func TestMinISR_DefaultAboveTheCopies(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1, "admin.listen", adminAddress, "min.insync.replicas", "2", "acks.policy", "allow")
		r.mustStart()
		defer func() { _ = r.stop() }()
		c := r.client()
		defer c.Close()
		r.createTopic(c, "one", 1)
		r.produceN(c, "one", 0, 1)
		if _, body := r.get("/v1/status"); !strings.Contains(body, "the default is 2") || !strings.Contains(body, ": one.") || !strings.Contains(body, "acks.policy=allow: ") {
			t.Errorf("status: %s", body)
		}
	})
}
