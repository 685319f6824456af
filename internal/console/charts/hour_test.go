package charts

import (
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/chart"
)

func TestTraffic_AnIncompletePointIsAGapOrALowerBound(t *testing.T) {
	h := trafficOf(chart.Report{Silent: []kafka.BrokerID{3}, Points: []chart.Point{{Time: 60}, {Time: 120, IsComplete: true},
		{Time: 180, IsComplete: true, BytesIn: 9, RecordsIn: 2}, {Time: 240, BytesIn: 5, RecordsIn: 0.5}}}, nil)
	records := h.Plots[1]
	if records.Data != "[[60,120,180,240],[null,0,2,null],[null,null,null,0.5]]" || records.Lines[0].Now != "≥ 0.50/s" {
		t.Errorf("got %+v", records)
	}
	if notes := strings.Join(h.Notes, " "); !strings.Contains(notes, "Broker 3 is not counted") || !strings.Contains(notes, "dashed") {
		t.Errorf("the notes are %q", notes)
	}
}
