package bench

import (
	"testing"

	"holdfast/internal/trial/load"
)

func TestPlot(t *testing.T) {
	const want = `
x
     32.0 │█
          │█
          │█  ▄
          │█ ▁█
        0 └──── 4 s
`
	if got := plot("x", []load.Point{{Until: 1, Rate: 32}, {Until: 2}, {Until: 3, Rate: 0.1}, {Until: 4, Rate: 12}}, func(p load.Point) float64 { return p.Rate }); got != want {
		t.Error(got)
	}
}
