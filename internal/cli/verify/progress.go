package verify

import (
	"fmt"
	"sync"
	"time"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/display"
	"holdfast/internal/trial/verifier"
)

// These are the intervals between progress updates. On a terminal one line is redrawn often; in a log a new line is
// added less often.
const (
	drawEvery = 250 * time.Millisecond
	logEvery  = 10 * time.Second
)

func writingLine(p verifier.Progress) string {
	return fmt.Sprintf("acknowledged %d, present %d, lost %d, longest pause %s",
		p.Acknowledged, p.Present, p.Displaced, p.LongestPause.Round(time.Millisecond))
}

func stoppingLine(verifier.Progress) string { return "waiting for the last answers" }

func readingLine(p verifier.Progress) string {
	return fmt.Sprintf("read %d of %d", min(p.Checked, p.Acknowledged), p.Acknowledged)
}

// showProgress prints the run's progress in the background until the returned function is called.
func (a *app) showProgress(w *verifier.Verifier, line func(verifier.Progress) string) (end func()) {
	show, every := func(text string) { a.Talk("%s", text) }, logEvery
	if a.Streams.ErrTTY {
		show, every = a.draw, drawEvery
	}
	began, done := a.Streams.Clock.Now(), make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		t := a.Streams.Clock.NewTimer(every)
		defer t.Stop()
		for ; ; t.Reset(every) {
			select {
			case <-done:
				return
			case <-t.C():
			}
			p := w.Progress()
			text := fmt.Sprintf("%s: %s", a.Streams.Clock.Since(began).Truncate(time.Second), line(p))
			if p.Problem != "" {
				text += "; " + display.Clean(p.Problem)
			}
			show(text)
		}
	})
	return func() {
		close(done)
		running.Wait()
		if a.Streams.ErrTTY {
			a.draw("")
		}
	}
}

// draw overwrites the last line of the terminal. It turns line wrapping off while writing, because a long text
// would otherwise scroll.
func (a *app) draw(text string) {
	fmt.Fprintf(command.Verbatim(a.Streams.Err), "\r\x1b[K\x1b[?7l%s\x1b[?7h", text)
}
