package healthcheck_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/config"
)

// observations returns broker 3 in every combination of the fields that StateOf reads. Each has a key with one character
// for each column of stateTable.
func observations() map[string]healthcheck.Broker {
	all := map[string]healthcheck.Broker{}
	for answer, silent := range map[string]error{"r": nil, "n": healthcheck.ErrNoAnswer, "e": errors.New("why")} {
		for bits := range 1 << 9 {
			key := fmt.Sprintf("%s%09b", answer, bits)
			is := func(column int) bool { return key[column] == '1' }
			text := func(column int, value string) string { return strings.Repeat(value, int(key[column]-'0')) }
			all[key] = healthcheck.Broker{ID: 3, Address: "b:3", Silent: silent, Fenced: is(1), Unlisted: is(2), Listens: is(3),
				IsRunning: is(4), PassedLastProbe: is(5), Impostor: text(6, "broker 7"), LookupError: text(7, "no such host"),
				UnadvertisedAddress: text(8, "c:3"), Relayed: is(9)}
		}
	}
	return all
}

// stateTable has exactly one row for each combination. The first column is the request for the broker's status: r if it has
// reported, n for no answer, e for another error, and s for n or e. The others are Fenced, Unlisted, Listens, IsRunning,
// PassedLastProbe, Impostor, LookupError, UnadvertisedAddress and Relayed. A dot matches anything.
var stateTable = []struct {
	pattern string
	state   healthcheck.State
	kind    *finding.Kind
}{
	{". 1 1 0 . . . . . .", healthcheck.Down, finding.BrokerDown},
	{". 1 1 1 . . . . . .", healthcheck.Unresponsive, finding.BrokerUnresponsive},
	{". 1 0 0 . . . 0 . .", healthcheck.Down, finding.BrokerDown},
	{". 1 0 0 . . . 1 . .", healthcheck.FencedUnresolved, finding.NameUnresolved},
	{". 1 0 1 1 . . . . .", healthcheck.Fenced, finding.BrokerFenced},
	{". 1 0 1 0 1 . . . .", healthcheck.Fenced, finding.BrokerFenced},
	{". 1 0 1 0 0 . . . .", healthcheck.Unresponsive, finding.BrokerUnresponsive},

	{"r 0 . 0 . . 0 0 . 0", healthcheck.Serving, nil},
	{"r 0 . 1 . . 0 . . 0", healthcheck.Serving, nil},
	{"r 0 . 1 . . 0 . . 1", healthcheck.RefusesClient, finding.ClientRefused},
	{"r 0 . 0 . . 0 0 . 1", healthcheck.Unreachable, finding.AddressUnreachable},
	{"r 0 . 0 . . 0 1 . .", healthcheck.Unresolved, finding.NameUnresolved},
	{"r 0 . . . . 1 . . .", healthcheck.WrongAddress, finding.AddressTaken},

	{"s 0 1 0 . . . . . .", healthcheck.Unknown, finding.NotChecked},
	{"s 0 1 1 . . . . . .", healthcheck.Unresponsive, finding.BrokerUnresponsive},
	{"s 0 0 0 . . . 0 0 .", healthcheck.Down, finding.BrokerDown},
	{"s 0 0 0 . . . 0 1 .", healthcheck.Unreachable, finding.AddressUnreachable},
	{"s 0 0 0 . . . 1 . .", healthcheck.Unresolved, finding.NameUnresolved},
	{"s 0 0 1 . . 1 . . .", healthcheck.WrongAddress, finding.AddressTaken},
	{"n 0 0 1 . . 0 . . .", healthcheck.Unresponsive, finding.BrokerUnresponsive},
	{"e 0 0 1 . . 0 . . .", healthcheck.Unknown, finding.NotChecked},
}

func matches(pattern, key string) bool {
	for i, want := range strings.Fields(pattern) {
		if want != "." && want != key[i:i+1] && (want != "s" || key[i] == 'r') {
			return false
		}
	}
	return true
}

func TestStateOf_EveryCombination(t *testing.T) {
	for key, b := range observations() {
		rows := 0
		for _, row := range stateTable {
			if !matches(row.pattern, key) {
				continue
			}
			rows++
			if got := b.State(); got != row.state {
				t.Fatalf("%s: the state is %q, want %q", key, got, row.state)
			}
			c := healthcheck.Cluster{Brokers: []healthcheck.Broker{b}}
			found := c.Health().Findings
			isRight := len(found) == 1 && found[0].Kind == row.kind && !strings.Contains(found[0].Text, "%!")
			if !isRight && (row.kind != nil || len(found) > 0) {
				t.Fatalf("%s: health finds %v, want one finding of the kind %v", key, found, row.kind)
			}
		}
		if rows != 1 {
			t.Fatalf("%s: %d rows of the table match, want 1", key, rows)
		}
	}
}

// The stop of broker 2 needs broker 3, for the ISR and for the majority.
func TestCanStop_ReliesOnlyOnABrokerThatHasReported(t *testing.T) {
	for key, b := range observations() {
		c := wellOf(3, 3)
		c.Brokers[2] = b
		want := finding.Unknown
		if key[:2] == "r0" {
			want = finding.Warning
		} else if b.State().IsOut() {
			want = finding.Problem
		}
		v := c.CanStop(digits("2"))
		if v.Worst() != want || (len(c.CanReplace(2).Reasons) == 0) != (want == finding.Warning) {
			t.Fatalf("%s: the obstacles are %+v, want the severity %v, also for an upgrade", key, v.Obstacles, want)
		}
		starts := slices.ContainsFunc(v.Obstacles, func(o healthcheck.Obstacle) bool { return strings.HasPrefix(o.Advice, "start broker") })
		if starts != (b.State() == healthcheck.Down) {
			t.Fatalf("%s: the obstacles are %+v, want the advice to start a broker only if it is down", key, v.Obstacles)
		}
	}
}

// The metadata's index of topics that need all replicas lies below package risk, and cannot call it.
func TestNeedsAllReplicas_AgreesWithToStop(t *testing.T) {
	for factor := 2; factor <= 7; factor++ {
		for minISR := 1; minISR <= 8; minISR++ {
			want := risk.ToStop(digits("1234567")[:factor], minISR).Count <= 1
			if got := config.NeedsAllReplicas(minISR, factor); got != want {
				t.Errorf("min ISR %d of %d replicas: needs all = %t, want %t", minISR, factor, got, want)
			}
		}
	}
}
