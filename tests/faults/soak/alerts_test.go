//go:build rig

package soak_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
	"holdfast/tests/harness/stores"
)

// trueAlert is appended to the shipped rules, and always fires. This proves that they are evaluated.
const (
	trueAlert = "Watchdog"
	trueRule  = "      - {alert: " + trueAlert + ", expr: holdfast_ready == 1}\n"
)

// machineAlerts concern a disk that the test shares with other programs. The test cannot tell whether they are
// false alarms, so it only reports them.
var machineAlerts = []string{"HoldfastDiskFilling", "HoldfastDiskSlow"}

// trueFindings are the codes of the alert HoldfastFinding that the test itself causes, each with its reason.
var trueFindings = map[string]string{
	"temporary-directory":     "the test keeps its data in a temporary directory",
	"volatile-file-system":    "the test keeps its data in a temporary directory",
	"shared-transactional-id": "the copiers let fenced producers try to commit",
}

const prometheusConfig = `global: {scrape_interval: 15s, evaluation_interval: 15s}
rule_files: [%q]
scrape_configs:
  - {job_name: holdfast, basic_auth: {username: %q, password: %q}, static_configs: [{targets: [%s]}]}
  - {job_name: holdfast-standby, static_configs: [{targets: [%s]}]}
`

// prometheus is a Prometheus server that monitors the source and the standby with the shipped alert rules.
type prometheus struct {
	*stage
	address string
}

func targets(h sites.Holdfast) string {
	var all []string
	for _, p := range h.Places {
		all = append(all, fmt.Sprintf("%q", p.Admin))
	}
	return strings.Join(all, ", ")
}

func (s *stage) startPrometheus() prometheus {
	p, dir := prometheus{s, s.freeAddress()}, rig.TempDir(s.t)
	config, rules := filepath.Join(dir, "prometheus.yml"), filepath.Join(dir, "alerts.yml")
	shipped, err := os.ReadFile(filepath.Join(rig.Root(), "deploy", "prometheus", "alerts.yml"))
	s.must(err)
	s.must(os.WriteFile(rules, append(shipped, trueRule...), 0o600))
	text := fmt.Appendf(nil, prometheusConfig, rules, rig.User, rig.Password, targets(s.source), targets(s.standby))
	s.must(os.WriteFile(config, text, 0o600))
	process, err := rig.Start(rig.Command{Path: stores.Program(s.t, "prometheus", "2.34", "prometheus"), Log: filepath.Join(dir, "log"),
		Args: []string{"--config.file", config, "--storage.tsdb.path", filepath.Join(dir, "data"), "--web.listen-address", p.address}})
	s.must(err)
	s.t.Cleanup(process.Kill)
	sites.Await(s.t, "Prometheus scrapes every broker", func() error {
		if !process.Alive() {
			s.t.Fatalf("Prometheus has ended:\n%s", process.Tail(2000))
		}
		if up, err := p.query("up == 1"); len(up) != brokers+1 {
			return fmt.Errorf("it has %v, with error %v", up, err)
		}
		return nil
	})
	return p
}

type series struct{ Metric map[string]string }

func (p prometheus) query(expression string) ([]series, error) {
	resp, err := (&http.Client{Timeout: waitTimeout}).Get("http://" + p.address + "/api/v1/query?query=" + url.QueryEscape(expression))
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("query %s: %s", expression, resp.Status)
	}
	var answer struct{ Data struct{ Result []series } }
	err = json.NewDecoder(resp.Body).Decode(&answer)
	return answer.Data.Result, err
}

// health returns what `cluster health` says of the cluster that Prometheus scrapes as `job`. The text names the cause
// of an alert that is still firing.
func (p prometheus) health(job string) string {
	cluster := p.source
	if job == "holdfast-standby" {
		cluster = p.standby
	}
	out, err := cluster.Try("cluster", "health")
	return fmt.Sprintf("cluster health ends with error %v:\n%s", err, out)
}

func (p prometheus) judge() string {
	if n, err := rig.Metric(p.address, "prometheus_rule_evaluation_failures_total"); n > 0 || err != nil {
		p.t.Errorf("%d evaluations of rules have failed; error %v", n, err)
	}
	rules, err := rig.Metric(p.address, "prometheus_rule_group_rules")
	p.must(err)
	fired, err := p.query(`count_over_time(ALERTS{alertstate="firing"}[7d])`)
	p.must(err)
	var names []string
	for _, alert := range fired {
		name, code := alert.Metric["alertname"], alert.Metric["code"]
		switch {
		case name == "HoldfastFinding" && trueFindings[code] != "":
			name += fmt.Sprintf(" (%s, because %s)", code, trueFindings[code])
		case slices.Contains(machineAlerts, name):
			name += " (about the machine, not judged)"
		case name != trueAlert:
			p.t.Errorf("an alert has fired: %v\n%s", alert.Metric, p.health(alert.Metric["job"]))
		}
		names = append(names, name)
	}
	if !slices.Contains(names, trueAlert) {
		p.t.Errorf("%s has not fired, so the silence of the other rules shows nothing", trueAlert)
	}
	slices.Sort(names)
	return fmt.Sprintf("of %d alerts, these fired: %s", rules, strings.Join(slices.Compact(names), ", "))
}
