package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"holdfast/tests/harness/rig"
)

// names are those of all suites.
func names() string {
	var all []string
	for _, s := range suites {
		all = append(all, s.name)
	}
	return strings.Join(all, ", ")
}

// portsOf gives each suite that runs beside others ports of its own. One that runs alone has them all.
func portsOf(s suite) string {
	first, count := rig.PortsFirst, rig.PortsCount
	sharing := slices.DeleteFunc(slices.Clone(suites), func(x suite) bool { return x.alone })
	if i := slices.IndexFunc(sharing, func(x suite) bool { return x.name == s.name }); i >= 0 {
		count /= len(sharing)
		first += i * count
	}
	return fmt.Sprintf("%s=%d+%d", rig.PortsVariable, first, count)
}

// runAll runs suites in their order: so many side by side, and those that want to be
// alone one after the other.
func runAll(ctx context.Context, all []*outcome, lanes int, w io.Writer) {
	for len(all) > 0 && ctx.Err() == nil {
		n := 0
		for n < len(all) && !all[n].suite.alone {
			n++
		}
		if n == 0 {
			all[0].run(ctx, w)
			fmt.Fprintln(w, all[0].summary())
			all = all[1:]
			continue
		}
		runSideBySide(ctx, all[:n], lanes, w)
		all = all[n:]
	}
}

func runSideBySide(ctx context.Context, all []*outcome, lanes int, w io.Writer) {
	var group sync.WaitGroup
	run := aloud(w)
	waiting := make(chan *outcome, len(all))
	for _, o := range all {
		waiting <- o
	}
	close(waiting)
	for range max(lanes, 1) {
		group.Go(func() {
			for o := range waiting {
				if ctx.Err() != nil {
					return
				}
				run(ctx, o)
			}
		})
	}
	group.Wait()
}

// aloud runs suites side by side. It prints a line when one starts, and what it has said when it has ended, so that it can be read.
func aloud(w io.Writer) func(context.Context, *outcome) {
	var mu sync.Mutex
	return func(ctx context.Context, o *outcome) {
		mu.Lock()
		fmt.Fprintf(w, "== %s: started; its output follows when it has ended\n", o.suite.name)
		mu.Unlock()
		var said bytes.Buffer
		o.run(ctx, &said)
		mu.Lock()
		defer mu.Unlock()
		fmt.Fprintf(w, "%s%s\n", said.Bytes(), o.summary())
		if ctx.Err() != nil {
			fmt.Fprintf(w, "== %s: cut off\n", o.suite.name)
		}
	}
}

func (o *outcome) summary() string {
	return fmt.Sprintf("== %s: %d passed, %d failed, %d skipped in %.0f s", o.suite.name, o.passed, o.failed, o.skipped, o.took.Seconds())
}
