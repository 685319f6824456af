package options_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cli/compat/options"
)

var (
	spec = options.Spec{"topic": options.One, "topic-id": options.One, "list": options.Flag, "codec": options.Optional,
		"reader-property property p": options.Many}
	names = []string{"topic", "topic-id", "list", "codec", "reader-property"}
)

// spelt returns a parsed command line in canonical form: full option names, with each value after "=".
func spelt(line options.Line) (args []string) {
	for _, name := range names {
		for _, value := range line.Values(name) {
			if name == "list" {
				args = append(args, "--list")
			} else {
				args = append(args, "--"+name+"="+value)
			}
		}
	}
	if len(line.Words) > 0 {
		args = append(append(args, "--"), line.Words...)
	}
	return args
}

var lines = map[string]string{
	"--topic a --list":             "--topic=a --list",
	"-topic=a=b -list":             "--topic=a=b --list",
	"--topic --list":               "--topic=--list",
	"--topic= a":                   "--topic= -- a",
	"--topic-i x --l":              "--topic-id=x --list",
	"--list=true":                  "--list",
	"--codec --list":               "--list --codec=",
	"--codec lz4 -":                "--codec=lz4 -- -",
	"-p a=1 --prop b=2 --reader c": "--reader-property=a=1 --reader-property=b=2 --reader-property=c",
	"1 -p x 20 -- --list":          "--reader-property=x -- 1 20 --list",
	"--top a":                      "top is not a recognized option: write --topic or --topic-id",
	"--list --password=secret":     "password is not a recognized option",
	"--=a":                         " is not a recognized option",
	"---list":                      "-list is not a recognized option",
	"--list --topic":               "option --topic requires an argument",
	"--topic a --topic b":          "option --topic may be given only once",
	"--list=false":                 "option --list takes no value",
}

func TestParse_SpellingsAndMistakes(t *testing.T) {
	for args, want := range lines {
		line, err := spec.Parse(strings.Fields(args))
		got := strings.Join(spelt(line), " ")
		if err != nil {
			got = fmt.Sprint(err)
		}
		if got != want {
			t.Errorf("%s: %q, want %q", args, got, want)
		}
	}
}

// Parsing the canonical form of a command line gives the same result as parsing the original.
func FuzzParse(f *testing.F) {
	for args := range lines {
		f.Add(args)
	}
	f.Fuzz(func(t *testing.T, args string) {
		line, err := spec.Parse(strings.Split(args, " "))
		if err != nil {
			return
		}
		again, err := spec.Parse(spelt(line))
		if err != nil || !slices.Equal(spelt(again), spelt(line)) {
			t.Fatalf("%q is %q, and that is %q: %v", args, spelt(line), spelt(again), err)
		}
	})
}
