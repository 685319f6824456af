// Command mutate draws conditions from the code that acknowledges, deletes, admits or judges, to try whether tests notice
// when one of them is broken. It prints them with their numbers, and writes an overlay for go build and go test.
//
//	go run ./tools/mutate -seed 4711 -out /tmp/mutants
//
// In a program that is built with the overlay, HOLDFAST_MUTANT=7 breaks condition 7. If HOLDFAST_MUTANT_NOTES names a file,
// the program appends "7 reached" to it, and "7 differs" if the condition ever has another value than its replacement.
//
// kinds.txt lists the code, and conditionsOf has the rule by which a condition is broken. With -since COMMIT, the
// conditions come from all product code that was added after that commit, which counts as one kind.
package main

import (
	_ "embed" // for kinds.txt
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"holdfast/tools/mutate/breaker"
)

//go:embed kinds.txt
var kindsList string

func main() {
	seed := flag.Uint64("seed", 1, "the same seed and code give the same conditions")
	each := flag.Int("each", 10, "how many conditions of each kind are drawn")
	out := flag.String("out", "", "the folder for the overlay, outside the repository")
	since := flag.String("since", "", "a commit: draw from all product code that was added after it, instead of from kinds.txt")
	flag.Parse()
	if err := run(os.Stdout, *seed, *each, *out, *since); err != nil {
		fmt.Fprintln(os.Stderr, "mutate:", err)
		os.Exit(1)
	}
}

func run(w io.Writer, seed uint64, each int, out, since string) error {
	if out == "" {
		return errors.New("name a folder for the overlay with -out")
	}
	repo, err := os.Getwd()
	if err != nil {
		return err
	}
	out, err = filepath.Abs(out)
	if err != nil {
		return err
	}
	// The copies have the paths of their originals, and would overwrite them or be taken for packages.
	if inside, err := filepath.Rel(repo, out); err == nil && filepath.IsLocal(inside) {
		return fmt.Errorf("%s is in the repository: give -out a folder outside it", out)
	}
	kinds, err := readCandidates(repo, since)
	if err != nil {
		return err
	}
	if most := breaker.Limit / len(kinds); each < 1 || each > most {
		return fmt.Errorf("-each is %d: give a number from 1 to %d", each, most)
	}
	drawn := draw(kinds, seed, each)
	if err := writeOverlay(repo, out, drawn); err != nil {
		return err
	}
	for i, c := range drawn {
		if _, err := fmt.Fprintf(w, "%d\t%s\t%s:%d\t%s\tbecomes %t\n", i+1, c.kind, c.file, c.line, c.text, c.replacement); err != nil {
			return err
		}
	}
	return nil
}

// readCandidates returns the conditions to draw from, by kind.
func readCandidates(repo, since string) (map[string][]condition, error) {
	if since != "" {
		return readAdded(repo, since)
	}
	return readKinds(os.DirFS(repo), kindsList)
}
