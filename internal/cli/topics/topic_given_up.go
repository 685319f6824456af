package topics

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/ops/display"
	"holdfast/internal/serving/report"
	"holdfast/internal/storage/log"
)

// mergeGivenUp drops what another replica tells as well. One that has only copied the
// decision may know less of it.
func mergeGivenUp(told []report.GivenUp) (list []report.GivenUp) {
	slices.SortFunc(told, func(x, y report.GivenUp) int {
		return cmp.Or(cmp.Compare(x.From, y.From), cmp.Compare(y.To, x.To), cmp.Compare(y.At, x.At), cmp.Compare(len(y.Reason), len(x.Reason)))
	})
	for _, g := range told {
		if !slices.ContainsFunc(list, func(x report.GivenUp) bool { return x.From <= g.From && g.To <= x.To }) {
			list = append(list, g)
		}
	}
	return list
}

// givenUpTexts says what was given up, the last decisions of many.
func givenUpTexts(list []report.GivenUp) (texts []string) {
	if more := len(list) - display.SomeShown; more > 0 {
		texts, list = append(texts, fmt.Sprintf("records were given up in %d other places", more)), list[more:]
	}
	for _, g := range list {
		verb := "were"
		if g.To-g.From == 1 {
			verb = "was"
		}
		text := fmt.Sprintf("%s %s given up", log.Lost{From: g.From, To: g.To}, verb)
		if g.At >= 0 {
			text += " on " + time.UnixMilli(int64(g.At)).UTC().Format("2006-01-02 15:04 UTC")
		}
		if g.Reason != "" {
			text += fmt.Sprintf(" (%s)", display.Clean(g.Reason))
		}
		texts = append(texts, text)
	}
	return texts
}
