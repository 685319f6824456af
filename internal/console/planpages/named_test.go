package planpages_test

import (
	"testing"
	"time"

	"holdfast/internal/console/consoletest"
)

func TestNamedGroups(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{})
	const month, change = 30 * 24 * time.Hour, "/change/topic-settings?topic=orders&plan=set&key="
	d.topic("orders", month, month, month)
	d.commit("billing", "orders", 1)
	d.get("/change/create-topic?topic=new&plan=create&settings=retention.groups%3Dbiling", "There is no group biling yet")
	d.get(change+"retention.groups&value=biling", "There is no group biling yet")
	d.confirm(d.get(change+"retention.groups&value=billing", "The brokers accept this value"), "")
	d.Await("the group is named", func() bool { return d.setting("orders", "retention.groups") == "billing" })
	d.get(change+"retention.ms&value=1000", "at most 1 record ", "except to records that are kept for group billing")
	d.get(change+"retention.groups&value=", "at most 3 records", "no longer wait for group billing", "Groups that have not read them")
	d.get(change+"retention.groups.max.ms&value=3600000", "at most 3 records", "no longer wait for group billing")
	d.get("/change/delete-topic?topic=orders", "This topic keeps its records for group billing")
}
