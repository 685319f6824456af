package topicpages

import (
	"fmt"
	"strings"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/platform/units"
)

// tone is the CSS class that colours a status label.
type tone string

const (
	neutral tone = ""
	good    tone = "ok"
	busy    tone = "info"
	warning tone = "warn"
	bad     tone = "bad"
)

// statusLabel is a state shown as a coloured word or two, with a longer explanation in Text.
type statusLabel struct {
	Tone       tone
	Word, Text string
}

// unknown is the value of an offset or size that no broker has reported.
const unknown = -1

// delayText formats a latency, or returns "" if it has not been measured.
func delayText(seconds float64) string {
	if seconds == 0 {
		return ""
	}
	return units.Duration(time.Duration(seconds * float64(time.Second)).Round(time.Microsecond))
}

// brokersText formats broker ids as "broker 1" or "brokers 1, 2 and 3".
func brokersText[ID ~int32](ids []ID) string {
	if len(ids) == 1 {
		return fmt.Sprint("broker ", ids[0])
	}
	words := make([]string, len(ids))
	for i, id := range ids {
		words[i] = fmt.Sprint(id)
	}
	return "brokers " + joinWithAnd(words)
}

// joinWithAnd joins words as "a, b and c".
func joinWithAnd(words []string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:len(words)-1], ", ") + " and " + words[len(words)-1]
}

// segment is one of the filter buttons above a table. The query parameter "show" holds the selected filter.
type segment struct {
	Title, URL string
	Count      int
	Current    bool
}

func newSegment(r *console.Request, title, show string, count int) segment {
	return segment{Title: title, URL: r.With("show", show), Count: count, Current: r.FormValue("show") == show}
}
