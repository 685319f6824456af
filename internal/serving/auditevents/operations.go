package auditevents

// This file has the events of Holdfast's own operations. Each function gets an operation's request, result and error.

import (
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/copying/erasure"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/operation"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/audit"
	"holdfast/internal/serving/drop"
)

// ForAcceptedDrops returns the event of accepting producer errors.
func ForAcceptedDrops(call drop.Call, report drop.Report, err error) []audit.Change {
	change := audit.Change{Kind: audit.DropEvidence, Action: "accept", Name: call.Accept.Query().Encode(),
		Detail: fmt.Sprintf("the signs of %d producers", len(report.Producers)), Result: resultOf(err)}
	if len(report.DeletedTopics) > 0 {
		change.Detail += fmt.Sprintf(", and %d deleted topics in use", len(report.DeletedTopics))
	}
	isUnconfirmed := func(f drop.ReportProblem) bool { return f.Cause == drop.Silent || f.Cause == drop.Unsaved }
	if slices.ContainsFunc(report.BlindSpots, isUnconfirmed) {
		change.Result = kafka.ErrRequestTimedOut
	}
	return []audit.Change{change}
}

// ForErasure returns the event of the step that removes records.
func ForErasure(call erasure.Call, found erasure.Report, err error) []audit.Change {
	if call.Step != erasure.Finish {
		return nil
	}
	change := audit.Change{Kind: audit.Topics, Action: "erase", Name: call.Topic, Result: resultOf(err)}
	if err == nil {
		change.Detail = fmt.Sprintf("cut-off=%s places=%d unknown=%d", erasure.FormatCutOff(found.CutOff), len(found.Places),
			len(found.Unknown))
	}
	return []audit.Change{change}
}

// ForCompaction returns an event for each replica that was told to compact. The reports are in the request's order.
func ForCompaction(q operation.Compaction, reports []operation.CompactionReport, _ error) (list []audit.Change) {
	for i, r := range reports {
		if r.IsAccepted {
			list = append(list, audit.Change{Kind: audit.Topics, Action: "compact", Name: partitionName(q.Topic, r.Partition),
				Detail: fmt.Sprint("below=", q.Replicas[i].Below)})
		}
	}
	return list
}

// ForContinuing returns the event of continuing without lost records.
func ForContinuing(q operation.Recovery, result operation.RecoveryResult, err error) []audit.Change {
	if q.ValidateOnly || err != nil {
		return nil
	}
	detail := "reason=" + q.Reason
	switch q.Undecided {
	case wire.UndecidedAbort:
		detail = "undecided=abort " + detail
	case wire.UndecidedCommit:
		detail = "undecided=commit " + detail
	}
	if q.IncludeFailing {
		detail = "include-failing " + detail
	}
	return []audit.Change{{Kind: audit.Cluster, Action: "continue without lost records", Name: partitionName(q.Topic, q.Partition),
		Detail: detail, Result: result.Code}}
}

// ForAcceptedGaps returns the event of accepting the offsets that a group has missed.
func ForAcceptedGaps(q operation.Missed, _ operation.None, err error) []audit.Change {
	if !isAudited(resultOf(err)) {
		return nil
	}
	var offsets int64
	for _, t := range q.Topics {
		offsets += t.Total
	}
	return []audit.Change{{Kind: audit.Groups, Action: "accept", Name: q.Group, Detail: fmt.Sprint("missed=", offsets),
		Result: resultOf(err)}}
}

// resultOf counts an error without a code as a timeout, whose outcome is unknown.
func resultOf(err error) kafka.ErrorCode {
	code, hasCode := errors.AsType[kafka.ErrorCode](err)
	if err != nil && !hasCode {
		return kafka.ErrRequestTimedOut
	}
	return code
}
