// Package charts prepares the data of the console's charts, for the template "plot" in frame.html and for plots.js.
// It also fetches the last hour of a topic's traffic and of a group's lag from the brokers.
package charts

import (
	"encoding/json"
	"fmt"
	"math"

	"holdfast/internal/console/web"
	"holdfast/internal/platform/units"
)

// Unit says how the values of a Plot are formatted. plots.js knows the same names.
type Unit string

// These are the values of Unit.
const (
	BytesPerSecond Unit = "bytes"
	CountPerSecond Unit = "count"
	Records        Unit = "records"
	Milliseconds   Unit = "ms"
)

// Plot is one chart. The page must set console.Page.Plots.
type Plot struct {
	ID, Title string
	Span      string // Span names the period that the chart covers.
	Unit      Unit
	Lines     []Line
	// Data is the result of Columns. The columns after those of the Lines are lower bounds, which are drawn dashed.
	Data string
	// ShadesGaps is true if a missing value means that nothing was measured, and not that nothing happened.
	ShadesGaps bool
}

// Line is an entry of a chart's legend, with the line's newest value.
type Line struct{ Name, Now string }

// Columns encodes the Unix times in seconds and the values of each line as a JSON array of columns. NaN becomes null,
// which is drawn as a gap.
func Columns(times []float64, lines ...[]float64) string {
	columns := make([][]any, 1+len(lines))
	for i, values := range append([][]float64{times}, lines...) {
		columns[i] = make([]any, len(values))
		for at, v := range values {
			if !math.IsNaN(v) {
				columns[i][at] = math.Round(v*100) / 100
			}
		}
	}
	data, _ := json.Marshal(columns) // Marshal cannot fail on finite numbers and nulls.
	return string(data)
}

// Format returns a value with its unit, or a dash for NaN.
func (u Unit) Format(value float64) string {
	switch {
	case math.IsNaN(value):
		return "–"
	case u == BytesPerSecond:
		return units.Rate(int64(math.Ceil(value)))
	case u == CountPerSecond && value > 0 && value < 1:
		return fmt.Sprintf("%.2f/s", max(value, 0.01))
	case u == CountPerSecond:
		return web.Count(int64(math.Round(value))) + "/s"
	case u == Records:
		return web.Count(int64(value))
	case value < 10:
		return fmt.Sprintf("%.1f ms", value)
	}
	return web.Count(int64(value)) + " ms"
}
