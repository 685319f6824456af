package charts

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/console/web"
	"holdfast/internal/ops/lag"
	"holdfast/internal/serving/chart"
	"holdfast/internal/serving/report"
)

// RefreshEvery is how long a chart of the last hour is cached. The brokers count traffic every 5 s.
const RefreshEvery = 5 * time.Second

// Hour is the data of the template "hour" in frame.html: the charts of one topic or group. The plots exist even without
// data, so that they are on the page when a refresh brings the data.
type Hour struct {
	Plots []Plot
	Notes []string // Notes says why data is missing.
}

func loader(r *console.Request, q chart.Query) func(context.Context) (chart.Report, error) {
	return func(ctx context.Context) (chart.Report, error) {
		return report.ChartRoute.With("?"+q.Encode()).Read(ctx, r.Reports())
	}
}

// Traffic returns the charts of a topic. The user needs DESCRIBE permission on the topic.
func Traffic(r *console.Request, topic string) Hour {
	q := chart.Query{Name: topic}
	return trafficOf(console.Cached(r, q.Encode(), RefreshEvery, loader(r, q)))
}

func trafficOf(report chart.Report, err error) Hour {
	h := Hour{Notes: notesOf(report, err), Plots: []Plot{
		plotOf(Plot{ID: "bytes", Title: "Throughput", Unit: BytesPerSecond}, report.Points,
			series{"Written", func(p chart.Point) float64 { return p.BytesIn }},
			series{"Read", func(p chart.Point) float64 { return p.BytesOut }}),
		plotOf(Plot{ID: "records", Title: "Records", Unit: CountPerSecond}, report.Points,
			series{"Written", func(p chart.Point) float64 { return p.RecordsIn }})}}
	for _, id := range report.Silent {
		h.Notes = append(h.Notes, fmt.Sprintf("Broker %d is not counted: it is down, or does not answer.", id))
	}
	if slices.ContainsFunc(report.Points, func(p chart.Point) bool { return !p.IsComplete && p.BytesIn+p.BytesOut > 0 }) {
		h.Notes = append(h.Notes, "A dashed line is a lower bound: the share of a broker that has restarted or is not counted is missing.")
	}
	return h
}

// Lag returns the chart of a group's lag in the topics that the user may describe. The chart ends with the lag in g,
// which the page shows. Lag does not wait for a slow broker.
func Lag(r *console.Request, g *lag.Group) Hour {
	q := chart.Query{IsGroup: true, Name: g.Group}
	report, err := console.CachedIfReady(r, q.Encode(), RefreshEvery, loader(r, q))
	last := chart.Point{Time: r.Conn.Clock.Now().Unix(), IsComplete: g.Lag >= 0, Lag: float64(max(g.Lag, 0))}
	if !g.IsLagWhole() && !g.IsLagAtMost() && g.LeastLag > 0 {
		last.Lag, last.OmitsPartitions = float64(g.LeastLag), true
	}
	points := append(slices.DeleteFunc(slices.Clone(report.Points), func(p chart.Point) bool { return p.Time >= last.Time }), last)
	h, isDashed := Hour{Notes: notesOf(report, err)}, false
	for i, p := range points {
		// The brokers do not mark every such point: they know nothing of a topic in which the group has no offset at all.
		points[i].OmitsPartitions = p.OmitsPartitions || p.IsComplete && g.HasUnstarted
		isDashed = isDashed || points[i].OmitsPartitions
	}
	if isDashed {
		h.Notes = append(h.Notes, "A dashed line is a lower bound: it omits partitions that have no committed offset or do not answer.")
	}
	h.Plots = []Plot{plotOf(Plot{ID: "lag", Title: "Lag", Unit: Records}, points,
		series{"Records", func(p chart.Point) float64 { return p.Lag }})}
	return h
}

func notesOf(report chart.Report, err error) []string {
	switch {
	case errors.Is(err, console.ErrPending):
		return []string{"The brokers are being asked for the last hour."}
	case err != nil:
		return []string{"The last hour cannot be shown. " + console.Explain(err).Text}
	case report.IsFull && slices.ContainsFunc(report.Points, func(p chart.Point) bool { return !p.IsComplete }):
		return []string{fmt.Sprintf("A broker has reached its limit of %s topics, or %s pairs of group and topic, for charts. "+
			"Use Prometheus to chart more.", web.Count(chart.TopicsMax), web.Count(chart.PairsMax))}
	}
	return nil
}

// series names a line, and selects its value from a point.
type series struct {
	name  string
	value func(chart.Point) float64
}

// plotOf adds lines to a plot. An incomplete point is a gap in each line, and a lower bound unless its value is 0.
// A point that omits partitions is always a lower bound.
func plotOf(plot Plot, points []chart.Point, lines ...series) Plot {
	var times []float64
	for _, p := range points {
		times = append(times, float64(p.Time))
	}
	columns := make([][]float64, 2*len(lines))
	for i, line := range lines {
		newest := plot.Unit.Format(math.NaN())
		for _, p := range points {
			exact, least := math.NaN(), math.NaN()
			if p.IsComplete && !p.OmitsPartitions {
				exact = line.value(p)
			} else if line.value(p) > 0 || p.OmitsPartitions {
				least = line.value(p)
			}
			columns[i], columns[len(lines)+i] = append(columns[i], exact), append(columns[len(lines)+i], least)
			if newest = plot.Unit.Format(exact); !math.IsNaN(least) {
				newest = "≥ " + plot.Unit.Format(least)
			}
		}
		plot.Lines = append(plot.Lines, Line{line.name, newest})
	}
	plot.Span, plot.ShadesGaps, plot.Data = "last hour", true, Columns(times, columns...)
	return plot
}
