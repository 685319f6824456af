package shares_test

import (
	"os"
	"strings"
	"testing"
)

const (
	recordFile = "testdata/kafka.txt"
	arrow      = " => "
)

// recorded returns Kafka's recorded responses by step name.
func recorded(t *testing.T) map[string]string {
	text, err := os.ReadFile(recordFile)
	if err != nil {
		t.Fatal(err)
	}
	answers := map[string]string{}
	for line := range strings.Lines(string(text)) {
		step, answer, _ := strings.Cut(strings.TrimSuffix(line, "\n"), arrow)
		if _, twice := answers[step]; twice {
			t.Fatalf("two steps are called %q", step)
		}
		answers[step] = answer
	}
	return answers
}
