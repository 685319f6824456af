package overview

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/console"
	"holdfast/internal/ops/health"
	"holdfast/internal/platform/clock"
)

const (
	// ttlPerTopic lengthens the cache time of the health summary as the check gets more expensive. With 10,000
	// topics the summary is cached for a minute.
	ttlPerTopic = 6 * time.Millisecond
	// healthSlotWait limits how long a health check waits for the checks of other users, which a hung broker may
	// block.
	healthSlotWait = 2 * time.Second
	// These constants limit the lines of each kind in the health section. The CLI commands list all lines.
	reasonsShown  = 12
	findingsShown = 6
	topicsShown   = 5
)

// healthSummary combines the results of `cluster health` and `doctor`.
type healthSummary struct {
	health.Health
	At         time.Time
	Registered int // Registered counts the registered brokers, including brokers that are down.
	Answering  int
	// MoreCauses and MoreWarnings count the lines that are not shown.
	MoreCauses, MoreWarnings int
	riskSummary
}

// liveBrokers counts changes of the set of live brokers. The count serves as a cache key, so that a returning
// broker does not revive the health summary that was cached before the broker left.
type liveBrokers struct {
	mu      sync.Mutex
	ids     string
	changes int
}

// generation returns a string that changes whenever the live broker ids `ids` differ from those of the previous
// call.
func (l *liveBrokers) generation(ids string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if ids != l.ids {
		l.ids = ids
		l.changes++
	}
	return strconv.Itoa(l.changes)
}

// checkSlot makes health checks run one at a time. With 10,000 topics a check uses half a second of CPU time, and
// five concurrent checks would starve the other pages.
type checkSlot chan struct{}

// acquire waits up to healthSlotWait for the slot. The caller proceeds even after a timeout, and calls `leave` when
// it is done.
func (t checkSlot) acquire(now clock.Clock) (leave func()) {
	limit := now.NewTimer(healthSlotWait)
	defer limit.Stop()
	select {
	case t <- struct{}{}:
		return func() { <-t }
	case <-limit.C():
		return func() {}
	}
}

func (p *pages) checkHealth(r *console.Request) (healthSummary, error) {
	key, every := "", max(refreshEvery, time.Duration(p.topics.Load())*ttlPerTopic)
	if every > 2*refreshEvery { // A summary that is cached for long must be invalidated when the live brokers change.
		live, err := r.Brokers()
		if err != nil {
			return healthSummary{}, err
		}
		key = p.live.generation(fmt.Sprint(live.NodeIDs()))
	}
	v, err := console.CachedIfReady(r, key, every, func(ctx context.Context) (healthSummary, error) {
		leave := p.healthSlot.acquire(r.Conn.Clock)
		defer leave()
		at := r.Conn.Clock.Now()
		h, err := health.CheckBySize(ctx, r.SlowConn, kadm.NewClient(r.SlowConn.Client), r.IsLarge())
		if err != nil {
			return healthSummary{}, fmt.Errorf("check the cluster: %w", err)
		}
		v := summarise(at, h)
		if r.IsLarge() {
			p.topics.Store(0) // The cost of checking a large cluster does not depend on its number of topics.
			v.riskSummary = summariseRisks(risksOfLarge(ctx, r, h))
			return v, nil
		}
		p.topics.Store(int64(h.Topics))
		return v, nil
	})
	if err == nil && !r.IsLarge() {
		v.riskSummary = p.assessRisks(r, v)
	}
	return v, err
}

// summarise reduces the health report to what the page shows, dropping the data that grows with the cluster.
func summarise(at time.Time, h health.Health) healthSummary {
	v := healthSummary{At: at,
		Health: health.Health{Healthy: h.Healthy, ByCause: first(h.ByCause, reasonsShown),
			WarningsByCause: first(h.WarningsByCause, reasonsShown), Internal: h.Internal,
			Topics: h.Topics, Partitions: h.Partitions, Leaderless: h.Leaderless, Refusing: h.Refusing, UnderReplicated: h.UnderReplicated}}
	v.MoreCauses, v.MoreWarnings = len(h.ByCause)-len(v.ByCause), len(h.WarningsByCause)-len(v.WarningsByCause)
	for _, b := range h.Seen.Brokers {
		if b.OnlyController {
			continue
		}
		v.Registered++
		if b.Counts() {
			v.Answering++
		}
	}
	return v
}

// WarningCount returns the number of lines with warnings, including those that are not shown.
func (v healthSummary) WarningCount() int { return len(v.WarningsByCause) + v.MoreWarnings }

func first[T any](all []T, most int) []T { return slices.Clone(all[:min(len(all), most)]) }
