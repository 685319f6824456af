package topics

import (
	"strings"
	"testing"
)

func TestMetricsURL(t *testing.T) {
	for _, admin := range []string{"h:1", "http://h:1", "http://h:1/", "http://h:1/metrics", "http://h:1/metrics/", "h:1/metrics"} {
		if got := metricsURL(admin); strings.TrimSuffix(got, "/") != "http://h:1/metrics" {
			t.Errorf("%s: %s", admin, got)
		}
	}
}
