package drop

import (
	"container/list"
	"strings"
	"time"
)

// Counts holds a producer's record counts since each broker started. They are not evidence of dropped records.
type Counts struct {
	Written int64 `json:"written"`
	// Retried counts records that were rejected with a retriable error and stored later.
	Retried int64 `json:"retried"`
	// Unknown counts the sends that were rejected with a retriable error and whose retry cannot be tracked. It is not a
	// number of records, because a record counts again each time that it is rejected.
	Unknown int64 `json:"unknown"`
}

func (c *Counts) add(more Counts) {
	c.Written = max(0, Sum(c.Written, more.Written))
	c.Retried = Sum(c.Retried, more.Retried)
	c.Unknown = Sum(c.Unknown, more.Unknown)
}

// Activity holds one broker's statistics about one producer.
type Activity struct {
	Writer
	Client
	Counts
	LastSeen time.Time `json:"last_seen"`
}

// ActiveFor is how long an idle producer without dropped records remains listed.
const ActiveFor = 24 * time.Hour

// activities is the bounded table of producer statistics. When an owner (a user or a host) has no room for a new
// producer, the owner's least recently active producer is evicted.
type activities struct {
	quota    rowQuota
	byWriter map[Writer]*active
	byOwner  map[Owner]*list.List // Each list holds *active elements, the least recently active first.
	// lastOverflow is when a producer was last evicted or not recorded because the table was full.
	lastOverflow time.Time
}

type active struct {
	Activity
	owner     Owner
	ownerList *list.List
	element   *list.Element
}

func (all *activities) note(w Writer, c Client, at time.Time, more Counts) {
	a := all.byWriter[w]
	if a == nil {
		a = all.add(w, OwnerOf(w, c), at)
	}
	if a == nil {
		return
	}
	a.add(more)
	if !at.Before(a.LastSeen) {
		a.Client, a.LastSeen = c, at
		a.ownerList.MoveToBack(a.element)
	}
}

// add inserts a producer, and evicts another of the same owner if necessary. It returns nil if the table is full
// and the owner has no entry to evict.
func (all *activities) add(w Writer, o Owner, at time.Time) *active {
	if !all.quota.admits(o, activityLimits) {
		all.lastOverflow = at
		if all.byOwner[o] == nil {
			return nil
		}
		all.remove(all.byOwner[o].Front().Value.(*active))
	}
	if all.byOwner[o] == nil {
		all.byOwner[o] = list.New()
	}
	w.Topic = strings.Clone(w.Topic)
	a := &active{Activity: Activity{Writer: w}, owner: o, ownerList: all.byOwner[o]}
	a.element = a.ownerList.PushBack(a)
	all.byWriter[w] = a
	all.quota.take(o)
	return a
}

func (all *activities) remove(a *active) {
	delete(all.byWriter, a.Writer)
	all.quota.release(a.owner)
	a.ownerList.Remove(a.element)
	if a.ownerList.Len() == 0 {
		delete(all.byOwner, a.owner)
	}
}

func (all *activities) expire(before time.Time) {
	for _, a := range all.byWriter {
		if a.LastSeen.Before(before) {
			all.remove(a)
		}
	}
	if all.lastOverflow.Before(before) {
		all.lastOverflow = time.Time{}
	}
}
