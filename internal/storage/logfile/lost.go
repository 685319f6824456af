package logfile

import (
	"fmt"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// Lost are offsets whose records a log lacks: [From, To).
type Lost struct{ From, To kafka.Offset }

// String names them for people, with both ends.
func (x Lost) String() string {
	if x.To == x.From+1 {
		return fmt.Sprintf("offset %d", x.From)
	}
	return fmt.Sprintf("offsets %d to %d", x.From, x.To-1)
}

// Losses are ascending.
type Losses []Lost

// String lists them for people.
func (all Losses) String() string {
	text := make([]string, len(all))
	for i, x := range all {
		text[i] = x.String()
	}
	return strings.Join(text, ", ")
}

// Add appends [from, to), unless it is empty.
func (all *Losses) Add(from, to kafka.Offset) {
	if to > from {
		*all = append(*all, Lost{from, to})
	}
}
