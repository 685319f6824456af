package admin

import (
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/serving/report"
)

// selectAmong implements Options.Select by filtering the complete view that `look` returns.
func selectAmong(look func() View) func(report.Selection) View {
	return func(s report.Selection) View {
		v := look()
		v.Partitions = slices.DeleteFunc(v.Partitions, func(p Partition) bool { return p.Topic != s.Topic })
		return v
	}
}

func TestSelection_NeverTakesTheWholeView(t *testing.T) {
	var asked []report.Selection
	whole := func() View {
		t.Error("a report on one topic has looked at all of them")
		return View{}
	}
	reports := NewReports(Options{Look: whole, Summary: whole, Select: func(s report.Selection) View {
		asked = append(asked, s)
		return View{}
	}})
	want := report.Selection{Topic: "a&b", From: 50, Count: 25}
	for _, route := range []string{report.PartitionsRoute.Path, report.WeakAcksRoute.Path} {
		if _, err := reports.FetchReport(t.Context(), route+want.Query()); err != nil {
			t.Fatal(err)
		}
	}
	for _, query := range []string{"?topic=t&from=-1", "?topic=t&count=x", "?topic=t&from=2147483648", "?topic=t&count=", "?from=1"} {
		_, err := reports.FetchReport(t.Context(), report.PartitionsRoute.Path+query)
		if err == nil || !strings.Contains(err.Error(), "400") {
			t.Errorf("%s: %v, want status 400", query, err)
		}
	}
	if !slices.Equal(asked, []report.Selection{want, want}) {
		t.Errorf("selected %+v", asked)
	}
}

func TestTopicsQuery_SelectsFewTopicsAndElseAll(t *testing.T) {
	reports := NewReports(Options{Look: func() View { return View{WeakClients: []report.WeakClient{{Topic: "all"}}} },
		Select: func(s report.Selection) View { return View{WeakClients: []report.WeakClient{{Topic: s.Topic}}} }})
	many, long := slices.Repeat([]string{"t"}, report.TopicsMax+1), slices.Repeat([]string{strings.Repeat("t", 249)}, 40)
	for _, c := range []struct{ topics, want []string }{
		{[]string{"a"}, []string{"a"}}, {[]string{"b&c", "a", "a"}, []string{"a", "b&c"}},
		{nil, []string{"all"}}, {many, []string{"all"}}, {long, []string{"all"}},
	} {
		var said report.WeakAckStatus
		body, err := reports.FetchReport(t.Context(), report.WeakAcksRoute.Path+report.TopicsQuery(c.topics))
		if err != nil || json.Unmarshal(body, &said) != nil ||
			!slices.EqualFunc(said.Clients, c.want, func(w report.WeakClient, topic string) bool { return w.Topic == topic }) {
			t.Errorf("%d topics: %s, %v, want %v", len(c.topics), body, err, c.want)
		}
	}
	for _, query := range []string{"?topics=a&topic=b", "?topics=a&from=1", "?topics=" + strings.Join(many, ",")} {
		_, err := reports.FetchReport(t.Context(), report.PartitionsRoute.Path+query)
		if err == nil || !strings.Contains(err.Error(), "400") {
			t.Errorf("%s: %v, want status 400", query, err)
		}
	}
}

func TestReports_ThatNeedNoPartitionLookAtNone(t *testing.T) {
	whole := func() View {
		t.Error("a report has looked at all partitions")
		return View{}
	}
	brief := func() View {
		return View{Broker: 2, ClusterID: "c", Members: []report.Member{{ID: 7}},
			Losses: func() report.LossLedger { return report.LossLedger{Offset: 9} }}
	}
	reports := NewReports(Options{Look: whole, Summary: whole, Brief: brief,
		Transactions: func() View { return View{Broker: 3, Transactions: &healthcheck.Transactions{}} }})
	for route, want := range map[string]string{
		report.IntroductionRoute.Path: `{"broker":2,"cluster_id":"c","members":[{"id":7,`,
		report.LossesRoute.Path:       `"metadata_offset":9`,
		report.TransactionsRoute.Path: `{"broker":3`,
	} {
		if got, err := reports.FetchReport(t.Context(), route); err != nil || !strings.Contains(string(got), want) {
			t.Errorf("%s: %s, %v; want %s", route, got, err, want)
		}
	}
}

func FuzzSelection(f *testing.F) {
	for _, seed := range []string{"topic=t", "topic=t&from=3&count=2", "topic=%ff&from=2147483647&count=2147483647", "from=-1", "count=0",
		"topics=a,,b,a"} {
		f.Add(seed, uint16(4))
	}
	if got, err := parseSelection(url.Values{"topic": {"t"}, "from": {"3"}}); err != nil || got != (report.Selection{Topic: "t", From: 3}) {
		f.Fatalf("a good seed is read as %+v: %v", got, err)
	}
	f.Fuzz(func(t *testing.T, text string, partitions uint16) {
		query, _ := url.ParseQuery(text) // Like net/http, keep the pairs that could be parsed.
		if list, _ := parseSelections(query); len(list) > report.TopicsMax || slices.Contains(list, report.Selection{}) {
			t.Errorf("%q selects %+v", text, list)
		}
		s, err := parseSelection(query)
		if err != nil {
			return
		}
		if from, to := s.Range(int(partitions)); from < 0 || from > to || to > int(partitions) || s.Count > 0 && to-from > s.Count {
			t.Errorf("%+v selects [%d, %d) of %d", s, from, to, partitions)
		}
		query, err = url.ParseQuery(s.Query()[1:])
		if again, bad := parseSelection(query); err != nil || bad != nil || again != s {
			t.Errorf("%+v comes back as %+v: %v, %v", s, again, err, bad)
		}
	})
}
