package labserver

import (
	"context"
	"fmt"
	"io"
	"strings"

	"holdfast/internal/platform/clock"
	"holdfast/internal/trial/labcluster"
)

// lineWidth is the column at which a step's text is wrapped.
const lineWidth = 96

// ScenarioReport holds the steps and the result of a scenario that has been run.
type ScenarioReport struct {
	Scenario string       `json:"scenario"`
	Settings string       `json:"settings"`
	Steps    []playedStep `json:"steps"`
	verdict
}

type playedStep struct {
	Step string `json:"step"`
	Text string `json:"text"`
}

// PlayUnattended runs a scenario without waiting for user input, and writes each step to the transcript `text`.
func PlayUnattended(ctx context.Context, wall clock.Clock, version string, sc Scenario, text *Transcript) ScenarioReport {
	s := newLabSession(ctx, wall, version, sc.Setup)
	defer s.cluster.Close()
	p := ScenarioReport{Scenario: sc.Name, Settings: sc.Setup.Said, Steps: []playedStep{}}
	text.printf("%s (%s)\n\n", sc.Title, sc.Setup.Said)
	v, err := sc.play(s, func(step) error { return text.Err }, func(st step, outcome string) {
		p.Steps = append(p.Steps, playedStep{Step: st.label, Text: outcome})
		text.step(len(p.Steps), st.label, outcome, &s.now)
	})
	switch {
	case ctx.Err() != nil:
		v = verdict{Result: Undecided, Text: "interrupted", Count: s.now.Count}
	case err != nil:
		v = verdict{Result: Undecided, Text: err.Error(), Count: s.now.Count}
	}
	p.verdict = v
	text.printf("%s: %s: %s\n\n", sc.Name, v.Result, v.Text)
	return p
}

// Transcript writes the progress of a scenario as text to To. Err holds the first write error.
type Transcript struct {
	To  io.Writer
	Err error
}

func (t *Transcript) printf(format string, args ...any) {
	if t.Err == nil {
		_, t.Err = fmt.Fprintf(t.To, format, args...)
	}
}

func (t *Transcript) step(number int, label, outcome string, p *labcluster.Snapshot) {
	t.printf("%d. %s\n", number, label)
	line := "  "
	for word := range strings.FieldsSeq(outcome) {
		if len(line)+1+len(word) > lineWidth {
			t.printf("%s\n", line)
			line = "  "
		}
		line += " " + word
	}
	t.printf("%s\n\n", line)
	for _, b := range p.Brokers {
		t.printf("%s\n", strings.TrimRight(fmt.Sprintf("     broker %d  %-9s %s", b.ID, brokerStatus(b, p.Partition), logText(b)), " "))
	}
	t.printf("\n")
}

// brokerStatus returns the role of a running broker, or "demoted" for a demoted follower. For a broker that is not
// running or has no role, it returns the process state, such as "killed".
func brokerStatus(b labcluster.Broker, p labcluster.Partition) string {
	if b.State == labcluster.Running && b.Role == labcluster.Follower && b.ID == p.Demoted {
		return "demoted"
	}
	if b.State == labcluster.Running && b.Role != labcluster.NoRole {
		return string(b.Role)
	}
	return string(b.State)
}

// logText formats a broker's log as, for example, "1 2 3 (4)". Parentheses mark records that are not yet on disk.
func logText(b labcluster.Broker) string {
	var words []string
	for _, c := range b.Records {
		if c.Offset < b.Durable {
			words = append(words, fmt.Sprint(c.Number))
		} else {
			words = append(words, fmt.Sprintf("(%d)", c.Number))
		}
	}
	return strings.Join(words, " ")
}
