// Package eraser runs `holdfast topic erase`, which erases keys from a topic and removes the copies of deleted records.
//
// A first run searches the topic, and writes a tombstone for each stored key that has a value. The cut-off is taken after that,
// so it covers these tombstones. A run with a cut-off never writes one: each value that no tombstone follows is newer.
//
// A run with a cut-off cannot tell an erased key from a mistyped one. So a first run that misses a key changes nothing, and
// returns no cut-off, unless Request.AllowsMissing is set.
package eraser

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/erasure"
	"holdfast/internal/ops"
	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/produce"
	"holdfast/internal/ops/scan"
	"holdfast/internal/protocol/kafka"
)

// Request is one run of an erasure.
type Request struct {
	// Call has the topic, the step Finish or Check, and the cut-off, which is 0 in a first run.
	erasure.Call
	Keys    []string
	Decoder *decode.Reader // Decoder is nil if keys are compared only by their bytes.
	Types   []string       // Types, unless empty, are the Avro records, Protobuf messages and JSON Schema titles of the keys.
	// AllowsMissing lets a first run go on without the keys that it finds nowhere, because an earlier run may have removed them.
	AllowsMissing bool
	// Confirm is called before tombstones are written. Its error ends the run.
	Confirm func(Found) error
	// Compact compacts the topic. If it fails, the report lists the replicas.
	Compact func(context.Context)
}

// Result is what is left after a run. The report's Unknown includes the doubts of the search, and its cut-off is 0 if some
// value may still need a tombstone. The next run is then a first run again.
type Result struct {
	erasure.Report
	Found
	Keys       []string        `json:"keys,omitzero"` // Keys has the Label of each key to erase.
	Types      []string        `json:"key_types,omitzero"`
	Verdict    Verdict         `json:"verdict"`
	CheckedAt  kafka.Timestamp `json:"checked_at_ms"`
	Tombstones int             `json:"tombstones_written,omitzero"`
	Missing    []string        `json:"keys_not_found,omitzero"` // Missing has the Label of each key that a first run has found nowhere.
}

// Verdict sums up a Result.
type Verdict string

// The verdicts. After NotFound and SeveralTypes, a first run has changed nothing.
const (
	NothingLeft  Verdict = "nothing-left"
	NoCopyLeft   Verdict = "no-copy-left" // NoCopyLeft is the best verdict of a run without keys.
	Left         Verdict = "left"
	Unknown      Verdict = "unknown"
	NotFound     Verdict = "not-found"
	SeveralTypes Verdict = "several-types"
)

// IsErased reports whether everything was checked, and nothing is left of the keys.
func (r Result) IsErased() bool { return r.Verdict == NothingLeft || r.Verdict == NoCopyLeft }

func (r Result) verdict() Verdict {
	switch {
	case len(r.Missing) > 0:
		return NotFound
	case len(r.Unknown)+len(r.Similar) > 0:
		return Unknown
	case len(r.Places)+len(r.Hits) > 0:
		return Left
	case len(r.Keys) == 0:
		return NoCopyLeft
	}
	return NothingLeft
}

// Run does as much of an erasure as is possible now. Without keys, it removes only the copies of deleted records.
func Run(ctx context.Context, conn *ops.Conn, q Request) (r Result, err error) {
	if len(q.Keys) == 0 {
		r.Report, err = q.eraseCopies(ctx, conn)
	} else {
		r, err = q.eraseKeys(ctx, conn)
	}
	for _, key := range q.Keys {
		r.Keys = append(r.Keys, Label(key))
	}
	r.Types, r.CheckedAt = q.Types, kafka.Timestamp(conn.Clock.Now().UnixMilli())
	if err == nil {
		r.Verdict = cmp.Or(r.Verdict, r.verdict())
	}
	return r, err
}

func (q Request) eraseKeys(ctx context.Context, conn *ops.Conn) (r Result, _ error) {
	topic, isCompacted, err := q.admit(ctx, conn)
	if err != nil {
		return r, err
	}
	m, writes, hasCutOff := newMatcher(q.Keys, q.Decoder, q.Types...), isCompacted && q.Step == erasure.Finish, true
	q.ByKey = true
	var failures []string
	if q.CutOff == 0 {
		r.Found = find(ctx, topic, m)
		r.Missing = missing(q.required(), r.Hits, m)
		if len(q.Types) == 0 && len(r.Found.Types()) > 1 {
			r.Verdict = SeveralTypes
		}
		if ctx.Err() != nil || len(r.Missing) > 0 || r.Verdict == SeveralTypes {
			r.Report = erasure.Report{Topic: q.Topic, Exists: true, IsCompacted: isCompacted, Places: []erasure.Place{},
				Unknown: append([]string{}, r.Doubts...), NotSeen: []string{}}
			return r, ctx.Err()
		}
		values := slices.DeleteFunc(slices.Clone(r.Hits), func(h *Hit) bool { return h.Values == 0 })
		if writes && len(values) > 0 {
			if err := q.Confirm(r.Found); err != nil {
				return r, err
			}
			failures = r.delete(ctx, conn, topic, values)
		}
		hasCutOff = len(r.Doubts) == 0 && (!isCompacted || r.Tombstones == len(values))
	}
	r.Report, err = q.eraseCopies(ctx, conn)
	if err != nil {
		return r, err
	}
	// This search comes last. If all brokers have just answered, none of them is a deposed leader that lacks records.
	if q.CutOff != 0 || writes {
		topic, err = scan.OpenTopic(ctx, conn.Client, q.Topic)
		if err != nil {
			return r, err
		}
		r.Found = find(ctx, topic, m)
	}
	if q.CutOff != 0 {
		r.Missing = missing(q.required(), r.Hits, m)
	}
	if q.CutOff != 0 && !isCompacted && len(r.Hits) > 0 { // The records to trim may be newer, so only a new cut-off covers them.
		q.CutOff = 0
		r.Report, err = q.eraseCopies(ctx, conn)
		if err != nil {
			return r, err
		}
	}
	r.IsCompacted, r.Unknown = isCompacted, append(r.Unknown, slices.Concat(failures, r.Doubts)...)
	again := erasure.Call{Topic: q.Topic, CutOff: r.CutOff}.Again()
	for i := range r.Places { // The brokers name the command without the keys.
		r.Places[i].Remedy = strings.ReplaceAll(r.Places[i].Remedy, again, "Repeat this command.")
	}
	if !hasCutOff && len(r.Places)+len(r.Unknown)+len(r.Hits)+len(r.Similar) > 0 {
		r.CutOff = 0
	}
	return r, ctx.Err()
}

// required returns the keys that the search must find. If keys may have gone, these are only the ones that look mistyped.
func (q Request) required() []string {
	if q.CutOff == 0 && !q.AllowsMissing {
		return q.Keys
	}
	return slices.DeleteFunc(slices.Clone(q.Keys), func(key string) bool { return q.Decoder == nil || !isBrokenJSON(key) })
}

func isBrokenJSON(key string) bool { return strings.HasPrefix(key, "{") && !json.Valid([]byte(key)) }

// eraseCopies removes the copies of deleted records, and reports those that are left. With the step Check it only reports.
func (q Request) eraseCopies(ctx context.Context, conn *ops.Conn) (erasure.Report, error) {
	if q.Step == erasure.Finish {
		begun, err := ops.CallErasure(ctx, conn, erasure.Call{Topic: q.Topic, CutOff: q.CutOff, Step: erasure.Begin, ByKey: q.ByKey})
		if err != nil {
			return begun, err
		}
		q.CutOff = begun.CutOff
		if begun.IsCompacted {
			q.Compact(ctx)
		}
	}
	return ops.CallErasure(ctx, conn, q.Call)
}

// admit refuses the topics that take no tombstones from a client, and a user who may not erase.
func (q Request) admit(ctx context.Context, conn *ops.Conn) (_ *scan.Topic, isCompacted bool, _ error) {
	if kafka.IsInternalTopic(q.Topic) {
		return nil, false, fmt.Errorf("%s has the brokers' own state, so no key can be erased from it", q.Topic)
	}
	r, err := ops.CallErasure(ctx, conn, erasure.Call{Topic: q.Topic, Step: erasure.Check})
	switch {
	case err != nil:
		return nil, false, err
	case !r.Exists:
		return nil, false, failure.WithFix(fmt.Errorf("no topic is called %s", q.Topic), "For a deleted topic, leave out the keys.")
	case r.IsMirror:
		return nil, false, failure.WithFix(fmt.Errorf("%s is a mirror or is being restored, and takes no tombstones", q.Topic),
			"Erase the keys at a mirror's source, and then run this command here without them.")
	}
	settings, err := plan.SettingsOf(ctx, kadm.NewClient(conn.Client), q.Topic)
	if err = cmp.Or(err, settings[q.Topic].Err); err != nil {
		return nil, false, fmt.Errorf("read the cleanup.policy of %s: %w", q.Topic, err)
	}
	topic, err := scan.OpenTopic(ctx, conn.Client, q.Topic)
	isCompacted = settings[q.Topic].IsCompacted()
	switch {
	case err != nil:
	case !topic.MayRead():
		err = fmt.Errorf("search %s: %w", q.Topic, kerr.TopicAuthorizationFailed)
	case isCompacted && q.Step == erasure.Finish && q.CutOff == 0 && !slices.Contains(topic.AuthorizedOperations, kadm.OpWrite):
		err = fmt.Errorf("write tombstones to %s: %w", q.Topic, kerr.TopicAuthorizationFailed)
	}
	return topic, isCompacted, err
}

// missing returns the labels of the keys without a hit. A key counts as found if another spelling of its JSON is.
func missing(keys []string, hits []*Hit, m *matcher) (labels []string) {
	isFound := map[string]bool{}
	for _, h := range hits {
		isFound[h.Key] = true
	}
	for _, key := range keys {
		if !isFound[Label(key)] && (m.decoder == nil || !isFound[m.byForm[formOf(key).exact()]]) {
			labels = append(labels, Label(key))
		}
	}
	return labels
}

// delete writes a tombstone for each of the hits. A partition that fails stops no other.
func (r *Result) delete(ctx context.Context, conn *ops.Conn, topic *scan.Topic, hits []*Hit) (failures []string) {
	failed := map[int32]bool{}
	for _, h := range hits {
		if failed[h.Partition] {
			continue
		}
		tombstone := &kgo.Record{Partition: h.Partition, Key: h.stored, Timestamp: conn.Clock.Now()}
		if h.schemaID != nil {
			tombstone.Headers = []kgo.RecordHeader{{Key: decode.KeyHeader, Value: h.schemaID}}
		}
		if err := produce.ProduceTo(ctx, conn.Client, topic, tombstone, ""); err != nil {
			failed[h.Partition] = true
			failures = append(failures, fmt.Sprintf("partition %d has not acknowledged a tombstone: %v", h.Partition, err))
			continue
		}
		r.Tombstones++
	}
	return failures
}
