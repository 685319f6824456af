//go:build rig

package browser_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/grouppages"
	"holdfast/internal/console/topicpages"
	"holdfast/tests/harness/browser"
)

// lanesAtTheMark is a script that counts the replicas whose green bars are drawn up to the high watermark line.
const lanesAtTheMark = `[...document.querySelectorAll("svg.lane:not(.scale)")].filter((lane) => {
	const green = lane.querySelector(".fill-ok").getBoundingClientRect(), mark = lane.querySelector(".lane-mark")?.getBoundingClientRect();
	return mark && green.width > 0 && Math.abs(green.right - mark.right) < 1;
}).length`

func TestTopics_ReplicasMove_AndOneStaysBehind(t *testing.T) {
	c := consoletest.Start(t, consoletest.Options{Brokers: 3}, topicpages.Pages())
	if _, err := c.Admin.CreateTopics(t.Context(), 1, 3, nil, "clicks", "orders"); err != nil {
		t.Fatal(err)
	}
	const hostile = `<img src=x onerror=alert(1)>`
	hasty, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses[0]), kgo.ClientID(hostile), kgo.RequiredAcks(kgo.LeaderAck()),
		kgo.DisableIdempotentWrite())
	if err != nil {
		t.Fatal(err)
	}
	defer hasty.Close()
	write := func(records int) {
		for range records {
			if err := hasty.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("v")}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	write(2)

	p := browser.Open(t, c.URL(0)+"/topics")
	p.Type("input[name=q]", "ord")
	p.AwaitGone(`a[href="/topics/clicks"]`)
	p.ClickText("#topics a", "orders")
	p.Await("#promise", hostile)
	p.Click(`a[aria-label="Partition 0"]`)
	p.Await("#partition", "on disk at brokers 1, 2 and 3")
	p.AwaitTrue(lanesAtTheMark + " === 3")

	topics, err := c.Admin.ListTopics(t.Context(), "orders")
	if err != nil {
		t.Fatal(err)
	}
	follower := 2
	if topics["orders"].Partitions[0].Leader == 2 {
		follower = 3
	}
	c.Stop(follower - 1)
	write(5)
	p.Await(fmt.Sprint("#replica-", follower), "down")
	p.Await("text.named", "7")
	p.AwaitTrue(lanesAtTheMark + " === 2")

	p.Size(390, 800)
	p.AwaitTrue("document.documentElement.scrollWidth <= innerWidth")

	p.ClickText(".tabs a", "Traffic")
	p.Await("#plotted", fmt.Sprintf("Broker %d is not counted", follower))
	p.AwaitTrue(`document.querySelectorAll("[data-plot] canvas").length === 2`)
}

// The chart of a group is inside a live element, whose refresh must leave the drawing alone.
func TestGroup_TheChartSurvivesARefresh(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Set: []string{"offsets.topic.num.partitions=1"}}, grouppages.Pages())
	if _, err := c.Admin.CreateTopic(t.Context(), 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 0, -1)
	c.Await("the offset is committed", func() bool { return c.Admin.CommitAllOffsets(t.Context(), "billing", offsets) == nil })
	p := browser.Open(t, c.URL(0)+"/group?name=billing")
	p.Await("#lines-lag strong", "0")
	if err := c.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	p.Await("#lines-lag strong", "1")
	if n := p.Count("#plot-lag canvas"); n != 1 {
		t.Errorf("the page has %d charts after a refresh", n)
	}
}
