// Package follower decides what a follower does with its log when a fetch response or a push arrives from its leader.
// It is pure. partition/replicate.go collects the facts and carries the step out. This file has the follower's whole
// decision, and leader.go has the leader's.
//
// A replica derives producer state, transactions and leader epochs from its records, and keeps them after the records are
// deleted. It may do so only for records that are proven to be the leader's. Otherwise it restarts, and takes all from the leader.
//
// Deviations from Apache Kafka:
//   - A follower does not truncate below its own high watermark, unless an operator has forced a recovery. It goes offline.
package follower

import (
	"errors"
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/isr"
	"holdfast/internal/storage/compaction"
)

// Decide returns the step that a follower takes for a response. These are all cases. The first one that applies decides.
//
//	    case                                                                               step
//	1   the replica does not follow, or is removing records, or the response is for
//	    another leader epoch, or for another offset than the log end                       Ignore
//	2   the replica has failed                                                             Ignore, with that error
//	3   a push                                                                             Append or Ignore, see decidePush
//	4   an error code other than OFFSET_OUT_OF_RANGE                                       Ignore, with that error
//	5   an empty, unmatched log starts above the leader's log start, and
//	        it predates a forced recovery, or                                              Reopen
//	        it has no epoch, it is not electable, and Blind is set                         Reopen
//	6   a blind leader cannot compare the records below its log start, and no forced
//	    recovery has given them up, see isUncomparable                                     GoOffline
//	7   OFFSET_OUT_OF_RANGE, and the leader's log starts above the log end, or starts
//	    at the log end and the response has the leader's epochs                            Restart
//	8   any other OFFSET_OUT_OF_RANGE                                                      Refuse
//	    a divergence, and
//	9       the log has already matched in this leader epoch                               Refuse
//	10      there is neither a record nor an epoch to remove                               Refuse
//	11      it would remove committed records, and no forced recovery allows that          GoOffline
//	12      the log predates a forced recovery                                             Surrender
//	13      the first record to remove has an epoch below the leader's Blind.Below         SetAside
//	14      none of these                                                                  Truncate
//	15  the log is empty, and starts inside the first batch, which is no filler            Rewind, and decide again
//	    compaction requires a new copy of the log (see mustRecopy), and
//	16      the replica is electable                                                       ReportLoss
//	17      it is not                                                                      Recopy
//	18  anything else, with or without records                                             Append
//
// A divergence names an epoch and its end in the leader's log. It lies at that end, or where this log's epochs up to that
// one end, whichever is lower. Where case 11 would apply only to records that a leader without a blind spot has deleted, it lies
// at the end of the committed records (see committedEnd), so that case 7 follows.
//
// Only Append takes records or the high watermark from the response (KAFKA-14704). A filler is a batch without records that
// covers offsets which compaction has removed.
func Decide(f *Facts, r *Response) Step {
	switch {
	case !f.IsFollowing || f.IsRemoving || r.Epoch != f.Epoch || r.From != f.End: // Case 1.
		return Step{Action: Ignore}
	case f.Failure != nil: // Case 2.
		return Step{Action: Ignore, Err: f.Failure}
	case r.IsPushed: // Case 3.
		return f.decidePush(r)
	case r.Code != kafka.ErrNone && r.Code != kafka.ErrOffsetOutOfRange: // Case 4.
		return Step{Action: Ignore, Err: r.Code}
	// Case 5. The leader may have written other records below this log's start, and there are no records to compare.
	case f.Start == f.End && f.Start > r.LogStart && !f.HasMatched && !f.HasRewound &&
		(f.predatesRecovery() || r.Blind.Exists() && f.LastEpoch == kafka.NoLeaderEpoch && !f.IsElectable):
		return Step{Action: Reopen, To: r.LogStart, KeepsProducers: !f.predatesRecovery()}
	case f.isUncomparable(r): // Case 6.
		return Step{Action: GoOffline, Err: &DivergedError{Cut: f.Start, IsUncompared: true, IsProvisional: true}}
	// Case 7. All offsets here were deleted or evicted.
	case r.Code == kafka.ErrOffsetOutOfRange && (r.LogStart > f.End || r.LogStart == f.End && len(r.Epochs) > 0):
		return Step{Action: Restart, To: r.LogStart, KeepsProducers: f.hasOnlyCommitted(r)}
	case r.Code == kafka.ErrOffsetOutOfRange: // Case 8.
		return Step{Action: Refuse, Err: fmt.Errorf("out of the range of a log that starts at %d", r.LogStart)}
	case r.Diverging != nil:
		return f.decideDivergence(r)
	}
	return f.decideRecords(r)
}

// decidePush accepts a push only if it needs nothing that a fetch response alone can carry.
func (f *Facts) decidePush(r *Response) Step {
	if f.HasMatched && r.PushedBy == f.Leader && !f.IsPageCached && f.End >= f.SupersedeEnd {
		return Step{Action: Append}
	}
	return Step{Action: Ignore}
}

// isUncomparable reports whether the log has records below the log start of a leader that may never have had them, and
// that no longer knows their epochs. A forced recovery has given up whatever the leader lacks, so they need not be kept then.
func (f *Facts) isUncomparable(r *Response) bool {
	kept := f.End // A truncation would keep the records below this offset.
	if r.Diverging != nil {
		kept = min(f.End, r.Diverging.End)
	}
	return !r.IsCompared && !f.HasMatched && !f.predatesRecovery() && r.Blind.MayHideAcked(f.LastEpoch) &&
		f.Start < kept && kept <= r.LogStart
}

// hasOnlyCommitted reports whether the follower's high watermark shows that its records below the leader's log start are committed.
// The follower then keeps its own producer state. That state is right, and an earlier release may have left a wrong one at the leader.
func (f *Facts) hasOnlyCommitted(r *Response) bool {
	return f.HighWatermark == r.LogStart && r.Diverging == nil && !r.Blind.Exists() && !f.predatesRecovery()
}

func (f *Facts) decideDivergence(r *Response) Step {
	leader, blind := *r.Diverging, r.Blind
	to := isr.TruncationPoint(f.Log, leader)
	committed := f.committedEnd()
	isForbidden := to < committed && (!f.predatesRecovery() || to < f.Forced.Cut)
	if isForbidden && committed <= r.LogStart && committed < f.End && !blind.Exists() {
		to, isForbidden = committed, false // Older releases may have left wrong epochs below either log's start.
	}
	switch {
	// Case 9. A leader only appends, so this is a late response about a log that was truncated and has grown again.
	case f.HasMatched:
		return Step{Action: Refuse, Err: fmt.Errorf("it diverges at epoch %d, offset %d, and has matched before", leader.Epoch, leader.End)}
	case to >= f.End && f.LastEpoch <= leader.Epoch: // Case 10. A truncation would only repeat the same fetch.
		return Step{Action: Refuse, Err: fmt.Errorf("it diverges at epoch %d, offset %d, with nothing to cut", leader.Epoch, leader.End)}
	case isForbidden: // Case 11.
		return Step{Action: GoOffline, Err: &DivergedError{Leader: leader, Cut: to, HighWatermark: committed,
			IsProvisional: f.Start == f.End || blind.Exists()}}
	case f.predatesRecovery(): // Case 12. The high watermark here may be old, so any record may be committed.
		return Step{Action: Surrender, To: to}
	case to < f.End && blind.MayHideAcked(f.Log.EpochAt(to)): // Case 13.
		return Step{Action: SetAside, To: to}
	}
	return Step{Action: Truncate, To: to} // Case 14.
}

// committedEnd returns the offset below which the log's records are known to be committed.
//
// The high watermark is one proof, but a crash can move it back. The compaction ledger is a second proof, because only committed
// records are compacted. SupersedeEnd counts only above Reaped: a replica that has lost its ledger sets both to its log end.
func (f *Facts) committedEnd() kafka.Offset {
	compacted := f.Cleaned
	if f.SupersedeEnd > f.Reaped {
		compacted = max(compacted, f.SupersedeEnd)
	}
	return max(f.HighWatermark, min(compacted, f.End))
}

func (f *Facts) decideRecords(r *Response) Step {
	first, err := record.ParseHeader(r.Records)
	endsInside := err == nil && first.BaseOffset < f.End && f.End < first.End()
	if endsInside && !first.IsFiller() && f.Start == f.End { // Case 15. DeleteRecords has put the leader's log start there.
		return Step{Action: Rewind, To: first.BaseOffset, BatchSize: min(len(r.Records), first.Size()), KeepsProducers: true}
	}
	step := Step{Action: Append, To: min(r.LogStart, r.HighWatermark), Clips: endsInside && first.IsFiller()}
	if r.Told.SupersedeEnd > 0 || f.End < f.SupersedeEnd { // Compaction matters.
		own := compaction.FollowerLog{Start: f.Start, End: f.End, FirstSource: f.Origin.Source, Cleaned: f.Cleaned,
			SupersedeEnd: f.SupersedeEnd, Reaped: f.Reaped}
		own.LeaderMayBeShort = f.predatesRecovery() && f.Origin.LedgerEpoch < f.Forced.Epoch ||
			!f.IsElectable && r.Blind.MayHideAcked(f.Origin.LedgerEpoch)
		step.Origin = f.Origin
		if f.Start == f.End {
			step.Origin.Source = r.Told.Source(r.Epoch)
		}
		switch recopy := f.mustRecopy(own, r); {
		case recopy && f.IsElectable: // Case 16. It could be elected with an empty log.
			return Step{Action: ReportLoss, Err: ErrStillElectable, Origin: step.Origin}
		case recopy: // Case 17.
			return Step{Action: Recopy, Origin: step.Origin}
		}
		step.Origin.LedgerEpoch = r.Epoch
		inherited := own.Inherited(compaction.Ledger{}, r.Told)
		if inherited.SupersedeEnd > f.SupersedeEnd || inherited.Reaped > f.Reaped {
			step.SupersedeEnd, step.Reaped = inherited.SupersedeEnd, inherited.Reaped
		}
	}
	step.storesFirst = step.To > f.Start || step.SupersedeEnd > 0 || step.Reaped > 0 || len(r.Producers) > 0 || f.MustStoreFirst
	return step // Case 18.
}

// mustRecopy reports whether the log may have a value that was deleted, or lack a value that the leader has.
func (f *Facts) mustRecopy(own compaction.FollowerLog, r *Response) bool {
	switch {
	case f.HasMatched && f.End >= r.HighWatermark: // The leader may be expanding the ISR with this replica.
		return false
	case own.MustRecopy(r.Told, r.Epoch): // It has records, ends below the leader's Reaped, and began with another Source.
		return true
	case own.LacksKeys(): // It ends below its own SupersedeEnd, and a forced or blind leader may lack the records up to there.
		return true
	}
	// It reaches the leader's Reaped, but its own start, Cleaned and Reaped are all lower. This counts only at the first
	// response, because a leader that has stopped waiting removes tombstones during a copy, which would then never end.
	return !f.HasMatched && !f.IsElectable && own.ServesDeleted(r.Told)
}

// EndsBlindSpot reports whether a follower that has appended the response lacks nothing that its leader may have acknowledged.
// A new leader's high watermark can still be below records that the last one acknowledged. A replica that can be elected
// without joining the ISR therefore also needs a record of the leader's own epoch, which comes after all of those.
func (r *Response) EndsBlindSpot(end kafka.Offset, lastEpoch kafka.LeaderEpoch, isElectable bool) bool {
	return end >= r.HighWatermark && (!isElectable || lastEpoch == r.Epoch)
}

// predatesRecovery reports whether there was a forced recovery, and the log has no epoch from then on.
func (f *Facts) predatesRecovery() bool { return f.Forced.Covers(f.LastEpoch) }

// Step is the result of Decide. The fields below Origin are for the action that they name.
type Step struct {
	Action Action
	To     kafka.Offset // To is the new log end after a truncation. For the other actions, it is the new log start.
	Err    error
	Origin Origin // Origin replaces Facts.Origin, unless it is zero.

	BatchSize            int          // Rewind: the size of the first batch, which is the only one to take.
	KeepsProducers       bool         // Restart, Reopen and Rewind: the producer state below To stays. A Rewind also keeps the epochs.
	SupersedeEnd, Reaped kafka.Offset // Append: the compaction ledger is first raised to these.
	Clips                bool         // Append: the first batch is a filler, whose part below the log end is dropped.
	storesFirst          bool
}

// Action is what the caller of Decide does. After an error, the follower fetches again with a backoff.
type Action uint8

// The actions from Truncate on remove records, or move an empty log.
const (
	Ignore     Action = iota // Change nothing, and return Err, which may be nil.
	Refuse                   // Change nothing, and return Err as an ErrUnfit, which blames the response.
	ReportLoss               // Keep the log, and tell the controller that it lacks committed records.
	Append                   // Verify the batches, raise the log start to To, append, and follow the high watermark.
	GoOffline                // Keep the log, and stop following until this replica leads, or see DivergedError.
	Truncate                 // Remove the records and epochs from To on.
	SetAside                 // Truncate, after a copy of the records is saved. They may have been acknowledged.
	Surrender                // Like SetAside, but the high watermark goes down. Below SupersedeEnd, all records go.
	Recopy                   // Empty the log, after a copy is saved that stays until the replica is in sync.
	Restart                  // Empty the log without a copy, and continue at To with the leader's producers and epochs.
	Reopen                   // Let the empty log continue at To, which is below its start.
	Rewind                   // Like Reopen, after the first batch is verified.
)

// Truncates reports whether the action removes records from the end of the log. Restart removes them from its start.
func (a Action) Truncates() bool { return Truncate <= a && a <= Recopy }

// WaitsForDisk reports whether the step has to run where it holds up no other partition. GoOffline replaces such a step.
func (s Step) WaitsForDisk() bool { return s.Action >= GoOffline || s.storesFirst }

// Facts describe the replica when the response is applied.
type Facts struct {
	IsFollowing, IsRemoving bool
	Failure                 error
	Epoch                   kafka.LeaderEpoch
	Leader                  kafka.BrokerID
	IsElectable             bool          // The replica's metadata has it in the ISR or the ELR.
	Forced                  isr.Surrender // Forced is the last forced recovery. It is zero if the replica was electable when Epoch began.
	HasMatched              bool          // The replica has taken an Append or a Restart in this leader epoch.
	HasRewound              bool          // The replica has taken a Rewind for this response.
	IsPageCached            bool          // The topic is in page-cache mode, where the leader counts fetches as progress.
	MustStoreFirst          bool          // Append times or producer state have to be stored before the response's records.

	Log                           Epochs
	LastEpoch                     kafka.LeaderEpoch
	Start, End, HighWatermark     kafka.Offset
	Cleaned, SupersedeEnd, Reaped kafka.Offset // Below these, keys are unique, values were replaced, and tombstones were removed.
	Origin                        Origin
}

// Epochs answers about the leader epochs of the follower's log. EndOf includes those that it has kept from below its start.
type Epochs interface {
	isr.History
	EpochAt(kafka.Offset) kafka.LeaderEpoch
}

// Origin is what this process remembers of how it has copied a compacted log.
type Origin struct {
	Source      compaction.Source // Source is the state of the leader's log from which the first records came.
	LedgerEpoch kafka.LeaderEpoch // LedgerEpoch is the last leader epoch in which the leader's ledger was inherited.
}

// Response is one partition's part of a fetch response, or a push.
type Response struct {
	Epoch                   kafka.LeaderEpoch // Epoch and From are those of the request.
	From                    kafka.Offset
	Code                    kafka.ErrorCode
	Diverging               *isr.EpochEnd        // Diverging comes instead of records (KIP-595), or with Epochs.
	Records                 []byte               // Records are whole batches. They are not kept, and may be changed.
	HighWatermark, LogStart kafka.Offset         // LogStart is the leader's local start, also with OFFSET_OUT_OF_RANGE.
	Told                    compaction.PeerState // Told is the leader's compaction state.
	Blind                   isr.BlindSpot        // The leader may lack acknowledged records of these epochs, after the whole ISR was down.
	IsCompared              bool                 // The blind leader's epoch history reaches back to this log's last epoch.
	Producers               []byte               // Producers is encoded producer state that the batches do not show.
	Epochs                  []byte               // Epochs is the leader's encoded epoch history up to LogStart, for a Restart.
	IsPushed                bool
	PushedBy                kafka.BrokerID
}

// ErrStillElectable is the error of ReportLoss.
var ErrStillElectable = errors.New("this replica has missed deleted keys, and copies its partition anew " +
	"as soon as the controller knows that it cannot lead")

// DivergedError is the error of GoOffline. The leader may lack acknowledged records, and this log may have their last copy.
// A forced recovery lets the replica follow again.
type DivergedError struct {
	Leader             isr.EpochEnd // where the leader says that the logs part
	Cut, HighWatermark kafka.Offset
	IsUncompared       bool // The logs cannot be compared, and may differ from Cut on.
	// IsProvisional makes the replica follow again in the next leader epoch, whose leader may have these records or know their
	// epochs. That is safe if the log is empty, or if this leader is blind: a successor that lacks the same records is blind too.
	IsProvisional bool
}

// Error says which records are at stake.
func (e *DivergedError) Error() string {
	if e.IsUncompared {
		return fmt.Sprintf("follow: the leader cannot tell whether it ever had the records from offset %d on", e.Cut)
	}
	return fmt.Sprintf("follow: the leader's epoch %d ends at %d, which asks for a cut to %d, below the high watermark %d: "+
		"committed records would be lost", e.Leader.Epoch, e.Leader.End, e.Cut, e.HighWatermark)
}
