package dropadvice

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/platform/shell"
	"holdfast/internal/serving/drop"
)

const unauthorizedSuffix = "; its user had no permission to write there"

// Producer describes the writes of one client id and user to one topic, with explanations of any problems.
type Producer struct {
	drop.Producer
	// Problems has one finding for each element of Signs (the evidence of dropped records), in the same order,
	// followed by the risks of the producer's settings.
	Problems []Finding `json:"troubles,omitempty"`
}

// Explain returns the producers with an explanation and a fix for each of their problems.
func Explain(seen []drop.Producer) []Producer {
	all := make([]Producer, len(seen))
	for i := range seen {
		p, d := &all[i], adviceFor(&seen[i])
		p.Producer = seen[i]
		for _, s := range p.Evidence {
			p.Problems = append(p.Problems, d.explainEvidence(s))
		}
		p.Problems = append(p.Problems, d.risks(&seen[i])...)
	}
	return all
}

// WithEvidence returns the producers for which there is evidence of dropped records.
func WithEvidence(all []Producer) []Producer {
	return slices.DeleteFunc(slices.Clone(all), func(p Producer) bool { return len(p.Evidence) == 0 })
}

// HasAuthorizedEvidence reports whether the producer dropped any records that its user was authorized to write.
func (p Producer) HasAuthorizedEvidence() bool {
	return slices.ContainsFunc(p.Evidence, func(s drop.Evidence) bool { return s.Authorized })
}

// Name returns the producer's client id, formatted for a table cell.
func (p Producer) Name() string {
	if p.Others {
		return "(others)"
	}
	return cmp.Or(shell.Visible(p.ClientID), "(none)")
}

// TopicName returns the producer's topic, formatted for a table cell.
func (p Producer) TopicName() string { return cmp.Or(shell.Visible(p.Topic), "(unknown)") }

// UserName returns the producer's user name, formatted for a table cell.
func (p Producer) UserName() string {
	return cmp.Or(shell.Visible(strings.TrimPrefix(string(p.User), "User:")), "(others)")
}

// Library returns the name and version of the producer's client library.
func (p Producer) Library() string {
	return cmp.Or(shell.Visible(strings.TrimSpace(p.Software+" "+p.Version)), "unnamed")
}

// Who describes the producer by client id, user and host, for use in a sentence.
func (p Producer) Who() string {
	if p.Others {
		return "further clients of user " + p.UserName()
	}
	return "client " + strconv.QuoteToGraphic(p.ClientID) + " of user " + p.UserName() + " at " + shell.Visible(p.Host)
}

// Dropped summarizes the dropped records, for example "3 records lost, 1 record refused". It returns "" if there
// are none.
func (p Producer) Dropped() string {
	var parts []string
	for _, kind := range drop.Kinds() {
		if n := p.Records(kind); n > 0 {
			parts = append(parts, records(n)+" "+kind.Words())
		}
	}
	return strings.Join(parts, ", ")
}

// Summary returns one line with the client, the topic and the counts of dropped records. Call it only for a
// producer that has dropped records.
func (p Producer) Summary() string {
	text := p.Who() + ", topic " + p.TopicName() + ": " + p.Dropped()
	if !p.HasAuthorizedEvidence() {
		text += unauthorizedSuffix
	}
	return text
}

// DescribeCommand returns the CLI command that shows the details of this producer.
func (p Producer) DescribeCommand() string {
	if p.Others || !shell.CanPass(p.ClientID) {
		return "holdfast producer list --dropped"
	}
	return shell.Holdfast("producer describe", p.ClientID).String()
}

// AcceptCommand returns the most specific CLI command that clears this producer's evidence of dropped records.
func (p Producer) AcceptCommand() string {
	if p.User == "" {
		return "holdfast producer accept --all"
	}
	c := shell.Holdfast("producer accept")
	if !p.Others && shell.CanPass(p.ClientID) {
		c = shell.Holdfast("producer accept", p.ClientID)
	}
	if shell.CanPass(p.Topic) {
		c = c.With("--topic", p.Topic)
	}
	return c.With("--user", string(p.User)).String()
}
