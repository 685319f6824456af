package chart

import (
	"crypto/sha256"
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
)

// PairsMax limits the pairs of group and topic in a LagLog. A pair takes about 150 bytes while its lag is constant,
// and 650 bytes if the lag changes in every step.
const PairsMax = 10_000

const (
	// Unknown is the lag of a group in a topic if the high watermark of some partition could not be read.
	Unknown = -1
	// absent means that this broker did not coordinate the group, or that the group had no offsets in the topic.
	absent = -2
	// atLeastZero is AtLeast(0). Lower values stand for greater lags.
	atLeastZero = -3
)

// AtLeast encodes a lag that omits partitions. The result is negative.
func AtLeast(lag int64) int64 { return atLeastZero - lag }

// LagLog holds the lag of the groups that one broker coordinates or has coordinated. It stores only the changes. The
// zero value is ready to use.
//
// For each step, the owner calls either Set for every group and then EndSample, or Repeat if no lag can have changed.
type LagLog struct {
	groups map[groupKey]*groupLag
	pairs  int
	// measured is a ring with the numbers of the steps for which EndSample or Repeat was called.
	measured [Steps]stepNumber
	// changed is the last step in which a lag changed, and refused the last step in which a group did not fit.
	changed, refused stepNumber
}

// groupKey is a hash of the group's name, because a name can have 32 KiB.
type groupKey [sha256.Size]byte

func keyOf(group string) groupKey { return sha256.Sum256([]byte(group)) }

type groupLag struct {
	sampled stepNumber
	topics  []pairLag
}

type pairLag struct {
	topic   kafka.TopicID
	changes []change // changes is sorted by step. Each value holds until the next change.
}

type change struct {
	step stepNumber
	lag  float32
}

// Set records the lag of a group in each of its topics. If the log has no room for all of the topics, the group's lag
// counts as unknown, because a sum over some topics would be too low.
func (l *LagLog) Set(now time.Time, group string, lags map[kafka.TopicID]int64) {
	key, step := keyOf(group), stepAt(now)
	g := l.groups[key]
	if g == nil {
		g = &groupLag{}
	}
	known := make(map[kafka.TopicID]bool, len(g.topics))
	added := len(lags)
	for _, p := range g.topics {
		if _, has := lags[p.topic]; has {
			known[p.topic], added = true, added-1
		}
	}
	fits := l.pairs+added <= PairsMax
	if !fits {
		l.refused = step
	}
	if fits && added > 0 {
		for topic := range lags {
			if !known[topic] {
				g.topics = append(g.topics, pairLag{topic: topic})
			}
		}
		if l.groups == nil {
			l.groups = map[groupKey]*groupLag{}
		}
		l.groups[key], l.pairs = g, l.pairs+added
	}
	g.sampled = step
	for i := range g.topics {
		switch lag, has := lags[g.topics[i].topic]; {
		case !fits:
			l.record(&g.topics[i], step, Unknown)
		case !has:
			l.record(&g.topics[i], step, absent)
		default:
			l.record(&g.topics[i], step, float32(lag))
		}
	}
}

func (l *LagLog) record(p *pairLag, step stepNumber, lag float32) {
	if p.at(step) != lag {
		p.changes = slices.DeleteFunc(p.changes, func(c change) bool { return c.step == step })
		p.changes, l.changed = append(p.changes, change{step, lag}), step
	}
}

// at returns the lag at a step.
func (p *pairLag) at(step stepNumber) float32 {
	for _, c := range slices.Backward(p.changes) {
		if c.step <= step {
			return c.lag
		}
	}
	return absent
}

// EndSample completes a step. The groups for which Set was not called are gone, or have another coordinator.
func (l *LagLog) EndSample(now time.Time) {
	for _, g := range l.groups {
		for i := 0; i < len(g.topics) && g.sampled != stepAt(now); i++ {
			l.record(&g.topics[i], stepAt(now), absent)
		}
	}
	l.complete(now)
}

// Repeat completes a step in which every lag is the same as in the previous sample.
func (l *LagLog) Repeat(now time.Time) {
	if l.refused != 0 && l.refused == slices.Max(l.measured[:]) {
		l.refused = stepAt(now) // The groups that did not fit are still missing.
	}
	l.complete(now)
}

// complete marks the step as measured, and drops the changes that have left the chart. It visits no group once the
// last change has been dropped.
func (l *LagLog) complete(now time.Time) {
	previous, oldest := slices.Max(l.measured[:]), oldestStep(now)
	l.measured[stepAt(now).slot()] = stepAt(now)
	if l.changed <= previous-Steps+1 {
		return
	}
	for key, g := range l.groups {
		l.pairs -= len(g.topics)
		for i := range g.topics {
			g.topics[i].dropBefore(oldest)
		}
		g.topics = slices.DeleteFunc(g.topics, func(p pairLag) bool { return len(p.changes) == 1 && p.changes[0].lag == absent })
		if l.pairs += len(g.topics); len(g.topics) == 0 {
			delete(l.groups, key)
		}
	}
}

// dropBefore removes the changes that were superseded by the step `oldest`.
func (p *pairLag) dropBefore(oldest stepNumber) {
	for len(p.changes) > 1 && p.changes[1].step <= oldest {
		p.changes = slices.Delete(p.changes, 0, 1)
	}
	if len(p.changes) == 1 && cap(p.changes) > 1 {
		p.changes = []change{p.changes[0]}
	}
}

// Part returns the lag of a group in each of its topics, at each step up to `now`.
func (l *LagLog) Part(now time.Time, group string) Part {
	part := newPart(now)
	part.IsFull = l.refused >= oldestStep(now)
	g := l.groups[keyOf(group)]
	if g == nil {
		return part
	}
	for _, p := range g.topics {
		values := make([]float32, Steps)
		for i := range values {
			values[i] = absent
			if s := oldestStep(now) + stepNumber(i); l.measured[s.slot()] == s {
				values[i] = p.at(s)
			}
		}
		part.Lag = append(part.Lag, TopicLag{p.topic, values})
	}
	return part
}
