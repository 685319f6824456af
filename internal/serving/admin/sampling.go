package admin

import (
	"net/http"
	"net/http/pprof"
	"runtime"
	"sync"
)

// sampling controls a pprof profile that slows the process down, and is therefore enabled only while a request for
// it is running.
type sampling struct {
	rate    int
	setRate func(int)

	mu       sync.Mutex
	requests int
}

// These variables are global because sampling rates apply to the whole process, which may run several brokers.
var (
	mutexSampling = &sampling{rate: 5, setRate: func(oneIn int) { runtime.SetMutexProfileFraction(oneIn) }}
	// One sample per this many nanoseconds of blocking.
	blockSampling = &sampling{rate: 10_000, setRate: runtime.SetBlockProfileRate}
)

func (s *sampling) serve(w http.ResponseWriter, r *http.Request) {
	s.count(1)
	defer s.count(-1)
	pprof.Index(w, r)
}

func (s *sampling) count(delta int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests += delta
	s.setRate(min(s.requests, 1) * s.rate)
}
