package audit

import (
	"time"

	"holdfast/internal/protocol/kafka"
)

// The bounds of what is told apart in one window.
const (
	Window     = time.Minute
	perHostMax = 50   // kinds of refusals of one address
	kindsMax   = 1000 // of all addresses
)

// Digest turns events into lines. The first refusal of a kind is a line at once; what
// follows is counted, and becomes one line when the window ends. The zero value is ready.
// The caller serialises.
type Digest struct {
	ends    time.Time // of the window; zero: nothing was refused lately
	byKind  map[line]*refusals
	inOrder []*refusals
	perHost map[string]int
}

// refusals are those of one kind since its last line.
type refusals struct {
	line  line
	count int64
}

// Ends is when the window ends, and Close has something to say perhaps.
func (d *Digest) Ends() (at time.Time, open bool) { return d.ends, !d.ends.IsZero() }

// Refused appends the line of a refusal, if it needs one by itself.
func (d *Digest) Refused(dst []byte, now time.Time, r Refusal) []byte {
	l := lineOf(eventAccess, resultRefused, r.Caller)
	l.Operation, l.Resource, l.Name = clip(r.Operation), clip(r.Resource), clip(r.Name)
	return d.repeatable(dst, now, l)
}

// LoginFailed appends the line of a failed login, if it needs one by itself.
func (d *Digest) LoginFailed(dst []byte, now time.Time, f FailedLogin) []byte {
	l := lineOf(eventLogin, resultFailed, f.Caller)
	l.Mechanism, l.Reason = clip(f.Mechanism), clip(f.Reason)
	return d.repeatable(dst, now, l)
}

// Changed appends the line of a change. Each has its own.
func (d *Digest) Changed(dst []byte, now time.Time, c Change) []byte {
	l := lineOf(eventChange, resultDone, c.Caller)
	if c.Result != kafka.ErrNone {
		l.Result = c.Result.Error()
	}
	l.Operation, l.Resource, l.Name, l.Detail = clip(c.Action), clip(string(c.Kind)), clip(c.Name), clip(c.Detail)
	return l.append(dst, now)
}

// Lost appends the line that says how many events are missing before it.
func Lost(dst []byte, now time.Time, events int64) []byte {
	return line{Event: eventLost, Detail: "events that could not be written", Count: events}.append(dst, now)
}

// Close ends the window: it appends a line for each kind of refusal that was repeated.
// These kinds stay known, so that one which goes on has one line for each window.
func (d *Digest) Close(dst []byte, now time.Time) []byte {
	last := d.inOrder
	*d = Digest{}
	for _, r := range last {
		if r.count == 0 {
			continue
		}
		l := r.line
		l.Count = r.count
		dst = l.append(dst, now)
		d.know(now, r.line)
	}
	return dst
}

func (d *Digest) repeatable(dst []byte, now time.Time, l line) []byte {
	if r := d.byKind[kindOf(l)]; r != nil {
		r.count++
		return dst
	}
	if len(d.inOrder) >= kindsMax || d.perHost[l.Host] >= perHostMax {
		l = line{Event: l.Event, Result: l.Result, Host: l.Host, Detail: "more from this address than can be listed"}
		if d.byKind[kindOf(l)] == nil && len(d.inOrder) >= kindsMax {
			l.Host, l.Detail = "", "from more addresses than can be listed"
		}
		if r := d.byKind[kindOf(l)]; r != nil {
			r.count++
			return dst
		}
	}
	d.know(now, l)
	l.Count = 1
	return l.append(dst, now)
}

func (d *Digest) know(now time.Time, l line) {
	if d.byKind == nil {
		d.byKind, d.perHost, d.ends = make(map[line]*refusals), make(map[string]int), now.Add(Window)
	}
	r := &refusals{line: l}
	d.byKind[kindOf(l)] = r
	d.inOrder = append(d.inOrder, r)
	d.perHost[l.Host]++
}

// kindOf is what equal refusals have in common. One program may use several client ids.
func kindOf(l line) line {
	l.ClientID = ""
	return l
}
