package quiet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/tests/harness/rig"
)

// commands reads alarms from the JSON output of the binary. Its methods return the alarms that they have found even
// if the answer is incomplete.
type commands struct {
	binary string
	place  rig.Place // place has the addresses of all brokers in Addr.
}

const (
	commandTimeout = 2 * time.Minute
	// These exit statuses mean that the command has printed findings, or that something could not be found out.
	exitBad     = 10
	exitUnknown = 11
)

// run decodes a command's output into `answer`. It fails if the exit status is neither 0 nor one of `statuses`.
func (c commands) run(answer any, args []string, statuses ...int) error {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	var stderr strings.Builder
	cmd := c.place.Tool(ctx, c.binary, slices.Concat(args, []string{"-O", "json"}, rig.LoginArgs(c.place.Addr))...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if slices.Contains(statuses, cmd.ProcessState.ExitCode()) {
		err = nil
	}
	if malformed := json.Unmarshal(out, answer); err == nil {
		err = malformed
	}
	if err != nil {
		return fmt.Errorf("%w: %s", err, strings.TrimSpace(stderr.String()))
	}
	return nil
}

type finding struct {
	Code     string   `json:"code"`
	Severity string   `json:"severity"`
	Text     string   `json:"text"`
	Why      string   `json:"why"`
	Fix      string   `json:"cure"`
	Topics   []string `json:"topics"`
	Commands []string `json:"commands"`
}

func (f finding) alarm() Alarm {
	var topics string
	if len(f.Topics) > 0 {
		topics = "topics " + strings.Join(f.Topics, ", ")
	}
	return Alarm{Code: f.Code, Text: joined(append([]string{f.Severity, topics, f.Text, f.Why, f.Fix}, f.Commands...))}
}

func joined(parts []string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), " | ")
}

func (c commands) health() (alarms []Alarm, err error) {
	var answer struct {
		Healthy  bool      `json:"healthy"`
		Findings []finding `json:"findings"`
	}
	if err := c.run(&answer, []string{"cluster", "health"}, exitBad); err != nil {
		return nil, err
	}
	if answer.Findings == nil || !answer.Healthy && len(answer.Findings) == 0 {
		return nil, errors.New("the answer lacks its findings")
	}
	for _, f := range answer.Findings {
		alarms = append(alarms, f.alarm())
	}
	return alarms, nil
}

// ofPlacement are the doctor's findings about where brokers and replicas are. A rig has few brokers, on one host.
var ofPlacement = []string{"few-copies", "same-host", "temporary-directories", "few-voters", "voters-together"}

func (c commands) doctor() (alarms []Alarm, err error) {
	var answer struct {
		Findings []finding `json:"all_findings"`
	}
	if err := c.run(&answer, []string{"doctor"}, exitBad, exitUnknown); err != nil {
		return nil, err
	}
	if answer.Findings == nil {
		return nil, errors.New("the answer lacks its findings")
	}
	for _, f := range answer.Findings { // What the doctor could not find out is a finding too.
		if !slices.Contains(ofPlacement, f.Code) {
			alarms = append(alarms, f.alarm())
		}
	}
	return alarms, nil
}

// MissedRecords is the code of the alarm about a group that has missed records.
const MissedRecords = "missed records"

type group struct {
	Name   string `json:"group"`
	Causes []struct {
		Name     string   `json:"cause"`
		Summary  string   `json:"summary"`
		Evidence []string `json:"evidence"`
		Remedy   string   `json:"remedy"`
		Commands []string `json:"commands"`
	} `json:"causes"`
	Missed []json.RawMessage `json:"missed"`
}

func (g group) alarms() (alarms []Alarm) {
	for _, c := range g.Causes {
		text := joined(slices.Concat([]string{c.Summary}, c.Evidence, []string{c.Remedy}, c.Commands))
		alarms = append(alarms, Alarm{Code: c.Name, Subject: g.Name, Text: text})
	}
	for _, m := range g.Missed {
		alarms = append(alarms, Alarm{Code: MissedRecords, Subject: g.Name, Text: oneLine(m)})
	}
	return alarms
}

func oneLine(text json.RawMessage) string { return strings.Join(strings.Fields(string(text)), " ") }

func (c commands) groupNames() (names []string, err error) {
	var listed []group
	err = c.run(&listed, []string{"group", "list"})
	for _, g := range listed {
		names = append(names, g.Name)
	}
	return names, err
}

func (c commands) groups() ([]Alarm, error) {
	names, listErr := c.groupNames()
	alarms, err := c.describe(names)
	if err != nil && len(alarms) == 0 {
		// The command fails if one of the groups no longer exists.
		if now, nowErr := c.groupNames(); nowErr == nil && !slices.Equal(now, names) {
			alarms, err = c.describe(now)
		}
	}
	return alarms, errors.Join(listErr, err)
}

func (c commands) describe(names []string) (alarms []Alarm, err error) {
	if len(names) == 0 {
		return nil, nil
	}
	var described []group
	err = c.run(&described, append([]string{"group", "describe"}, names...))
	if err == nil && len(described) != len(names) {
		err = fmt.Errorf("%d of %d groups are described", len(described), len(names))
	}
	for _, g := range described {
		alarms = append(alarms, g.alarms()...)
	}
	return alarms, err
}

func (c commands) producers() (alarms []Alarm, err error) {
	var answer struct {
		Complete  bool `json:"complete"`
		Producers []struct {
			Topic    string `json:"topic"`
			ClientID string `json:"client_id"`
			Errors   []struct {
				Kind    string          `json:"kind"`
				Code    json.RawMessage `json:"error_code"`
				Records int64           `json:"records"`
			} `json:"signs"`
		} `json:"producers"`
	}
	err = c.run(&answer, []string{"producer", "list", "--errors"})
	if err == nil && !answer.Complete {
		err = errors.New("the list is incomplete")
	}
	for _, p := range answer.Producers {
		if len(p.Errors) == 0 {
			err = errors.Join(err, fmt.Errorf("producer %s is listed without its errors", p.ClientID))
		}
		for _, e := range p.Errors {
			text := fmt.Sprintf("%d record(s) or send(s) to topic %q, error code %s", e.Records, p.Topic, e.Code)
			alarms = append(alarms, Alarm{Code: e.Kind, Subject: p.ClientID, Text: text})
		}
	}
	return alarms, err
}
