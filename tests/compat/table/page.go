package table

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// byUse orders the clients by an estimate of how widely they are used: current libraries, then frameworks and tools,
// then old versions. Other clients follow by name.
var byUse = []string{
	"Apache Kafka Java client", "confluent-kafka (Python)", "kafka-python", "kafkajs", "sarama", "kafka-go", "confluent-kafka-go",
	"franz-go", "aiokafka", "kcat (librdkafka)", "rskafka (Rust)",
	"Spring Kafka", "Spring's retry topics", "Kafka Streams", "Kafka Connect", "Debezium for PostgreSQL", "Flink",
	"Flink with pooled transactional ids", "MirrorMaker 2", "Apache Kafka's tools", "Apache Kafka's tools for share groups",
	"faust-streaming", "Quix Streams",
	"librdkafka 2.3.0", "librdkafka 2.0.2", "librdkafka 1.6.0", "librdkafka 1.3.0", "librdkafka 0.11.6", "kafka-python of 2019",
	"sarama of 2018",
}

func compareUse(a, b string) int {
	rank := func(client string) int {
		if at := slices.Index(byUse, client); at >= 0 {
			return at
		}
		return len(byUse)
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a, b))
}

var columns = []struct{ name, checks string }{
	{"produce", "The client writes with each compression, with and without idempotence."},
	{"consume", "It reads from the start, from an offset and from a timestamp."},
	{"group", "Its consumers join a group, commit, rebalance and restart."},
	{"admin", "It creates, changes, describes and deletes topics, and describes and deletes groups."},
	{"login", "It logs in with SASL over TLS."},
	{"survive", "No acknowledged record is lost when the broker is killed."},
	{"transactions", "An application copies a topic, and is killed in a transaction. One of three brokers is killed every 10 s. " +
		"A `read_committed` consumer must get every record once and in order, and no aborted record."},
	{"KIP-848", "Under the same kills, a group of `read_committed` consumers switches to the new consumer protocol and back."},
	{"share", "Two consumers work in a share group, also while brokers are killed."},
	{"compacted", "The client reads topics from which compaction has removed records."},
	{"mirrored", "It reads topics that were copied from another cluster."},
	{"app", "A sample application of the framework runs."},
	{"tool", "Kafka's tools print what they print with Apache Kafka. Those for open transactions, running KIP-848 groups and " +
		"share groups are compared with patterns instead."},
	{"suite", "The library's own tests run. " +
		"In this column, a test that is skipped because of Holdfast counts as not passed."},
}

const pageHead = "# Tested clients\n\n" +
	"These Kafka clients, frameworks and tools are tested against Holdfast. `make prove-suites` writes this page; never edit it by " +
	"hand.\n\n" +
	"A cell shows how many [checks](#what-the-columns-check) passed, out of those that [ran](#when-the-checks-ran). " +
	"[Skipped checks](#skipped-checks) are not counted. † marks [a caveat, a difference or a failure](#caveats-and-differences).\n\n" +
	"An empty cell means that no such check ran. The Java client's transactions are in the row TransactionalMessageCopier. " +
	"Some clients [need a setting to keep running through a failover](../guide/failover.md).\n\n"

// noteLabels introduces the notes of each verdict, except for skipped checks, which have their own section.
var noteLabels = map[string]string{
	"passed": "Caveat for ", "not run": "Did not run ", "differs": "Holdfast differs in ", "failed": "Holdfast failed in ",
}

// Page returns docs/reference/clients.md. The results that several runs have for a client are added up in one row.
func Page(runs []Run) string {
	byClient := map[string][]Summary{}
	var origins, legend, rows, caveats strings.Builder
	for _, r := range runs {
		for _, s := range r.Clients {
			byClient[s.Client] = append(byClient[s.Client], s)
		}
		what := "`" + r.Suite + "`"
		if r.Only != "" {
			what += ", only " + r.Only
		}
		fmt.Fprintf(&origins, "- %s: %s on commit %s (%s)\n", what, r.Date, r.Commit, r.Machine)
	}
	rows.WriteString("| client | version |")
	for _, c := range columns {
		rows.WriteString(" " + c.name + " |")
		fmt.Fprintf(&legend, "- **%s**: %s\n", c.name, c.checks)
	}
	rows.WriteString("\n|" + strings.Repeat("---|", 2+len(columns)) + "\n")
	var inOrder []Summary
	for _, client := range slices.SortedFunc(maps.Keys(byClient), compareUse) {
		name, notes := client, noteList(byClient[client])
		if notes != "" {
			name += " †"
		}
		fmt.Fprintf(&rows, "| %s | %s |\n", name, strings.Join(cells(byClient[client]), " | "))
		caveats.WriteString(notes)
		inOrder = append(inOrder, byClient[client]...)
	}
	return pageHead + rows.String() +
		"\n## Caveats and differences\n\n" + caveats.String() +
		"\n## What the columns check\n\n" + legend.String() +
		"\n## When the checks ran\n\n" + origins.String() +
		"\nThe suite `programs` checks transactions, KIP-848 groups and the tools for both. This command repeats all checks:\n\n" +
		"    go run ./tests/prove -only compat,programs\n" +
		"\n## Skipped checks\n\n[The saved results](../../tests/prove/clients.json) name each skipped check.\n\n" + skipTable(inOrder)
}

// cells returns a client's versions, and its result in each column.
func cells(summaries []Summary) []string {
	var versions []string
	for _, s := range summaries {
		if s.Version != "" && !slices.Contains(versions, s.Version) {
			versions = append(versions, s.Version)
		}
	}
	list := []string{strings.Join(versions, ", ")}
	for _, c := range columns {
		passed, total, cell := 0, 0, ""
		for _, s := range summaries {
			passed, total = passed+s.Passed[c.name], total+s.Total[c.name]
		}
		if total > 0 {
			cell = fmt.Sprintf("%d/%d", passed, total)
		}
		list = append(list, cell)
	}
	return list
}

// noteList returns a list item with the notes about the checks of a client that ran, or "" if there are none.
func noteList(summaries []Summary) string {
	var items strings.Builder
	for _, s := range summaries {
		for _, n := range s.Notes {
			if n.Verdict != "unsupported" {
				fmt.Fprintf(&items, "  - %s*%s*: %s\n", noteLabels[n.Verdict], strings.Join(n.Features, "*, *"), n.Why)
			}
		}
	}
	if items.Len() == 0 {
		return ""
	}
	return "- **" + summaries[0].Client + "**\n" + items.String()
}

// skipTable returns a table with each reason for which checks were skipped, and the clients to which it applies.
func skipTable(summaries []Summary) string {
	var reasons []string
	clients := map[string][]string{}
	for _, s := range summaries {
		for _, n := range s.Notes {
			if n.Verdict != "unsupported" || slices.Contains(clients[n.Why], s.Client) {
				continue
			}
			if clients[n.Why] == nil {
				reasons = append(reasons, n.Why)
			}
			clients[n.Why] = append(clients[n.Why], s.Client)
		}
	}
	var rows strings.Builder
	for _, why := range reasons {
		fmt.Fprintf(&rows, "| %s | %s |\n", strings.Join(clients[why], ", "), strings.ReplaceAll(why, "|", `\|`))
	}
	return "| clients | why some checks were skipped |\n|---|---|\n" + rows.String()
}
