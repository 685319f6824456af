package brokers_test

import (
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// TestMissingSegments: somebody freed the disk with rm on the only copy of a partition. The
// broker is ready, and says what is wrong; on request the partition goes on with what is left.
func TestMissingSegments(t *testing.T) {
	file := func(base int) string { return path.Join(dataDir, "orders-0", fmt.Sprintf("%020d.log", base)) }
	for what, c := range map[string]struct {
		lose    func(*vfs.Mem) error
		missing string
		from    int
		left    []string
	}{
		"the oldest":    {func(m *vfs.Mem) error { return m.Remove(file(0)) }, "offsets 0 to 2", 0, numbers(3, 12)},
		"the newest":    {func(m *vfs.Mem) error { return m.Remove(file(9)) }, "offsets 9 to 11", 9, numbers(0, 9)},
		"the directory": {func(m *vfs.Mem) error { return m.RemoveAll(path.Dir(file(0))) }, "offsets 0 to 11", 0, nil},
	} {
		t.Run(what, func(t *testing.T) {
			lost := 12 - len(c.left)
			bubble(t, func(t *testing.T) {
				r := newRig(t, 1, "admin.listen", adminAddress, "offsets.topic.num.partitions", "1")
				r.mustStart()
				c1 := r.client()
				r.createTopic(c1, "orders", 1, "segment.bytes", "1048576")
				for n := range 12 {
					if err := produceOne(c1, "orders", fmt.Sprint(n)+strings.Repeat(" ", 300<<10)); err != nil {
						t.Fatal(err)
					}
				}
				r.findCoordinator()
				l := r.line()
				wantRefusal(t, "a commit", l.commit(commitAt(8, "g", "orders", 0)), kafka.ErrNone)
				l.close()
				c1.Close()
				if err := r.stop(); err != nil {
					t.Fatal(err)
				}
				if err := c.lose(r.ground.Disk); err != nil {
					t.Fatal(err)
				}
				r.mustStart()
				defer func() { _ = r.stop() }()
				client := r.client()
				defer client.Close()
				if code, body := r.get("/readyz"); code != 200 {
					t.Errorf("ready: %d %s", code, body)
				}
				if _, body := r.get("/healthz"); !strings.Contains(body, "[!] logs: 1 partition could not be opened: orders-0") ||
					!strings.Contains(body, "`holdfast topic recover orders -p 0`") {
					t.Errorf("health: %s", body)
				}
				if n := r.metrics()["holdfast_unopened_partitions"]; n != 1 {
					t.Errorf("the metrics count %v partitions that cannot be opened", n)
				}
				if text := goOn(t, client, 1, "", false); text != "0 "+c.missing {
					t.Fatalf("missing: %s, want %s", text, c.missing)
				}
				if text := goOn(t, client, 1, "rm on the wrong disk", true); text != "0 "+c.missing {
					t.Fatalf("it does not go on: %s", text)
				}
				<-time.After(10 * time.Second)
				gapRig{&flock{t: t, world: r.world}, client, kadm.NewClient(client)}.wantMissed("g",
					"records-given-up "+strings.TrimPrefix(c.missing, "offsets "))
				if err := produceOne(client, "orders", "more"); err != nil {
					t.Fatal(err)
				}
				records, err := r.readAll("orders", 0)
				if err != nil {
					t.Fatal(err)
				}
				for _, record := range records {
					record.Value = []byte(strings.TrimSpace(string(record.Value)))
				}
				wantValues(t, records, append(c.left, "more"))
				if last := records[len(records)-1].Offset; last != 12 {
					t.Errorf("the next record has offset %d: one that was given out before", last)
				}
				if _, body := r.get("/healthz"); strings.Contains(body, "[!] logs") {
					t.Errorf("health afterwards: %s", body)
				}
				for _, life := range []string{"", "after a restart, "} {
					if now := r.givenUp("orders"); len(now) != 1 || now[0].From != kafka.Offset(c.from) || now[0].To != kafka.Offset(c.from+lost) || now[0].Reason != "rm on the wrong disk" || now[0].At <= 0 {
						t.Errorf("%sit is kept that these were given up: %+v", life, now)
					}
					if err := r.stop(); err != nil {
						t.Fatal(err)
					}
					r.mustStart()
				}
			})
		})
	}
}

// givenUp is what the broker says that operators have given up of partition 0.
func (r *rig) givenUp(topic string) []report.GivenUp {
	r.t.Helper()
	var s report.PartitionStatuses
	if _, body := r.get("/v1/partitions?topic=" + topic); json.Unmarshal([]byte(body), &s) != nil || len(s.Partitions) != 1 {
		r.t.Fatalf("partitions: %s", body)
	}
	return s.Partitions[0].GivenUp
}
