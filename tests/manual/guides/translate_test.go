//go:build rig

package guides_test

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
	"holdfast/tests/manual/pages"
)

// inScript has the extra flags that make a command run without prompts and terminate.
var inScript = map[string]string{
	"topic alter": "--yes", "topic trim": "--yes", "topic delete": "--yes", "group offset-delete": "--yes", "group delete": "--yes",
	"txn abort": "--yes", "acl grant": "--yes", "acl delete": "--yes", "cluster balance": "--yes", "cluster upgrade": "--yes",
	"cluster health": "--wait 1m", "consume orders": "-n 10", "bench --rate": "--duration 1s",
}

// The test runs the holdfast commands in the tables of docs/guide/differences.md, in order.
func TestTranslate(t *testing.T) {
	text := pages.Guide(t, "differences.md#kafkas-tools-and-rpk-translated")
	h := sites.StartHoldfast(t, 4, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")
	_, page, _ := strings.Cut(strings.ReplaceAll(text, "'", ""), "\n### Topics")
	rows := regexp.MustCompile("\\| `holdfast ([^`]+)`").FindAllStringSubmatch(page, -1)
	if len(rows) < 40 {
		t.Fatalf("the page has only %d commands", len(rows))
	}
	for _, row := range rows {
		words := strings.Fields(row[1])
		name := strings.Join(words[:min(2, len(words))], " ")
		words = append(words, strings.Fields(inScript[name])...)
		switch name {
		case "topic trim":
			write(t, h, 200)
		case "txn abort":
			write(t, h, 1, kgo.TransactionalID("billing-1"))
		case "group delete": // Recreate the group, which was deleted together with its last offset.
			h.Do("consume", "orders", "--group", "billing", "-n", "1")
		case "consume orders":
			whileWriting(t, h, words)
			continue
		case "log dump":
			dumpLog(t, h)
			continue
		}
		if h.Do(words...); name == "topic delete" {
			h.Do("topic", "undelete", "orders")
		}
	}
}

// write produces count records. If options for a transaction are given, it writes in a transaction and leaves it
// open.
func write(t *testing.T, h sites.Holdfast, count int, transaction ...kgo.Opt) {
	cl := rig.NewClient(t, h.Addr(), append(transaction, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	defer cl.Close()
	if len(transaction) > 0 {
		if err := cl.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
	}
	for range count {
		if err := cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("paid")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}

// whileWriting runs a consume command while it keeps producing, because the consumer may start at the end.
func whileWriting(t *testing.T, h sites.Holdfast, words []string) {
	var err error
	done := make(chan string, 1)
	go func() {
		var out string
		out, err = h.Try(words...)
		done <- out
	}()
	for len(done) == 0 {
		write(t, h, 10)
	}
	if out := <-done; err != nil || strings.Count(out, "paid") != 10 {
		t.Fatalf("holdfast %v ends with the error %v, and prints\n%s", words, err, out)
	}
}

func dumpLog(t *testing.T, h sites.Holdfast) {
	dir := filepath.Join(h.Places[0].DataDir, "orders-0") // Three brokers are left, so each has a replica.
	if out, err := exec.CommandContext(t.Context(), rig.Binary(t), "log", "dump", dir).CombinedOutput(); err != nil {
		t.Fatalf("log dump: %v\n%s", err, out)
	}
}
