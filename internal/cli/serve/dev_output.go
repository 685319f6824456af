package serve

import (
	"bytes"
	"fmt"
	"io"
	"sync"
)

// prefixWriter writes each line with a prefix. It is safe for concurrent use.
type prefixWriter struct {
	prefix string
	to     io.Writer

	mu   sync.Mutex
	part []byte        // the incomplete last line
	held *bytes.Buffer // held collects the lines between hold and release. If it is nil, lines are written at once.
}

// hold buffers all further output until release is called. Output beyond prefixedHeldMax is dropped.
func (p *prefixWriter) hold() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held = new(bytes.Buffer)
}

// release writes the output buffered since hold, and ends the buffering.
func (p *prefixWriter) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held != nil {
		_, _ = p.to.Write(p.held.Bytes())
		p.held = nil
	}
}

const (
	prefixedLineMax = 64 << 10 // prefixedLineMax is the length at which an unterminated line is written anyway.
	prefixedHeldMax = 1 << 20  // prefixedHeldMax limits the output buffered between hold and release.
)

// Write implements io.Writer.
func (p *prefixWriter) Write(b []byte) (int, error) {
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
