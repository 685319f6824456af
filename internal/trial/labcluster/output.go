package labcluster

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"holdfast/internal/protocol/kafka"
)

// outputLines is the number of broker log lines that are kept.
const outputLines = 60

// output holds the most recent log lines of all brokers.
type output struct {
	mu    sync.Mutex
	lines []string // lines is replaced on every change and never modified in place.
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

// logger returns the logger for one broker process.
func (o *output) logger(id kafka.BrokerID, of *gate) *slog.Logger {
	withoutTime := func(groups []string, a slog.Attr) slog.Attr {
		// Omit the timestamp, which would show real time instead of simulated time.
		if len(groups) == 0 && a.Key == slog.TimeKey {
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

// Write records one log line, unless the process is frozen or has ended. The goroutines of a killed process log
// disk errors, which a real killed process could not do.
func (p processOutput) Write(line []byte) (int, error) {
	if p.gate.isOpen() {
		p.to.add(fmt.Sprintf("broker %d: %s", p.id, strings.TrimSpace(string(line))))
	}
	return len(line), nil
}
