package archivestatus

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

const readFaster = "If the store works, raise archive.read.bytes.per.second or archive.read.requests.per.second with " +
	"`holdfast cluster config set`."

const endRestore = "While a restore runs, backups are read for only a fifth of the time. If `holdfast archive status` shows that the " +
	"restore is stuck, repair or cancel it."

// readBackFindings reports the damage that reading back and scrubbing the backups have found, and whether those
// reads are falling behind.
func readBackFindings(s archivecall.Status) (all []finding.Finding) {
	r := s.Reading
	if r == nil {
		return nil
	}
	if r.LostCount > 0 {
		all = append(all, lostFinding(r))
	}
	if r.DamageCount > 0 || r.Uncounted {
		all = append(all, damageFinding(r))
	}
	unreadFix, scrubFix, isOverdue := readFaster, readFaster, r.ScrubAge > r.ScrubAgeMax()
	// Also test isOverdue, because a scrub that has yielded to the restore from its very start is not in the
	// metadata yet.
	if s.Restoring > 0 && (r.Unread > 0 && !s.IsTiered || r.ScrubPoint != "" || isOverdue) {
		text := "the scrub takes turns with a restore"
		if scrubFix = endRestore; !s.IsTiered {
			unreadFix, text = endRestore, "reading back and scrubbing take turns with a restore"
		}
		all = append(all, finding.BackupScrubYields.With(finding.Finding{Text: text, Fix: "The pauses end with the restore."}))
	}
	if age := s.VerifiedExposure(); age > s.VerifiedAgeMax() && r.Unread > 0 {
		text := fmt.Sprintf("the newest verified restore point began %s ago", units.Duration(age))
		if r.Verified == "" {
			text = "no restore point is verified"
		}
		all = append(all, finding.BackupUnverified.With(finding.Finding{Fix: unreadFix,
			Text: fmt.Sprintf("%s: %s not read back, and %d%% of %s are", text, units.PluralAs(r.Unread, "point is", "points are"),
				r.NextPercent, r.Next)}))
	}
	if isOverdue {
		all = append(all, finding.BackupScrubLate.With(finding.Finding{Fix: scrubFix,
			Text: fmt.Sprintf("some objects of the archive have not been read for %s", units.Duration(r.ScrubAge))}))
	}
	if w := s.Watch; w != nil && w.ReadError != nil {
		why := w.ReadError
		all = append(all, finding.BackupReadBackFails.With(finding.Finding{Severity: finding.WarningAfter(w.ReadFailingFor,
			archivecall.FailureGrace), Cause: string(why.Cause),
			Fix: Fix(why.Cause), Text: fmt.Sprintf("backups are not read back (%s): %s", why.Cause, why.Text)}))
	}
	return all
}

func lostFinding(r *archivecall.ReadBackStatus) finding.Finding {
	first := r.Lost[0]
	if !slices.ContainsFunc(r.Lost, func(e archivecall.PartitionError) bool { return e.Cause != objects.Failing }) {
		return finding.EvictedLost.With(finding.Finding{
			Text: "the only copy of records cannot be read, and their readers wait: " + DamageText(r.Lost, r.LostCount),
			Fix: fmt.Sprintf("The objects may be intact. Check their storage class, their encryption key and the store's own log. If "+
				"their data is gone for good, see `%s`.", shell.Holdfast("topic recover", first.Topic).With("-p", first.Partition))})
	}
	return finding.EvictedLost.With(finding.Finding{
		Text: "the store has lost the only copy of records, and their readers wait: " + DamageText(r.Lost, r.LostCount),
		Fix: fmt.Sprintf("Put the objects back, as from older versions in the bucket, and readers go on. If they are gone for good, "+
			"`%s` shows what is lost, and can give it up.", shell.Holdfast("topic recover", first.Topic).With("-p", first.Partition))})
}

func damageFinding(r *archivecall.ReadBackStatus) finding.Finding {
	text := "more objects of the archive were damaged than can be named, so no point counts as verified until the next scrub"
	switch {
	case r.DamagedPoints > 0:
		text = fmt.Sprintf("%s not restore whole: %s", units.PluralAs(r.DamagedPoints, "restore point does", "restore points do"),
			DamageText(r.Damage, r.DamageCount))
	case r.DamageCount > 0:
		text = "the archive is damaged: " + DamageText(r.Damage, r.DamageCount)
	}
	if r.Uncounted && r.DamageCount > 0 {
		text += "; there are more than can be named"
	}
	return finding.BackupDamaged.With(finding.Finding{Text: text,
		Fix: "What the logs still have is uploaded again by itself, and `holdfast archive list` marks the verified restore points as " +
			"sound. The others are whole again if you put the objects back. Find what has damaged them, such as a lifecycle rule or the " +
			"store's disks."})
}

// DamageText describes the first damaged object in `notes`, and says how many more of the `count` damaged objects
// there are.
func DamageText(notes []archivecall.PartitionError, count int) string {
	text := notes[0].Text
	if notes[0].Topic != "" {
		text = fmt.Sprintf("in %s-%d, %s", notes[0].Topic, notes[0].Partition, text)
	}
	if count > 1 {
		text += fmt.Sprintf(" (and %s)", units.Plural(count-1, "more object"))
	}
	return text
}

// StateText returns a short description of a restore point's state, such as "complete" or "expired". A point that
// is known to be damaged or expired is never called complete. `proof` may be nil.
func StateText(h archive.Head, proof *archivecall.PointHealth) string {
	switch {
	case proof != nil && proof.Verdict == archivecall.VerdictExpired:
		return "expired"
	case proof != nil && proof.Verdict == archivecall.VerdictDamaged:
		return "damaged: " + units.Plural(proof.DamageCount, "object")
	case proof != nil && proof.Verdict == archivecall.VerdictSuspect:
		return "may be damaged"
	case h.IsComplete():
		return "complete"
	case h.Incomplete == 0:
		return "incomplete: groups"
	}
	return "incomplete: " + units.Plural(h.Incomplete, "partition")
}

// ReadText says how much of a restore point was read back, and when. `ago` formats a time as an age, such as 5m.
// `proof` may be nil.
func ReadText(proof *archivecall.PointHealth, ago func(kafka.Timestamp) string) string {
	switch {
	case proof == nil, proof.Verdict == archivecall.VerdictExpired:
		return "unknown"
	case proof.At == 0:
		return fmt.Sprintf("%d%%", proof.Percent)
	case proof.Verdict == archivecall.VerdictVerified:
		return fmt.Sprintf("100%% %s ago, sound", ago(proof.At))
	}
	return fmt.Sprintf("100%% %s ago", ago(proof.At))
}
