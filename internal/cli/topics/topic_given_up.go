package topics

import (
	"fmt"
	"time"

	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
	"holdfast/internal/serving/report"
	"holdfast/internal/storage/log"
)

// givenUpTexts says what was given up, the last decisions of many.
func givenUpTexts(list []report.GivenUp) (texts []string) {
	if more := len(list) - display.SomeShown; more > 0 {
		texts, list = append(texts, "records were given up in "+units.Plural(more, "other place")), list[more:]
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
