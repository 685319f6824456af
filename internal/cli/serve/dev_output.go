package serve

import (
	"bytes"
	"fmt"
	"io"
	"sync"
)

// prefixed writes lines with a prefix. It is safe for concurrent use.
type prefixed struct {
	prefix string
	to     io.Writer

	mu   sync.Mutex
	part []byte        // a line that has not ended
	held *bytes.Buffer // takes the lines instead; nil: they go out
}

// hold keeps from now on what is written, until release; past its bound it is lost.
func (p *prefixed) hold() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held = new(bytes.Buffer)
}

// release writes what was held.
func (p *prefixed) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held != nil {
		_, _ = p.to.Write(p.held.Bytes())
		p.held = nil
	}
}

const (
	prefixedLineMax = 64 << 10 // bounds a line that never ends
	prefixedHeldMax = 1 << 20  // bounds what is held back
)

// Write implements io.Writer.
func (p *prefixed) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.part = append(p.part, b...)
	for {
		line, rest, ended := bytes.Cut(p.part, []byte("\n"))
		if !ended && len(p.part) < prefixedLineMax {
			return len(b), nil
		}
		to := p.to
		if p.held != nil {
			if to = p.held; p.held.Len() > prefixedHeldMax {
				to = io.Discard
			}
		}
		if _, err := fmt.Fprintf(to, "%s%s\n", p.prefix, line); err != nil {
			return 0, err
		}
		p.part = append([]byte(nil), rest...)
	}
}
