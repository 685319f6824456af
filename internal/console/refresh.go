package console

import (
	"slices"
	"sync"
	"time"
)

const (
	// refreshesMax is the total number of page refreshes per second above which refresh intervals are lengthened.
	// One refresh costs about 10 ms of CPU time, summed over all brokers.
	refreshesMax = 4.0
	// slowdownMax is the largest factor by which a refresh interval is lengthened. A page that asks for one second
	// is refreshed at least every three seconds.
	slowdownMax = 3.0
	// openPagesMax limits how many open pages are tracked. Even at the longest refresh interval, this many pages
	// exceed refreshesMax*slowdownMax, so further pages would not change the result.
	openPagesMax = 256
)

// refreshLimiter lengthens the refresh interval of live pages while many are open. For example, eight pages that
// ask for one second are each refreshed every two seconds.
type refreshLimiter struct {
	mu   sync.Mutex
	open []openPage
}

// openPage is a live page that was sent to a browser. It counts as open until its refresh is due. By then the page
// has either been closed, or is fetched and counted again.
type openPage struct {
	interval time.Duration
	due      time.Time
}

// grant counts a live page that is being sent, and returns the interval after which the browser should refresh it.
// `wants` is the interval that the page asks for.
func (p *refreshLimiter) grant(now time.Time, wants time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open = slices.DeleteFunc(p.open, func(o openPage) bool { return !now.Before(o.due) })
	perSecond := 1 / wants.Seconds()
	for _, o := range p.open {
		perSecond += 1 / o.interval.Seconds()
	}
	slowdown := min(max(perSecond/refreshesMax, 1), slowdownMax)
	granted := time.Duration(float64(wants) * slowdown).Truncate(time.Millisecond)
	if len(p.open) < openPagesMax {
		p.open = append(p.open, openPage{interval: wants, due: now.Add(granted)})
	}
	return granted
}
