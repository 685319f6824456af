package compat

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func propertiesOf(pairs ...string) *properties {
	p := &properties{used: map[string]bool{}}
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		p.set(key, value)
	}
	return p
}

// The scanner splits lines as Java does (at CR, LF or CRLF), even if the input arrives one byte at a time.
func FuzzLineScanner(f *testing.F) {
	for _, seed := range []string{"", "a", "a\n", "\n\n", "a\r\nb\rc\n", "\r\r\n\n", "a\r\n", "a\r\nb"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var want, got []string
		for line := range strings.Lines(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)) {
			want = append(want, strings.TrimSuffix(line, "\n"))
		}
		s := newLineScanner(iotest.OneByteReader(strings.NewReader(text)), len(text)+1)
		for s.Scan() {
			got = append(got, s.Text())
		}
		if s.Err() != nil || !slices.Equal(got, want) {
			t.Fatalf("%q: %q, want %q: %v", text, got, want, s.Err())
		}
	})
}

// A parsed record's value is a suffix of the line, and is null only if the line ends with the null marker.
func FuzzLineFormat(f *testing.F) {
	for _, seed := range []string{"", "h:1,i:N\tk\tv", "N\tN\tN", "h:1,\t\t", "h\tk\tv", "N:1\tk\tv", "k\tv"} {
		f.Add([]byte(seed), false)
		f.Add([]byte(seed), true)
	}
	f.Fuzz(func(t *testing.T, line []byte, lenient bool) {
		format := newLineFormat(propertiesOf("parse.key=true", "parse.headers=true", "null.marker=N"))
		format.lenient = lenient
		r, err := format.parse(line)
		if err == nil && (!bytes.HasSuffix(line, r.Value) || r.Value == nil && !bytes.HasSuffix(line, []byte("N"))) {
			t.Fatalf("%q has the value %#v", line, r.Value)
		}
	})
}

// In an accepted replica assignment, all partitions have the same number of distinct replicas.
func FuzzParseAssignment(f *testing.F) {
	for _, seed := range []string{"", "1", "1:2, 2:3", "1:1", "1,2:3", "a", "1,", "99999999999"} {
		f.Add(seed)
	}
	if got, err := parseAssignment("1:2, 2:3"); err != nil || len(got) != 2 || got[1][1] != 3 {
		f.Fatalf("a good seed is read as %+v: %v", got, err)
	}
	f.Fuzz(func(t *testing.T, text string) {
		all, _ := parseAssignment(text)
		for _, replicas := range all {
			if distinct := slices.Compact(slices.Sorted(slices.Values(replicas))); len(distinct) != len(all[0]) {
				t.Fatalf("%q is %v", text, all)
			}
		}
	})
}

// Parsing an already parsed address list does not change it.
func FuzzParseAddresses(f *testing.F) {
	for _, seed := range []string{"PLAINTEXT://kafka:9092, :9093", "[::1]:9092", "kafka", "kafka:port", ","} {
		f.Add(seed)
	}
	if got, err := parseAddresses("PLAINTEXT://kafka:9092"); err != nil || !slices.Equal(got, []string{"kafka:9092"}) {
		f.Fatalf("a good seed is read as %+v: %v", got, err)
	}
	f.Fuzz(func(t *testing.T, list string) {
		all, err := parseAddresses(list)
		if again, _ := parseAddresses(strings.Join(all, ",")); err == nil && !slices.Equal(all, again) {
			t.Fatalf("%q is %q, and that is %q", list, all, again)
		}
	})
}

func TestJavaFloat(t *testing.T) {
	for want, x := range map[string]float64{"0.0": 0, "-2.5": -2.5, "0.001": 1e-3, "9.0E-4": 9e-4, "9999999.0": 9999999, "1.0E7": 1e7,
		"1.25E100": 1.25e100, "NaN": math.NaN(), "-Infinity": math.Inf(-1)} {
		if got := javaFloat(x, 64); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestDescription_FiltersOfPartitions(t *testing.T) {
	d := description{name: "t", configs: []kadm.Config{{Key: "min.insync.replicas", Value: new("2")}},
		reassignments: map[int32]kadm.ListPartitionReassignmentsResponse{1: {AddingReplicas: []int32{4}, RemovingReplicas: []int32{1}}}}
	three := []int32{1, 2, 3}
	moving := partitionState{Partition: 1, LeaderID: 1, Replicas: []int32{1, 2, 3, 4}, ISR: three}
	for _, c := range []struct {
		state kmsg.DescribeTopicPartitionsResponseTopicPartition
		want  string
	}{
		{partitionState{LeaderID: 1, Replicas: three, ISR: three}, ""},
		{moving, ""},
		{partitionState{LeaderID: 1, Replicas: three, ISR: three[:2]}, "under-replicated at-min-isr"},
		{partitionState{LeaderID: 1, Replicas: three, ISR: three[:1]}, "under-replicated under-min-isr"},
		{partitionState{LeaderID: -1, Replicas: three}, "under-replicated unavailable under-min-isr"},
	} {
		passed := slices.DeleteFunc(slices.Clone(partitionFilters), func(f string) bool { return !d.passes(c.state, f) })
		if got := strings.ReplaceAll(strings.Join(passed, " "), "-partitions", ""); got != c.want {
			t.Errorf("%+v passes %q, want %q", c.state, got, c.want)
		}
	}
	if line := d.partitionLine(moving); !strings.Contains(line, "\tIsr: 1,2,3\tAdding Replicas: 4\tRemoving Replicas: 1\tElr: ") {
		t.Errorf("a partition that moves: %q", line)
	}
}
