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
		text: "| column | what it checks |\n" +
			"|---|---|\n" +
			"| compacted | reading topics from which compaction has removed records |\n" +
			"| mirrored | reading topics that were copied from another cluster |\n" +
			"| share | two consumers of a share group, also while brokers are killed |\n" +
			"| survive | that no acknowledged record is lost when a broker is killed |\n" +
			"| app | a sample application of the framework |\n" +
			"| tool | the output of Kafka's tools, compared with that on Apache Kafka |\n" +
			"| suite | the library's own tests; one that is skipped because of Holdfast counts as not passed |",
		columns: []string{"produce", "consume", "compacted", "mirrored", "group", "share", "admin", "login", "survive",
			"app", "tool", "suite"},
	}
	Programs = Part{
		heading: "Transactions and KIP-848 groups",
		text: "During *transactions* and *KIP-848*, one of three brokers is killed every 10 s. In the *transactions* test, an " +
			"application copies a topic, and is killed while a transaction is open. A `read_committed` consumer must then get " +
			"every record once and in order, and no aborted record. In the *KIP-848* test, a running group of `read_committed` " +
			"consumers switches to the new consumer protocol and back. The *tool* test runs `kafka-transactions.sh`, " +
			"`kafka-consumer-groups.sh` and `kafka-configs.sh` against open transactions and a running consumer group.",
		columns: []string{"transactions", "KIP-848", "tool"},
	}
)

const pageHead = "# Compatibility\n\n" +
	"These Kafka clients and tools are tested against Holdfast. `make prove-suites` writes this page; never edit it by hand.\n\n" +
	"A cell shows how many checks passed, out of those that ran. The checks that a client skips, usually because it lacks" +
	" the feature, are not counted.\n"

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
			s.notes = append(s.notes, "Caveat for *"+r.Feature+"*: "+why)
		}
	case "unsupported":
		s.notes = append(s.notes, "Skips *"+r.Feature+"*: "+why)
	case "not run":
		s.notes = append(s.notes, "Did not run *"+r.Feature+"*: "+why)
	default:
		s.total[c]++
		s.notes = append(s.notes, "Holdfast "+r.Verdict+" in *"+r.Feature+"*: "+why)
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
		out[at] += " (also *" + strings.Join(names, "*, *") + "*)"
	}
	return out
}

// feature is what a note is about.
func feature(note string) string {
	for _, verdict := range []string{"Skips *", "Did not run *",
		"Holdfast differs in *", "Holdfast failed in *", "Caveat for *"} {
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
