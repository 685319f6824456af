package topicpages

import (
	"holdfast/internal/console"
	"holdfast/internal/console/charts"
)

// showTraffic renders the charts of a topic's traffic in the last hour.
func showTraffic(r *console.Request) error {
	t, err := topicOf(r)
	if err != nil {
		return err
	}
	return r.Render(console.Page{Topic: t.name, Template: "hour", Data: charts.Traffic(r, t.name), Live: charts.RefreshEvery,
		Plots: true})
}
