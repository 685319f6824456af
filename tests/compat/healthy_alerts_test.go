//go:build rig

package compat_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/polling"
	"holdfast/tests/harness/quiet"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/stores"
)

const (
	prometheusSource quiet.Source = "Prometheus"

	prometheusConfig = `global: {scrape_interval: 15s, evaluation_interval: 15s}
rule_files: [%q, control.yml]
scrape_configs: [{job_name: holdfast, static_configs: [{targets: [%s]}]}]
`
	// controlRule always fires. It shows that a broker's metric can reach the test as an alert.
	controlRule = `groups: [{name: control, rules: [{alert: Control, expr: holdfast_ready == 1}]}]`
)

// prometheus is a Prometheus server that evaluates the shipped alert rules for one cluster.
type prometheus struct {
	t       *testing.T
	address string
	brokers int
}

// watchAlerts starts Prometheus, and makes each firing alert an alarm of the watcher.
func watchAlerts(t *testing.T, watch *quiet.Watcher, stand *cluster.Cluster) prometheus {
	p, dir := prometheus{t, fmt.Sprintf("127.0.0.1:%d", rig.FreePort(t)), len(stand.Nodes)}, rig.TempDir(t)
	var targets []string
	for _, n := range stand.Nodes {
		targets = append(targets, fmt.Sprintf("%q", n.Place.Admin))
	}
	config := fmt.Appendf(nil, prometheusConfig, filepath.Join(rig.Root(), "deploy/prometheus/alerts.yml"), strings.Join(targets, ", "))
	must(t, os.WriteFile(filepath.Join(dir, "prometheus.yml"), config, 0o644))
	must(t, os.WriteFile(filepath.Join(dir, "control.yml"), []byte(controlRule), 0o644))
	process, err := rig.Start(rig.Command{Path: stores.Program(t, "prometheus", "2.34", "prometheus"), Dir: dir,
		Log: filepath.Join(dir, "log"), Args: []string{"--config.file", "prometheus.yml", "--web.listen-address", p.address}})
	must(t, err)
	t.Cleanup(process.Kill)
	polling.Backoff(2*time.Minute).UntilNil(t, "Prometheus answers", func() error {
		if _, err := p.firing(); err != nil {
			return fmt.Errorf("%w\n%s", err, process.Tail(2000))
		}
		return nil
	})
	watch.Allow(quiet.Allowance{Source: prometheusSource, Codes: []string{"HoldfastDiskFilling", "HoldfastDiskSlow"},
		Reason: "the brokers share their disk with other programs"})
	watch.Allow(quiet.Allowance{Source: prometheusSource, Codes: []string{"HoldfastFinding"},
		Matching: " code:(temporary-directory|volatile-file-system) ", Reason: "the rigs keep their data in a temporary directory"})
	watch.Add(prometheusSource, p.firing)
	return p
}

// query returns the labels of each series that an expression yields.
func (p prometheus) query(expression string) (labels []map[string]string, err error) {
	resp, err := (&http.Client{Timeout: time.Minute}).Get("http://" + p.address + "/api/v1/query?query=" + url.QueryEscape(expression))
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("query %s: %s", expression, resp.Status)
	}
	var answer struct {
		Data struct {
			Result []struct{ Metric map[string]string }
		}
	}
	err = json.NewDecoder(resp.Body).Decode(&answer)
	for _, series := range answer.Data.Result {
		labels = append(labels, series.Metric)
	}
	return labels, err
}

// fired returns the alerts that have fired at any time, so that none is missed between two checks.
func (p prometheus) fired(matcher string) ([]map[string]string, error) {
	return p.query(`count_over_time(ALERTS{alertstate="firing", ` + matcher + `}[1d])`)
}

func (p prometheus) firing() (alarms []quiet.Alarm, err error) {
	fired, err := p.fired(`alertname!="Control"`)
	for _, labels := range fired {
		alarms = append(alarms, quiet.Alarm{Code: labels["alertname"], Text: fmt.Sprint(labels)})
	}
	return alarms, err
}

// wantEvaluated fails the test unless the silence of the alerts means something.
func (p prometheus) wantEvaluated() {
	if up, err := p.query("up == 1"); len(up) != p.brokers {
		p.t.Errorf("Prometheus scrapes only %v; error %v", up, err)
	}
	if fired, err := p.fired(`alertname="Control"`); len(fired) != p.brokers {
		p.t.Errorf("the control alert has fired only for %v; error %v", fired, err)
	}
	if n, err := rig.Metric(p.address, "prometheus_rule_group_rules"); n <= 1 {
		p.t.Errorf("Prometheus has not loaded the shipped rules; error %v", err)
	}
	if n, err := rig.Metric(p.address, "prometheus_rule_evaluation_failures_total"); n > 0 || err != nil {
		p.t.Errorf("%d evaluations of rules have failed; error %v", n, err)
	}
}
