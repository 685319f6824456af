package rig

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// ErrNoMetric means that a broker's /metrics page has no series with the requested name.
var ErrNoMetric = errors.New("no metric")

// Metric fetches a metric from the admin listener at addr, and returns its sum over all labels.
func Metric(addr, name string) (sum int64, err error) {
	resp, err := (&http.Client{Timeout: 10 * time.Second}).Get("http://" + addr + "/metrics")
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 16<<20))
	if err != nil {
		return 0, err
	}
	found := false
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, name+" ") || strings.HasPrefix(line, name+"{") {
			fields := strings.Fields(line)
			value, err := strconv.ParseFloat(fields[len(fields)-1], 64)
			if err != nil {
				return 0, err
			}
			sum, found = sum+int64(value), true
		}
	}
	if !found {
		return 0, fmt.Errorf("the broker at %s has %w %s", addr, ErrNoMetric, name)
	}
	return sum, nil
}
