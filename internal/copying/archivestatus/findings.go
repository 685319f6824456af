// Package archivestatus turns the status of a cluster's backups and restores into findings: what is wrong, and how
// to fix it. The controller, health, the doctor and the archive commands all use these findings. The package is pure.
package archivestatus

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/units"
	"holdfast/internal/storage/objects"
)

const repairs = "The cluster that owns the archive uploads the records again if it still has them, so that its next point is whole."

var fixes = map[objects.Cause]string{
	objects.NoSettings: "For backups, give every broker and controller the same archive.url with its keys, and restart them one by one.",
	objects.NoStore: "Check that the directory, bucket or container exists, and that archive.url is the same store on every broker. " +
		"If it has lost the archive, mount it or put the objects back, or begin anew with `holdfast archive init --beside`. " +
		"`holdfast archive check` tries it.",
	objects.NoMarker: "Run `holdfast archive init` on the archive's owner, and stop whatever deletes in the store, such as a " +
		"lifecycle rule. Restores need no marker.",
	objects.Denied:      "Correct the keys, or let the brokers put, get, list and delete there. `holdfast archive check` tries it.",
	objects.Unreachable: "Start the store or the issuer of its keys, or correct the endpoint and the network. It is tried again by itself.",
	objects.Hangs:       "Check the store's server and the network, or mount it again. It is tried again by itself.",
	objects.Throttled:   "It is tried again by itself. If this lasts, raise the store's limits or archive.interval.ms.",
	objects.Full:        "Make room in the store, or lower archive.history.ms with `holdfast cluster config set`.",
	objects.Missing:     "Put the object back, and stop whatever deletes in the store, such as a lifecycle rule. " + repairs,
	objects.Corrupt:     "Check the store's disks. " + repairs,
	objects.Failing:     "Look in the store's own log why it cannot read that object. " + repairs,
	objects.Failed:      "`holdfast archive check` tries the store from every broker.",
	archivecall.Incomplete: "The next point tries again. `holdfast cluster health` names partitions without a leader, " +
		"and stuck transactions.",
	archivecall.Expired: "Choose a later point of `holdfast archive list`. If reading takes longer than points are kept, raise " +
		"archive.history.ms on the archive's owner first.",
	archivecall.Unreadable: "`holdfast cluster health` says how the replica is repaired.",
	archivecall.Retriable:  "It goes on by itself; `holdfast cluster health` shows what the cluster lacks.",

	archivecall.AwaitsEviction: "It goes on after the next restore point was read back; `holdfast archive point` makes one now.",
}

// Fix returns advice for the user on an error cause, in full sentences. It returns "" for archivecall.Refused,
// because such an error's own text contains the advice.
func Fix(cause objects.Cause) string { return fixes[cause] }

// Findings returns all problems with the backups and the running restores, most severe first.
func Findings(s archivecall.Status) []finding.Finding {
	all := slices.Concat(backupFindings(s), attachFindings(s), tierFindings(s), backlogFindings(s))
	for _, r := range s.Restores {
		if r.Running {
			t := restoreFinding(r)
			t.Restore = r.Number
			all = append(all, t)
		}
		if len(r.Unevicted) > 0 {
			all = append(all, finding.RestoreEvictionBlocked.With(finding.Finding{Restore: r.Number,
				Text: fmt.Sprintf("restore %d can fill the disks, because nothing is evicted in %s", r.Number,
					partitionsText(r.Unevicted, len(r.Unevicted))),
				Fix: "Repair that cause, or cancel the restore by deleting its topics."}))
		}
	}
	finding.Sort(all)
	return all
}

var whyNotOwner = map[string]string{
	"recovered": "this cluster was recovered, or is a copy",
	"conflict":  "another cluster has written points there, as a clone of these machines would",
	"displaced": "another cluster has claimed it",
}

func backupFindings(s archivecall.Status) []finding.Finding {
	why, isReader := whyNotOwner[s.Ownership]
	switch {
	case s.Archive == "" && (s.URL == "" || s.Restoring > 0):
		return nil
	case s.Archive == "":
		return []finding.Finding{finding.BackupNotBegun.With(finding.Finding{Text: "archive.url is set, and no backups are made yet",
			Fix: "`holdfast archive init` begins them, and `holdfast archive claim` goes on with an archive that " +
				"this cluster was restored from."})}
	case isReader && s.URL == "": // Without archive.url, this cluster is probably a disaster recovery drill, so only warn.
		return []finding.Finding{
			finding.BackupNotOwner.With(finding.Finding{Severity: finding.Warning, Text: "no backups are made, because " + why,
				Fix: "For backups of its own, set archive.url and run `holdfast archive init --beside`."})}
	case isReader:
		return []finding.Finding{finding.BackupNotOwner.With(finding.Finding{
			Text: fmt.Sprintf("no backups go to archive %s, because %s", s.Archive, why),
			Fix:  "Run `holdfast archive claim` on the cluster that is in production, and `holdfast archive init --beside` on a copy."})}
	}
	return slices.Concat(pointFindings(s), readBackFindings(s), brokerFindings(s), deletionFindings(s), lifecycleFindings(s))
}

func pointFindings(s archivecall.Status) (all []finding.Finding) {
	if age := s.Exposure(); age > s.AgeMax() {
		text := fmt.Sprintf("the newest complete restore point without known damage began %s ago", units.Duration(age))
		if s.CompleteAge == archivecall.Never {
			text = fmt.Sprintf("there is no complete restore point without known damage, after %s", units.Duration(age))
		}
		all = append(all, finding.BackupStale.With(finding.Finding{Text: text,
			Fix: "`holdfast archive status` shows what the next one waits for."}))
	}
	if t, is := SettingsFinding(s.Interval, s.History); is {
		all = append(all, t)
	}
	if s.ExpiryBlocked != "" {
		all = append(all, finding.BackupExpiryBlocked.With(finding.Finding{
			Text: "no restore point expires, and the store grows: " + s.ExpiryBlocked}))
	}
	w := s.Watch
	if w == nil {
		return append(all, finding.BackupUnanswered.With(finding.Finding{Text: "no controller has reported on the restore points",
			Fix: "If no controller is active, start a majority of the controllers. Otherwise, ask again."}))
	}
	if s.Lacking > 0 {
		text := "the newest restore point lacks the offsets of some groups, or records of " + units.Plural(s.Lacking, "partition")
		if len(w.Incomplete) > 0 && w.Newest != nil {
			text = "the newest restore point is incomplete in " + partitionsText(w.Incomplete, w.Newest.Incomplete)
		}
		all = append(all, finding.BackupIncomplete.With(finding.Finding{Cause: string(archivecall.Incomplete), Text: text,
			Fix: Fix(archivecall.Incomplete)}))
	}
	if w.PointError != nil {
		t := finding.BackupStoreFails.With(finding.Finding{Cause: string(w.PointError.Cause), Fix: Fix(w.PointError.Cause),
			Text: fmt.Sprintf("the controller cannot make restore points (%s): %s", w.PointError.Cause, w.PointError.Text)})
		all = append(all, t)
	}
	if w.Waiting > 0 && len(w.WaitsFor) > 0 {
		t := finding.BackupPointWaits.With(finding.Finding{Cause: string(archivecall.Retriable),
			Text: fmt.Sprintf("the next point has waited %s for %s", units.Duration(w.BuildingFor), partitionsText(w.WaitsFor, w.Waiting))})
		all = append(all, t)
	}
	return all
}

// brokerFindings returns one finding for each cause that brokers report, with the affected broker ids and the text
// of one of those brokers. Each broker with failing partitions gets a further finding.
func brokerFindings(s archivecall.Status) (all []finding.Finding) {
	byCause, first := map[string][]string{}, map[string]finding.Finding{}
	add := func(w archivecall.BrokerStatus, t finding.Finding) {
		if byCause[t.Cause] = append(byCause[t.Cause], fmt.Sprint(w.Broker)); first[t.Cause].Severity != finding.Warning {
			first[t.Cause] = t
		}
	}
	for _, w := range s.Brokers {
		if w.StoreError != nil {
			add(w, finding.BackupStoreFails.With(finding.Finding{Severity: finding.WarningAfter(w.FailingFor, archivecall.FailureGrace),
				Cause: string(w.StoreError.Cause),
				Fix:   Fix(w.StoreError.Cause), Text: fmt.Sprintf("cannot use the store (%s): %s", w.StoreError.Cause, w.StoreError.Text)}))
		}
		if w.Silent {
			add(w, finding.BackupUnanswered.With(finding.Finding{Text: "no answer on the backups", Fix: "Ask again."}))
		}
		// Use the lowest severity, because this setup is common in a first trial. The doctor command reports it.
		if w.SharesDisk {
			add(w, finding.BackupSharesDisk.With(finding.Finding{Severity: finding.Passing, Fix: "Mount another disk there, or use S3.",
				Text: "the store is on the disk of the data directory, and is lost with it"}))
		}
		if len(w.Failing) > 0 {
			all = append(all,
				finding.BackupPartitionFails.With(finding.Finding{Cause: string(w.Failing[0].Cause), Fix: Fix(w.Failing[0].Cause),
					Text: fmt.Sprintf("broker %d: the backup has a fault in %s", w.Broker, partitionsText(w.Failing, len(w.Failing)))}))
		}
	}
	for cause, ids := range byCause {
		t := first[cause]
		t.Text = fmt.Sprintf("broker %s: %s", strings.Join(ids, ", "), t.Text)
		all = append(all, t)
	}
	slices.SortFunc(all, func(x, y finding.Finding) int { return strings.Compare(x.Text, y.Text) })
	return all
}

// restoreFinding describes a running restore. The severity is at least a warning, because the restore's topics
// reject writes and have only some of their records.
func restoreFinding(r archivecall.RestoreStatus) finding.Finding {
	name := fmt.Sprintf("restore %d", r.Number)
	giveUp := fmt.Sprintf("Or delete its topics and restore another point, or give up what is lost with `holdfast archive finish %d`.",
		r.Number)
	if why := ExpiryOf(r); why != nil {
		return finding.RestorePointExpired.With(finding.Finding{Cause: string(why.Cause), Text: name + " cannot end: " + why.Text,
			Fix: ExpiryFix(r.Number)})
	}
	if i := slices.IndexFunc(r.Problems, func(n archivecall.PartitionError) bool { return n.Cause.IsDamage() }); i >= 0 {
		return finding.RestoreStopped.With(finding.Finding{Cause: string(r.Problems[i].Cause),
			Fix:  "Put the object back, and it goes on. " + giveUp,
			Text: name + " has stopped in " + partitionsText(r.Problems[i:i+1], 1)})
	}
	switch {
	case r.Phase == "creating":
		return finding.RestoreInterrupted.With(finding.Finding{Text: name + " has not created all of its topics",
			Fix: "If its command has ended, run that again."})
	case r.Stalled != nil && r.Stalled.Cause.IsDamage():
		return finding.RestoreStopped.With(finding.Finding{Cause: string(r.Stalled.Cause),
			Text: name + " cannot read its point: " + r.Stalled.Text,
			Fix:  "Put the object back, and it goes on. " + giveUp})
	case r.Stalled != nil:
		return finding.RestoreWaits.With(finding.Finding{Cause: string(r.Stalled.Cause), Text: name + " cannot end: " + r.Stalled.Text,
			Fix: Fix(r.Stalled.Cause)})
	case len(r.Problems) > 0:
		kind := finding.RestoreRunning // A restore of tiered topics waits for eviction as planned.
		at := slices.IndexFunc(r.Problems, func(n archivecall.PartitionError) bool { return n.Cause != archivecall.AwaitsEviction })
		if at >= 0 {
			kind = finding.RestoreWaits
		}
		problems := r.Problems[max(at, 0):]
		return kind.With(finding.Finding{Cause: string(problems[0].Cause), Fix: Fix(problems[0].Cause),
			Text: name + " waits in " + partitionsText(problems, len(r.Problems))})
	}
	return finding.RestoreRunning.With(finding.Finding{Fix: "`holdfast archive status` shows how far it has come.",
		Text: fmt.Sprintf("%s has copied %d of %s, and its topics take no writes yet",
			name, r.Copied, units.Plural(r.Partitions, "partition"))})
}

// ExpiryOf returns the error of a restore that has stopped because its restore point has expired, and otherwise
// nil.
func ExpiryOf(r archivecall.RestoreStatus) *objects.Error {
	if i := slices.IndexFunc(r.Problems, func(n archivecall.PartitionError) bool { return n.Cause == archivecall.Expired }); i >= 0 {
		return &r.Problems[i].Error
	}
	if r.Stalled != nil && r.Stalled.Cause == archivecall.Expired {
		return r.Stalled
	}
	return nil
}

// ExpiryFix returns advice for a restore whose restore point has expired.
func ExpiryFix(restore int64) string {
	return fmt.Sprintf("Delete its topics, and restore them again. %s Or open them as they are with `holdfast archive finish %d`.",
		Fix(archivecall.Expired), restore)
}

// partitionsText formats the first partition in `notes` with its error, and says how many more of the `count`
// partitions are affected.
func partitionsText(notes []archivecall.PartitionError, count int) string {
	n, more := notes[0], ""
	if count > 1 {
		more = fmt.Sprintf(" and %d more", count-1)
	}
	return fmt.Sprintf("%s-%d%s: %s", n.Topic, n.Partition, more, n.Text)
}
