// Package breaker is what the overlay of tools/mutate calls at each drawn condition. Nothing else imports it.
package breaker

import (
	"fmt"
	"os"
	"strconv"
	"sync/atomic"
)

// Limit is the highest number of a condition.
const Limit = 1000

var (
	notes  = os.Getenv("HOLDFAST_MUTANT_NOTES")
	number = parse(os.Getenv("HOLDFAST_MUTANT"))

	reached, differed [Limit + 1]atomic.Bool
)

// parse panics at a mistake, since a run that breaks nothing would look like a mutant that survives.
func parse(text string) int {
	if text == "" {
		return 0
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > Limit {
		panic(fmt.Sprintf("HOLDFAST_MUTANT is %q: set it to the number of a drawn condition", text))
	}
	return n
}

// Value returns what condition n has computed, or its replacement if n is the one that is broken.
func Value[B ~bool](n int, computed, replacement B) B {
	note(&reached[n], n, "reached")
	if computed != replacement {
		note(&differed[n], n, "differs")
	}
	if n == number {
		return replacement
	}
	return computed
}

// note appends a line to the notes, once in a process.
func note(done *atomic.Bool, n int, what string) {
	if notes == "" || done.Load() || done.Swap(true) {
		return
	}
	f, err := os.OpenFile(notes, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		panic(err)
	}
	if _, err := fmt.Fprintln(f, n, what); err != nil {
		panic(err)
	}
	if err := f.Close(); err != nil {
		panic(err)
	}
}
