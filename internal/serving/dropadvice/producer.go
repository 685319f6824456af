package dropadvice

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/shell"
	"holdfast/internal/serving/drop"
)

const unauthorizedSuffix = "; its user had no permission to write there"

// Producer describes the writes of one client id and user to one topic, with explanations of any problems.
type Producer struct {
	drop.Producer
	// Problems has one finding for each element of Evidence, in the same order,
	// followed by the risks of the producer's settings.
	Problems []finding.Finding `json:"troubles,omitempty"`
}

// Explain returns the producers with an explanation and a fix for each of their problems.
func Explain(seen []drop.Producer) []Producer {
	all := make([]Producer, len(seen))
	for i := range seen {
		p, d := &all[i], adviceFor(&seen[i])
		p.Producer = seen[i]
		for _, s := range p.Evidence {
			p.Problems = append(p.Problems, d.explainEvidence(p.Writer, s))
		}
		p.Problems = append(p.Problems, d.risks(&seen[i])...)
	}
	return all
}

// WithEvidence returns the producers that have errors.
func WithEvidence(all []Producer) []Producer {
	return slices.DeleteFunc(slices.Clone(all), func(p Producer) bool { return len(p.Evidence) == 0 })
}

// OutsideTransactions returns the producers that have errors outside transactions.
func OutsideTransactions(all []Producer) []Producer {
	return slices.DeleteFunc(slices.Clone(all), func(p Producer) bool {
		return !slices.ContainsFunc(p.Evidence, func(s drop.Evidence) bool { return !s.InTransaction })
	})
}

// HasDropped reports whether the producer has certainly dropped records.
func (p Producer) HasDropped() bool { return p.Records(drop.Lost) > 0 }

// AbortedCommits returns how often the producer has tried to commit a transaction that an operator had aborted.
func (p Producer) AbortedCommits() int64 {
	if at := slices.IndexFunc(p.Evidence, drop.Evidence.IsAbortedCommit); at >= 0 {
		return p.Evidence[at].Records
	}
	return 0
}

// NeedsAttention reports whether the producer has an error outside a transaction, in a topic that its user may write to.
func (p Producer) NeedsAttention() bool {
	return slices.ContainsFunc(p.Evidence, drop.Evidence.NeedsAttention)
}

// HasAuthorizedEvidence reports whether the producer has an error in a topic that its user may write to.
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
func (p Producer) UserName() string { return userName(p.Writer) }

func userName(w drop.Writer) string {
	return cmp.Or(shell.Visible(strings.TrimPrefix(string(w.User), "User:")), "(others)")
}

// Library returns the name and version of the producer's client library.
func (p Producer) Library() string {
	return cmp.Or(shell.Visible(strings.TrimSpace(p.Software+" "+p.Version)), "unnamed")
}

// Who describes the producer by client id, user and host, for use in a sentence.
func (p Producer) Who() string { return describeClient(p.Writer, p.Host) }

func describeClient(w drop.Writer, host string) string {
	if w.Others {
		return "further clients of user " + userName(w)
	}
	return "client " + strconv.QuoteToGraphic(w.ClientID) + " of user " + userName(w) + " at " + shell.Visible(host)
}

// Errors summarizes the producer's errors, for example "3 records lost, 1 send refused". It returns "" if there are
// none.
func (p Producer) Errors() string {
	var parts []string
	if n := p.AbortedCommits(); n > 0 {
		parts = append(parts, abortedCommits(n))
	}
	for _, inTransaction := range []bool{false, true} {
		for _, kind := range drop.Kinds() {
			var n int64
			for _, s := range p.Evidence {
				if s.Kind == kind && s.InTransaction == inTransaction && !s.IsAbortedCommit() {
					n = drop.Sum(n, s.Records)
				}
			}
			if n > 0 {
				parts = append(parts, Amount(kind, inTransaction, n))
			}
		}
	}
	return strings.Join(parts, ", ")
}

// Summary returns one line with the client, the topic and the counts of errors. Call it only for a producer that has
// errors.
func (p Producer) Summary() string {
	text := p.Who() + ", topic " + p.TopicName() + ": " + p.Errors()
	switch {
	case !p.HasAuthorizedEvidence():
		text += unauthorizedSuffix
	case p.AbortedCommits() > 0:
		text += "; " + abortedCommitEffect
	case slices.ContainsFunc(p.Evidence, func(s drop.Evidence) bool { return !s.Kind.CountsRecords() }):
		text += "; the program may have repeated the sends"
	}
	return text
}

// DescribeCommand returns the CLI command that shows the details of this producer.
func (p Producer) DescribeCommand() string {
	if p.Others || !shell.CanPass(p.ClientID) {
		return "holdfast producer list --errors"
	}
	return shell.Holdfast("producer describe", p.ClientID).String()
}

// AcceptCommand returns the most specific CLI command that clears this producer's errors.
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
