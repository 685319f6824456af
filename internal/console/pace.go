package console

import (
	"slices"
	"sync"
	"time"
)

const (
	// refreshesMax is how many refreshes a second all open pages together get at the pace that they ask for.
	// One takes about 10 ms of a processor, counted over all brokers.
	refreshesMax = 4.0
	// slowdownMax keeps a page that asks for every second moving every three.
	slowdownMax = 3.0
	// So many of the slowest pages ask for more than refreshesMax*slowdownMax, so further ones need not be counted.
	openPagesMax = 256
)

// pace slows live pages down while many are open: eight that ask for every second get every other.
type pace struct {
	mu   sync.Mutex
	open []openPage
}

// openPage was sent to a browser. It counts until it is due: then it has been closed, or is fetched and counted again.
type openPage struct {
	wants time.Duration
	due   time.Time
}

// grant counts a page that is sent now, and returns when to fetch it again.
func (p *pace) grant(now time.Time, wants time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open = slices.DeleteFunc(p.open, func(o openPage) bool { return !now.Before(o.due) })
	perSecond := 1 / wants.Seconds()
	for _, o := range p.open {
		perSecond += 1 / o.wants.Seconds()
	}
	slowdown := min(max(perSecond/refreshesMax, 1), slowdownMax)
	granted := time.Duration(float64(wants) * slowdown).Truncate(time.Millisecond)
	if len(p.open) < openPagesMax {
		p.open = append(p.open, openPage{wants: wants, due: now.Add(granted)})
	}
	return granted
}
