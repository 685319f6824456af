package cluster

import (
	"slices"
	"strings"
	"testing"

	"holdfast/internal/ops"
	"holdfast/internal/serving/report"
)

func TestConnectionsText_BrokersDoNotCrowdOutClients(t *testing.T) {
	groups := slices.Repeat([]report.ConnectionGroup{{User: "Broker:2", Connections: 5}, {Connections: 5, FromBrokers: 5}}, 15)
	groups = append(groups, report.ConnectionGroup{ClientID: "billing", Connections: 1})
	all := ops.Connections{Brokers: []report.ConnectionReport{{Broker: 1, Groups: groups}}}
	text := connectionsText(all, report.ConnectionKeys(), false)
	if !strings.Contains(text, "billing") || !strings.Contains(text, "150 connections between brokers") {
		t.Errorf("the client or the sum of the brokers is missing:\n%s", text)
	}
	if text := connectionsText(all, report.ConnectionKeys(), true); !strings.Contains(text, "Broker:2") {
		t.Errorf("-O wide omits the brokers:\n%s", text)
	}
}
