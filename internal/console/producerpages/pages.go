package producerpages

import (
	"context"
	"embed"
	"html/template"
	"slices"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/security/access"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/dropadvice"
	"holdfast/internal/serving/report"
)

//go:embed *.html
var templates embed.FS

const (
	listURL         = "/brokers/producers"
	refreshInterval = 5 * time.Second // Each refresh queries every broker.
)

// Pages returns the page set with the producer list and the page of a single producer. Both pages accept the query
// parameters of a drop.Filter.
func Pages() console.PageSet {
	return console.PageSet{
		Templates: templates,
		Funcs:     template.FuncMap{"producerURL": urlOf},
		Nav:       []console.Link{{Title: "Producers", URL: listURL, If: console.AllowedOnCluster(access.Describe)}},
		Routes: map[string]func(*console.Request) error{
			"GET " + listURL:        func(r *console.Request) error { return show(r, "Producers", "producers") },
			"GET /brokers/producer": func(r *console.Request) error { return show(r, "Producer", "producer") },
		},
	}
}

func urlOf(p dropadvice.Producer) string {
	return "/brokers/producer?" + drop.Filter{User: &p.User, ClientID: &p.ClientID}.Query().Encode()
}

// producerReport holds the producers that the brokers report. It is cached and shared between requests.
type producerReport struct {
	all        []dropadvice.Producer // all lists the producers, those with the worst problems first.
	BlindSpots []drop.ReportProblem
	Limits     []string
}

type page struct {
	producerReport
	Problem *console.Problem
	List    []dropadvice.Producer
	Pager   console.Pager
	Topic   string
}

func loadReport(r *console.Request) (producerReport, error) {
	route := report.ProducersRoute.With("?" + drop.FilterOf(r.URL.Query()).Query().Encode())
	return console.Cached(r, route.Path, refreshInterval, func(ctx context.Context) (producerReport, error) {
		got, err := route.Read(ctx, r.Reports())
		if err != nil {
			return producerReport{}, err
		}
		all := dropadvice.Explain(got.Producers)
		slices.SortStableFunc(all, dropadvice.WorstFirst)
		return producerReport{all, got.BlindSpots, dropadvice.Limits(got)}, nil
	})
}

func show(r *console.Request, title, name string) error {
	if err := r.MustSeeCluster(); err != nil {
		return err
	}
	got, err := loadReport(r)
	data := page{producerReport: got, Topic: r.FormValue("topic")}
	if err != nil { // Show the error within the page, so that the page keeps refreshing.
		data.Problem = new(console.Explain(err))
	}
	data.List, data.Pager = console.Paginate(r, slices.DeleteFunc(slices.Clone(got.all), func(p dropadvice.Producer) bool {
		return !r.Matches(p.ClientID) && !r.Matches(p.Topic) && !r.Matches(p.UserName())
	}))
	return r.Render(console.Page{Title: title, Section: listURL, Template: name, Data: data, Live: refreshInterval,
		Lead: "Which producers write to which topics, and their errors. The program may have repeated a failed send. " +
			dropadvice.Caveat})
}
