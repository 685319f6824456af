package main

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

// ran returns the outcome of a suite in which the tests of the given results have passed.
func ran(name string, results ...rig.Result) outcome {
	o := outcome{suite: suite{name: name}, results: results, ends: map[string]string{}}
	for _, r := range results {
		test, _, _ := strings.Cut(r.Test, "/")
		if test != r.Test {
			o = ended(o, r.Test, passed)
		}
		if o.ends[test] == "" {
			o = ended(o, test, passed)
		}
	}
	return o
}

func ended(o outcome, test, end string) outcome {
	if !strings.Contains(test, "/") {
		o.ends[test] = end
	}
	if end == passed || end == skipped {
		o.ended = append(o.ended, event{Action: end, Test: test})
	}
	return o
}

func TestResultOfAPromise(t *testing.T) {
	two := promise{suites: "a,b", tests: "TestA TestB"}
	a, b := rig.Result{Test: "TestA", Rounds: 200, Acknowledged: 1000}, rig.Result{Test: "TestB/x", Rounds: 300, Acknowledged: 234567}
	broken := ran("b")
	broken.err = errors.New("it does not build")
	for _, c := range []struct {
		promise promise
		runs    []outcome
		want    string
	}{
		{two, []outcome{ran("a", a, rig.Result{Test: "TestOther", Lost: 9}), ran("b", b)},
			"of 235,567 acknowledged writes, 0 were lost and 0 were stored twice, in 500 test rounds"},
		{two, []outcome{ran("a", a), ended(ran("b"), "TestB", "fail")}, "**failed**: b TestB"},
		{two, []outcome{ran("a", a, b), ended(ran("b"), "TestB", "run")}, "**failed**: b TestB"},
		{two, []outcome{ran("a", a, b), broken}, "**failed**: b"},
		{two, []outcome{ran("a", a), ran("b")}, "**not run**: TestB"},
		{two, []outcome{ended(ran("a"), "TestA", skipped), ended(ran("b"), "TestB", skipped)}, "**not run**"},
		{two, []outcome{ran("a", a), ran("b", rig.Result{Test: "TestB", NotShown: "no root"})}, "**not shown**: TestB: no root"},
		{two, []outcome{ended(ran("a"), "TestA", passed), ended(ran("b"), "TestB", skipped)}, "1 test passed<br>*Skipped:* TestB"},
		{two, []outcome{ended(ran("a", a), "TestB", skipped), ran("b", rig.Result{Test: "TestB", Rounds: 3})},
			"of 1,000 acknowledged writes, 0 were lost and 0 were stored twice, in 200 test rounds"},
		{promise{suites: "a", plain: true}, []outcome{ended(ran("a", a, b), "TestB/y", skipped)},
			"2 tests passed, with 1 subtest<br>*Skipped:* TestB/y"},
		{promise{suites: "a"}, []outcome{ended(ran("a"), "TestA", skipped)}, "**not run**"},
		{promise{suites: "a", counted: "%s were read"}, []outcome{ran("a", a)}, "1,000 were read, in 200 test rounds"},
		{promise{suites: "a", tests: "TestA"}, []outcome{ran("a", rig.Result{Test: "TestA/x", What: "planted fault x", Lost: 9})},
			"the tests caught 1 deliberately injected bug"},
		{promise{suites: "a", figures: true}, []outcome{ran("a", rig.Result{Test: "TestGaps/leader_killed", Figures: "p50 45ms; more",
			Rounds: 30})}, "leader killed: p50 45ms, in 30 test rounds"},
	} {
		if got := c.promise.result(c.runs); got != c.want {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}

// The unit suite includes the worlds, whose count of writes says nothing about the other tests.
func TestTheRowOfUnitTestsCountsTests(t *testing.T) {
	unit := promises[slices.IndexFunc(promises, func(p promise) bool { return p.suites == unitSuite })]
	run := ended(ran(unitSuite, rig.Result{Test: "TestWorlds", Rounds: 6, Acknowledged: 1000}), "TestCodec", passed)
	if got, want := unit.result([]outcome{run}), "2 tests passed"; got != want {
		t.Errorf("the result is %q, want %q", got, want)
	}
}

func promiseOf(test string) promise {
	return promises[slices.IndexFunc(promises, func(p promise) bool { return slices.Contains(strings.Fields(p.tests), test) })]
}

// allHold returns a page on which every promise holds.
func allHold(run string) page {
	rows := page{}
	for _, p := range promises {
		rows[p.text] = row{result: "holds", run: run}
	}
	return rows
}

func TestAPartialRunUpdatesItsRows(t *testing.T) {
	rows := allHold("old")
	want := maps.Clone(rows)
	want[promiseOf("TestCuts").text] = row{"of 7 acknowledged writes, 0 were lost and 0 were stored twice",
		"new, 1970-01-01, 2 CPUs, shortened"}
	cuts := ran("cuts", rig.Result{Test: "TestCuts", Acknowledged: 7})
	cuts.small = true
	// This test's promise also needs the suite "cluster", so its row is not updated.
	half := ran("kill9", rig.Result{Test: "TestKillNothingIsLost"})
	rows.update(promises, proof{commit: "new", began: time.Unix(0, 0), cpus: "2 CPUs", runs: []outcome{cuts, half}})
	if got := readPage(rows.text()); !maps.Equal(got, want) {
		t.Errorf("the page is\n%s", rows.text())
	}
}

func TestARowSaysWhatItsRunHasLeftOut(t *testing.T) {
	p := promise{text: "x", suites: "a,b", tests: "TestA", leftOut: "slow disks"}
	full, small, once := ran("a", rig.Result{Test: "TestA"}), ran("b"), ran("b")
	small.small, once.suite.once = true, true
	allSmall := full
	allSmall.small = true
	for _, c := range []struct {
		runs        []outcome
		env         []string
		scope, note string
	}{
		{[]outcome{full, ran("b")}, []string{"HOME=/", "HOLDFAST_WORLDS="}, "", ""},
		{[]outcome{full, ran("b")}, []string{"HOLDFAST_RIG_DIVISOR=5"}, "", ", with `HOLDFAST_RIG_DIVISOR=5`"},
		{[]outcome{allSmall, small}, nil, "<br>*Left out:* slow disks", smallCounts},
		{[]outcome{full, small}, nil, "<br>*Left out by `b`:* slow disks", smallCounts},
		{[]outcome{full, once}, nil, "<br>*Left out by `b`:* slow disks", smallCounts},
	} {
		rows := page{}
		rows.update([]promise{p}, proof{commit: "1", began: time.Unix(0, 0), cpus: "2 CPUs", runs: c.runs, variables: scopeSettings(c.env)})
		if want := (row{"1 test passed" + c.scope, "1, 1970-01-01, 2 CPUs" + c.note}); rows["x"] != want || !want.holds() {
			t.Errorf("the row is %q, want %q", rows["x"], want)
		}
	}
}

func TestAShortenedRunKeepsTheRowOfTestsThatItSkips(t *testing.T) {
	rows, run := allHold("old"), ended(ran("compat"), "TestStandIns", skipped)
	run.small = true
	if rows.update([]promise{promiseOf("TestStandIns")}, proof{commit: "new", runs: []outcome{run}}); !maps.Equal(rows, allHold("old")) {
		t.Errorf("the row is %q", rows[promiseOf("TestStandIns").text])
	}
}

func TestOnlyWhatIsMissingIsRun(t *testing.T) {
	rows := allHold("new")
	delete(rows, promiseOf("TestCuts").text)
	rows[promiseOf("TestRollingRestart").text] = row{result: failure, run: "new"}
	rows[promiseOf("TestGaps").text] = row{result: "holds", run: "old"}
	planned := func(o options) (got []string) {
		for _, run := range o.plan(o.tried(rows, "new")) {
			got = append(got, run.suite.name+run.tests)
		}
		slices.Sort(got)
		return got
	}
	if got := planned(options{missing: true}); !slices.Equal(got, []string{"cluster^(TestRollingRestart)$", "cuts"}) {
		t.Errorf("-missing runs %q", got)
	}
	if got := planned(options{rest: true}); !slices.Equal(got, []string{"cluster^(TestRollingRestart)$", "cuts", "failover^(TestGaps)$"}) {
		t.Errorf("-rest runs %q", got)
	}
	if got := planned(options{}); len(got) != len(suites) || strings.Contains(strings.Join(got, ""), "^") {
		t.Errorf("a full run has %q", got)
	}
}

func TestTheCore(t *testing.T) {
	o := options{core: true}
	tried := o.tried(allHold("old"), "new")
	runs := o.plan(tried)
	gaps := runs[0]
	if gaps.tests != "^(TestGaps)$" || !gaps.suite.alone || gaps.small || !slices.Contains(gaps.suite.env, "HOLDFAST_RIG_DIVISOR=1") {
		t.Errorf("the core begins with %+v", gaps)
	}
	got := proof{commit: "new", core: true}
	for _, run := range runs {
		got.runs = append(got.runs, *run)
		if run.suite.name == "cluster" && (strings.Contains(run.tests, "Starved") ||
			!strings.Contains(run.tests, "TestKillNothingIsLost") || !slices.Contains(run.suite.env, "HOLDFAST_RIG_DIVISOR=5")) {
			t.Errorf("the core runs %+v", run)
		}
	}
	rows := allHold("old")
	rows.update(tried, got)
	for _, p := range promises {
		if run := rows[p.text].run; strings.HasSuffix(run, ", core") != p.core || (run == "old") == p.core {
			t.Errorf("%q is of %q", p.text, run)
		}
	}
	o.only = []string{"cuts", "compat"}
	if runs := o.plan(tried); len(runs) != 1 || runs[0].suite.name != "cuts" {
		t.Errorf("a part of the core has %d suites", len(runs))
	}
}

func TestOldRowsAreMarkedOnce(t *testing.T) {
	rows := page{"a": {"holds", "1, day"}, "b": {"holds", "2, day"}, "c": {"holds", "1" + withChanges + ", day"}}
	for range 2 {
		rows.markOld(func(commit string) bool { return commit == "1" })
	}
	want := page{"a": {"holds", "1, day" + old}, "b": {"holds", "2, day"}, "c": {"holds", "1" + withChanges + ", day" + old}}
	if !maps.Equal(rows, want) || !rows["a"].holds() {
		t.Errorf("the rows are %q", rows)
	}
}

func thePage(t *testing.T) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(rig.Root(), pageName))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestThePageHasARowForEachPromise(t *testing.T) {
	if text := thePage(t); readPage(text).text() != text {
		t.Errorf("%s and promises.go differ: run go run ./tests/prove -missing", pageName)
	}
}

func TestEveryPromiseHolds(t *testing.T) {
	rows := readPage(thePage(t))
	for _, p := range promises {
		r := rows[p.text]
		if p.suites == unitSuite && strings.HasPrefix(r.result, failure) {
			continue // This test belongs to the unit suite, so failing here would keep that suite from ever passing again.
		}
		if !r.holds() {
			t.Errorf("%s says %q of %q: run go run ./tests/prove -missing", pageName, r.result, p.text)
		}
	}
}
