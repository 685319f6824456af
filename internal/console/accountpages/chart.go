package accountpages

import (
	"slices"

	"holdfast/internal/ops/account"
	"holdfast/internal/serving/drop"
)

// fills maps each record outcome that is drawn as part of a bar to its CSS fill class. The kinds of producer errors
// overlap, so they are not drawn.
var fills = map[account.Outcome]string{
	account.Deleted: "gone", account.Kept: "info", account.Copied: "ok", account.NotCopied: "warn",
	account.Read: "ok", account.Missed: "bad", account.Failed: "bad", account.DeadLetters: "gone", account.Waiting: "warn",
}

// partWidthMin is the minimum width of a bar's part, as a fraction of the longest bar. It keeps one missed record
// among millions visible.
const partWidthMin = 0.004

// stageBar is one stage of a topic's record accounting, such as its producers or a consumer group, drawn as a bar.
type stageBar struct {
	account.Stage
	Parts  []part
	HasBar bool
	// IsUnknown is true if some part has no count or only a lower bound, so that the bar would be misleading.
	IsUnknown bool
}

// part is one record count within a bar. X and Width give its position as percentages.
type part struct {
	account.Figure
	Fill     string
	IsAlarm  bool
	X, Width float64
}

// chartOf lays out one bar per stage, all to the same scale. The bars are aligned at the right edge, which
// represents the newest record.
func chartOf(a account.Account) []stageBar {
	bars, longest := make([]stageBar, len(a.Stages)), 1.0
	for i, s := range a.Stages {
		bars[i] = stageBarOf(s)
		longest = max(longest, bars[i].length(0))
	}
	least := longest * partWidthMin
	for _, s := range bars {
		scale, x := 100/max(longest, s.length(least)), 100.0
		for i, p := range slices.Backward(s.Parts) {
			width := p.length(least) * scale
			x -= width
			s.Parts[i].X, s.Parts[i].Width = max(0, x), width
		}
	}
	return bars
}

func stageBarOf(stage account.Stage) stageBar {
	s := stageBar{Stage: stage}
	for _, f := range stage.Figures {
		p := part{Figure: f, Fill: fills[f.Outcome]}
		isProducerError := stage.Kind == account.Producers && slices.Contains(drop.Kinds(), drop.Kind(f.Outcome))
		p.IsAlarm = f.Count != nil && *f.Count > 0 && (isProducerError || p.Fill == "bad" || f.Outcome == account.Losses)
		if p.Fill != "" {
			s.HasBar, s.IsUnknown = true, s.IsUnknown || f.Count == nil || f.Bound == account.AtLeast
		}
		s.Parts = append(s.Parts, p)
	}
	return s
}

func (s stageBar) length(least float64) (n float64) {
	for _, p := range s.Parts {
		n += p.length(least)
	}
	return n
}

func (p part) length(least float64) float64 {
	if p.Fill == "" || p.Count == nil || *p.Count == 0 {
		return 0
	}
	return max(least, float64(*p.Count))
}
