package config

import (
	"fmt"
	"strings"
	"testing"
)

// The host name stands for a value that an older version has stored.
func TestAddressLimits_ReplaceTheGeneralLimit(t *testing.T) {
	b := Default().InForce(map[string]string{"max.connections.per.ip": "5",
		AddressLimitsKey: "a.example:1, 10.0.0.7:100,10.0.0.8:0,[2001:db8:0::1]:7,localhost:9"}, nil)
	if invalid := b.InvalidSettings(); len(invalid) > 0 {
		t.Errorf("retention is paused: %v", invalid)
	}
	for ip, want := range map[string]int{"10.0.0.7": 100, "::ffff:10.0.0.8": 0, "2001:db8::1": 7, "127.0.0.1": 9, "10.0.0.9": 5} {
		if got := b.ConnectionsFrom(ip); got != want {
			t.Errorf("%s may have %d connections, want %d", ip, got, want)
		}
	}
}

func TestAddressLimits_AHostNameIsAcceptedWithAWarning(t *testing.T) {
	got := Check([]Setting{{Key: AddressLimitsKey, Value: "a.example:5,10.0.0.7:0"}})[0]
	if got.Verdict != VerdictAccepted || !strings.Contains(got.Text, "host names are not resolved") {
		t.Errorf("%+v", got)
	}
}

func FuzzParseAddressLimits(f *testing.F) {
	for _, seed := range []string{"10.0.0.7:100,[::1]:0", "localhost:1", ":", "7", "::1:-1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		limits, _ := parseAddressLimits(text)
		for address, limit := range limits {
			if again, skipped := parseAddressLimits(fmt.Sprintf("%s:%d", address, limit)); skipped != nil || again[address] != limit {
				t.Errorf("%s:%d parses as %v, %v", address, limit, again, skipped)
			}
		}
	})
}
