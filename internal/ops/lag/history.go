package lag

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/dropadvice"
)

// FindHistory does what FindMissed does, and also sets History. History stays nil if the coordinator keeps none, as
// with Apache Kafka or Holdfast 0.4.
func (s Source) FindHistory(ctx context.Context, list []Group) []FailedLookup {
	return s.describeWithTags(ctx, list, wire.MissedTag, wire.HistoryTag)
}

func (g *Group) applyHistory(encoded []byte) error {
	if len(encoded) == 0 {
		return nil
	}
	var r clienthistory.Report
	if err := json.Unmarshal(encoded, &r); err != nil {
		return fmt.Errorf("the coordinator's history of the group cannot be read: %w", err)
	}
	g.maySeeRefusals = !r.Access.HidesACLs
	if g.IsShare() { // Its history has nothing but refusals, restrictions and deleted topics.
		if len(r.Events)+len(r.Access.Restrictions)+len(r.DeletedTopics) > 0 {
			g.History = &r
		}
		return nil
	}
	for i := range g.Offsets {
		p := &g.Offsets[i]
		p.UnchangedMs, p.progress = r.UnchangedMs[p.Topic][p.Partition], r.Progress[p.Topic][p.Partition]
		p.applyArrival()
	}
	r.UnchangedMs, r.Progress, g.History = nil, nil, &r
	if g.Err == nil {
		g.sumUp()
	}
	return nil
}

// eventsWithin returns the group's events of the given kinds that are younger than `age`, newest first.
func (g *Group) eventsWithin(age time.Duration, kinds ...clienthistory.Kind) (list []clienthistory.Event) {
	if g.History == nil {
		return nil
	}
	for _, e := range slices.Backward(g.History.Events) {
		if slices.Contains(kinds, e.Kind) && int64(g.History.Now-e.Time) < age.Milliseconds() {
			list = append(list, e)
		}
	}
	return list
}

// LastRefusal returns sentences about the latest refused requests, or "". They may explain why a group does not exist.
func (g *Group) LastRefusal() string {
	var sentences []string
	if refused := g.eventsWithin(refusalAge, clienthistory.Refused); len(refused) > 0 {
		sentences = append(sentences, g.eventSentence(refused[0]))
	}
	for _, r := range g.Refused[:min(len(g.Refused), evidenceShown)] {
		sentences = append(sentences, refusalSentence(r))
	}
	if len(g.Refused) > 0 {
		sentences = append(sentences, dropadvice.ExplainRefusal(g.Refused[0]).Fix+".")
	}
	// The text quotes clients, and becomes part of an error, in which backticks mark a command to run.
	return strings.ReplaceAll(strings.Join(sentences, " "), "`", "'")
}

func (g *Group) eventSentence(e clienthistory.Event) string {
	return fmt.Sprintf("%s ago, %s.", units.Millis(int64(g.History.Now-e.Time)), EventText(e))
}

// EventText says who did what in an event. The result is one line that is safe to print.
func EventText(e clienthistory.Event) string {
	text := e.Label()
	if e.Kind == clienthistory.ByCoordinator {
		text = "the coordinator"
	}
	if e.Request != "" {
		text = "a " + display.Clean(string(e.Request)) + " of " + text
	}
	text += " " + e.Kind.Phrase()
	if e.Kind == clienthistory.Left && e.JoinedAt > 0 {
		text += " " + units.Millis(int64(e.Time-e.JoinedAt)) + " after joining"
	}
	if e.IsDeparture() && e.HasProgressed != nil {
		text += map[bool]string{true: ", having committed progress", false: ", without committing progress"}[*e.HasProgressed]
	}
	if e.Code != kafka.ErrNone {
		text += " with " + e.Code.String()
	}
	if e.Repeats > 0 {
		text += fmt.Sprintf(" (%d times)", e.Repeats+1)
	}
	if e.HasEnded {
		text += ", and later accepted"
	}
	if e.Detail != "" {
		text += ": " + display.Clean(e.Detail)
	}
	if e.Other != (clienthistory.Client{}) {
		text += " (" + e.Other.Label() + ")"
	}
	if e.ClientReason != "" {
		text += fmt.Sprintf("; the client says %q", e.ClientReason)
	} else if e.Kind == clienthistory.Left && e.MaxPollMs > 0 && e.Time-e.JoinedAt >= kafka.Timestamp(e.MaxPollMs) {
		text += "; it gave no reason, and its max.poll.interval.ms is " + units.Millis(int64(e.MaxPollMs))
	}
	return text
}
