//go:build rig

package verdicts_test

import (
	"bytes"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"

	"holdfast/internal/protocol/avsc"
	"holdfast/internal/protocol/avsc/avsctest"
	"holdfast/internal/protocol/schema"
	"holdfast/tests/harness/schemas"
)

func TestAvroVerdictsAreApaches(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	var pairs []string
	for seen := map[string]bool{}; len(pairs) < 10_000; {
		reader, writer := avsctest.Pair(random.IntN)
		if pair := reader.Text + "\t" + writer.Text; !seen[pair] {
			pairs, seen[pair] = append(pairs, pair), true
		}
	}
	verdicts, kinds := map[string]int{}, map[string]int{}
	for i, answer := range askApacheAvro(t, pairs) {
		readerText, writerText, _ := strings.Cut(pairs[i], "\t")
		theirs, printed, _ := strings.Cut(answer, "\t")
		var c schema.Comparison
		reader := parseAvro(t, readerText)
		reader.Reads(parseAvro(t, writerText), &c)
		ours := "COMPATIBLE"
		for _, f := range c.Findings {
			ours = "INCOMPATIBLE"
			kinds[f.Kind]++
		}
		if ours != theirs || c.Err() != nil {
			t.Fatalf("pair %d: %s %v %v\nApache Avro: %s\nreader %s\nwriter %s",
				i, ours, c.Findings, c.Err(), answer, readerText, writerText)
		}
		if !bytes.Equal(parseAvro(t, printed).Form(), reader.Form()) {
			t.Fatalf("as Java prints it, it is another schema:\n%s\n%s", readerText, printed)
		}
		verdicts[ours]++
	}
	t.Logf("verdicts: %v; findings: %v", verdicts, kinds)
	if min(verdicts["COMPATIBLE"], verdicts["INCOMPATIBLE"]) < len(pairs)/3 || len(kinds) < 6 {
		t.Error("the pairs are not well mixed")
	}
}

func parseAvro(t *testing.T, text string) schema.Parsed {
	t.Helper()
	p, err := avsc.Parse(schema.Source{Text: text})
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return p
}

func askApacheAvro(t *testing.T, pairs []string) []string {
	t.Helper()
	java := exec.CommandContext(t.Context(), "java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx256m",
		"-cp", schemas.ApacheAvro(t), "testdata/AvroVerdicts.java")
	java.Stdin, java.Stderr = strings.NewReader(strings.Join(pairs, "\n")), os.Stderr
	out, err := java.Output()
	answers := strings.Split(strings.TrimSpace(string(out)), "\n")
	if err != nil || len(answers) != len(pairs) {
		t.Fatalf("%d answers to %d pairs: %v", len(answers), len(pairs), err)
	}
	return answers
}
