package jsonout

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/platform/clock"
)

// Limits restricts the decoding of one key or value. A field that is zero, or above the same field of Highest,
// takes the value from Highest.
type Limits struct {
	Depth int           // Depth limits the nesting of objects and arrays.
	Items int           // Items limits the number of values of any kind.
	Bytes int           // Bytes limits the size of the JSON output.
	Time  time.Duration // Time limits the decoding time, excluding waits for a registry.
}

// Highest holds the maximum limits, which callers cannot raise.
var Highest = Limits{Depth: 200, Items: 1_000_000, Bytes: 64 << 20, Time: 10 * time.Second}

func clampLimit[T int | time.Duration](wanted, highest T) T {
	if wanted <= 0 {
		return highest
	}
	return min(wanted, highest)
}

// ErrLimit is wrapped by errors for data that may be valid but exceeds a limit.
var ErrLimit = errors.New("over the limit")

// Writer builds the JSON for one key or value at a time, and is reused after Reset. It is not safe for concurrent
// use.
type Writer struct {
	// LongsAsStrings makes Long write strings, for tools that hold numbers as doubles.
	LongsAsStrings bool

	clock  clock.Clock
	limits Limits
	text   []byte
	depth  int
	items  int
	began  time.Time // began is zero until the value has itemsPerTimeCheck items, so most values never read the clock.
	err    error
}

// itemsPerTimeCheck is the number of items between two checks of the time limit.
const itemsPerTimeCheck = 1024

// New returns an empty Writer with the given limits.
func New(c clock.Clock, l Limits) *Writer {
	return &Writer{clock: c, limits: Limits{Depth: clampLimit(l.Depth, Highest.Depth), Items: clampLimit(l.Items, Highest.Items),
		Bytes: clampLimit(l.Bytes, Highest.Bytes), Time: clampLimit(l.Time, Highest.Time)}}
}

// Reset clears the output and any error, to begin the next value.
func (w *Writer) Reset() {
	*w = Writer{LongsAsStrings: w.LongsAsStrings, clock: w.clock, limits: w.limits, text: w.text[:0]}
}

// Finish returns the JSON written, or the first error. The bytes are valid until Reset.
func (w *Writer) Finish() ([]byte, error) {
	if !w.Fits(0) {
		return nil, w.err
	}
	return w.text, nil
}

// Fail records err as the writer's error, unless the writer already has one.
func (w *Writer) Fail(err error) {
	if w.err == nil {
		w.err = err
	}
}

// Failed reports whether the writer has an error, so that decoding can stop.
func (w *Writer) Failed() bool { return w.err != nil }

// Fits reports whether the writer has no error and room for n more bytes. If there is no room, it fails the writer.
func (w *Writer) Fits(n int) bool {
	if n > w.limits.Bytes-len(w.text) {
		w.Fail(fmt.Errorf("%w of %d bytes of JSON", ErrLimit, w.limits.Bytes))
	}
	return w.err == nil
}

// Item counts one value against the item and time limits, and reports whether decoding may continue.
func (w *Writer) Item() bool {
	w.items++
	switch {
	case w.items > w.limits.Items:
		w.Fail(fmt.Errorf("%w of %d items", ErrLimit, w.limits.Items))
	case w.items == itemsPerTimeCheck:
		w.began = w.clock.Now()
	case w.items%itemsPerTimeCheck == 0 && w.clock.Since(w.began) > w.limits.Time:
		w.Fail(fmt.Errorf("%w of %v for decoding", ErrLimit, w.limits.Time))
	}
	return w.Fits(0)
}

// Descend enters one nesting level, checks the depth limit, and reports whether decoding may continue.
func (w *Writer) Descend() bool {
	w.depth++
	if w.depth > w.limits.Depth {
		w.Fail(fmt.Errorf("%w of %d levels of nesting", ErrLimit, w.limits.Depth))
	}
	return w.err == nil
}

// Ascend leaves the nesting level that Descend entered.
func (w *Writer) Ascend() { w.depth-- }

// Open writes the opening bracket of an object or array and enters a nesting level.
func (w *Writer) Open(bracket byte) {
	w.Descend()
	w.text = append(w.text, bracket)
}

// Close writes the closing bracket of an object or array and leaves its nesting level.
func (w *Writer) Close(bracket byte) {
	w.Ascend()
	w.text = append(w.text, bracket)
}

// Next writes the comma before an object member or array element, unless that is the first.
func (w *Writer) Next() {
	if last := w.text[len(w.text)-1]; last != '{' && last != '[' {
		w.text = append(w.text, ',')
	}
}

// Raw writes text that is already JSON, without escaping.
func (w *Writer) Raw(text string) {
	if w.Fits(len(text)) {
		w.text = append(w.text, text...)
	}
}

// Len returns the number of bytes written.
func (w *Writer) Len() int { return len(w.text) }

// Since returns what was written since Len returned `start`. The bytes are valid until the next write.
func (w *Writer) Since(start int) []byte { return w.text[start:] }

// Wrap makes the value that begins at `start` the only member of an object. `label` is the quoted key with its colon.
func (w *Writer) Wrap(start int, label string) {
	w.text = append(slices.Insert(w.text, start, []byte("{"+label)...), '}')
}
