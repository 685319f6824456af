package planpages_test

import (
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console/consoletest"
)

func TestEmptyAndGrow(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{Set: []string{"transaction.state.log.num.partitions=1"}})
	const empty = "/change/empty-topic?topic="
	startOf := func(topic string) int64 {
		starts, err := d.Admin.ListStartOffsets(t.Context(), topic)
		d.must(err)
		return starts[topic][0].Offset
	}
	create := func(topic, key, value string) {
		_, err := d.Admin.CreateTopic(t.Context(), 1, 1, map[string]*string{key: &value}, topic)
		d.must(err)
		d.write(topic, 0, 0)
	}

	// A group that has unread records only since the plan was shown stops the change.
	d.topic("orders", 0, 0, 0)
	d.commit("billing", "orders", 3)
	shown := d.get(empty+"orders", "about 3 records")
	d.write("orders", 0)
	shown = d.want(d.confirm(shown, "orders"), http.StatusConflict, grown, "billing 1")
	d.want(d.confirm(shown, "order"), http.StatusConflict, "the name that you typed")

	// The records of an open transaction stay.
	cl, err := kgo.NewClient(append(d.Client.Opts(), kgo.TransactionalID("open"))...)
	d.must(err)
	defer cl.Close()
	d.must(cl.BeginTransaction())
	d.must(cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	d.done(d.get(empty+"orders", "about 4 records", "A transaction is open in 1 partition"), "orders", "/topics/orders")
	if got := startOf("orders"); got != 4 {
		t.Errorf("orders starts at %d, want 4", got)
	}

	create("kept", "retention.groups", "billing")
	d.want(d.confirm(d.get(empty+"kept", "cannot be emptied", "--force"), "kept"), http.StatusConflict, "Nothing was changed")
	create("table", "cleanup.policy", "compact")
	d.want(d.b.Get(empty+"table"), http.StatusBadRequest, "cannot be trimmed")
	if startOf("kept")+startOf("table") != 0 {
		t.Error("protected records were deleted")
	}

	const grow = "/change/add-partitions?plan=add&topic="
	d.want(d.b.Get(grow+"table&total=1"), http.StatusUnprocessableEntity, "cannot be removed")
	d.get(grow+"table&total=2", "The topic is compacted")
	shown = d.get(grow+"orders&total=3", "group billing may skip the first records", "holdfast topic alter orders -p 3")
	d.done(shown, "", "/topics/orders/partitions")
	d.want(d.confirmInOtherTab(shown), http.StatusUnprocessableEntity, "has 3 partitions")
}
