package overview

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/console"
	"holdfast/internal/ops/doctor"
	"holdfast/internal/ops/health"
	"holdfast/internal/serving/report"
)

// risksTTL is the shortest time for which the doctor's findings are cached while the cluster's health stays the same.
const risksTTL = 10 * time.Second

// groupRisksTTL is the same for the facts about groups, which change slowly and take requests for every group.
const groupRisksTTL = 2 * time.Minute

// riskSummary is the part of the doctor's report that the page shows.
type riskSummary struct {
	Loss, Stop margin
	// Urgent holds the findings that stop writes or can lose records. Risks holds the others, which are folded.
	Urgent, Risks []riskLine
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

type riskLine struct {
	finding.Finding
	Tone   string
	IsOpen bool // IsOpen is true for the first urgent finding, whose fix shows without a click.
	Topics []string
	// Count is the number of topics that the finding affects. Others is how many of those are not listed in Topics.
	Count, Others int
}

// assessRisks returns what `holdfast doctor` finds. The doctor also asks every group coordinator, so its report is
// loaded apart from the health check, which it must not delay. A change of the health `h` reloads it.
func (p *pages) assessRisks(r *console.Request, h healthSummary) riskSummary {
	key := fmt.Sprint(h.Healthy, h.Answering, h.Topics > 0, h.UnderReplicated > 0, h.Refusing+h.Leaderless > 0)
	every := max(risksTTL, time.Duration(h.Topics)*ttlPerTopic)
	v, err := console.CachedIfReady(r, key, every, func(ctx context.Context) (riskSummary, error) {
		leave := p.riskSlot.acquire(r.Conn.Clock)
		defer leave()
		facts, err := doctor.SurveyWithoutGroups(ctx, r.SlowConn, kadm.NewClient(r.SlowConn.Client), nil)
		if err != nil {
			return riskSummary{}, err
		}
		topics := slices.Clone(facts.Topics) // The next load may outlast this one.
		groups, err := console.Cached(r, key, max(every, groupRisksTTL), func(ctx context.Context) (doctor.GroupFacts, error) {
			return doctor.SurveyGroups(ctx, r.SlowConn, topics), nil
		})
		if err != nil {
			facts.UnknownOfClients = append(facts.UnknownOfClients, "the groups were not checked: "+console.Explain(err).Text)
		}
		groups.AddTo(&facts)
		return summariseRisks(risk.Assess(facts)), nil
	})
	if err == nil {
		return v
	}
	why := "the risks are being checked"
	if !errors.Is(err, console.ErrPending) {
		why = "the risks were not checked: " + console.Explain(err).Text
	}
	return summariseRisks(risk.Report{Margin: risk.Margin{ToLoss: risk.NotKnown, ToStop: risk.NotKnown}, Unknown: []string{why}})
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

func summariseRisks(report risk.Report) riskSummary {
	v := riskSummary{Unknown: first(report.Unknown, reasonsShown),
		Loss: marginOf(report.ToLoss, report.LossText(), "bad"), Stop: marginOf(report.ToStop, report.StopText(), "warn")}
	report, isLocal := report.WithoutLocalhost()
	if isLocal {
		v.Local = risk.LocalText
	}
	all := report.Summary()
	for _, s := range first(all, findingsShown) {
		f := riskLine{Finding: s.Finding, Tone: "warn", Topics: first(s.Topics, topicsShown), Count: len(s.Topics)}
		f.Others = f.Count - len(f.Topics)
		if s.Severity >= finding.Stopped {
			f.Tone, f.IsOpen = "bad", len(v.Urgent) == 0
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

// RiskCount returns the number of findings that are folded or not shown.
func (v riskSummary) RiskCount() int { return len(v.Risks) + v.Unlisted }
