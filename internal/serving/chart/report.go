package chart

import (
	"net/url"
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
)

const (
	// Step is the time that one point of a chart covers.
	Step = time.Minute
	// Steps is the number of points: a full hour, the step in which that hour began, and the current step.
	Steps = 62
	// Route requests a Report through DescribeCluster. The admin listener does not serve it.
	Route = "chart"
)

// stepNumber counts the steps since 1970.
type stepNumber int32

func stepAt(t time.Time) stepNumber { return stepNumber(t.Unix() / int64(Step/time.Second)) }

func (s stepNumber) start() time.Time { return time.Unix(int64(s)*int64(Step/time.Second), 0) }

// slot returns the step's index in a ring of Steps elements.
func (s stepNumber) slot() int { return (int(s)%Steps + Steps) % Steps }

// oldestStep returns the first step of a chart that ends at `now`.
func oldestStep(now time.Time) stepNumber { return stepAt(now) - Steps + 1 }

// Query selects the traffic of a topic, or the lag of a group.
type Query struct {
	IsGroup bool
	Name    string
}

// Encode returns the query as the part of a route that follows the question mark.
func (q Query) Encode() string {
	if q.IsGroup {
		return "group=" + url.QueryEscape(q.Name)
	}
	return "topic=" + url.QueryEscape(q.Name)
}

// ParseQuery is the inverse of Query.Encode. It returns false unless the text names exactly one topic or one group.
func ParseQuery(text string) (Query, bool) {
	values, err := url.ParseQuery(text)
	names := slices.Concat(values["topic"], values["group"])
	if err != nil || len(names) != 1 {
		return Query{}, false
	}
	return Query{IsGroup: values.Has("group"), Name: names[0]}, true
}

// Point holds the values of one step. A topic's point has the rates per second, and a group's point has Lag.
type Point struct {
	// Time is in seconds since 1970: the end of the period for traffic, and the start of the step for lag.
	Time int64 `json:"time,omitzero"`
	// IsComplete is false if some broker has not measured the step. The rates are then lower bounds, and Lag is 0.
	IsComplete bool    `json:"complete,omitzero"`
	BytesIn    float64 `json:"bytes_in,omitzero"`
	BytesOut   float64 `json:"bytes_out,omitzero"`
	RecordsIn  float64 `json:"records_in,omitzero"`
	Lag        float64 `json:"lag,omitzero"`
	// OmitsPartitions is true if Lag is a lower bound, because the group had no offset in a partition with records.
	OmitsPartitions bool `json:"omits_partitions,omitzero"`
}

// Report is the chart of one topic or group for the whole cluster.
type Report struct {
	Points []Point `json:"points"` // Points is sorted by time.
	// Silent lists the replicas of the topic that did not answer. It is empty for a group.
	Silent []kafka.BrokerID `json:"silent,omitempty"`
	// IsFull is true if a broker has left out topics or groups during the hour, because of its memory limit.
	IsFull bool `json:"full,omitzero"`
}

// Part is what one broker knows about a topic or a group. Each list has Steps values, and the last is the current step.
type Part struct {
	// StepAgeMs is how long ago the broker's current step began. Steps are matched by age, so clocks need not agree.
	StepAgeMs int64      `json:"step_age_ms"`
	Traffic   []Point    `json:"traffic,omitempty"`
	Lag       []TopicLag `json:"lag,omitempty"`
	IsFull    bool       `json:"full,omitzero"`
}

// TopicLag is the lag of a group in one topic at each step. A value may be Unknown, absent, or a result of AtLeast.
type TopicLag struct {
	Topic  kafka.TopicID `json:"topic"`
	Values []float32     `json:"values"`
}

func newPart(now time.Time) Part {
	return Part{StepAgeMs: now.Sub(stepAt(now).start()).Milliseconds()}
}

// index returns where the part has the values for point i of a chart that ends at `now`. The result may be out of range.
func (p Part) index(i int, now time.Time) int {
	began := now.Add(-time.Duration(p.StepAgeMs) * time.Millisecond)
	return i + int(stepAt(now)-stepAt(began.Add(Step/2)))
}

// MergeTraffic adds up the parts of the brokers that answered. A point is complete only if all `replicas` of the topic
// have measured its step, because any of them may have been a leader, or have served consumers.
func MergeTraffic(now time.Time, parts map[kafka.BrokerID]Part, replicas []kafka.BrokerID) (r Report) {
	for _, id := range replicas {
		if _, answered := parts[id]; !answered {
			r.Silent = append(r.Silent, id)
		}
	}
	for i := range Steps {
		end := (oldestStep(now) + stepNumber(i) + 1).start()
		sum := Point{Time: min(end.Unix(), now.Unix()), IsComplete: len(r.Silent) == 0}
		for id, part := range parts {
			var p Point
			if at := part.index(i, now); at >= 0 && at < len(part.Traffic) {
				p = part.Traffic[at]
			}
			sum.BytesIn, sum.BytesOut, sum.RecordsIn = sum.BytesIn+p.BytesIn, sum.BytesOut+p.BytesOut, sum.RecordsIn+p.RecordsIn
			if !p.IsComplete && slices.Contains(replicas, id) {
				sum.IsComplete, r.IsFull = false, r.IsFull || part.IsFull
			}
		}
		r.Points = append(r.Points, sum)
	}
	return r.withoutYoungStep(now)
}

// MergeLag takes each step from the broker that coordinated the group at that time, and sums the lag over the topics
// for which isVisible returns true.
func MergeLag(now time.Time, parts map[kafka.BrokerID]Part, isVisible func(kafka.TopicID) bool) (r Report) {
	for i := range Steps {
		r.Points = append(r.Points, Point{Time: (oldestStep(now) + stepNumber(i)).start().Unix()})
	}
	for _, part := range parts {
		r.IsFull = r.IsFull || part.IsFull
		visible := slices.DeleteFunc(slices.Clone(part.Lag), func(t TopicLag) bool { return !isVisible(t.Topic) })
		for i := range r.Points {
			// The old and the new coordinator can both have a value for the step in which the group moved.
			if lag, known, omits := sumLag(visible, part.index(i, now)); known {
				r.Points[i].Lag, r.Points[i].IsComplete = max(r.Points[i].Lag, lag), true
				r.Points[i].OmitsPartitions = r.Points[i].OmitsPartitions || omits
			}
		}
	}
	return r.withoutYoungStep(now)
}

// sumLag adds up the values at one index. The sum is known if there is a value, and no value is Unknown.
func sumLag(topics []TopicLag, at int) (sum float64, known, omitsPartitions bool) {
	for _, t := range topics {
		switch {
		case at < 0 || at >= len(t.Values) || t.Values[at] == absent:
		case t.Values[at] <= atLeastZero:
			sum, known, omitsPartitions = sum+atLeastZero-float64(t.Values[at]), true, true
		case t.Values[at] < 0:
			return 0, false, false
		default:
			sum, known = sum+float64(t.Values[at]), true
		}
	}
	return sum, known, omitsPartitions
}

// withoutYoungStep drops the current step while the brokers have not measured it yet, so that it is not drawn as a gap.
func (r Report) withoutYoungStep(now time.Time) Report {
	if last := len(r.Points) - 1; !r.Points[last].IsComplete && now.Sub(stepAt(now).start()) < Step/2 {
		r.Points = r.Points[:last]
	}
	return r
}
