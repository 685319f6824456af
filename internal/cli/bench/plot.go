package bench

import (
	"fmt"
	"math"
	"strings"

	"holdfast/internal/trial/benchload"
)

// plotLines is the height of a chart in lines of text. Each line can show eight bar heights.
const plotLines = 4

var eighths = []rune(" ▁▂▃▄▅▆▇█")

// plot draws a bar chart with one bar for each point, on an axis that starts at 0. Every value above 0 gets a
// visible bar, so that only a complete pause shows as a gap.
func plot(title string, points []benchload.Point, value func(benchload.Point) float64) string {
	top := 0.0
	for _, p := range points {
		top = max(top, value(p))
	}
	if len(points) < 2 || top == 0 {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\n%s\n", title)
	for line, label := plotLines-1, benchload.Number(top); line >= 0; line, label = line-1, "" {
		var bars []rune
		for _, p := range points {
			height := int(math.Ceil(value(p) / top * plotLines * 8))
			bars = append(bars, eighths[min(max(height-line*8, 0), 8)])
		}
		fmt.Fprintf(&b, "%9s │%s\n", label, strings.TrimRight(string(bars), " "))
	}
	fmt.Fprintf(&b, "%9s └%s %g s\n", "0", strings.Repeat("─", len(points)), points[len(points)-1].Until)
	return b.String()
}
