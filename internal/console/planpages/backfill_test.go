package planpages_test

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/console/consoletest"
)

func TestRetentionPreview_SaysThatBackfilledRecordsStay(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{})
	const change, stay = "/change/topic-settings?plan=set&key=retention.ms&value=2h&topic=", "Backfilled records expire only 2h after"
	d.topic("backfilled", 72*time.Hour, 48*time.Hour)
	d.topic("late", 4*time.Hour, 3*time.Hour)
	d.get(change+"backfilled", "at most 2 records", stay)
	if text := d.get(change+"late", "at most 2 records").Text(); strings.Contains(text, stay) {
		t.Errorf("records that age from their timestamps are said to stay: %s", text)
	}
}
