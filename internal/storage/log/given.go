package log

import (
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// Decision is the text that is kept with what is given up: when, and why.
func Decision(at time.Time, reason string) string {
	return at.UTC().Format(time.RFC3339) + " " + reason
}

// Consent is what an operator says to go on without records.
type Consent struct {
	Reason    string
	Undecided Outcome // see Options
	Tier      Tier    // see Options
}

// GivenUp lists by offset what operators have decided to go on without, here or at a leader
// whose gaps were copied.
func (l *Log) GivenUp() []GivenUp {
	l.mu.Lock()
	all := l.mu.given
	l.mu.Unlock()
	list := make([]GivenUp, len(all))
	for i, d := range all {
		list[i] = d.Parse()
	}
	return list
}

// HasGivenUp reports whether GivenUp includes any of the offsets [from, to).
func (l *Log) HasGivenUp(from, to kafka.Offset) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.hasGivenUpLocked(from, to)
}

func (l *Log) hasGivenUpLocked(from, to kafka.Offset) bool {
	return slices.ContainsFunc(l.mu.given, func(w logfile.Waiver) bool { return w.From < to && from < w.To })
}

// NoteGivenUp keeps what an operator has decided, for which small gaps have no room. It is on
// disk with the next checkpoint.
func (l *Log) NoteGivenUp(lost Losses, text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, x := range lost {
		l.mu.given = l.mu.given.Add(logfile.Waiver{Lost: x, Text: text})
	}
	l.changedLocked()
}

// NoteGap is NoteGivenUp of what a gap stands for.
func (l *Log) NoteGap(gap []byte, text string) {
	if h, err := record.ParseHeader(gap); err == nil {
		l.NoteGivenUp(Losses{{From: h.BaseOffset, To: h.End()}}, text)
	}
}

// storeGiven brings the file up to date. The caller has the turn.
func (l *Log) storeGiven(all logfile.Waivers) error {
	if slices.Equal(all, l.disk.givenStored) {
		return nil
	}
	if err := logfile.StoreWaivers(l.fsys, l.dir, l.key, all); err != nil {
		return err
	}
	l.disk.givenStored = all
	return nil
}
