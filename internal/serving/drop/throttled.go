package drop

import (
	"cmp"
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/quota"
)

// ThrottledFor is how long a client remains listed after a quota has last throttled it.
const ThrottledFor = 5 * time.Minute

// Throttling describes how one quota has throttled one client.
type Throttling struct {
	// User and ClientID are empty for connection_creation_rate, which applies before the client has said who it is.
	User     kafka.Principal `json:"user"`
	ClientID string          `json:"client_id"`
	Host     string          `json:"host"`  // If several hosts share the user and the client id, the host seen last.
	Quota    string          `json:"quota"` // The quota type, such as producer_byte_rate.
	Limit    float64         `json:"limit"`
	SetFor   string          `json:"set_for"` // The entity that has the quota, as quota.Entity formats it.
	// Seconds is the sum of the throttle times of all the client's connections within the Period. It is zero for
	// connection_creation_rate, which closes connections instead.
	Seconds float64 `json:"throttled_seconds"`
	Period
}

type throttlingKey struct {
	Writer
	quota, host string
}

func (t Throttling) key() throttlingKey {
	key := throttlingKey{Writer: Writer{User: t.User, ClientID: t.ClientID}, quota: t.Quota}
	if t.User == "" {
		key.host = t.Host
	}
	return key
}

func (t Throttling) owner() Owner {
	return cmp.Or(OwnerOf(t.key().Writer, Client{Host: t.Host}), Owner(t.Host))
}

func (t Throttling) longestFirst(u Throttling) int {
	return cmp.Or(cmp.Compare(u.Seconds, t.Seconds), t.key().compare(u.key().Writer), cmp.Compare(t.Quota, u.Quota),
		cmp.Compare(t.Host, u.Host))
}

// include adds the throttle time of `more` to t, which may be zero, and keeps the newer host and limit.
func (t *Throttling) include(more Throttling) {
	seconds, period := t.Seconds+more.Seconds, t.Period
	period.include(more.Period)
	if !more.Last.Before(t.Last) {
		*t = more
	}
	t.Seconds, t.Period = seconds, period
}

// ThrottledClients tracks the clients that one broker has throttled recently. The zero value is empty. It is not safe
// for concurrent use.
type ThrottledClients struct {
	table recent[throttlingKey, Throttling]
}

// Note records that a client was throttled once, and ignores x.Period.
func (t *ThrottledClients) Note(x Throttling, now time.Time) {
	x.Period = Period{now, now}
	if known := t.table.touch(x.key(), x.owner(), now, ThrottledFor); known != nil {
		known.include(x)
	}
}

// Expire forgets the clients that have not been throttled for the time ThrottledFor.
func (t *ThrottledClients) Expire(now time.Time) {
	t.table.expire(now, func(throttlingKey) bool { return false })
}

// List returns the clients that match the filter's user and client id, in no particular order. Call Expire first.
func (t *ThrottledClients) List(f Filter) (list []Throttling) {
	f.Topic = nil // A quota applies to all topics.
	for key, row := range t.table.rows {
		if f.Selects(key.Writer) {
			list = append(list, row.value)
		}
	}
	return list
}

// mergeThrottled combines the rows that several brokers have of the same client and quota, and sorts the result.
func mergeThrottled(all []Throttling) (merged []Throttling) {
	index := map[throttlingKey]int{}
	for _, t := range all {
		if i, known := index[t.key()]; known {
			merged[i].include(t)
		} else {
			index[t.key()], merged = len(merged), append(merged, t)
		}
	}
	slices.SortFunc(merged, Throttling.longestFirst)
	return merged
}

// writeThrottling returns the rows of the quotas that delay produce requests, by user and client id.
func writeThrottling(all []Throttling) map[Writer][]Throttling {
	byClient := map[Writer][]Throttling{}
	for _, t := range all {
		if t.Quota == quota.ProducedBytes.String() || t.Quota == quota.RequestTime.String() {
			byClient[t.key().Writer] = append(byClient[t.key().Writer], t)
		}
	}
	return byClient
}
