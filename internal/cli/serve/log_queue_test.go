package serve

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
)

type gatedLog struct {
	bytes.Buffer
	open chan struct{}
}

func (g *gatedLog) Write(b []byte) (int, error) {
	<-g.open
	return g.Buffer.Write(b)
}

func TestLogQueue_OutlastsALogThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, dropped, began := &gatedLog{open: make(chan struct{})}, 0, time.Now()
		q := &logQueue{to: log, clock: clock.Real{}, dropped: func(lines int) { dropped += lines }}
		const kept = 1 + logQueueMax/1024
		for i := range kept + 7 {
			fmt.Fprintf(q, "%1023d\n", i)
		}
		if waited := time.Since(began); waited != logWait {
			t.Errorf("the lines waited for %v", waited)
		}
		close(log.open)
		synctest.Wait()
		fmt.Fprint(q, "last")
		if log.Len() != kept*1024+4 || dropped != 7 || !bytes.HasSuffix(log.Bytes(), fmt.Appendf(nil, " %d\nlast", kept-1)) {
			t.Errorf("%d bytes were written, and %d lines dropped", log.Len(), dropped)
		}
	})
}
