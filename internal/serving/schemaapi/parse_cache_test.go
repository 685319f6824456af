package schemaapi

import (
	"context"
	"encoding/json"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/schemastore"
	"holdfast/internal/coordinator/schemastoresvc"
	"holdfast/internal/protocol/schema"
)

// withLargeImport returns a service, and a function that makes a request with the schema of the subject "event" or
// "rules". The event imports the rules, a Protobuf file of 200 KB with 400 custom options.
func withLargeImport(tb testing.TB) (s *Service, about func(subject string) *request) {
	var rules strings.Builder
	rules.WriteString(`syntax = "proto3"; package rules; import "google/protobuf/descriptor.proto";
		message Rule { string id = 1; } extend google.protobuf.FieldOptions { Rule rule = 50001; }`)
	for i := range 400 {
		fmt.Fprintf(&rules, "// %0440d\nmessage M%[1]d { int32 f = 1 [(rule) = {id: \"m%[1]d\"}]; }\n", i)
	}
	bodies := map[string]schemaBody{"rules": {Type: schema.Protobuf, Text: rules.String()}, "event": {Type: schema.Protobuf,
		Text:       `syntax = "proto3"; import "rules.proto"; message Event { int32 a = 1 [(rules.rule).id = "a"]; }`,
		References: []schema.Reference{{Name: "rules.proto", Subject: "rules", Version: 1}}}}
	s = New(tb.Context(), Options{Authorizer: onlyRight(Describe), Quotas: timeQuota(false)})
	m, encoded := schemastore.New(), map[string][]byte{}
	now := schemastore.Snapshot{State: schemastore.Empty()}
	about = func(subject string) *request {
		return &request{s: s, Call: schema.Call{Body: encoded[subject]}, Session: &schemastoresvc.Session{Snapshot: now},
			args: []string{subject}}
	}
	for _, subject := range []string{"rules", "event"} {
		var err error
		if encoded[subject], err = json.Marshal(bodies[subject]); err != nil {
			tb.Fatal(err)
		}
		d, err := about(subject).draft(tb.Context(), nil)
		if err != nil {
			tb.Fatal(err)
		}
		m.At(effect.Moment{Room: effect.HasRoom})
		e := m.Do(1, schemastore.Limits{Bytes: 1 << 20, BatchBytes: 1 << 20}, func(c *schemastore.Change) error {
			_, err := c.Register(schemastore.Registration{Subject: subject, Schema: d.Schema, Compared: c.Basis(subject)})
			return err
		})
		outcome, _ := e.Replies[0].Response.(schemastore.Outcome)
		if now = outcome.Snapshot; outcome.Err != nil {
			tb.Fatal(outcome.Err)
		}
	}
	return s, about
}

func TestLookUp_AKnownSchemaIsNotParsedAgain(t *testing.T) {
	s, about := withLargeImport(t)
	serialized := func() *request {
		r := about("event")
		r.query = map[string][]string{"format": {"serialized"}}
		return r
	}
	if _, err := lookUp(t.Context(), serialized()); err != nil {
		t.Fatal(err)
	}
	for s.cpuSlots.TryAcquire(1) { // From here on, every parse would wait until the request ends.
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for _, r := range []*request{about("rules"), about("event"), serialized()} {
		if _, err := lookUp(ctx, r); err != nil {
			t.Error(r.args, err)
		}
	}
	if _, err := register(ctx, about("event")); err != nil {
		t.Error(err)
	}
}

func BenchmarkLookUp(b *testing.B) {
	s, about := withLargeImport(b)
	for _, subject := range []string{"rules", "event"} {
		for _, cache := range []string{"cold", "warm"} {
			b.Run(subject+"/"+cache, func(b *testing.B) {
				for b.Loop() {
					if cache == "cold" {
						s.parsed = parseCache{}
					}
					found, err := lookUp(b.Context(), about(subject))
					if err != nil || answerWith(found, "").Code != 0 {
						b.Fatal(err)
					}
				}
			})
		}
	}
}

func TestParseCache_StaysWithinItsLimit(t *testing.T) {
	var c parseCache
	for key := range 100 {
		if c.put(key, key, 1<<20); c.get(key) != key || c.bytes > parseCacheBytesMax || len(c.results) > parseCacheBytesMax>>20 {
			t.Fatalf("after result %d, the cache has %d results in %d bytes", key, len(c.results), c.bytes)
		}
	}
}

func TestDraft_CountsValuesBeforeItDecodesThem(t *testing.T) {
	body := []byte(`{"schema":"\"int\"","references":[` + strings.Repeat("{},", 2_000_000) + `{}]}`)
	r := &request{s: New(t.Context(), Options{}), Call: schema.Call{Body: body}}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := r.draft(t.Context(), nil)
	runtime.ReadMemStats(&after)
	if took := after.TotalAlloc - before.TotalAlloc; schema.CodeOf(err) != schema.TooLarge || took > 1<<20 {
		t.Errorf("the request has allocated %d bytes: %v", took, err)
	}
}

// Only the values of a JSON text count toward the limit, whatever its strings contain.
func FuzzHasTooManyValues(f *testing.F) {
	for _, seed := range []string{`,`, `\`, `"`, `[{\"`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, part string) {
		quoted, err := json.Marshal(strings.Repeat(",", bodyValuesMax) + part)
		if err != nil {
			t.Fatal(err)
		}
		list := func(values int) []byte { return fmt.Appendf(nil, "[%s%s]", quoted, strings.Repeat(",0", values-1)) }
		if hasTooManyValues(list(bodyValuesMax)) || !hasTooManyValues(list(bodyValuesMax+1)) {
			t.Errorf("the values after the string %q are miscounted", part)
		}
	})
}
