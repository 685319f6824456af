package archivestatus

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/units"
)

const (
	// fillWarning is the share of a tiered partition's size limit from which health warns.
	fillWarning = 0.8
	// fullSoon is how near a full disk must be for stuck eviction to fail the health check.
	fullSoon = 24 * time.Hour

	uploadRateKey = "remote.log.manager.copy.max.bytes.per.second"
)

// tierFindings reports on tiered topics. A cluster can have such topics without owning an archive.
func tierFindings(s archivecall.Status) (all []finding.Finding) {
	var neverEvict []string
	for _, b := range s.Brokers {
		w := b.Tier
		if w == nil {
			continue
		}
		neverEvict = append(neverEvict, w.NeverEvict...)
		if len(w.Stuck) > 0 {
			all = append(all, stuckFinding(b))
		}
		if len(w.FailedReads) > 0 {
			all = append(all, finding.TierUnreadable.With(finding.Finding{
				Text: fmt.Sprintf("broker %d: readers of evicted records get errors in %s", b.Broker,
					partitionsText(w.FailedReads, w.FailedReadCount)),
				Fix: "The readers retry, and skip nothing. `holdfast archive check` tries the store, and `holdfast archive status` names " +
					"damaged objects."}))
		}
		if len(w.RetentionWaits) > 0 {
			all = append(all, finding.TierRetentionStuck.With(finding.Finding{
				Text: fmt.Sprintf("broker %d: retention of evicted records is stuck in %s", b.Broker,
					partitionsText(w.RetentionWaits, w.RetentionWaitCount)),
				Fix: "Expired records stay readable until the cause is repaired. `holdfast archive check` tries the store, and " +
					"`holdfast topic trim` deletes records without reading it."}))
		}
		if w.Fill >= fillWarning {
			all = append(all, finding.TierNearLimit.With(finding.Finding{
				Text: fmt.Sprintf("%s has used %.0f%% of the limit of a tiered partition, which is 8 TiB or 500,000 chunks in the store",
					w.Fullest, 100*w.Fill),
				Fix: "Eviction stops at the limit. Lower the topic's retention, or add partitions."}))
		}
	}
	if slices.Sort(neverEvict); len(neverEvict) > 0 {
		neverEvict = slices.Compact(neverEvict)
		names := strings.Join(neverEvict[:min(len(neverEvict), 5)], ", ")
		if len(neverEvict) > 5 {
			names += " and others"
		}
		all = append(all, finding.TierNeverEvicts.With(finding.Finding{Severity: finding.Passing, Topics: neverEvict,
			Text: "these tiered topics have no local retention, so all their records stay on the disks: " + names,
			Fix:  "Set a limit, for example with `holdfast topic alter NAME --set local.retention.ms=1d`."}))
	}
	if s.Tier != nil && s.Reading != nil && s.Tier.ScrubTime > s.Reading.ScrubInterval {
		all = append(all, scrubFinding(s.Tier.ScrubTime, s.Reading.ScrubInterval))
	}
	return all
}

// backlogFindings warns if the records of tiered topics are written faster than they become evictable, and names
// a rate limit that delays uploads.
func backlogFindings(s archivecall.Status) (all []finding.Finding) {
	const fix = "The disks fill until this ends. Raise or remove %s if set, check the store and the network, or add brokers."
	for _, b := range s.Brokers {
		if b.Tier != nil && b.Tier.BacklogGrowsFor > 0 {
			all = append(all, finding.TierBacklogGrows.With(finding.Finding{
				Text: fmt.Sprintf("broker %d: uploads keep falling behind; their backlog has grown for %s", b.Broker,
					units.Duration(b.Tier.BacklogGrowsFor)),
				Fix: fmt.Sprintf(fix, uploadRateKey)}))
		}
		if b.UploadLimit > 0 {
			all = append(all, uploadLimitFinding(s, b))
		}
	}
	// A read-back that keeps up finishes each restore point before the next one is due to be read.
	if r := s.Reading; s.IsTiered && r != nil && r.Waited > s.Interval+r.Settle+archivecall.FailureGrace {
		all = append(all, finding.TierBacklogGrows.With(finding.Finding{
			Text: "the read-back has fallen behind, and delays eviction by " + units.Duration(r.Waited),
			Fix:  fmt.Sprintf(fix, "archive.read.bytes.per.second and archive.read.requests.per.second")}))
	}
	return all
}

// uploadLimitFinding is a warning only if eviction or restore points are late, because a limit is meant to delay uploads.
func uploadLimitFinding(s archivecall.Status, b archivecall.BrokerStatus) finding.Finding {
	f := finding.UploadLimited.With(finding.Finding{
		Text: fmt.Sprintf("broker %d: uploads wait for the limit %s=%d", b.Broker, uploadRateKey, b.UploadLimit),
		Fix:  "If producers write faster than that, raise the limit with `holdfast cluster config set`."})
	if b.Tier != nil && len(b.Tier.Stuck) > 0 || s.Lacking > 0 || s.Exposure() > s.AgeMax() {
		f.Severity = finding.Warning
	}
	return f
}

func stuckFinding(b archivecall.BrokerStatus) finding.Finding {
	w := b.Tier
	f := finding.TierEvictionStuck.With(finding.Finding{
		Text: fmt.Sprintf("broker %d: eviction has been stuck for %s in %s", b.Broker, units.Duration(w.StuckFor),
			partitionsText(w.Stuck, w.StuckCount)),
		Fix: "No record is lost, but a full disk refuses writes. Check the rate limits, and try the store with `holdfast archive check`."})
	if w.FullIn > 0 {
		f.Text += "; at the present rate, the broker's disk is full in " + units.Duration(w.FullIn)
	}
	if w.FullIn > 0 && w.FullIn < fullSoon {
		f.Severity = finding.Problem
	}
	return f
}

// scrubFinding suggests an interval with a quarter to spare, because the scrub pauses while new restore points are read back.
func scrubFinding(needed, interval time.Duration) finding.Finding {
	f := finding.TierScrubTooSlow.With(finding.Finding{Severity: finding.Passing,
		Text: fmt.Sprintf("a scrub of the tiered topics takes at least %s, but archive.scrub.interval.ms is %s", units.Duration(needed),
			units.Duration(interval)),
		Fix: "Raise archive.read.bytes.per.second and archive.read.requests.per.second, or add brokers."})
	if keeps := (needed + needed/4).Truncate(time.Hour) + time.Hour; keeps <= 365*24*time.Hour {
		f.Fix += fmt.Sprintf(" With the present limits, the cluster can keep `holdfast cluster config set archive.scrub.interval.ms=%dh`.",
			int64(keeps/time.Hour))
	}
	return f
}
