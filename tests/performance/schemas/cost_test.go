//go:build rig

package schemas_test

import (
	"bytes"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/schemas"
)

// The benchmark compares the resident memory and the startup time of a broker with 10,000 schemas and a broker with
// one.
func BenchmarkCost(b *testing.B) {
	few, many := newSpecimen(b, 1), newSpecimen(b, schemaCount)
	for range rounds {
		few.restart(b)
		many.restart(b)
	}
	for _, name := range []string{"MB-registered", "MB-at-rest", "MB-started", "MB-all-read", "ms-to-first-id"} {
		b.Logf("%-14s with one schema %.0f, with %d %.0f", name, few.figures[name], schemaCount, many.figures[name])
		b.ReportMetric(median(many.figures[name])-median(few.figures[name]), "more-"+name)
	}
}

type specimen struct {
	registry
	broker  schemas.Broker
	figures map[string][]float64
}

func newSpecimen(b *testing.B, count int) *specimen {
	broker := schemas.Brokers(b, 1)[0]
	s := &specimen{fill(b, broker.URL, count), broker, map[string][]float64{}}
	s.noteMemory(b, "MB-registered")
	<-time.After(6 * time.Second)
	s.noteMemory(b, "MB-at-rest")
	return s
}

func (s *specimen) noteMemory(b *testing.B, name string) {
	size, err := s.broker.Process.ResidentBytes()
	check(b, err)
	s.figures[name] = append(s.figures[name], float64(size)/1e6)
}

func (s *specimen) restart(b *testing.B) {
	s.client.CloseIdleConnections()
	check(b, s.broker.Process.Terminate(time.Minute))
	start := time.Now()
	s.broker.Process = rig.StartBroker(b, rig.Holdfast{}, s.broker.Place)
	for {
		err := s.lookUp(len(s.ids)-1, &bytes.Buffer{})
		if err == nil {
			break
		}
		if time.Since(start) > time.Minute {
			b.Fatal(err)
		}
		<-time.After(2 * time.Millisecond)
	}
	s.figures["ms-to-first-id"] = append(s.figures["ms-to-first-id"], float64(time.Since(start).Milliseconds()))
	s.noteMemory(b, "MB-started")
	s.lookUpAll(b)
	s.noteMemory(b, "MB-all-read")
}
