package cluster

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/reassignment"
)

func TestMovesText_ShowsTheLoadBeforeAndAfter(t *testing.T) {
	b := reassignment.BrokerStatus{ID: 4, State: stateUp, Stage: "staying", DiskPercent: 10,
		Now:   reassignment.BrokerLoad{DiskPercent: 10, LeaderOut: 5},
		After: reassignment.BrokerLoad{DiskPercent: 45, WriteRate: 3 << 20, LeaderIn: 1 << 20, LeaderOut: 5}}
	s := reassignment.Status{TrafficKnown: true, PlannedCount: 1, Brokers: []reassignment.BrokerStatus{b},
		Continuous: &reassignment.ContinuousStatus{},
		Hot:        []reassignment.HotStatus{{Place: reassignment.Place{Topic: "clicks", Partition: 3}, In: 2048, Reason: "too busy"}}}
	text := strings.Join(strings.Fields(brokerTableText(s)+" "+trafficText(s)+" "+hotText(s, 1)), " ")
	for _, want := range []string{"10% -> 45%", "4 0 B/s -> 3.0 MiB/s 0 B/s -> 1.0 MiB/s 5 B/s",
		"PROBLEM clicks/3 2.0 KiB/s 0 B/s too busy"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in %s", want, text)
		}
	}

	b.Now, b.After = reassignment.BrokerLoad{}, reassignment.BrokerLoad{}
	older := reassignment.Status{PlannedCount: 1, Brokers: []reassignment.BrokerStatus{b}}
	if text := brokerTableText(older) + trafficText(older); strings.Contains(text, "->") || strings.Contains(text, "traffic") {
		t.Errorf("the plan of an older controller has figures that it did not report: %s", text)
	}
}

func TestMovesText_ShowsNoTrafficForABrokerThatIsDown(t *testing.T) {
	b := reassignment.BrokerStatus{ID: 4, State: "down", Now: reassignment.BrokerLoad{WriteRate: 1 << 20}}
	s := reassignment.Status{TrafficKnown: true, Brokers: []reassignment.BrokerStatus{b}, Continuous: &reassignment.ContinuousStatus{}}
	if text := strings.Join(strings.Fields(trafficText(s)), " "); !strings.HasSuffix(text, "4 ? ? ?") {
		t.Errorf("a broker that is down is shown with traffic: %s", text)
	}
}

func TestMovesText_SaysOnlyWhatAppliesToAnOperatorsMove(t *testing.T) {
	s := reassignment.Status{RunningCount: 1, BytesLeft: 1 << 30, SecondsLeft: 32, Unthrottled: true, TrafficUnknown: "a restart"}
	if text := trafficText(s) + summaryText(s, true); !strings.Contains(text, "no time estimate.") || strings.Contains(text, "balance") {
		t.Errorf("the text has an estimate, or speaks of a balance: %s", text)
	}
}
