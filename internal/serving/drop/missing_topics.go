package drop

import (
	"slices"
	"strings"
	"time"
)

// A client is reported once it has asked for a missing topic asksMin times, and for long enough. That rules out a
// probe, a check before the topic is created, and a broker that learns of a new topic a moment late.
const (
	asksMin = 5
	// askSpacing makes the quick retries of one attempt count as a single ask.
	askSpacing = time.Second
	// askingMin applies to a client that expects the broker to create the topic. waitingMin applies to any other
	// client, which may be waiting on purpose until somebody creates the topic.
	askingMin  = 30 * time.Second
	waitingMin = 5 * time.Minute
	// askingEndsAfter is the pause after which a client counts as having stopped.
	askingEndsAfter = 2 * time.Minute
	// acceptedFor is how long a broker remembers an accepted client after its last request. The client may ask other
	// brokers meanwhile.
	acceptedFor = 7 * 24 * time.Hour
)

// MissingTopic describes a client that asks for the metadata of a topic that does not exist. The client may be a
// producer, a consumer or an admin client, so this is no evidence of dropped records.
type MissingTopic struct {
	Writer
	Host string `json:"host"`
	// ExpectsCreation is true if the client asks the broker to create the topic, and auto.create.topics.enable is false
	// or the ACLs refuse the request.
	ExpectsCreation bool `json:"expects_creation"`
	// IsDenied is true if the ACLs refused the latest request, so that the client was not told that the topic is missing.
	IsDenied bool `json:"denied,omitempty"`
	// DeletedAt and KeptUntil are set while a deleted topic of this name can be undeleted.
	DeletedAt time.Time `json:"deleted_at,omitzero"`
	KeptUntil time.Time `json:"kept_until,omitzero"`
	Period
}

func (m MissingTopic) owner() Owner { return OwnerOf(m.Writer, Client{Host: m.Host}) }

func (m *MissingTopic) include(more MissingTopic) {
	if !more.Last.Before(m.Last) {
		m.Host, m.IsDenied = more.Host, more.IsDenied
		m.DeletedAt, m.KeptUntil = more.DeletedAt, more.KeptUntil
	}
	m.ExpectsCreation = m.ExpectsCreation || more.ExpectsCreation
	m.Period.include(more.Period)
}

// MissingTopics tracks the clients that ask one broker for topics that do not exist. The zero value is empty. It is
// not safe for concurrent use.
type MissingTopics struct{ table recent[Writer, asking] }

type asking struct {
	MissingTopic
	asks        int
	lastCounted time.Time
	isAccepted  bool
}

// Note records one request for a missing topic, and ignores x.Period. The topic name may alias a request buffer.
func (t *MissingTopics) Note(x MissingTopic, now time.Time) {
	x.Topic, x.Period = strings.Clone(x.Topic), Period{now, now}
	keep := askingEndsAfter
	if row := t.table.rows[x.Writer]; row != nil && row.value.isAccepted && !now.After(row.ends) {
		keep = acceptedFor
	}
	a := t.table.touch(x.Writer, x.owner(), now, keep)
	if a == nil {
		return
	}
	a.Writer = x.Writer
	a.include(x)
	if now.Sub(a.lastCounted) >= askSpacing {
		a.asks, a.lastCounted = a.asks+1, now
	}
}

// Expire forgets the clients that have stopped asking, and the topics for which `exists` returns true.
func (t *MissingTopics) Expire(now time.Time, exists func(topic string) bool) {
	t.table.expire(now, func(w Writer) bool { return exists(w.Topic) })
}

// List returns the clients that match the filter, keep asking and are not accepted, in no particular order. Call Expire
// first.
func (t *MissingTopics) List(f Filter) (list []MissingTopic) {
	for w, row := range t.table.rows {
		least := waitingMin
		if row.value.ExpectsCreation {
			least = askingMin
		}
		if a := &row.value; !a.isAccepted && a.asks >= asksMin && a.Last.Sub(a.First) >= least && f.Selects(w) {
			list = append(list, a.MissingTopic)
		}
	}
	return list
}

// Accept ends the report of the clients that List returns, and returns them. It lasts until their topic exists.
func (t *MissingTopics) Accept(f Filter, now time.Time) []MissingTopic {
	list := t.List(f)
	for _, m := range list {
		t.table.touch(m.Writer, m.owner(), now, acceptedFor).isAccepted = true
	}
	return list
}

// Accepted returns the accepted clients that match the filter, in no particular order.
func (t *MissingTopics) Accepted(f Filter) (list []Writer) {
	for w, row := range t.table.rows {
		if row.value.isAccepted && f.Selects(w) {
			list = append(list, w)
		}
	}
	return list
}

// mergeMissingTopics sorts the rows of several brokers, and combines the rows of the same topic, user and client id. It
// leaves out the clients that any broker has accepted.
func mergeMissingTopics(all []MissingTopic, accepted map[Writer]bool) (merged []MissingTopic) {
	all = slices.DeleteFunc(all, func(m MissingTopic) bool { return accepted[m.Writer] })
	slices.SortStableFunc(all, func(x, y MissingTopic) int { return x.compare(y.Writer) })
	for _, m := range all {
		if last := len(merged) - 1; last >= 0 && merged[last].Writer == m.Writer {
			merged[last].include(m)
		} else {
			merged = append(merged, m)
		}
	}
	return merged
}

// IsStreamsInternal reports whether the names show a client of Kafka Streams and one of its internal topics. With the classic
// protocol, a broker has no other evidence.
func (w Writer) IsStreamsInternal() bool {
	suffixes := []string{"-changelog", "-repartition", "-subscription-registration-topic", "-subscription-response-topic"}
	isInternal := slices.ContainsFunc(suffixes, func(s string) bool { return strings.HasSuffix(w.Topic, s) })
	isJoin := strings.Contains(w.Topic, "-KTABLE-FK-JOIN-SUBSCRIPTION-")
	return (isInternal || isJoin) && (strings.Contains(w.ClientID, "-StreamThread-") || strings.HasSuffix(w.ClientID, "-admin"))
}
