package grouppages

import (
	"context"
	"slices"
	"sync"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/ops/lag"
)

// The size limits below are in the unit of lag.Group.Size, which is roughly the number of offsets plus members.
const (
	// A snapshot lists at most groupsMax groups. It stops computing their lag when their total size reaches
	// countedMax or after countTimeout.
	groupsMax, countedMax, countTimeout = 20_000, 500_000, 3 * queryTimeout
	// detailsSizeMax is the largest total size at which a snapshot keeps the offsets and members of its groups.
	// Above it, each list page fetches those details again for its own groups.
	detailsSizeMax = 2000
	// countedPerSecond limits the total group size that the snapshots of all users may process per second. A user's
	// first snapshot is never delayed.
	countedPerSecond = 50_000
	intervalMax      = 5 * time.Minute
)

// groupsSnapshot holds the lag of all groups that one user may see, sorted by name. It is cached and shared between
// requests.
type groupsSnapshot struct {
	made       time.Time
	groups     []summary
	hasDetails bool // hasDetails is true if the groups still include their offsets and members.
	// unlisted counts the groups omitted because of groupsMax, and uncounted the listed groups whose lag was not
	// computed.
	unlisted, uncounted int
	unresponsive        []int32 // unresponsive lists the brokers that did not respond, whose groups are missing.
	uncoordinated       string  // uncoordinated says why groups may be missing although all brokers have answered.
}

// summary holds the properties of a group by which the group list is filtered and sorted.
type summary struct {
	lag.Group
	members int
	topics  []string
	keepsUp bool
}

// snapshotLimiter throttles how often the group snapshots of all users are reloaded.
type snapshotLimiter struct {
	mu sync.Mutex
	// throttledUntil is the time at which the work done so far is back within the rate countedPerSecond.
	throttledUntil time.Time
}

// charge records that groups of total size `size` were processed. It returns the throttle time that has
// accumulated, capped at intervalMax.
func (x *snapshotLimiter) charge(now time.Time, size int) time.Duration {
	x.mu.Lock()
	defer x.mu.Unlock()
	owed := min(max(x.throttledUntil.Sub(now), 0)+time.Duration(size)*time.Second/countedPerSecond, intervalMax)
	x.throttledUntil = now.Add(owed)
	return owed
}

// snapshotFor returns the user's cached snapshot of all groups, and the interval at which the snapshot is reloaded.
func (x *snapshotLimiter) snapshotFor(r *console.Request) (groupsSnapshot, time.Duration, error) {
	clock := r.Conn.Clock
	pace := max(snapshotInterval(r), x.charge(clock.Now(), 0)).Round(time.Second)
	p, err := console.Cached(r, "groups", pace, func(ctx context.Context) (p groupsSnapshot, err error) {
		counting, cancel := context.WithTimeout(ctx, countTimeout)
		defer cancel()
		listed, coverage, err := source(r).ListNames(counting, queryTimeout)
		if err != nil {
			return p, err
		}
		for _, s := range coverage.Silent {
			p.unresponsive = append(p.unresponsive, s.Broker)
		}
		if doubt := coverage.Doubt(); doubt != nil && len(coverage.Silent) == 0 {
			p.uncoordinated = doubt.Error()
		}
		size := p.count(counting, source(r), listed)
		p.made = clock.Now()
		x.charge(p.made, size)
		return p, err
	})
	return p, pace, err
}

// count computes the lag of the listed groups in batches and stores their summaries in the snapshot. It returns the
// total size of the groups processed.
func (p *groupsSnapshot) count(ctx context.Context, s lag.Source, listed []lag.Group) (size int) {
	p.groups = make([]summary, min(len(listed), groupsMax))
	for i := range p.groups {
		p.groups[i].Group = listed[i]
	}
	// All batches share one timeout, so that the check leaves time to count the lags.
	checking, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	done := 0
	for piece := range s.LagsInBatches(ctx, lag.Names(listed[:len(p.groups)])) {
		keepsUp := keepingUp(checking, s, piece)
		for _, g := range piece {
			sum := summary{Group: g.WithListing(&listed[done]), members: len(g.Members), topics: slices.Clone(g.Topics()),
				keepsUp: keepsUp[g.Group]}
			if size += g.Size(); size > detailsSizeMax {
				sum.Offsets, sum.Members = nil, nil
			}
			p.groups[done] = sum
			done++
		}
		if size >= countedMax || ctx.Err() != nil {
			break
		}
	}
	p.unlisted, p.uncounted = len(listed)-len(p.groups), len(p.groups)-done
	p.hasDetails = size <= detailsSizeMax && p.uncounted == 0
	for i := 0; !p.hasDetails && i < done; i++ {
		p.groups[i].Offsets, p.groups[i].Members = nil, nil
	}
	return size
}

// snapshotInterval returns how often one user's group snapshot is reloaded. The interval grows with the number of
// groups, as the cost does: 1,000 groups give 20 s.
func snapshotInterval(r *console.Request) time.Duration {
	const perGroup, slowest, recount = 20 * time.Millisecond, 30 * time.Second, time.Minute
	// If the groups cannot be counted, the shortest interval applies. Loading the snapshot will report the error.
	n, _ := console.CachedIfReady(r, "number of groups", recount, func(ctx context.Context) (int, error) {
		ctx, cancel := context.WithTimeout(ctx, queryTimeout)
		defer cancel()
		listed, err := r.Admin.ListGroups(ctx)
		return len(listed), err
	})
	return min(max(time.Duration(n)*perGroup, refreshInterval), slowest).Round(time.Second)
}
