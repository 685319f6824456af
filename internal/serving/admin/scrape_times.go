package admin

import (
	"maps"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"
)

const (
	// scrapeMemory is how long a scrape is remembered. Prometheus treats a series as ended after the same time.
	scrapeMemory = 5 * time.Minute
	// scrapeClientsMax limits how many clients are remembered.
	scrapeClientsMax = 256
	userAgentMax     = 100
)

// scrapeTimes remembers when each client has last scraped. The clients are kept apart, because each of two Prometheus servers
// must see a new counter begin at 0. The zero value is empty, and it is safe for concurrent use.
type scrapeTimes struct {
	mu   sync.Mutex
	last map[scrapeClient]time.Time
}

type scrapeClient struct{ host, userAgent string }

// swap records a scrape, and returns the time of the same client's previous one, or zero if it knows of none.
func (s *scrapeTimes) swap(r *http.Request, now time.Time) time.Time {
	host, _, _ := net.SplitHostPort(r.RemoteAddr) // Clients without a host count as one.
	agent := r.UserAgent()
	client := scrapeClient{host, strings.Clone(agent[:min(len(agent), userAgentMax)])}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last == nil {
		s.last = map[scrapeClient]time.Time{}
	}
	maps.DeleteFunc(s.last, func(_ scrapeClient, at time.Time) bool { return now.Sub(at) > scrapeMemory })
	previous, isKnown := s.last[client]
	if isKnown || len(s.last) < scrapeClientsMax {
		s.last[client] = now
	}
	return previous
}
