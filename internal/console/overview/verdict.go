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
	"holdfast/internal/serving/admin"
)

const (
	// restPerTopic lets a verdict stand for longer where it is dear: for a minute with 10,000 topics.
	restPerTopic = 6 * time.Millisecond
	// turnMax is how long a verdict waits for those of other users, which a frozen broker may hold up.
	turnMax = 2 * time.Second
	// So many lines of each kind are shown; the commands list all.
	reasonsShown  = 12
	findingsShown = 6
	topicsShown   = 5
)

// verdict is what cluster health and doctor say of one look at the cluster.
type verdict struct {
	health.Health
	At         time.Time
	Registered int // brokers, also those that are down
	Answering  int
	More       int // reasons and warnings that are left out
	Loss, Stop margin
	Findings   []finding
	Unlisted   int // findings
	Unknown    []string
	Local      string // says that all brokers run on loopback, if they do
}

// margin is how many brokers may fail.
type margin struct {
	Count string
	Tone  string
	Text  string
}

type finding struct {
	risk.Finding
	Tone   string
	Topics []string
	// Count is how many topics it is about, Others how many of them are not named.
	Count, Others int
}

// liveBrokers counts the changes of who is live. A broker that is back does not bring back the verdict from before it left.
type liveBrokers struct {
	mu      sync.Mutex
	ids     string
	changes int
}

// period names the time since the last change.
func (l *liveBrokers) period(ids string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if ids != l.ids {
		l.ids = ids
		l.changes++
	}
	return strconv.Itoa(l.changes)
}

// turn has verdicts made one after another. With 10,000 topics each takes a processor for half a second, and five at once
// would leave none for other pages.
type turn chan struct{}

// take waits for turnMax at most. The caller goes on in any case, and calls leave when it is done.
func (t turn) take(now clock.Clock) (leave func()) {
	limit := now.NewTimer(turnMax)
	defer limit.Stop()
	select {
	case t <- struct{}{}:
		return func() { <-t }
	case <-limit.C():
		return func() {}
	}
}

func (p *pages) verdict(r *console.Request) (verdict, error) {
	key, every := "", max(refreshEvery, time.Duration(p.topics.Load())*restPerTopic)
	if every > 2*refreshEvery { // a verdict that stands for long falls with any broker
		live, err := r.Brokers()
		if err != nil {
			return verdict{}, err
		}
		key = p.live.period(fmt.Sprint(live.NodeIDs()))
	}
	return console.CachedIfReady(r, key, every, func(ctx context.Context) (verdict, error) {
		leave := p.turn.take(r.Conn.Clock)
		defer leave()
		at := r.Conn.Clock.Now()
		h, err := health.JudgeBySize(ctx, r.Surveyor, kadm.NewClient(r.Surveyor.Client), r.IsLarge())
		if err != nil {
			return verdict{}, fmt.Errorf("check the cluster: %w", err)
		}
		if r.IsLarge() {
			p.topics.Store(0) // the verdict costs nothing for each
			return summarise(at, h, risksOfLarge(ctx, r, h)), nil
		}
		p.topics.Store(int64(h.Topics))
		return summarise(at, h, risk.Assess(doctor.Gather(ctx, r.Surveyor.Client, h.Seen, h.Metadata))), nil
	})
}

// risksOfLarge has only the margins, which this broker works out from its metadata.
func risksOfLarge(ctx context.Context, r *console.Request, h health.Health) risk.Report {
	report := risk.Report{Unknown: []string{"with so many partitions, this page does not list the risks: `holdfast doctor` does"}}
	m, err := console.Planned[risk.Margin](ctx, r, admin.RisksRoute)
	if err != nil {
		m = risk.Margin{ToLoss: risk.NotKnown, ToStop: risk.NotKnown}
	}
	doubtful := len(h.Seen.Unanswered) > 0 // the metadata does not know what brokers find in themselves
	for _, b := range h.Seen.Brokers {
		doubtful = doubtful || !b.Fenced && b.Doubt() != ""
	}
	report.Margin = m.Settled(doubtful)
	return report
}

// summarise keeps what the page shows, and lets go of what grows with the cluster.
func summarise(at time.Time, h health.Health, report risk.Report) verdict {
	v := verdict{At: at, Unknown: first(report.Unknown, reasonsShown),
		Health: health.Health{Healthy: h.Healthy, Reasons: first(h.Reasons, reasonsShown), Warnings: first(h.Warnings, reasonsShown),
			Topics: h.Topics, Partitions: h.Partitions, Leaderless: h.Leaderless, Refusing: h.Refusing, UnderReplicated: h.UnderReplicated,
			Internal: h.Internal},
		Loss: marginOf(report.ToLoss, report.LossText(), "bad"), Stop: marginOf(report.ToStop, report.StopText(), "warn")}
	v.More = len(h.Reasons) + len(h.Warnings) - len(v.Reasons) - len(v.Warnings)
	for _, b := range h.Seen.Brokers {
		if b.OnlyController {
			continue
		}
		v.Registered++
		if !b.Fenced && b.Silent == "" {
			v.Answering++
		}
	}
	report, isLocal := report.ApartFromMachine()
	if isLocal {
		v.Local = risk.LocalText
	}
	all := report.Summary()
	for _, s := range first(all, findingsShown) {
		f := finding{Finding: s.Finding, Tone: "warn", Topics: first(s.Topics, topicsShown), Count: len(s.Topics)}
		f.Others = f.Count - len(f.Topics)
		if s.Level >= risk.Stopped {
			f.Tone = "bad"
		}
		v.Findings = append(v.Findings, f)
	}
	v.Unlisted = len(all) - len(v.Findings)
	return v
}

// marginOf turns the fewest failures that do harm into the most that do none. tight is the tone where that is none.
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

func first[T any](all []T, most int) []T { return slices.Clone(all[:min(len(all), most)]) }
