package audit_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode"
	"unicode/utf8"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/audit"
)

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

func refusal(host, topic string) audit.Refusal {
	by := audit.Caller{Principal: "User:ann", Host: host + ":5000", Listener: "SASL_SSL", ClientID: "shop"}
	return audit.Refusal{Caller: by, Operation: "WRITE", Resource: "TOPIC", Name: topic}
}

// The first denial of a kind is logged immediately. Repeats are summarised in one line per window in which any
// occurred.
func TestDigest_RepeatedRefusalsAreCounted(t *testing.T) {
	var d audit.Digest
	var log []byte
	for i := range 41 {
		r := refusal("10.0.0.1", "orders")
		r.ClientID = fmt.Sprint("shop-", i) // different client ids of one application
		log = d.Refused(log, noon, r)
	}
	log = d.Refused(log, noon, refusal("10.0.0.1", "payments"))
	if ends, open := d.WindowEnd(); !open || !ends.Equal(noon.Add(audit.Window)) {
		t.Error("the window ends", ends, open)
	}
	log = d.Close(log, noon.Add(audit.Window))
	log = d.Refused(log, noon.Add(audit.Window), refusal("10.0.0.1", "orders"))
	log = d.Close(log, noon.Add(2*audit.Window))
	log = d.Close(log, noon.Add(3*audit.Window))
	if _, open := d.WindowEnd(); open {
		t.Error("a window is open though nothing is refused")
	}
	const line = `{"time":"2026-01-02T12:0%d:00.000Z","event":"access","result":"refused","principal":"User:ann",` +
		`"host":"10.0.0.1","listener":"SASL_SSL","client_id":"%s","operation":"WRITE","resource":"TOPIC","name":"%s","count":%d}` + "\n"
	want := fmt.Sprintf(line, 0, "shop-0", "orders", 1) + fmt.Sprintf(line, 0, "shop", "payments", 1) +
		fmt.Sprintf(line, 1, "shop-0", "orders", 40) + fmt.Sprintf(line, 2, "shop-0", "orders", 1)
	if string(log) != want {
		t.Errorf("got\n%s\nwant\n%s", log, want)
	}
}

// With many hosts and topics, the logged counts must add up to all denials, and the number of lines must stay
// bounded.
func TestDigest_NoRefusalIsMissing(t *testing.T) {
	var d audit.Digest
	var log []byte
	const hosts, topics, times = 300, 70, 2
	for range times {
		for h := range hosts {
			for n := range topics {
				log = d.Refused(log, noon, refusal(fmt.Sprintf("10.0.%d.%d", h/250, h%250), fmt.Sprint("t", n)))
			}
		}
	}
	log = d.Close(log, noon)
	total, lines, named := int64(0), 0, map[string]bool{}
	for line := range strings.Lines(string(log)) {
		var l struct {
			Host  string
			Count int64
		}
		if err := json.Unmarshal([]byte(line), &l); err != nil {
			t.Fatal(err)
		}
		total, named[l.Host] = total+l.Count, true
		lines++
	}
	if total != hosts*topics*times || lines > 2100 || len(named) < 15 {
		t.Errorf("%d refusals in %d lines of %d addresses", total, lines, len(named))
	}
}

// Every change is logged as one line that includes its result.
func TestDigest_Changes(t *testing.T) {
	var d audit.Digest
	var log []byte
	root := audit.Caller{Principal: "User:root", Host: "[::1]:9"}
	change := audit.Change{Caller: root, Kind: audit.Users, Action: "create", Name: "=,\n\""}
	log = d.Changed(log, noon, change)
	change.Result = kafka.ErrPolicyViolation
	log = d.Changed(log, noon, change)
	const line = `{"time":"2026-01-02T12:00:00.000Z","event":"change","result":"%s","principal":"User:root",` +
		`"host":"::1","operation":"create","resource":"user","name":"=,\n\""}` + "\n"
	if want := fmt.Sprintf(line, "done") + fmt.Sprintf(line, "POLICY_VIOLATION"); string(log) != want {
		t.Errorf("got\n%s\nwant\n%s", log, want)
	}
}

// Client-supplied text must stay within one JSON string on one line, must contain no terminal control characters,
// and must round-trip if it is short.
func FuzzDigest_TextStaysText(f *testing.F) {
	for _, s := range []string{"", "a", "\"}\n{\"event\":\"login\"}", "\x1b[2J", "\u009b2J", "\u202egro.elpmaxe", "\xff\xfe", "\x00",
		"</script>", "\U000E0041", strings.Repeat("é", 700)} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		var d audit.Digest
		by := audit.Caller{Principal: kafka.Principal(s), Host: s, ClientID: s}
		log := d.LoginFailed(nil, noon, audit.FailedLogin{Caller: by, Reason: s})
		if n := strings.Count(string(log), "\n"); n != 1 || log[len(log)-1] != '\n' {
			t.Fatalf("%d lines: %q", n, log)
		}
		for _, r := range strings.TrimSuffix(string(log), "\n") {
			if !unicode.IsPrint(r) {
				t.Fatalf("%U in %q", r, log)
			}
		}
		var back struct{ Principal, Event string }
		if err := json.Unmarshal(log, &back); err != nil || back.Event != "login" {
			t.Fatal(err, string(log))
		}
		if len(s) <= 1000 && utf8.ValidString(s) && back.Principal != s {
			t.Fatalf("%q became %q", s, back.Principal)
		}
	})
}
