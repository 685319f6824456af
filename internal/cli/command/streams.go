package command

import (
	"context"
	"io"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/term"

	"holdfast/internal/platform/clock"
)

// Streams are what a command has of the outside world apart from files and the
// network. All fields are set.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
	// Whether the stream is a terminal.
	InTTY, OutTTY, ErrTTY bool
	// Columns is the width of stdout where it is a terminal; 0: unknown.
	Columns int
	Env     []string // NAME=value
	Clock   clock.Clock
	// Interrupts delivers SIGINT and SIGTERM. Until the first call they end the process, as
	// they should end a command that has nothing to bring to an end.
	Interrupts func() <-chan os.Signal
}

// SystemStreams are those of the process. From here on a closed pipe is an error of the
// write.
func SystemStreams() Streams {
	interrupts := sync.OnceValue(func() <-chan os.Signal {
		c := make(chan os.Signal, 4)
		signal.Notify(c, os.Interrupt, syscall.SIGTERM)
		return c
	})
	signal.Ignore(syscall.SIGPIPE)
	return Streams{
		In: os.Stdin, Out: os.Stdout, Err: os.Stderr,
		InTTY: isTerminal(os.Stdin), OutTTY: isTerminal(os.Stdout), ErrTTY: isTerminal(os.Stderr),
		Columns: columns(os.Stdout), Env: os.Environ(), Clock: clock.Real{}, Interrupts: interrupts,
	}
}

func isTerminal(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }

func columns(f *os.File) int {
	width, _, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return 0
	}
	return width
}

// Width is how many columns stdout has; 0 is without limit, as for a pipe.
func (s Streams) Width() int {
	if !s.OutTTY {
		return 0
	}
	return s.Columns
}

// Getenv is the value of a variable, or "".
func (s Streams) Getenv(name string) string {
	for _, line := range s.Env {
		if value, ok := strings.CutPrefix(line, name+"="); ok {
			return value
		}
	}
	return ""
}

// colour reports whether talk on stderr may be coloured.
func (s Streams) colour() bool {
	return s.ErrTTY && s.Getenv("NO_COLOR") == "" && s.Getenv("TERM") != "dumb"
}

// Interruptible is a context that ends at the first signal.
func (a *App) Interruptible(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-a.Streams.Interrupts():
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}
