package account

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/serving/drop"
)

var evidenceBasis = map[drop.Kind]string{
	drop.Lost:       "sent with acks=0, and refused",
	drop.Refused:    "refused for good; the program may have repeated them",
	drop.NotRetried: "refused for now, and not retried; the program may have repeated them",
	drop.Reported:   "counted by Java clients; the program may have repeated them",
}

// producerStages returns the stages that count producer errors. The first stage is for this topic. The stages for an
// unknown topic, for unauthorized users and for transactions are omitted if they are empty.
func producerStages(topic string, report queryResult[drop.Report]) []Stage {
	own, isPartial := Stage{Kind: Producers}, report.err != nil
	if isPartial {
		own.noteUnknown("the producer errors: %v", report.err)
	}
	own.noteCaveat("producer errors are matched by topic name; not counted: accepted or expired errors, the buffer of a killed client, " +
		"and what most clients drop before sending, as after a timeout")
	for _, problem := range report.value.BlindSpots {
		own.noteUnknown("%s", problem.String())
		isPartial = isPartial || problem.Cause != drop.Unsaved
	}
	off := report.value.TelemetryOff
	if len(off) > 0 {
		own.note("telemetry is switched off on brokers %v, so clients report nothing there", off)
	}
	if report.value.Crowded {
		own.noteUnknown("brokers had no room for some producers, whose errors without a topic are then left out")
	}
	rows := producersOfTopic(topic, report.value.Producers)
	stages := []Stage{own, {Kind: AnyTopic}, {Kind: Unauthorized}, {Kind: Transactions}}
	for i := range stages {
		s := &stages[i]
		totals := s.noteEvidence(rows)
		for _, kind := range drop.Kinds() {
			if s.Kind == Producers || totals[kind] > 0 {
				n := sum{known: totals[kind], isPartial: isPartial || kind == drop.Reported && len(off) > 0}
				s.add(Outcome(kind), n, unitOf(kind), evidenceBasis[kind])
			}
		}
	}
	waiting, unknown := sum{isPartial: isPartial}, sum{isPartial: isPartial}
	for _, p := range rows {
		if p.Topic == topic {
			waiting.known, unknown.known = drop.Sum(waiting.known, p.Waiting), drop.Sum(unknown.known, p.Unknown)
		}
	}
	stages[0].addIfAny(AwaitingRetry, waiting, Records, "refused for now; the client may still send them again")
	stages[0].addIfAny(NotFollowed, unknown, Sends, "refused for now; a retry cannot be recognised, so each attempt counts")
	return slices.DeleteFunc(stages, func(s Stage) bool { return len(s.Figures) == 0 })
}

func unitOf(kind drop.Kind) Unit {
	if kind.CountsRecords() {
		return Records
	}
	return Sends
}

// producersOfTopic returns the producers of the topic. It includes a row whose topic is unknown only if the same
// client also writes to this topic, or if the row aggregates many clients.
func producersOfTopic(topic string, all []drop.Producer) []drop.Producer {
	seen := map[drop.Writer]bool{}
	for _, p := range all {
		seen[p.Writer] = true
	}
	return slices.DeleteFunc(slices.Clone(all), func(p drop.Producer) bool {
		mayWriteHere := p.Others || seen[drop.Writer{Topic: topic, User: p.User, ClientID: p.ClientID}]
		return p.Topic != topic && (p.Topic != "" || !mayWriteHere)
	})
}

func stageOfEvidence(w drop.Writer, evidence drop.Evidence) Kind {
	switch {
	case !evidence.Authorized:
		return Unauthorized
	case evidence.InTransaction:
		return Transactions
	case w.Topic == "":
		return AnyTopic
	}
	return Producers
}

// noteEvidence adds a note for each producer with errors that belong to this stage, and returns the totals
// by kind.
func (s *Stage) noteEvidence(rows []drop.Producer) map[drop.Kind]int64 {
	totals := map[drop.Kind]int64{}
	for _, p := range rows {
		p.Evidence = slices.DeleteFunc(slices.Clone(p.Evidence),
			func(x drop.Evidence) bool { return stageOfEvidence(p.Writer, x) != s.Kind })
		var parts []string
		for _, kind := range drop.Kinds() {
			if n := p.Records(kind); n > 0 {
				totals[kind] = drop.Sum(totals[kind], n)
				parts = append(parts, fmt.Sprintf("%d %s", n, kind.Words()))
			}
		}
		if len(parts) > 0 {
			s.note("%s: %s", writerText(p.Writer), strings.Join(parts, ", "))
		}
	}
	return totals
}

func writerText(w drop.Writer) string {
	text := fmt.Sprintf("client %q", w.ClientID)
	if w.Others {
		text = "other clients"
	}
	if w.User != "" {
		text += " of " + string(w.User)
	}
	if w.Topic == "" {
		text += ", in a topic that is not known"
	}
	return text
}
