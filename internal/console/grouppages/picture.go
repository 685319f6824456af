package grouppages

import (
	"context"
	"slices"
	"sync"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/ops/lag"
)

// Sizes are those of lag.Group.Size.
const (
	// A picture lists groupsMax groups, and counts their lags until it has come to countedMax, or countingMax has passed.
	groupsMax, countedMax, countingMax = 20_000, 500_000, 3 * patience
	// wholeMax is up to which size it keeps the partitions of its groups. Beyond that, each page asks for its own again.
	wholeMax = 2000
	// countedPerSecond is what the pictures of all users get together, once each has its first.
	countedPerSecond = 50_000
	paceMax          = 5 * time.Minute
)

// picture is the groups that a user may see, by name. It is shared between requests.
type picture struct {
	made                time.Time
	groups              []summary
	isWhole             bool    // the groups have their offsets and members
	unlisted, uncounted int     // groups beyond the limits
	silent              []int32 // brokers whose groups are missing
	uncoordinated       int     // partitions whose groups are missing
}

// summary is what the list filters and sorts by.
type summary struct {
	lag.Group
	members int
	topics  []string
}

// pictures paces those of all users.
type pictures struct {
	mu sync.Mutex
	// paidAt is when what was counted so far is within countedPerSecond.
	paidAt time.Time
}

// charge adds what was counted, and returns how long it takes to make up for all.
func (x *pictures) charge(now time.Time, size int) time.Duration {
	x.mu.Lock()
	defer x.mu.Unlock()
	owed := min(max(x.paidAt.Sub(now), 0)+time.Duration(size)*time.Second/countedPerSecond, paceMax)
	x.paidAt = now.Add(owed)
	return owed
}

// of is the picture of a user, and how long a new one lasts.
func (x *pictures) of(r *console.Request) (picture, time.Duration, error) {
	clock := r.Conn.Clock
	pace := max(paceOf(r), x.charge(clock.Now(), 0)).Round(time.Second)
	p, err := console.Cached(r, "groups", pace, func(ctx context.Context) (p picture, err error) {
		counting, cancel := context.WithTimeout(ctx, countingMax)
		defer cancel()
		listed, silent, err := source(r).Listed(counting, patience)
		if err != nil {
			return p, err
		}
		for _, s := range silent {
			p.silent = append(p.silent, s.Broker.NodeID)
		}
		size := p.count(counting, source(r), listed)
		p.made = clock.Now()
		x.charge(p.made, size)
		if r.SeesCluster() {
			p.uncoordinated, err = lag.Uncoordinated(ctx, r.Admin)
		}
		return p, err
	})
	return p, pace, err
}

// count sums the groups up, a few at a time.
func (p *picture) count(ctx context.Context, s lag.Source, listed []lag.Group) (size int) {
	p.groups = make([]summary, min(len(listed), groupsMax))
	for i := range p.groups {
		p.groups[i].Group = listed[i]
	}
	done := 0
	for piece := range s.Pieces(ctx, lag.Names(listed[:len(p.groups)])) {
		for _, g := range piece {
			sum := summary{Group: g.As(&listed[done]), members: len(g.Members), topics: slices.Clone(g.Topics())}
			if size += g.Size(); size > wholeMax {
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
	p.isWhole = size <= wholeMax && p.uncounted == 0
	for i := 0; !p.isWhole && i < done; i++ {
		p.groups[i].Offsets, p.groups[i].Members = nil, nil
	}
	return size
}

// paceOf is how often one user gets a picture. That costs in proportion to the groups, so 1,000 of them get 20 s.
func paceOf(r *console.Request) time.Duration {
	const perGroup, slowest, recount = 20 * time.Millisecond, 30 * time.Second, time.Minute
	// Without a count the pace is that of few groups, and the picture has the error.
	n, _ := console.CachedIfReady(r, "number of groups", recount, func(ctx context.Context) (int, error) {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		listed, err := r.Admin.ListGroups(ctx)
		return len(listed), err
	})
	return min(max(time.Duration(n)*perGroup, every), slowest).Round(time.Second)
}
