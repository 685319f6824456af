package schemaapi

import (
	"crypto/sha256"
	"fmt"
	"net/url"
	"slices"
	"testing"

	"holdfast/internal/coordinator/schemastore"
	"holdfast/internal/coordinator/schemastoresvc"
	"holdfast/internal/protocol/schema"
)

// hidingOne allows describing every subject but s0501, and counts the subjects that it is asked about.
type hidingOne struct {
	onlyRight
	asked int
}

func (h *hidingOne) Has(_ schema.Caller, _ Permission, subject string) bool {
	h.asked++
	return subject != "s0501"
}

func TestListSchemas_APageVisitsOnlyTheSubjectsUpToItsEnd(t *testing.T) {
	c := &schemastore.Change{State: *schemastore.Empty()}
	for i := range 2000 {
		subject := fmt.Sprintf("s%04d", i/2)
		x := schema.Schema{Type: schema.Avro, Text: `"string"`, Sum: sha256.Sum256(fmt.Append(nil, i))}
		if _, err := c.Register(schemastore.Registration{Subject: subject, Schema: x, Compared: c.Basis(subject)}); err != nil {
			t.Fatal(err)
		}
	}
	for _, x := range []struct {
		query   string
		want    []string
		visited int
	}{
		{"limit=3", []string{"s0000/1", "s0000/2", "s0001/1"}, 2},
		{"offset=3&limit=2", []string{"s0001/2", "s0002/1"}, 3},
		{"latestOnly=true&offset=500&limit=2", []string{"s0500/2", "s0502/2"}, 503},
		{"latestOnly=true&offset=500&limit=2&fromSubject=s0500", []string{"s0500/2", "s0502/2"}, 3},
		{"latestOnly=true&subjectPrefix=s09&fromSubject=s0998", []string{"s0998/2", "s0999/2"}, 2},
		{"subjectPrefix=s0007&fromSubject=s0001", []string{"s0007/1", "s0007/2"}, 1},
		{"offset=1997&limit=9223372036854775807", []string{"s0999/2"}, 1000},
		{"offset=5000&limit=1", nil, 1000},
	} {
		rights := &hidingOne{}
		r := &request{s: &Service{o: Options{Authorizer: rights}},
			Session: &schemastoresvc.Session{Snapshot: schemastore.Snapshot{State: &c.State}}}
		r.query, _ = url.ParseQuery(x.query)
		answer, err := listSchemas(t.Context(), r)
		page, _ := answer.([]schemaResponse)
		var got []string
		for _, v := range page {
			got = append(got, fmt.Sprint(v.Subject, "/", v.Version))
		}
		if err != nil || !slices.Equal(got, x.want) || rights.asked != x.visited {
			t.Errorf("%s: got %v and %v from %d subjects, want %v from %d", x.query, got, err, rights.asked, x.want, x.visited)
		}
	}
}
