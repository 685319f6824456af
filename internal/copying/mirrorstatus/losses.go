package mirrorstatus

import (
	"fmt"
	"strings"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// These causes of problems come from stored loss ranges, and from the controller's monitoring of the source of
// promoted topics.
const (
	SkippedRecords   mirrorsource.Cause = "skipped"
	UncheckedRecords                    = mirrorcall.UncheckedRecords
	Uncompared       mirrorsource.Cause = "uncompared"
)

const (
	acceptThem = "`holdfast mirror losses LINK` lists the offsets, and `holdfast mirror accept LINK` ends this warning"
	saveLate   = "Move the producers that still write there, and run `holdfast mirror save LINK`"
	// saveCompacted is the advice for late records in a compacted topic. It warns against piping consume into
	// produce, which an operator might try.
	saveCompacted = saveLate + ". Do not copy the records of a compacted topic by hand: older values would win, and deleted keys return"
)

// Meaning returns a sentence that explains what happened to the offsets of a loss range with the given cause.
func Meaning(cause mirrorcall.LossCause) string {
	switch cause {
	case mirrorcall.Skipped:
		return "the source deleted them before they were copied"
	case mirrorcall.Unchecked:
		return "the source no longer had the copy's last record, so it may have lost these and taken others in their place"
	case mirrorcall.Tombstones:
		return "the source may have removed tombstones there before they were copied, so deleted keys may still be here"
	case mirrorcall.Uncopied:
		return "the source had them, and the topic was promoted by force"
	case mirrorcall.LateWrites:
		return "the source has records there which this cluster lacks"
	case mirrorcall.Deleted:
		return "the source took them after the promotion, and deleted their topic before they were saved"
	case mirrorcall.Uncertain:
		return "the source may have taken other records there, and no record is left that would tell"
	case mirrorcall.Recreated:
		return "the source has made the topic anew, and has records there which this cluster lacks"
	}
	return "a newer version of holdfast knows this cause"
}

// Offsets formats the offsets of a loss range for display, with an inclusive end.
func Offsets(x mirrorcall.Loss) string { return fmt.Sprintf("%d to %d", x.From, x.To-1) }

// PartitionOf returns the name of a loss range's partition, such as orders-2.
func PartitionOf(x mirrorcall.Loss) string {
	return kafka.TopicPartition{Topic: x.Topic, Partition: x.Partition}.String()
}

// SkippedOf returns the number of a topic's offsets that the source deleted before they were copied.
func SkippedOf(t mirrorcall.Topic) int64 {
	stored, counted := int64(0), int64(0)
	for _, x := range t.Losses {
		if x.Cause == mirrorcall.Skipped {
			stored += x.Offsets
		}
	}
	// The leaders' counters also cover losses that are not stored yet.
	for _, p := range t.Partitions {
		counted += p.Skipped
	}
	return max(stored, counted)
}

func isCompacted(t mirrorcall.Topic) bool {
	return strings.Contains(t.Settings["cleanup.policy"], "compact")
}

// lossFindings returns findings for the loss ranges that wait for an operator. Late writes at the source are
// reported by promotedFindings instead.
func lossFindings(s mirrorcall.Status) (found []occurrence) {
	for _, t := range s.Topics {
		for _, x := range t.Losses {
			f := occurrence{kind: finding.MirrorMissedRecords, topic: t.Name, resource: PartitionOf(x) + " offsets " + Offsets(x),
				predicate: Meaning(x.Cause)}
			switch {
			case !x.IsOpen():
				continue
			case x.Cause == mirrorcall.Skipped, x.Cause == mirrorcall.Deleted:
				f.cause = SkippedRecords
			case x.Cause == mirrorcall.Uncertain:
				f.kind, f.cause = finding.MirrorMayDiffer, Uncompared
				f.predicate, f.fix = uncertainAdvice(t)
			case x.Cause == mirrorcall.Unchecked:
				f.cause = UncheckedRecords
			// A promotion without force compares all keys, so missed tombstones no longer matter after it.
			case x.Cause == mirrorcall.Tombstones && (t.IsCopying() || t.Phase == "forced"):
				f.kind, f.cause = finding.MirrorMissedTombstones, Tombstones
			default:
				continue
			}
			found = append(found, f)
		}
	}
	return found
}

// uncertainAdvice returns what an uncertain offset range puts at risk in the topic's current phase, and what the
// operator should do.
func uncertainAdvice(t mirrorcall.Topic) (predicate, fix string) {
	switch {
	case t.IsCopying():
		return "it is not known whether the source has taken other records there since groups inherited their offsets",
			"If the source has lost records during this copy, set those groups back; " +
				"`holdfast group describe` shows their offsets. " + acceptThem
	case t.Failback.IsClosed():
		return "it is not known whether the source had lost these returned records before it removed their offsets",
			"If it has lost records, this may be the only copy: save them with `holdfast consume` before retention does away with them. " +
				acceptThem
	}
	return Meaning(mirrorcall.Uncertain), "Look at them at the source with `holdfast consume`, and copy what is new. " + acceptThem
}

// tombstoneFindings warns about a standby's compacted topics whose replication lag has exceeded
// delete.retention.ms, so that the source may remove a tombstone that was never copied.
func tombstoneFindings(s mirrorcall.Status) (found []occurrence) {
	window := s.Exposure()
	for _, t := range s.Topics {
		kept, compacts := mirrorcall.TombstonesKept(t.Settings)
		if s.Pattern != "" && t.IsCopying() && compacts && mirrorcall.OutlastsTombstones(window, kept) {
			found = append(found, occurrence{kind: finding.MirrorMissedTombstones, cause: Tombstones, topic: t.Name, resource: t.Name,
				predicate: "deleted keys may still be here",
				detail: fmt.Sprintf("the replication lag (RPO) has reached %s, and delete.retention.ms is "+
					"less or unknown", units.Duration(window))})
		}
	}
	return found
}

func promotedFindings(s mirrorcall.Status) (found []occurrence) {
	compacted := map[string]bool{}
	for _, t := range s.Topics {
		if compacted[t.Name] = isCompacted(t); s.Crowded && t.HeldUntil != 0 && !t.IsCopying() {
			until := time.UnixMilli(int64(t.HeldUntil)).UTC().Format(time.RFC3339)
			found = append(found, occurrence{kind: finding.HeldRetention, cause: Held, topic: t.Name, resource: t.Name,
				predicate: "retention waits after the forced promotion, and a disk has little room",
				detail: "its free space is down to what retention.groups.disk.max.percent leaves, by default 10% of its size; " +
					"retention goes on at " + until})
		}
	}
	if s.Controller == nil {
		return found
	}
	advice := saveLate
	for _, x := range s.Controller.Late {
		if compacted[x.Topic] {
			advice = saveCompacted
		}
	}
	for _, x := range s.Controller.Late {
		found = append(found, occurrence{kind: finding.LateWrites, cause: LateWrites, topic: x.Topic, fix: advice,
			resource: fmt.Sprintf("%s from offset %d", resourceOf(mirrorcall.Note{Topic: x.Topic, Partition: x.Partition}), x.From),
			predicate: fmt.Sprintf("the source has %s beyond the promotion, which this cluster lacks",
				units.Plural(s.Controller.LateOffsets, "offset"))})
	}
	return append(found, uncomparedFindings(s.Controller)...)
}

func uncomparedFindings(w *mirrorcall.ControllerStatus) []occurrence {
	if w.Uncompared == 0 {
		return nil
	}
	f := occurrence{kind: finding.PromotionUncompared, cause: Uncompared,
		predicate: "it is not known yet whether the source has other records in " + units.Plural(w.Uncompared, "promoted partition")}
	if w.UncomparedFor != nil {
		f.severity, f.detail = finding.Warning, w.UncomparedFor.Text
	}
	return []occurrence{f}
}
