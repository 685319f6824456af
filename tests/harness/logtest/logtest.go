// Package logtest keeps a log for a test to read.
package logtest

import (
	"strings"
	"sync"
)

// Buffer may be read while others write. It needs a lock in a bubble too: synctest.Wait orders earlier writes before a
// read, but nothing orders the read before what a timer has written later.
type Buffer struct {
	mu   sync.Mutex
	text strings.Builder
}

// Write implements io.Writer.
func (b *Buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

// String is all that was written.
func (b *Buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// Reset forgets it.
func (b *Buffer) Reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.text.Reset()
}
