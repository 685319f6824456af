package table

import (
	"bufio"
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

// summary is one client's line.
type summary struct {
	client, version string
	passed          map[string]int // by the first word of the feature
	total           map[string]int
	notes           []string
}

// Part is one table of the page, under a heading of its own.
type Part struct {
	heading string
	text    string
	columns []string // the first words of features, in the order of the table
}

// Clients and Programs are the parts of the page. A run of one leaves the other as it is.
var (
	Clients = Part{
		heading: "Clients, frameworks and tools",
		text: "The checks in the column *survive* verify that a producer loses no acknowledged record when a broker is killed. " +
			"The column *compacted* tests reading topics from " +
			"which compaction has removed records. The column *mirrored* tests reading topics that Holdfast has copied from another " +
			"cluster. The column *share* tests two consumers of a share group, also while brokers are killed. The checks in the " +
			"column *app* run a sample application of a framework, such as Kafka Streams, against Holdfast. The column " +
			"*tool* compares the output of Kafka's own tools on Holdfast and on " +
			"Apache Kafka. The column *suite* counts the client library's own tests, run against Holdfast.",
		columns: []string{"produce", "consume", "compacted", "mirrored", "group", "share", "admin", "login", "survive",
			"app", "tool", "suite"},
	}
	Programs = Part{
		heading: "Transactions and KIP-848 groups",
		text: "During the tests in the columns *transactions* and *KIP-848*, one of three brokers is killed every 10 s. In the " +
			"*transactions* test, an application copies a topic, and is killed while a transaction is open. A `read_committed` " +
			"consumer must then get every record once and in order, and no aborted record. In the *KIP-848* test, a running group of " +
			"`read_committed` consumers switches to the new consumer protocol and back. The *tool* test runs `kafka-transactions.sh`, " +
			"`kafka-consumer-groups.sh` and `kafka-configs.sh` against open transactions and a running consumer group.",
		columns: []string{"transactions", "KIP-848", "tool"},
	}
)

const pageHead = "# Compatibility\n\nThis page lists the Kafka clients and tools that are tested against Holdfast. `make prove` " +
	"writes this page; never edit it by hand.\n\nEach table cell shows how many of a client's compatibility checks passed out " +
	"of how many ran, as in 16/16. " +
	"A check with the note *This client skips*, usually for a feature that the client lacks, is not counted. " +
	"A test that a client's own test suite skips counts as not passed if its note begins with *Holdfast differs*. A " +
	"note that begins with *Holdfast differs* explains why a check did not pass.\n"

// Replace returns the page with this part made of the rows; header is what the run was made on.
func (p Part) Replace(page string, rows []Row, header string) string {
	const above = "\n## "
	parts, fresh := strings.Split(page, above)[1:], p.markdown(rows, header)
	if at := slices.IndexFunc(parts, func(text string) bool { return strings.HasPrefix(text, p.heading+"\n") }); at >= 0 {
		parts[at] = fresh
	} else {
		parts = append(parts, fresh)
	}
	return pageHead + above + strings.Join(parts, above)
}

func (p Part) markdown(rows []Row, header string) string {
	var out strings.Builder
	out.WriteString(p.heading + "\n\n" + header + "\n" + p.text + "\n\n| client | version |")
	for _, c := range p.columns {
		out.WriteString(" " + c + " |")
	}
	out.WriteString(" notes |\n|---|---|" + strings.Repeat("---|", len(p.columns)+1) + "\n")
	for _, s := range summarise(rows) {
		fmt.Fprintf(&out, "| %s | %s |", s.client, s.version)
		for _, c := range p.columns {
			cell := ""
			if s.total[c] > 0 {
				cell = fmt.Sprintf("%d/%d", s.passed[c], s.total[c])
			}
			fmt.Fprintf(&out, " %s |", cell)
		}
		fmt.Fprintf(&out, " %s |\n", strings.Join(s.notes, "<br>"))
	}
	return out.String()
}

func summarise(rows []Row) []*summary {
	var all []*summary
	by := map[string]*summary{}
	for _, r := range rows {
		s := by[r.Client]
		if s == nil {
			s = &summary{client: r.Client, version: r.Version, passed: map[string]int{}, total: map[string]int{}}
			by[r.Client] = s
			all = append(all, s)
		}
		s.add(r)
	}
	for _, s := range all {
		s.notes = fold(s.notes)
	}
	return all
}

func (s *summary) add(r Row) {
	c, _, _ := strings.Cut(r.Feature, " ")
	why := cell(r.Why)
	switch r.Verdict {
	case "passed":
		s.passed[c]++
		s.total[c]++
		if why != "" {
			s.notes = append(s.notes, "Caveat from the check *"+r.Feature+"*: "+why)
		}
	case "unsupported":
		s.notes = append(s.notes, "This client skips the check *"+r.Feature+"*: "+why)
	case "not run":
		s.notes = append(s.notes, "The test run left out the check *"+r.Feature+"*: "+why)
	default:
		s.total[c]++
		s.notes = append(s.notes, "Holdfast "+r.Verdict+" in the check *"+r.Feature+"*: "+why)
	}
}

// fold joins notes that differ only in the feature, and names every one.
func fold(notes []string) []string {
	var out []string
	first, others := map[string]int{}, map[int][]string{}
	for _, n := range notes {
		why := n[max(strings.LastIndex(n, ": "), 0):]
		if at, ok := first[why]; ok {
			others[at] = append(others[at], feature(n))
			continue
		}
		first[why] = len(out)
		out = append(out, n)
	}
	for at, names := range others {
		out[at] += " (the same applies to *" + strings.Join(names, "*, *") + "*)"
	}
	return out
}

// feature is what a note is about.
func feature(note string) string {
	for _, verdict := range []string{"This client skips the check *", "The test run left out the check *",
		"Holdfast differs in the check *", "Holdfast failed in the check *", "Caveat from the check *"} {
		note = strings.TrimPrefix(note, verdict)
	}
	name, _, _ := strings.Cut(note, "*: ")
	return name
}

func cell(s string) string {
	s = strings.ReplaceAll(strings.ReplaceAll(s, "|", "/"), "\n", " ")
	if len(s) > 300 {
		s = s[:300] + "..."
	}
	return s
}
