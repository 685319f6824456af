//go:build rig

package browser_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/pages"
	"holdfast/tests/harness/browser"
)

// Using only the console, a new user creates a topic, finds out why its group lags, resets the group's offsets and
// deletes the topic.
func TestPlans_FromATopicToItsDeletion(t *testing.T) {
	t.Parallel()
	const group = "<img src=x onerror=alert(1)>\n/.."
	c := consoletest.Start(t, consoletest.Options{Set: []string{"offsets.topic.num.partitions=1"}}, pages.All()...)
	write := func() {
		if err := c.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("v")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	p := browser.Open(t, c.URL(0)+"/change/create-topic")
	p.Type("input[name=topic]", "orders")
	p.Press(browser.Enter)
	p.Await("main", "Each partition has a single replica")
	p.ClickText("button", "Create the topic")
	p.Await("#notice", "was created")

	write()
	write()
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, 0, -1)
	c.Await("the group exists", func() bool { return c.Admin.CommitAllOffsets(t.Context(), group, offsets) == nil })
	p.ClickText(".sidebar a", "Groups")
	p.Await("#groups", "no members")
	p.ClickText("#groups a", "<img src=x")
	p.Await("#group", "with 2 records left")

	p.ClickText("a", "Reset offsets")
	p.Click("input[value=end]")
	p.ClickText("button", "Show the plan")
	p.Await("main", "will never read 2 records")
	p.ClickText("button", "Reset the offsets")
	p.Await("#group", "has consumed everything")

	p.Go(c.URL(0) + "/change/delete-topic?topic=orders")
	p.Await("main", "about 2 records")
	p.AwaitTrue(`document.querySelector("form[method=post] button.danger").disabled`)
	write() // A new unread record makes the displayed deletion plan out of date.
	for _, answer := range []string{"this is not the plan that you were shown", "Topic orders was deleted"} {
		p.Type("input[name=typed]", "orders")
		p.ClickText("button", "Delete the topic")
		p.Await("main", answer)
	}
}

func TestPlans_ADeletedTopicComesBack(t *testing.T) {
	t.Parallel()
	c := recordsCluster(t, pages.All()...)
	if _, err := c.Admin.DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	p := browser.Open(t, c.URL(0)+"/topics")
	p.ClickText("a", "Deleted topics")
	p.ClickText("#deleted a", "Undelete")
	p.Await("main", "comes back with its records")
	p.ClickText("a", "Edit")
	p.Type("input[name=as]", "orders-old"+browser.Enter)
	p.Await("main", "Was called orders")
	p.ClickText("button", "Undelete the topic")
	p.Await("#notice", "Topic orders-old is back")
	p.ClickText(".tabs a", "Records")
	p.Type("#key", "order-4"+browser.Enter)
	p.Await("#rows", `{"cents":400}`)
}
