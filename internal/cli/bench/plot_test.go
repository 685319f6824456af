package bench

import (
	"testing"

	"holdfast/internal/trial/benchload"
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
	if got := plot("x", []benchload.Point{{Until: 1, Rate: 32}, {Until: 2}, {Until: 3, Rate: 0.1}, {Until: 4, Rate: 12}},
		func(p benchload.Point) float64 { return p.Rate }); got != want {
		t.Error(got)
	}
}
