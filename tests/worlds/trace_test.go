package worlds_test

import (
	"bufio"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// trace is the log files of one world. Each line begins with the seconds since the world started.
type trace struct {
	began time.Time
	// events has the plan, the faults, the commands and the brokers' logs. It is unbuffered, because a panic would
	// lose the buffer.
	events *os.File

	mu      sync.Mutex
	history *bufio.Writer // what the clients sent, received and read
}

const (
	eventsName  = "events.log"
	historyName = "history.log"
)

// newTrace creates the trace files in dir. They stay open until the process ends.
func newTrace(dir string) (*trace, error) {
	events, err := os.Create(filepath.Join(dir, eventsName))
	if err != nil {
		return nil, err
	}
	history, err := os.Create(filepath.Join(dir, historyName))
	return &trace{began: time.Now(), events: events, history: bufio.NewWriterSize(history, 64<<10)}, err
}

func (t *trace) stamp(at time.Time) string { return fmt.Sprintf("%8.3f", at.Sub(t.began).Seconds()) }

// note logs an action of the test to events.log.
func (t *trace) note(format string, args ...any) {
	fmt.Fprintf(t.events, "%s world: %s\n", t.stamp(time.Now()), fmt.Sprintf(format, args...))
}

// record logs an action of a client to history.log.
func (t *trace) record(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	fmt.Fprintf(t.history, "%s %s\n", t.stamp(time.Now()), fmt.Sprintf(format, args...))
}

func (t *trace) flush() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.history.Flush()
}

// logOf returns a logger that writes a broker's log to events.log.
func (t *trace) logOf(host string) *slog.Logger {
	withoutTime := func(groups []string, a slog.Attr) slog.Attr {
		if len(groups) == 0 && a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}
	return slog.New(slog.NewTextHandler(hostLines{t, host}, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: withoutTime}))
}

type hostLines struct {
	*trace
	host string
}

func (h hostLines) Write(line []byte) (int, error) {
	_, err := fmt.Fprintf(h.events, "%s %s: %s", h.stamp(time.Now()), h.host, line)
	return len(line), err
}
