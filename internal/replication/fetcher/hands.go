package fetcher

import (
	"runtime"
	"sync/atomic"

	"holdfast/internal/protocol/wire"
)

// One goroutine verifies and appends under a gigabyte a second, and all that a leader has comes through one session. So a large
// answer is taken over by several hands, each partition by one of them.
const (
	// bytesPerHand take ten times as long as it takes to wake a thread.
	bytesPerHand = 256 << 10
	handsMax     = 8
)

// handsOfMachine leaves half of the processors to other leaders and to clients.
func handsOfMachine() int { return min(max(2, runtime.GOMAXPROCS(0)/2), handsMax) }

// applyAll is apply for every answer of the session, whose caller has the flush round begun.
func (l *leader) applyAll(q *wire.FetchRequest, answers []answer) {
	bytes := 0
	for i := range answers {
		bytes += len(answers[i].part.RecordBatches)
	}
	hands := min(l.f.hands, len(answers), bytes/bytesPerHand)
	if hands < 2 {
		for i := range answers {
			l.apply(q, &answers[i], true)
		}
		return
	}
	var taken atomic.Int64
	sideBySide(hands, func() {
		for i := taken.Add(1) - 1; i < int64(len(answers)); i = taken.Add(1) - 1 {
			l.apply(q, &answers[i], true)
		}
	})
}
