package main

import (
	"cmp"
	"fmt"
	"html"
	"maps"
	"math"
	"slices"
	"strings"
)

// plot describes the chart of a benchmark's per-second values. Charts are only drawn for runs with three brokers.
type plot struct {
	file, title, unit string
	// key names a metric. For each system, the chart shows the round with the median value of that metric, or its bestRound.
	key string
}

// curve is the line of one system in a chart.
type curve struct {
	title, colour string
	values        []float64
}

// colours gives each charted system a colour that is safe for red-green colour blindness. Systems that are not
// listed are not drawn.
var colours = map[string]string{"holdfast": "#0072b2", "kafka": "#d55e00", "kafkaf": "#777777"}

// plots returns the SVG charts of the measured benchmarks, keyed by file name.
func (r *report) plots() map[string]string {
	all := map[string]string{}
	for _, row := range r.rows {
		var curves []curve
		turn := 0
		for _, s := range r.f.systems {
			blocks := slices.Collect(maps.Values(r.got[row.name][s.name]))
			if row.plot == nil || r.f.brokers != 3 || colours[s.name] == "" || !r.isReliable(row, s) {
				continue
			}
			slices.SortFunc(blocks, func(a, b measurement) int { return cmp.Compare(a.values[row.plot.key], b.values[row.plot.key]) })
			m := blocks[len(blocks)/2]
			if best, counts := r.bestRound(row, figure{key: row.plot.key}, s.name); counts {
				m = blocks[slices.IndexFunc(blocks, func(m measurement) bool { return m.values[row.plot.key] == best })]
			}
			if len(m.series) > 0 {
				curves, turn = append(curves, curve{s.title, colours[s.name], m.series}), m.turn
			}
		}
		if len(curves) > 0 {
			all[row.plot.file] = row.plot.draw(curves, turn, r.where())
		}
	}
	return all
}

// The size of a chart in pixels, and the edges of its plotting area.
const (
	plotWidth, plotHeight = 720, 320
	plotLeft, plotRight   = 56, 700
	plotTop, plotBottom   = 78, 262
)

// draw returns the chart as SVG. The chart has a white background, so that it is readable on a dark page.
func (p *plot) draw(curves []curve, turn int, footnote string) string {
	seconds, most := 1, 0.0
	for _, c := range curves {
		seconds, most = max(seconds, len(c.values)), max(most, slices.Max(c.values))
	}
	step := roundUp(most / 5)
	top := step * max(1, math.Ceil(most/step))
	x := func(second float64) float64 { return plotLeft + second/float64(seconds)*(plotRight-plotLeft) }
	y := func(v float64) float64 { return plotBottom - v/top*(plotBottom-plotTop) }
	var b strings.Builder
	text := func(x, y float64, style, words string) {
		fmt.Fprintf(&b, "<text x='%.0f' y='%.0f' %s>%s</text>\n", x, y, style, html.EscapeString(words))
	}
	fmt.Fprintf(&b, "<svg xmlns='http://www.w3.org/2000/svg' width='%d' height='%d' viewBox='0 0 %[1]d %[2]d' "+
		"font-family='sans-serif' font-size='12' fill='#333333'>\n<rect width='%[1]d' height='%[2]d' fill='#ffffff'/>\n",
		plotWidth, plotHeight)
	text(plotLeft, 22, "font-size='15' font-weight='bold'", p.title)
	at := x(float64(min(turn, seconds)))
	fmt.Fprintf(&b, "<rect x='%.0f' y='%d' width='%.0f' height='%d' fill='#f2f2f2'/>\n",
		at, plotTop-20, plotRight-at, plotBottom-plotTop+20)
	text(at+6, plotTop-6, "", "measured")
	text(plotLeft-8, plotTop-16, "text-anchor='end'", p.unit)
	for v := 0.0; v < top+step/2; v += step {
		fmt.Fprintf(&b, "<path d='M%d %.0fH%d' stroke='#dddddd'/>\n", plotLeft, y(v), plotRight)
		text(plotLeft-8, y(v)+4, "text-anchor='end'", fmt.Sprintf("%.4g", v))
	}
	for s := 0.0; s <= float64(seconds); s += max(1, roundUp(float64(seconds)/8)) {
		text(x(s), plotBottom+18, "text-anchor='middle'", fmt.Sprintf("%g s", s))
	}
	for i, c := range curves {
		var points []string
		for second, v := range c.values {
			points = append(points, fmt.Sprintf("%.1f,%.1f", x(float64(second)+0.5), y(v)))
		}
		fmt.Fprintf(&b, "<polyline points='%s' fill='none' stroke='%s' stroke-width='2'/>\n", strings.Join(points, " "), c.colour)
		fmt.Fprintf(&b, "<path d='M%d 41h20' stroke='%s' stroke-width='3'/>\n", plotLeft+180*i, c.colour)
		text(float64(plotLeft+180*i+26), 45, "", c.title)
	}
	text(plotLeft, plotHeight-12, "font-size='10' fill='#666666'", footnote)
	return b.String() + "</svg>\n"
}

// roundUp rounds v up to 1, 2 or 5 times a power of ten.
func roundUp(v float64) float64 {
	if v <= 0 {
		return 1
	}
	power := math.Pow(10, math.Floor(math.Log10(v)))
	for _, times := range []float64{1, 2, 5} {
		if v <= times*power {
			return times * power
		}
	}
	return 10 * power
}
