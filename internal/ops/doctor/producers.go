package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/dropadvice"
)

// producersShown limits how many producers with errors get their own finding in one topic.
const producersShown = 5

// addProducers adds findings about producer errors, missing topics and refused clients, and fixes for risky producer
// settings. It must be called after addWriters.
func addProducers(ctx context.Context, a *ops.Conn, c *risk.Cluster, chosen []string, hasEvidence bool) {
	var filter drop.Filter
	if len(chosen) == 1 {
		filter.Topic = &chosen[0]
	}
	r, err := ops.ProducersWithTimeout(ctx, a, filter)
	if err != nil {
		// Apache Kafka, which does not track dropped records, is assessed without them.
		if hasEvidence || !errors.Is(err, ops.ErrNoSuchReport) {
			c.UnknownOfClients = append(c.UnknownOfClients, display.Clean(err.Error()))
		}
		return
	}
	givesCounts := slices.ContainsFunc(r.Producers, func(p drop.Producer) bool { return len(p.Evidence) > 0 })
	for _, f := range r.BlindSpots {
		// A broker that is down is reported only if some producer has dropped
		// records, because the counts shown may then be incomplete.
		isDown := slices.ContainsFunc(c.Members, func(m risk.Member) bool { return m.ID == f.Broker && m.Down })
		if givesCounts || !isDown {
			c.UnknownOfClients = append(c.UnknownOfClients, display.Clean(f.String()))
		}
	}
	topics, byTopic := byName(c.Topics), map[string][]dropadvice.Producer{}
	var elsewhere []dropadvice.Producer
	for _, p := range dropadvice.Explain(r.Producers) {
		switch {
		case topics[p.Topic] != nil:
			byTopic[p.Topic] = append(byTopic[p.Topic], p)
		case p.NeedsAttention() && (p.Topic == "" || len(chosen) == 0):
			elsewhere = append(elsewhere, p)
		}
	}
	c.ProducerFindings = dropFindings(elsewhere)
	if len(chosen) == 0 {
		c.ProducerFindings = append(c.ProducerFindings, missingTopicFindings(r.MissingTopics)...)
		c.ProducerFindings = append(c.ProducerFindings, refusedClients(ctx, a)...)
	}
	for name, all := range byTopic {
		t := topics[name]
		t.ProducerFindings = append(dropFindings(dropadvice.WithEvidence(all)), adviceOnIdempotence(all)...)
		addFixes(t.Writers, all)
	}
}

// refusedClients returns only advice, so a report that cannot be had does not make the verdict unknown.
func refusedClients(ctx context.Context, a *ops.Conn) []finding.Finding {
	r, err := ops.RefusedClients(ctx, a)
	if err != nil {
		return nil
	}
	return dropadvice.RefusalAdvice(r.Refusals)
}

func missingTopicFindings(all []drop.MissingTopic) (list []finding.Finding) {
	missing, more := dropadvice.MissingTopics(all)
	for _, m := range missing {
		advice, commands := "Correct the name in the client, or create the topic.", []string{m.CreateCommand}
		if m.Reset != "" {
			advice, commands = m.Reset+".", nil
		}
		if m.IsKept {
			advice = "If the deletion was a mistake, undelete the topic with its records and offsets."
		}
		for _, further := range m.FurtherAdvice() {
			advice += " " + further + "."
		}
		list = append(list, finding.MissingTopic.With(finding.Finding{Text: m.What, Why: m.Why, Fix: advice, Commands: commands}))
	}
	if more > 0 {
		list = append(list, finding.MissingTopic.With(finding.Finding{
			Text: fmt.Sprintf("clients keep asking for %s not exist", units.PluralAs(more, "more topic that does", "more topics that do")),
			Why:  fmt.Sprintf("the doctor names only %d", len(list)), Commands: []string{"holdfast producer list -O json"}}))
	}
	return list
}

// dropFindings returns findings for producers with errors. Errors in transactions, and errors that any client could
// cause without authorization, yield only advice, not a warning.
func dropFindings(all []dropadvice.Producer) (list []finding.Finding) {
	for _, p := range dropadvice.SelectWorst(all, producersShown) {
		f := finding.FailedSends.With(finding.Finding{Severity: finding.Passing, Text: p.Summary(), Why: p.Problems[0].Text,
			Fix: p.Problems[0].Fix, Commands: []string{p.DescribeCommand(), p.AcceptCommand()}})
		if p.HasDropped() {
			f.Kind = finding.DroppedRecords
		}
		if p.NeedsAttention() {
			f.Severity = finding.Warning
		}
		list = append(list, f)
	}
	if more := len(all) - len(list); more > 0 {
		last := list[len(list)-1]
		list = append(list, last.Kind.With(finding.Finding{Severity: last.Severity,
			Text: units.PluralAs(more, "more producer has", "more producers have") + " errors",
			Why:  fmt.Sprintf("the doctor names only %d", len(list)), Commands: []string{"holdfast producer list --errors"}}))
	}
	return list
}

// adviceOnIdempotence returns advice for producers without idempotence. There is one finding per distinct fix, so
// the list does not grow with the number of clients.
func adviceOnIdempotence(all []dropadvice.Producer) (list []finding.Finding) {
	names := map[string][]string{}
	for _, p := range all {
		for _, t := range p.Problems {
			if p.Written == 0 || t.Kind != finding.NoIdempotence && t.Kind != finding.WeakAcks {
				continue
			}
			if names[t.Fix] == nil {
				list = append(list, finding.NoIdempotence.With(finding.Finding{Fix: t.Fix,
					Text: "a retry can store a record twice, and no broker sees whether the client gives up"}))
			}
			names[t.Fix] = append(names[t.Fix], p.Who())
		}
	}
	for i := range list {
		list[i].Why = "idempotence is off in " + display.SomeNames(names[list[i].Fix])
	}
	return list
}

// addFixes attaches to each acks=0 producer the fix that is specific to its client library.
func addFixes(writers []risk.WeakAcksProducer, all []dropadvice.Producer) {
	fixes := map[string]string{}
	for _, p := range all {
		for _, t := range p.Problems {
			if t.Kind == finding.NoAcks {
				fixes[p.ClientID] = strings.TrimSuffix(t.Fix, ".")
			}
		}
	}
	for i := range writers {
		if w := &writers[i]; w.Acks == 0 {
			w.Fix = fixes[w.ClientID]
		}
	}
}
