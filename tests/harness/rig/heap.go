package rig

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

// MemoryStat makes the broker collect its garbage, and returns the named field of its runtime.MemStats.
func (p Place) MemoryStat(tb testing.TB, name string) (value int64) {
	tb.Helper()
	resp, err := (&http.Client{Timeout: time.Minute}).Get("http://" + p.Admin + "/debug/pprof/heap?gc=1&debug=1")
	if err != nil {
		tb.Fatal(err)
	}
	defer resp.Body.Close()
	profile, err := io.ReadAll(resp.Body)
	if err == nil {
		_, rest, _ := strings.Cut(string(profile), "# "+name+" = ")
		_, err = fmt.Sscan(rest, &value)
	}
	if err != nil {
		tb.Fatalf("cannot read %s from the heap profile: %v", name, err)
	}
	return value
}
