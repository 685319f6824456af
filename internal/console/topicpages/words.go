package topicpages

import (
	"fmt"
	"strings"

	"holdfast/internal/console"
)

// tone is the class that colours a remark.
type tone string

const (
	neutral tone = ""
	good    tone = "ok"
	busy    tone = "info"
	warning tone = "warn"
	bad     tone = "bad"
)

// remark is a state in a word or two, and the same at length.
type remark struct {
	Tone       tone
	Word, Text string
}

// unknown stands for an offset or a size that nobody has told.
const unknown = -1

// delayText is "0.4 ms" or "12.0 s", and empty for 0.
func delayText(seconds float64) string {
	switch {
	case seconds == 0:
		return ""
	case seconds < 1:
		return fmt.Sprintf("%.1f ms", 1000*seconds)
	}
	return fmt.Sprintf("%.1f s", seconds)
}

// brokersText is "broker 1", or "brokers 1, 2 and 3".
func brokersText(ids []int32) string {
	if len(ids) == 1 {
		return fmt.Sprint("broker ", ids[0])
	}
	words := make([]string, len(ids))
	for i, id := range ids {
		words[i] = fmt.Sprint(id)
	}
	return "brokers " + listed(words)
}

// listed is "a, b and c".
func listed(words []string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:len(words)-1], ", ") + " and " + words[len(words)-1]
}

// segment is one of the choices above a table, which the parameter show holds.
type segment struct {
	Title, URL string
	Count      int
	Current    bool
}

func newSegment(r *console.Request, title, show string, count int) segment {
	return segment{Title: title, URL: r.With("show", show), Count: count, Current: r.FormValue("show") == show}
}
