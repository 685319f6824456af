// Package logtest captures log output, so that a test can inspect it.
package logtest

import (
	"strings"
	"sync"
)

// Buffer collects log output, and may be read while other goroutines write to it. It needs a lock even in a
// synctest bubble: synctest.Wait orders earlier writes before a read, but nothing orders that read before a later
// write from a timer.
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

// String returns everything that was written since the last Reset.
func (b *Buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// Reset discards the buffer's contents.
func (b *Buffer) Reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.text.Reset()
}
