//go:build rig

package compat_test

import (
	"bytes"
	"context"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"holdfast/internal/ops/decode/decodetest"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/schemas"
)

// originalBytes matches a field of a JSON line that holds a key or value with a schema id.
var originalBytes = regexp.MustCompile(`"(key|value)(_base64":"AA[^"]*|":"\\u0000(\\.|[^"\\])*)",`)

// Confluent's deserializers must read the same from a record of Confluent's serializers and from its copy through
// `consume --decode` and `produce --encode`.
func TestConfluentReadsWhatWasEncoded(t *testing.T) {
	began, b, registry, source := time.Now(), start(t), decodetest.NewRegistry(t).URL, topicName("orders")
	cl := rig.NewClient(t, b.addr)
	rig.CreateTopics(t, cl, rig.Topic{Name: source, Partitions: 1})
	run := func(input string, args ...string) string {
		ctx, cancel := context.WithTimeout(t.Context(), rig.Limit(2*time.Minute))
		defer cancel()
		cmd := exec.CommandContext(ctx, rig.Binary(t), append(args, "-b", b.addr, "-f", "jsonl")...)
		var talk bytes.Buffer
		cmd.Env, cmd.Stdin, cmd.Stderr = []string{"HOME=" + t.TempDir()}, strings.NewReader(input), &talk
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v\n%s", args, err, &talk)
		}
		return string(out)
	}
	written := schemas.Write(t, b.addr, registry, source, schemas.InFront)
	decoded := strings.SplitAfter(run("", "consume", source, "-o", ":end", "--schema-registry", registry), "\n")
	byFormat, records := map[string][]string{}, map[string][]schemas.Written{}
	for i, w := range written {
		byFormat[w.Format] = append(byFormat[w.Format], decoded[i])
		records[w.Format] = append(records[w.Format], w)
	}
	for format, lines := range byFormat {
		topic := source + "-" + format // Write registers each format's subjects under this name.
		rig.CreateTopics(t, cl, rig.Topic{Name: topic, Partitions: 1})
		run(strings.Join(lines, ""), "produce", topic)
		// Without its original bytes, a line must be encoded again.
		decodedOnly := originalBytes.ReplaceAllString(strings.Join(lines, ""), "")
		run(decodedOnly, "produce", topic, "--encode", "--schema-registry", registry)
		read := schemas.Read(t, b.addr, registry, topic, slices.Repeat(records[format], 2))
		if diff := cmp.Diff(read[:len(lines)], read[len(lines):]); diff != "" {
			t.Errorf("%s (-original +encoded):\n%s", format, diff)
		}
	}
	rig.Record(t, rig.Result{Rounds: len(written), Seconds: time.Since(began).Seconds(),
		What: "Confluent's Python deserializers read the keys and values of produce --encode in three formats, with references"})
}
