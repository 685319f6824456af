package jsonout

import (
	"errors"
	"fmt"
	"time"

	"holdfast/internal/platform/clock"
)

// Limits bound the decoding of one key or value. A field that is zero, or higher than that of Highest, is that of Highest.
type Limits struct {
	Depth int           // objects and arrays inside each other
	Items int           // values of any kind
	Bytes int           // of JSON
	Time  time.Duration // without waiting for a registry
}

// Highest are the limits that nobody can raise.
var Highest = Limits{Depth: 200, Items: 1_000_000, Bytes: 64 << 20, Time: 10 * time.Second}

func lowered[T int | time.Duration](wanted, highest T) T {
	if wanted <= 0 {
		return highest
	}
	return min(wanted, highest)
}

// ErrLimit is in the error of what may be valid, and is too much.
var ErrLimit = errors.New("over the limit")

// Writer collects the JSON of one value after another. It is for one goroutine.
type Writer struct {
	clock  clock.Clock
	limits Limits
	text   []byte
	depth  int
	items  int
	began  time.Time // zero until the value has itemsPerLook items: most never read the clock
	err    error
}

// itemsPerLook is how many items lie between two looks at the clock.
const itemsPerLook = 1024

// New returns an empty Writer.
func New(c clock.Clock, l Limits) *Writer {
	return &Writer{clock: c, limits: Limits{Depth: lowered(l.Depth, Highest.Depth), Items: lowered(l.Items, Highest.Items),
		Bytes: lowered(l.Bytes, Highest.Bytes), Time: lowered(l.Time, Highest.Time)}}
}

// Reset begins the next value.
func (w *Writer) Reset() {
	*w = Writer{clock: w.clock, limits: w.limits, text: w.text[:0]}
}

// Finish returns the text, which is valid until Reset.
func (w *Writer) Finish() ([]byte, error) {
	if !w.Fits(0) {
		return nil, w.err
	}
	return w.text, nil
}

// Fail ends the value, unless it has failed before.
func (w *Writer) Fail(err error) {
	if w.err == nil {
		w.err = err
	}
}

// Failed reports whether there is no use in going on.
func (w *Writer) Failed() bool { return w.err != nil }

// Fits reports whether n more bytes may be written, and fails if not.
func (w *Writer) Fits(n int) bool {
	if n > w.limits.Bytes-len(w.text) {
		w.Fail(fmt.Errorf("%w of %d bytes of JSON", ErrLimit, w.limits.Bytes))
	}
	return w.err == nil
}

// Item counts one value, and reports whether to go on.
func (w *Writer) Item() bool {
	w.items++
	switch {
	case w.items > w.limits.Items:
		w.Fail(fmt.Errorf("%w of %d items", ErrLimit, w.limits.Items))
	case w.items == itemsPerLook:
		w.began = w.clock.Now()
	case w.items%itemsPerLook == 0 && w.clock.Since(w.began) > w.limits.Time:
		w.Fail(fmt.Errorf("%w of %v for decoding", ErrLimit, w.limits.Time))
	}
	return w.Fits(0)
}

// Descend goes one level down, and reports whether to go on.
func (w *Writer) Descend() bool {
	w.depth++
	if w.depth > w.limits.Depth {
		w.Fail(fmt.Errorf("%w of %d levels of nesting", ErrLimit, w.limits.Depth))
	}
	return w.err == nil
}

// Ascend undoes Descend.
func (w *Writer) Ascend() { w.depth-- }

// Open begins an object or an array.
func (w *Writer) Open(bracket byte) {
	w.Descend()
	w.text = append(w.text, bracket)
}

// Close ends what Open began.
func (w *Writer) Close(bracket byte) {
	w.Ascend()
	w.text = append(w.text, bracket)
}

// Next begins a member or an element: with a comma, unless it is the first.
func (w *Writer) Next() {
	if last := w.text[len(w.text)-1]; last != '{' && last != '[' {
		w.text = append(w.text, ',')
	}
}

// Raw writes what is JSON already.
func (w *Writer) Raw(text string) {
	if w.Fits(len(text)) {
		w.text = append(w.text, text...)
	}
}
