package overview

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/console"
	"holdfast/internal/ops/doctor"
	"holdfast/internal/ops/health"
	"holdfast/internal/platform/clock"
	"holdfast/internal/serving/report"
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

// healthSummary combines the results of `cluster health` and `doctor` for one observation of the cluster.
type healthSummary struct {
	health.Health
	At         time.Time
	Registered int // Registered counts the registered brokers, including brokers that are down.
	Answering  int
	// MoreCauses and MoreWarnings count the lines that are not shown.
	MoreCauses, MoreWarnings int
	Loss, Stop               margin
	// Urgent holds the findings that stop writes or can lose records. Risks holds the others, which are folded.
	Urgent, Risks []finding
	Unlisted      int // Unlisted counts the findings that are not shown.
	Unknown       []string
	Local         string // Local is a note that all brokers run on loopback, or empty if they do not.
}

// margin is the number of broker failures that the cluster tolerates, formatted for display.
type margin struct {
	Count string
	Tone  string
	Text  string
}

type finding struct {
	risk.Finding
	Tone   string
	Topics []string
	// Count is the number of topics that the finding affects. Others is how many of those are not listed in Topics.
	Count, Others int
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
	return console.CachedIfReady(r, key, every, func(ctx context.Context) (healthSummary, error) {
		leave := p.healthSlot.acquire(r.Conn.Clock)
		defer leave()
		at := r.Conn.Clock.Now()
		h, err := health.CheckBySize(ctx, r.SlowConn, kadm.NewClient(r.SlowConn.Client), r.IsLarge())
		if err != nil {
			return healthSummary{}, fmt.Errorf("check the cluster: %w", err)
		}
		if r.IsLarge() {
			p.topics.Store(0) // The cost of checking a large cluster does not depend on its number of topics.
			return summarise(at, h, risksOfLarge(ctx, r, h)), nil
		}
		p.topics.Store(int64(h.Topics))
		return summarise(at, h, risk.Assess(doctor.Gather(ctx, r.SlowConn.Client, h.Seen, h.Metadata))), nil
	})
}

// risksOfLarge returns the risk report for a large cluster. The report contains only the number of tolerated broker
// failures, which is computed from the metadata.
func risksOfLarge(ctx context.Context, r *console.Request, h health.Health) risk.Report {
	m, err := report.RisksRoute.Read(ctx, r.Reports())
	if err != nil {
		m = risk.Margin{ToLoss: risk.NotKnown, ToStop: risk.NotKnown}
	}
	uncertain := len(h.Seen.Unanswered) > 0 // The metadata does not reflect problems that brokers detect locally.
	for _, b := range h.Seen.Brokers {
		uncertain = uncertain || !b.Fenced && b.WhyUnreliable() != ""
	}
	return risk.Report{Margin: m.WithUncertainty(uncertain),
		Unknown: []string{"with so many partitions, this page does not list the risks: `holdfast doctor` does"}}
}

// summarise reduces the health and risk reports to what the page shows, dropping the data that grows with the
// cluster.
func summarise(at time.Time, h health.Health, report risk.Report) healthSummary {
	v := healthSummary{At: at, Unknown: first(report.Unknown, reasonsShown),
		Health: health.Health{Healthy: h.Healthy, ByCause: first(h.ByCause, reasonsShown),
			WarningsByCause: first(h.WarningsByCause, reasonsShown), Internal: h.Internal,
			Topics: h.Topics, Partitions: h.Partitions, Leaderless: h.Leaderless, Refusing: h.Refusing, UnderReplicated: h.UnderReplicated},
		Loss: marginOf(report.ToLoss, report.LossText(), "bad"), Stop: marginOf(report.ToStop, report.StopText(), "warn")}
	v.MoreCauses, v.MoreWarnings = len(h.ByCause)-len(v.ByCause), len(h.WarningsByCause)-len(v.WarningsByCause)
	for _, b := range h.Seen.Brokers {
		if b.OnlyController {
			continue
		}
		v.Registered++
		if !b.Fenced && b.Silent == nil {
			v.Answering++
		}
	}
	report, isLocal := report.WithoutLocalhost()
	if isLocal {
		v.Local = risk.LocalText
	}
	all := report.Summary()
	for _, s := range first(all, findingsShown) {
		f := finding{Finding: s.Finding, Tone: "warn", Topics: first(s.Topics, topicsShown), Count: len(s.Topics)}
		f.Others = f.Count - len(f.Topics)
		if s.Level >= risk.Stopped {
			f.Tone = "bad"
			v.Urgent = append(v.Urgent, f)
		} else {
			v.Risks = append(v.Risks, f)
		}
	}
	v.Unlisted = len(all) - len(v.Urgent) - len(v.Risks)
	return v
}

// marginOf converts `harmful`, the fewest broker failures that cause harm, into the number of failures tolerated.
// `tight` is the CSS tone to use when a single failure would cause harm.
func marginOf(harmful int, text, tight string) margin {
	switch harmful {
	case risk.NotKnown:
		return margin{Count: "?", Tone: "muted", Text: text}
	case 0:
		return margin{Count: "0", Tone: "bad", Text: text}
	case 1:
		return margin{Count: "0", Tone: tight, Text: text}
	}
	return margin{Count: fmt.Sprint(harmful - 1), Tone: "ok", Text: text}
}

// WarningCount returns the number of lines with warnings, including those that are not shown.
func (v healthSummary) WarningCount() int { return len(v.WarningsByCause) + v.MoreWarnings }

// RiskCount returns the number of findings that are folded or not shown.
func (v healthSummary) RiskCount() int { return len(v.Risks) + v.Unlisted }

func first[T any](all []T, most int) []T { return slices.Clone(all[:min(len(all), most)]) }
