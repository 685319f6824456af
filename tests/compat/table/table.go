package table

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
)

// Row is one cell that a run reports: how one client did at one feature.
type Row struct {
	Client  string `json:"client"`
	Version string `json:"version"`
	Feature string `json:"feature"`
	Verdict string `json:"verdict"` // passed, failed, unsupported (by the client), differs (with the reason), not run
	Why     string `json:"why,omitempty"`
}

// Read takes rows from JSON lines; the last of one client and feature counts.
func Read(r io.Reader) ([]Row, error) {
	var rows []Row
	at := map[[2]string]int{}
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var row Row
		if err := json.Unmarshal(lines.Bytes(), &row); err != nil {
			return nil, fmt.Errorf("read rows: %w", err)
		}
		k := [2]string{row.Client, row.Feature}
		if i, ok := at[k]; ok {
			rows[i] = row
			continue
		}
		at[k] = len(rows)
		rows = append(rows, row)
	}
	return rows, lines.Err()
}

// Run is the saved outcome of one suite of tests/prove.
type Run struct {
	Suite   string    `json:"suite"`
	Only    string    `json:"only,omitempty"` // Only names the checks if they ran apart from the rest of the suite.
	Commit  string    `json:"commit"`
	Date    string    `json:"date"`
	Machine string    `json:"machine"`
	Clients []Summary `json:"clients"`
}

// Summary is the outcome of one client. It counts the checks by the first word of their feature, which is their column.
type Summary struct {
	Client  string         `json:"client"`
	Version string         `json:"version"`
	Passed  map[string]int `json:"passed"`
	Total   map[string]int `json:"total"`
	Notes   []Note         `json:"notes,omitempty"`
}

// Note lists the features of a client that have the same verdict for the same reason.
type Note struct {
	Verdict  string   `json:"verdict"`
	Features []string `json:"features"`
	Why      string   `json:"why"`
}

// Summarise returns a Summary for each client, in the order of the page.
func Summarise(rows []Row) (all []Summary) {
	for _, r := range rows {
		at := slices.IndexFunc(all, func(s Summary) bool { return s.Client == r.Client })
		if at < 0 {
			at, all = len(all), append(all, Summary{Client: r.Client, Passed: map[string]int{}, Total: map[string]int{}})
		}
		all[at].add(r)
	}
	slices.SortFunc(all, func(a, b Summary) int { return compareUse(a.Client, b.Client) })
	return all
}

func (s *Summary) add(r Row) {
	s.Version = cmp.Or(s.Version, r.Version)
	column, _, _ := strings.Cut(r.Feature, " ")
	if r.Verdict != "unsupported" && r.Verdict != "not run" {
		s.Total[column]++
	}
	if r.Verdict == "passed" {
		s.Passed[column]++
		if r.Why == "" {
			return
		}
	}
	why := fmt.Sprintf("%.300s", strings.ReplaceAll(r.Why, "\n", " "))
	at := slices.IndexFunc(s.Notes, func(n Note) bool { return n.Verdict == r.Verdict && n.Why == why })
	if at < 0 {
		at, s.Notes = len(s.Notes), append(s.Notes, Note{Verdict: r.Verdict, Why: why})
	}
	s.Notes[at].Features = append(s.Notes[at].Features, r.Feature)
}

// Replace returns the runs with `fresh` instead of the earlier runs of its suite.
func Replace(runs []Run, fresh Run) []Run {
	runs = append(slices.DeleteFunc(slices.Clone(runs), func(r Run) bool { return r.Suite == fresh.Suite }), fresh)
	slices.SortStableFunc(runs, func(a, b Run) int { return cmp.Compare(a.Suite, b.Suite) })
	return runs
}
