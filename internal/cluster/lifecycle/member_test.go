package lifecycle

import (
	"log/slog"
	"sync"
	"testing"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

type pictured struct {
	Quorum
	image *meta.Image
}

func (p pictured) Image() *meta.Image { return p.image }

// TestIsolate_TheLastWordIsTheTrueOne: the controller answers in the moment in which the
// session has ended. A broker that was told otherwise would take no writes for ever.
func TestIsolate_TheLastWordIsTheTrueOne(t *testing.T) {
	var answers sync.WaitGroup
	var l *Lifecycle
	told := false
	l = New(Options{Log: slog.New(slog.DiscardHandler), Quorum: pictured{image: worldOf(t, kafka.RoleBoth, kafka.RoleBoth)}, Settings: config.Default,
		Isolated: func(is bool) {
			if is {
				answered := make(chan struct{})
				answers.Go(func() { l.isolate(false); close(answered) })
				select {
				case <-answered:
				case <-time.After(20 * time.Millisecond):
				}
			}
			told = is
		}})
	l.isolate(true)
	answers.Wait()
	if told || l.IsIsolated() {
		t.Errorf("told %t; it is %t", told, l.IsIsolated())
	}
}
