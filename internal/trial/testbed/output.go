package testbed

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"holdfast/internal/protocol/kafka"
)

// outputLines is how many lines are kept.
const outputLines = 60

// output is the end of the brokers' logs.
type output struct {
	mu    sync.Mutex
	lines []string // replaced, never changed
}

func (o *output) last() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.lines
}

func (o *output) add(line string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.lines = append(slices.Clone(o.lines[max(0, len(o.lines)+1-outputLines):]), line)
}

// logger is that of one process.
func (o *output) logger(id kafka.BrokerID, of *gate) *slog.Logger {
	withoutTime := func(groups []string, a slog.Attr) slog.Attr {
		if len(groups) == 0 && a.Key == slog.TimeKey { // it would be the real time
			return slog.Attr{}
		}
		return a
	}
	return slog.New(slog.NewTextHandler(processOutput{o, id, of}, &slog.HandlerOptions{ReplaceAttr: withoutTime}))
}

type processOutput struct {
	to   *output
	id   kafka.BrokerID
	gate *gate
}

// Write takes one line. The goroutines of a killed process complain about its disk, which a real one could not.
func (p processOutput) Write(line []byte) (int, error) {
	if p.gate.isOpen() {
		p.to.add(fmt.Sprintf("broker %d: %s", p.id, strings.TrimSpace(string(line))))
	}
	return len(line), nil
}
