package drop

import (
	"container/list"
	"strings"
	"time"

	"holdfast/internal/protocol/kafka"
)

// Tracker holds one broker's evidence of dropped records, its pending retries and its producer statistics. It is
// not safe for concurrent use.
type Tracker struct {
	entries    map[entryKey]*entry
	entryQuota [folds]rowQuota
	retries    map[retryKey]*PendingRetry
	retryQuota rowQuota
	activities activities
	// gap is when the saved evidence was found to be unreadable or stale. It is zero if no evidence is missing.
	gap      time.Time
	revision uint64
}

type entryKey struct {
	Writer
	Cause
}

type entry struct {
	Entry
	owner Owner
}

// NewTracker returns an empty Tracker.
func NewTracker() *Tracker {
	return &Tracker{entries: map[entryKey]*entry{}, retries: map[retryKey]*PendingRetry{},
		activities: activities{byWriter: map[Writer]*active{}, byOwner: map[Owner]*list.List{}}}
}

// Revision returns a counter that increases whenever the result of Stored changes.
func (b *Tracker) Revision() uint64 { return b.revision }

// MayWarn reports whether the tracker has evidence from outside transactions, a pending retry, or a note that evidence
// is missing.
func (b *Tracker) MayWarn() bool {
	for key := range b.entries {
		if !key.InTransaction {
			return true
		}
	}
	return len(b.retries) > 0 || !b.gap.IsZero()
}

// NoteGap records that evidence from before `now` may be missing. The note is cleared by Accept with an empty
// filter, or by Expire once the note is older than the retention.
func (b *Tracker) NoteGap(now time.Time) {
	b.gap = now
	b.revision++
}

// Note records the broker's response to a produced batch. The topic name may alias a request buffer, and is copied
// if it is stored.
func (b *Tracker) Note(x *Batch) {
	records, result := int64(x.Records), x.outcome()
	var counts Counts
	if x.WasAppended {
		counts.Written = -records
	}
	if result == isRefused || result == isRetryPending {
		b.endEarlierEpoch(x)
	}
	merged := b.updateRetry(x, result)
	switch result {
	case isAppended:
		counts.Written = records
	case isLost:
		b.count(x.entry(Lost))
	case isRefused:
		b.count(x.entry(Refused))
	case isUnknown:
		counts.Unknown = records
	case isRetryPending:
		if !merged && !b.addRetry(x) {
			counts.Unknown = records
		}
	}
	b.activities.note(x.Writer, x.Client, x.At, counts)
}

// NoteReport records the number of sends that a client reports, in its telemetry, as failed since its previous report.
// The caller sets c.Delivery to Transactional if the client says that it uses transactions.
func (b *Tracker) NoteReport(w Writer, c Client, authorized bool, sends int64, at time.Time) {
	cause := Cause{Kind: Reported, Authorized: authorized, InTransaction: c.Delivery == Transactional}
	b.count(Entry{w, c, Evidence{cause, min(sends, recordsMax), at, at}})
}

// NoteAbortedCommit records that a producer has tried to commit a transaction that an operator had aborted.
func (b *Tracker) NoteAbortedCommit(w Writer, c Client, at time.Time) {
	c.Delivery = Transactional
	b.count(Entry{w, c, Evidence{abortedCommit, 1, at, at}})
}

// foldLevel says how many of a producer's names (client id, topic, user) were removed to merge its entry with
// others in a full table. Each level has its own row quota.
type foldLevel int

const (
	named foldLevel = iota
	anyClient
	anyTopic
	anyUser
	folds
)

func (w Writer) fold() foldLevel {
	switch {
	case !w.Others:
		return named
	case w.Topic != "":
		return anyClient
	case w.User != "":
		return anyTopic
	default:
		return anyUser
	}
}

// folded returns the entry with one more name removed: first the client id, then the topic, and then the user.
func (e Entry) folded() Entry {
	switch e.fold() {
	case named:
		e.ClientID, e.Others = "", true
	case anyClient:
		e.Topic = ""
	default:
		e.User = ""
	}
	if e.Topic == "" { // Also drop the error code, so that the smallest row quota can hold all remaining causes.
		e.Code = kafka.ErrNone
	}
	return e
}

// count adds evidence to the table. If the table is full, the evidence is merged into an entry with fewer names, so
// that no record count is ever lost.
func (b *Tracker) count(e Entry) {
	b.revision++
	for o := OwnerOf(e.Writer, e.Client); ; e = e.folded() {
		if known := b.entries[entryKey{e.Writer, e.Cause}]; known != nil {
			known.Client = e.Client
			known.add(e.Evidence)
			return
		}
		if e.fold() == anyUser || b.entryQuota[e.fold()].admits(o, storedLimits) {
			b.insert(e)
			return
		}
	}
}

func (b *Tracker) insert(e Entry) {
	e.Topic = strings.Clone(e.Topic)
	o := OwnerOf(e.Writer, e.Client)
	b.entries[entryKey{e.Writer, e.Cause}] = &entry{e, o}
	b.entryQuota[e.fold()].take(o)
}

// Accept removes and returns the evidence of the producers that match the filter. Pending retries that have not
// timed out are kept.
func (b *Tracker) Accept(f Filter) Part {
	if f == (Filter{}) {
		b.closeGap()
	}
	return b.remove(func(e *Entry, isEvidence bool) bool { return isEvidence && f.Selects(e.Writer) })
}

// Expire removes the evidence whose latest record is older than `retention`, and the statistics of producers that
// have been idle for ActiveFor.
func (b *Tracker) Expire(now time.Time, retention time.Duration) {
	before := now.Add(-retention)
	if b.gap.Before(before) {
		b.closeGap()
	}
	b.remove(func(e *Entry, _ bool) bool { return e.Last.Before(before) })
	b.activities.expire(now.Add(-ActiveFor))
}

func (b *Tracker) closeGap() {
	if !b.gap.IsZero() {
		b.NoteGap(time.Time{})
	}
}

func (b *Tracker) remove(goes func(e *Entry, isSign bool) bool) (gone Part) {
	for key, e := range b.entries {
		if goes(&e.Entry, true) {
			gone.Entries = append(gone.Entries, e.Entry)
			delete(b.entries, key)
			b.entryQuota[e.fold()].release(e.owner)
			b.revision++
		}
	}
	for _, d := range b.retries {
		if goes(&d.Entry, d.TimedOut) {
			gone.PendingRetries = append(gone.PendingRetries, *d)
			b.removeRetry(d)
		}
	}
	return gone
}

// Stored returns the state that is saved across restarts, in no particular order.
func (b *Tracker) Stored() Part { return b.evidenceOf(Filter{}) }

func (b *Tracker) evidenceOf(f Filter) Part {
	p := Part{Gap: b.gap, Entries: make([]Entry, 0, len(b.entries)), PendingRetries: make([]PendingRetry, 0, len(b.retries))}
	for _, e := range b.entries {
		if f.maySelect(e.Writer) {
			p.Entries = append(p.Entries, e.Entry)
		}
	}
	for _, d := range b.retries {
		if f.maySelect(d.Writer) {
			p.PendingRetries = append(p.PendingRetries, *d)
		}
	}
	return p
}

// List returns all evidence, pending retries and statistics that may match the filter, in no particular order.
func (b *Tracker) List(f Filter) Part {
	p := b.evidenceOf(f)
	p.Crowded = !b.activities.lastOverflow.IsZero()
	for _, a := range b.activities.byWriter {
		if f.maySelect(a.Writer) {
			p.Activities = append(p.Activities, a.Activity)
		}
	}
	return p
}
