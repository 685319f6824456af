package drop

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/operation"
)

// Call is a request about dropped records. Exactly one field is set. Clients may send only Accept.
type Call struct {
	// List requests the producers that may match the filter, including those whose topic or client id is unknown.
	List *Filter `json:"list,omitempty"`
	// Accept removes the evidence of the producers that definitely match the filter, and ends the reports of their
	// missing topics. The response contains both.
	Accept *Filter `json:"accept,omitempty"`
	// Streams asks the partition leader for the ProducerState of each listed producer and partition.
	Streams []Stream `json:"streams,omitempty"`
	// Refusals asks a broker for its RefusalPart.
	Refusals bool `json:"refusals,omitempty"`
}

// AcceptOperation carries a client's Call, which applies to the whole cluster.
var AcceptOperation = operation.InField[Call, Report]("producer.accept", operation.DropsField)

// LocalOperation carries a broker's Call, which applies only to the broker that gets it. The Answer depends on the call.
func LocalOperation[Answer any]() operation.Op[Call, Answer] {
	return operation.InField[Call, Answer]("producer.local", operation.DropsField)
}

// Report is the cluster-wide response to a List or Accept call.
type Report struct {
	Producers []Producer `json:"producers"` // Sorted by topic, user and client id.
	// Since is the latest start among the brokers. Each broker counts written records from its own start. Since is zero
	// if a broker has not reported its start.
	Since time.Time `json:"since,omitzero"`
	// BlindSpots lists the reasons why evidence may be missing, or may reappear after being accepted. The report is
	// complete only if this list is empty.
	BlindSpots []ReportProblem `json:"flaws,omitempty"`
	// Crowded is true if a broker had no room for the statistics of some producers. Evidence of dropped records is
	// not affected.
	Crowded      bool             `json:"crowded,omitzero"`
	TelemetryOff []kafka.BrokerID `json:"telemetry_off,omitempty"`
	// MissingTopics lists the clients that keep asking for a topic that does not exist, by topic, user and client id.
	MissingTopics []MissingTopic `json:"missing_topics,omitempty"`
	// DeletedTopics names the deleted topics in use whose warnings an Accept call has ended.
	DeletedTopics []string `json:"deleted_topics,omitempty"`
	// Throttled lists the clients that a quota has throttled recently, the longest throttled first.
	Throttled []Throttling `json:"throttled,omitempty"`
}

// ReportProblem describes why one broker's part of a Report is incomplete or unreliable.
type ReportProblem struct {
	Broker kafka.BrokerID `json:"broker"`
	Cause  ProblemCause   `json:"cause"`
	Detail string         `json:"detail,omitzero"`
}

// ProblemCause is the kind of a ReportProblem.
type ProblemCause string

// These are the reasons why a broker's part of a report can be incomplete or unreliable.
const (
	Silent ProblemCause = "silent" // The broker did not respond, so its evidence is unknown and was not accepted.
	// The broker cannot write its evidence file, so a restart would undo the latest changes.
	Unsaved ProblemCause = "unsaved"
	// Evidence from before the time in Detail may be missing. Accepting all evidence clears this problem.
	Unreadable ProblemCause = "unreadable"
	CutShort   ProblemCause = "cut-short" // The broker has more evidence than fits into a response. Filter by topic or user.
)

// String describes the problem and its fix, without a final period.
func (f ReportProblem) String() string {
	switch f.Cause {
	case Silent:
		return fmt.Sprintf("broker %d has not answered, so its producer errors are unknown (%s)", f.Broker, f.Detail)
	case Unsaved:
		return fmt.Sprintf("broker %d %s. A restart would undo the last changes of its producer errors: check its disk", f.Broker, f.Detail)
	case Unreadable:
		return fmt.Sprintf("broker %d may lack producer errors from before %s, which it could not write or read; `holdfast producer "+
			"accept --all` ends this", f.Broker, f.Detail)
	case CutShort:
		return fmt.Sprintf("broker %d has more producer errors than an answer holds: ask for one topic or user", f.Broker)
	default:
		return fmt.Sprintf("broker %d: %s %s", f.Broker, f.Cause, f.Detail)
	}
}

// Producer combines all brokers' statistics and evidence for one topic, user and client id.
type Producer struct {
	Activity
	// Waiting counts the records that were rejected with a retriable error, and that the client may still retry.
	Waiting  int64      `json:"waiting"`
	Evidence []Evidence `json:"signs,omitempty"` // The producer's errors, the most serious first.
	// Throttled lists the quotas that have recently delayed the writes of this user and client id, in any topic.
	Throttled []Throttling `json:"throttled,omitempty"`
}

// Records returns the producer's total of the given kind, which is a number of records or of sends.
func (p *Producer) Records(kind Kind) (n int64) {
	for _, s := range p.Evidence {
		if s.Kind == kind {
			n = Sum(n, s.Records)
		}
	}
	return n
}

// Merge combines the brokers' parts into a Report. Records that several brokers have rejected are counted once, and
// count as waiting for a retry until they have timed out on all of those brokers.
func Merge(parts map[kafka.BrokerID]Part) Report {
	r, all, retries := Report{Producers: []Producer{}}, producers{}, map[retryKey]*PendingRetry{}
	accepted := map[Writer]bool{}
	for _, id := range slices.Sorted(maps.Keys(parts)) {
		part := parts[id]
		for _, w := range part.AcceptedMissing {
			accepted[w] = true
		}
		r.noteProblems(id, &part)
		r.MissingTopics, r.Throttled = append(r.MissingTopics, part.MissingTopics...), append(r.Throttled, part.Throttled...)
		for _, a := range part.Activities {
			all.seen(a.Writer, a.Client, a.LastSeen).add(a.Counts)
		}
		for _, e := range part.Entries {
			all.addEvidence(e)
		}
		for _, d := range part.PendingRetries {
			if known := retries[d.key()]; known != nil {
				d.extend(known)
				d.TimedOut = d.TimedOut && known.TimedOut
			}
			retries[d.key()] = &d
		}
	}
	for _, d := range retries {
		if d.TimedOut {
			all.addEvidence(d.Entry)
		} else {
			all.seen(d.Writer, d.Client, d.Last).Waiting += d.Records
		}
	}
	r.MissingTopics, r.Throttled = mergeMissingTopics(r.MissingTopics, accepted), mergeThrottled(r.Throttled)
	r.Since = latestStart(parts)
	throttled := writeThrottling(r.Throttled)
	for _, w := range slices.SortedFunc(maps.Keys(all), Writer.compare) {
		all[w].Throttled = throttled[Writer{User: w.User, ClientID: w.ClientID, Others: w.Others}]
		slices.SortFunc(all[w].Evidence, worstFirst)
		r.Producers = append(r.Producers, *all[w])
	}
	return r
}

func latestStart(parts map[kafka.BrokerID]Part) (latest time.Time) {
	for _, p := range parts {
		if p.Since.IsZero() {
			return time.Time{}
		}
		if p.Since.After(latest) {
			latest = p.Since
		}
	}
	return latest
}

func (r *Report) noteProblems(id kafka.BrokerID, p *Part) {
	r.Crowded = r.Crowded || p.Crowded
	if p.TelemetryOff {
		r.TelemetryOff = append(r.TelemetryOff, id)
	}
	if p.Unsaved != "" {
		r.BlindSpots = append(r.BlindSpots, ReportProblem{id, Unsaved, p.Unsaved})
	}
	if !p.Gap.IsZero() {
		r.BlindSpots = append(r.BlindSpots, ReportProblem{id, Unreadable, p.Gap.UTC().Format(time.RFC3339)})
	}
	if p.Omitted > 0 {
		r.BlindSpots = append(r.BlindSpots, ReportProblem{Broker: id, Cause: CutShort})
	}
}

type producers map[Writer]*Producer

// seen returns the producer's row, and updates it with the newest client details. Details from a produced batch
// take precedence over those from telemetry, which lack the delivery guarantee.
func (all producers) seen(w Writer, c Client, at time.Time) *Producer {
	p := all[w]
	if p == nil {
		p = &Producer{Activity: Activity{Writer: w}}
		all[w] = p
	}
	if p.Delivery == "" || c.Delivery != "" && at.After(p.LastSeen) {
		p.Client = c
	}
	if at.After(p.LastSeen) {
		p.LastSeen = at
	}
	return p
}

func (all producers) addEvidence(e Entry) {
	p := all.seen(e.Writer, e.Client, e.Last)
	if i := slices.IndexFunc(p.Evidence, func(s Evidence) bool { return s.Cause == e.Cause }); i >= 0 {
		p.Evidence[i].add(e.Evidence)
	} else {
		p.Evidence = append(p.Evidence, e.Evidence)
	}
}
