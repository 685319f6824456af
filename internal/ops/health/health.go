package health

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/clock"
)

// Health is the result of a cluster health check.
type Health struct {
	Healthy  bool     `json:"healthy"`
	Reasons  []string `json:"reasons"`  // Reasons says why the cluster is unhealthy. It is empty for a healthy cluster.
	Warnings []string `json:"warnings"` // Warnings lists issues that block nothing yet, and checks that could not be made.
	Brokers  int      `json:"brokers"`
	Topics   int      `json:"topics"`
	// Partitions is the total number of partitions. The next three fields count the partitions that have no leader,
	// that refuse writes, and that have an out-of-sync replica.
	Partitions      int `json:"partitions"`
	Leaderless      int `json:"leaderless_partitions"`
	Refusing        int `json:"refusing_partitions"`
	UnderReplicated int `json:"under_replicated_partitions"`
	// Unasked counts the partitions whose leader could not be asked. They are in none of the three counts above.
	Unasked int `json:"unknown_partitions,omitzero"`
	// ScrubAgeSeconds is the longest time for which a closed segment may have gone without a checksum check. It is
	// nil unless every broker reports it.
	ScrubAgeSeconds *float64 `json:"scrub_age_seconds"`
	// Findings has an entry with a code for each of the Reasons and Warnings.
	Findings []finding.Finding `json:"findings"`
	// Summary says the same as Reasons, with a single line for all topics that have the same problem.
	Summary []string `json:"-"`
	// ByCause and WarningsByCause say the same as Summary and Warnings, with one line for each cause.
	ByCause         []healthcheck.Line `json:"-"`
	WarningsByCause []healthcheck.Line `json:"-"`
	// Internal is the number of internal topics.
	Internal int `json:"-"`
	// Seen and Metadata are the data on which the check was based. For a large cluster they contain no topics and
	// only some partitions.
	Seen     *healthcheck.Cluster `json:"-"`
	Metadata kadm.Metadata        `json:"-"`
	// mayBeTransient is true if a finding may be an artefact of responses from different moments, so the check is
	// worth repeating.
	mayBeTransient bool
}

// rechecksMax is how many times a health check is repeated while its findings may be transient.
const rechecksMax = 3

// Check runs the checks of `cluster health`, except for its warning about feature levels.
func Check(ctx context.Context, a *ops.Conn, adm *kadm.Client) (Health, error) {
	return CheckBySize(ctx, a, adm, a.IsLarge(ctx))
}

// CheckBySize is like Check, for a caller that already knows whether the cluster is large.
func CheckBySize(ctx context.Context, a *ops.Conn, adm *kadm.Client, large bool) (Health, error) {
	began := a.Clock.Now()
	h, err := CheckOnce(ctx, a, adm, large)
	// Silent brokers make each check slow, and a late recheck would end without a result.
	pause := func() bool {
		return a.Clock.Since(began) < ops.RequestTimeout/3 && clock.Wait(ctx, a.Clock, ops.HealthEvery, nil)
	}
	for try := 0; try < rechecksMax && err == nil && h.mayBeTransient && pause(); try++ {
		// Check again: the ISRs may predate the settings or come from a lagging broker, or a topic may just have
		// been deleted.
		h, err = CheckOnce(ctx, a, adm, large)
	}
	return h, err
}

// CheckOnce surveys the cluster once and evaluates the result, without rechecking transient findings.
func CheckOnce(ctx context.Context, a *ops.Conn, adm *kadm.Client, large bool) (Health, error) {
	s, m, err := a.SurveyAll(ctx, adm, large)
	if err != nil {
		return Health{}, err
	}
	s.AddServices(ctx, a)
	v := s.Diagnose()
	// A new leader or controller may give a missing answer on a retry, but a broker that is down does not.
	isUnanswered := s.ArchiveErr != nil ||
		slices.ContainsFunc(v.Findings, func(f finding.Finding) bool { return f.Kind == finding.MirrorUnanswered })
	if v.IsServing { // Otherwise, a broker that is down is already reported.
		for _, address := range s.StillUnresponsive() {
			v.Findings = append(v.Findings,
				finding.BootstrapUnreachable.New("nothing answers at "+display.Clean(address)+
					", although all brokers are up: its listener or its broker is gone, and clients that know only this "+
					"address are cut off"))
		}
	}
	nameLargestSubjects(ctx, a, v.Findings)
	v.Findings = append(v.Findings, nearlyFullDisks(ctx, a, adm, s.Brokers, m.Topics)...)
	rest, internal := s.Unsettled.Unlisted, s.Unsettled.Internal
	for _, t := range m.Topics {
		if t.IsInternal {
			internal++
		}
	}
	h := Health{ScrubAgeSeconds: scrubAge(s.Brokers), Brokers: s.LiveBrokers(), Topics: max(len(m.Topics), s.Topics()),
		Partitions: max(len(s.Partitions), s.Unsettled.Partitions),
		Leaderless: v.Leaderless + rest.Leaderless, Refusing: v.Refusing + rest.Refusing, Unasked: v.Unknown,
		UnderReplicated: v.UnderReplicated + rest.UnderReplicated, Internal: internal, Seen: &s.Cluster, Metadata: m,
		mayBeTransient: v.Refusing > 0 || s.HasNewBroker() || s.ReplicasChanged || isUnanswered && v.IsServing ||
			slices.ContainsFunc(s.Partitions, func(p healthcheck.Partition) bool { return p.MinISR == 0 && !s.Foreign }),
	}
	h.SetFindings(v)
	return h, nil
}

// SetFindings sets the verdict, and all fields that list the findings.
func (h *Health) SetFindings(v healthcheck.Health) {
	h.Healthy, h.Reasons, h.Warnings = v.IsHealthy(), v.Reasons(), v.Of(finding.Warning)
	h.Summary, h.ByCause, h.WarningsByCause = v.Summary(), v.ByCause(), v.WarningsByCause()
	h.Findings = []finding.Finding{}
	for _, f := range v.Findings {
		f.Fix = cmp.Or(f.Fix, f.Kind.PlainRemedy())
		h.Findings = append(h.Findings, f)
	}
}

// Warn adds warnings that only the command checks for to Warnings and Findings.
func (h *Health) Warn(kind *finding.Kind, texts ...string) {
	for _, text := range texts {
		h.Warnings = append(h.Warnings, text)
		h.Findings = append(h.Findings, kind.With(finding.Finding{Severity: finding.Warning, Text: text, Fix: kind.PlainRemedy()}))
	}
}

// scrubAge returns the largest scrub age among the brokers, or nil unless all brokers report one.
func scrubAge(brokers []healthcheck.Broker) (oldest *float64) {
	for _, b := range brokers {
		if b.Disk == nil || b.Disk.ScrubAgeSeconds == nil {
			return nil
		}
		if oldest == nil || *b.Disk.ScrubAgeSeconds > *oldest {
			oldest = b.Disk.ScrubAgeSeconds
		}
	}
	return oldest
}
