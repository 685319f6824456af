package drop

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// ErrFile is returned when the evidence file is corrupt or has a newer format.
var ErrFile = errors.New("it is damaged, or of a newer version")

func headOf(body []byte) []byte { return fmt.Appendf(nil, "version=1 checksum=%08x", bin.CRC32C(body)) }

// The evidence file is encoded a few rows at a time into one buffer, because encoding it all at once would take
// four times its size in memory.
const (
	lineRows   = 32
	usualBytes = 400 // The typical size of an encoded row.
)

// Encode returns the contents of the evidence file for the result of Tracker.Stored (see format/datadir.md).
func Encode(stored Part) ([]byte, error) {
	lines := []Part{{Gap: stored.Gap}}
	for some := range slices.Chunk(stored.Entries, lineRows) {
		lines = append(lines, Part{Entries: some})
	}
	for some := range slices.Chunk(stored.PendingRetries, lineRows) {
		lines = append(lines, Part{PendingRetries: some})
	}
	file := bytes.NewBuffer(append(headOf(nil), '\n'))
	headBytes := file.Len()
	file.Grow(usualBytes * (len(stored.Entries) + len(stored.PendingRetries)))
	for _, line := range lines {
		if err := json.NewEncoder(file).Encode(line); err != nil {
			return nil, fmt.Errorf("encode signs: %w", err)
		}
	}
	copy(file.Bytes(), headOf(file.Bytes()[headBytes:]))
	return file.Bytes(), nil
}

// Decode parses the evidence file. It loads every row, even if a user exceeds its row quota.
func Decode(file []byte) (*Tracker, error) {
	head, body, _ := bytes.Cut(file, []byte("\n"))
	if !bytes.Equal(head, headOf(body)) {
		return nil, ErrFile
	}
	b := NewTracker()
	for line := range bytes.Lines(body) {
		var stored Part
		if json.Unmarshal(line, &stored) != nil {
			return nil, ErrFile
		}
		for _, e := range stored.Entries {
			b.insert(e)
		}
		for _, d := range stored.PendingRetries {
			d.leaderEpoch = kafka.NoLeaderEpoch
			b.insertRetry(&d)
		}
		b.gap = cmp.Or(b.gap, stored.Gap)
	}
	b.revision = 0
	return b, nil
}
