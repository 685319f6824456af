package logfile

import (
	"fmt"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// Lost is a range of offsets [From, To) whose records are missing from a log.
type Lost struct{ From, To kafka.Offset }

// String formats the range for messages, with an inclusive last offset.
func (x Lost) String() string {
	if x.To == x.From+1 {
		return fmt.Sprintf("offset %d", x.From)
	}
	return fmt.Sprintf("offsets %d to %d", x.From, x.To-1)
}

// Losses is a list of lost offset ranges in ascending order.
type Losses []Lost

// String formats the ranges as a comma-separated list for messages.
func (all Losses) String() string {
	text := make([]string, len(all))
	for i, x := range all {
		text[i] = x.String()
	}
	return strings.Join(text, ", ")
}

// Add appends the offset range [from, to), unless the range is empty.
func (all *Losses) Add(from, to kafka.Offset) {
	if to > from {
		*all = append(*all, Lost{from, to})
	}
}
