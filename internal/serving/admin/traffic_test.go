package admin

import (
	"encoding/json"
	"testing"

	"holdfast/internal/serving/report"
)

func TestTraffic_KeepsTenMinutes_ForThoseWhoAsk(t *testing.T) {
	var log TrafficLog
	now := report.Traffic{Started: 1}
	for range 1000 {
		now.Up += report.TrafficStep.Milliseconds()
		log.Add(now)
	}
	reports := NewReports(Options{Traffic: func() report.Traffic { return now }, TrafficLog: &log})
	get := func(route string) (got report.Traffic) {
		body, err := reports.FetchReport(t.Context(), route)
		if err != nil || json.Unmarshal(body, &got) != nil {
			t.Fatalf("%s: %v, %s", route, err, body)
		}
		return got
	}
	if got := get(report.TrafficRoute.Path); got.Past != nil || got.Up != now.Up {
		t.Errorf("without the past: %+v", got)
	}
	past := get(report.TrafficPastRoute.Path).Past
	if len(past) != 122 || past[121].Up != now.Up || now.Up-past[1].Up != report.TrafficKept.Milliseconds() {
		t.Errorf("%d notes, from %+v", len(past), past[0])
	}
}
