package main

import (
	"cmp"
	"fmt"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/tests/harness/rig"
)

// report collects measurements and renders the tables.
type report struct {
	o      options
	f      *field
	rows   []row
	began  time.Time
	commit string // of the checkout when the run began
	// got is by row, system and block.
	got   map[string]map[string]map[int]measurement
	noisy int
}

func newReport(o options, f *field, rows []row) *report {
	commit := "unknown commit"
	if out, err := exec.Command("git", "-C", rig.Root(), "rev-parse", "--short=12", "HEAD").Output(); err == nil {
		commit = "commit " + strings.TrimSpace(string(out))
	}
	return &report{o: o, commit: commit, f: f, rows: rows, began: time.Now(), got: map[string]map[string]map[int]measurement{}}
}

func (r *report) add(block int, row row, s *system, m measurement) {
	if r.got[row.name] == nil {
		r.got[row.name] = map[string]map[int]measurement{}
	}
	if r.got[row.name][s.name] == nil {
		r.got[row.name][s.name] = map[int]measurement{}
	}
	r.got[row.name][s.name][block] = m
	if m.noisy {
		r.noisy++
	}
}

// command repeats the run.
func (r *report) command() string {
	words := []string{"go run ./tests/performance/bench -brokers", strconv.Itoa(r.f.brokers)}
	if r.o.rows != nil {
		words = append(words, "-rows", strings.Join(r.o.rows, ","))
	}
	return strings.Join(append(words, r.o.given...), " ")
}

// where is the commit, the time and the machine.
func (r *report) where() string {
	var u unix.Utsname
	_ = unix.Uname(&u)
	return fmt.Sprintf("%s, %s UTC, %d processors, Linux %s, %s", r.commit, r.began.UTC().Format("2006-01-02 15:04"),
		runtime.NumCPU(), unix.ByteSliceToString(u.Release[:]), runtime.Version())
}

// full has every figure and floor, with the range of the blocks.
func (r *report) full() string {
	var b strings.Builder
	fmt.Fprintf(&b, "# Bench with %d broker(s)\n\n%s; %.0f minutes, %d blocks. Medians of the blocks [min-max]; "+
		"ratios are medians of per-block ratios [min-max]. Runs with more than %.2f cores of foreign CPU after %d tries: %d.\n\n",
		r.f.brokers, r.where(), time.Since(r.began).Minutes(), r.o.blocks, noiseMax, r.o.tries, r.noisy)
	fmt.Fprintf(&b, "Command: `%s`.%s Loads:\n\n", r.command(), r.f.warmed)
	for _, row := range r.rows {
		if c := row.client; c != nil {
			fmt.Fprintf(&b, "- %s: `%s %s`, COUNT is %d\n", row.title, c.program, c.args, c.count(r.o))
		}
		if row.args != nil {
			args := strings.Join(row.timed(r.o), " ")
			if row.tls {
				args += " -ca FILE"
			}
			fmt.Fprintf(&b, "- %s: `kbench %s -parts %d`%s\n", row.title, args, row.partitions, after(row.fill))
		}
	}
	r.ratios(&b)
	b.WriteString("\n### Figures\n")
	r.figureTable(&b, func(row row) []figure { return row.figures })
	r.diskTable(&b)
	for _, n := range r.f.notShown {
		fmt.Fprintf(&b, "NOT SHOWN %s\n\n", n)
	}
	return b.String()
}

func after(fill []string) string {
	if fill == nil {
		return ""
	}
	return fmt.Sprintf(" after `kbench %s`", strings.Join(fill, " "))
}

// ratios is the table of the floors.
func (r *report) ratios(b *strings.Builder) {
	b.WriteString("\n### Floors\n\n| row | figure | against | ratio | floor | |\n|---|---|---|---|---|---|\n")
	for _, row := range r.rows {
		for _, fig := range row.figures {
			for _, fl := range fig.floors[r.f.brokers] {
				against := r.rival(fl)
				if fl.ours != "" {
					against += "; ours: " + r.title(fl.ours)
				}
				fmt.Fprintf(b, "| %s | %s | %s | %s |\n", row.title, fig.title, against, r.verdict(row, fig, fl))
			}
		}
	}
}

// against is the ratio of ours to theirs in each block that has both, or to their bestRound.
func (r *report) against(row row, fig figure, ours string, fl floor) (ratios []float64) {
	best, bestCounts := r.bestRound(row, fig, fl.against)
	for block, m := range r.got[row.name][ours] {
		if _, has := m.values[fig.key]; !has {
			continue
		}
		if fl.against == "" {
			ratios = append(ratios, m.values[fig.key])
		} else if bestCounts && best > 0 {
			ratios = append(ratios, m.values[fig.key]/best)
		} else if t, ok := r.got[cmp.Or(fl.inRow, row.name)][fl.against][block]; ok && t.values[fig.key] > 0 {
			ratios = append(ratios, m.values[fig.key]/t.values[fig.key])
		}
	}
	return ratios
}

// verdict is ratio, floor and whether it holds; where it does not, also what the limit
// brokers have: next to no work of their own, so that they say what the machine can do.
func (r *report) verdict(row row, fig figure, fl floor) string {
	ratios := r.against(row, fig, cmp.Or(fl.ours, "holdfast"), fl)
	if len(ratios) == 0 {
		return "NOT SHOWN | " + fl.String() + " | "
	}
	word := "holds"
	if !fl.holds(median(ratios)) {
		word = "**below the floor**"
		for _, s := range r.f.systems {
			if s.maker != limitBroker || fl.against == s.name || fl.against == "" {
				continue
			}
			if theirs := r.against(row, fig, s.name, fl); len(theirs) > 0 {
				word += fmt.Sprintf("; %s %s", strings.ToUpper(s.name[:1])+s.name[1:], short(median(theirs)))
			}
		}
	}
	return spread(ratios) + " | " + fl.String() + " | " + word
}

// figureTable writes a table with the values of the figures that figuresOf selects for each row.
func (r *report) figureTable(b *strings.Builder, figuresOf func(row) []figure) {
	b.WriteString("\n| row | figure |")
	for _, s := range r.f.systems {
		fmt.Fprintf(b, " %s |", s.title)
	}
	b.WriteString("\n|---|---|" + strings.Repeat("---|", len(r.f.systems)) + "\n")
	for _, row := range r.rows {
		for _, fig := range figuresOf(row) {
			fmt.Fprintf(b, "| %s | %s |", row.title, strings.TrimSuffix(fig.title+", "+fig.unit, ", "))
			for _, s := range r.f.systems {
				fmt.Fprintf(b, " %s |", r.cell(row, fig, s))
			}
			b.WriteString("\n")
		}
	}
	b.WriteString("\n")
}

// values has a figure of a system, from each block that has it.
func (r *report) values(row row, fig figure, system string) (values []float64) {
	for _, m := range r.got[row.name][system] {
		if v, ok := m.values[fig.key]; ok {
			values = append(values, v)
		}
	}
	return values
}

func (r *report) cell(row row, fig figure, s *system) string {
	values := r.values(row, fig, s.name)
	if len(values) == 0 {
		return "-"
	}
	text := spread(values)
	if s.maker != holdfast && s.maker != otherBuild {
		return text
	}
	if ratios := r.against(row, fig, s.name, floor{against: "kafka"}); len(ratios) > 0 {
		text += "; ÷ Kafka: " + spread(ratios)
	}
	if ratios := r.against(row, fig, s.name, floor{against: "kafkaf"}); len(ratios) > 0 {
		text += "; ÷ Kafka with fsync: " + spread(ratios)
	}
	if ratios := r.against(row, fig, "holdfast", floor{against: s.name}); s.maker == otherBuild && len(ratios) > 0 {
		text += "; ours: " + spread(ratios) + " times that"
	}
	return text
}

// rival is whose figure a floor compares with.
func (r *report) rival(fl floor) string {
	if fl.inRow == "" {
		return r.title(fl.against)
	}
	return r.title(fl.against) + " in " + fl.inRow
}

func (r *report) title(name string) string {
	for _, s := range everybody(r.f.brokers) {
		if s.name == name {
			return s.title
		}
	}
	return "nobody"
}

func median(v []float64) float64 {
	s := slices.Sorted(slices.Values(v))
	if n := len(s); n%2 == 0 {
		return (s[n/2-1] + s[n/2]) / 2
	}
	return s[len(s)/2]
}

// spread is the median with the range.
func spread(v []float64) string {
	return fmt.Sprintf("%s [%s-%s]", short(median(v)), short(slices.Min(v)), short(slices.Max(v)))
}

// short is three digits, with k and M.
func short(v float64) string {
	switch {
	case v >= 1e6:
		return fmt.Sprintf("%.2f M", v/1e6)
	case v >= 1e4:
		return fmt.Sprintf("%.1f k", v/1e3)
	case v >= 100:
		return fmt.Sprintf("%.0f", v)
	default:
		return fmt.Sprintf("%.3g", v)
	}
}
