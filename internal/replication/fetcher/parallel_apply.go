package fetcher

import (
	"runtime"

	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/wire"
)

// One goroutine verifies and appends less than a gigabyte per second, and many partitions may arrive
// through one fetch session. A large fetch response is therefore applied by several goroutines, with each partition
// handled by one of them.
const (
	// bytesPerWorker is the response size that justifies another goroutine. Appending it takes ten times as long as
	// waking a thread.
	bytesPerWorker = 256 << 10
	workersMax     = 8
)

// workerCount returns how many goroutines may apply one fetch response. It leaves half of the CPUs for other
// leaders and for clients.
func workerCount() int { return min(max(2, runtime.GOMAXPROCS(0)/2), workersMax) }

// applyAll applies each partition's part of a fetch response, in parallel if the response is large. The caller must
// start the flush afterwards.
func (l *leader) applyAll(q *wire.FetchRequest, answers []answer) {
	bytes := 0
	for i := range answers {
		bytes += len(answers[i].part.RecordBatches)
	}
	workers := min(l.f.hands, len(answers), bytes/bytesPerWorker)
	if workers < 2 {
		for i := range answers {
			l.apply(q, &answers[i], true)
		}
		return
	}
	parallel.Each(len(answers), workers, func(i int) { l.apply(q, &answers[i], true) })
}
