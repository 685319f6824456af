package sites

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/serving/report"
	"holdfast/tests/harness/rig"
)

// Holdfast is a cluster of Holdfast broker processes.
type Holdfast struct{ *Cluster }

// StartHoldfast starts a Holdfast cluster. Every broker gets the settings in `set`, given as key=value.
func StartHoldfast(tb testing.TB, brokers int, set ...string) Holdfast {
	tb.Helper()
	h := NewHoldfast(tb, brokers, set...)
	h.Start()
	return h
}

// NewHoldfast prepares a Holdfast cluster like StartHoldfast, but does not start the brokers.
func NewHoldfast(tb testing.TB, brokers int, set ...string) Holdfast {
	tb.Helper()
	h := Holdfast{newCluster(tb, rig.Holdfast{}, brokers)}
	h.Set(set...)
	return h
}

// Confine makes brokers and commands run with the environment variables `env` (KEY=value), instead of inheriting
// the test's environment.
func (h Holdfast) Confine(env ...string) {
	h.confined = env
	for i := range h.Places {
		h.Places[i].Env = env
	}
}

// Link returns the broker settings that define a mirror link to the source cluster `servers`. `properties` are
// additional link properties as key=value.
func Link(name, servers string, properties ...string) []string {
	set := []string{"mirror.link." + name + ".bootstrap.servers=" + servers}
	for _, p := range properties {
		set = append(set, "mirror.link."+name+"."+p)
	}
	return set
}

// Set replaces the settings of all brokers. The change takes effect at each broker's next start.
func (h Holdfast) Set(set ...string) {
	for i := range h.Places {
		h.Places[i].Set = set
	}
}

// Try runs a holdfast command as an administrator, and returns the command's output and error.
func (h Holdfast) Try(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	cmd := h.Places[0].Tool(ctx, rig.Binary(h.tb), args...)
	if h.confined != nil {
		cmd.Env = append([]string{"XDG_CONFIG_HOME=" + h.Places[0].Shared}, h.confined...)
	}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// Do runs a holdfast command like Try, and fails the test if the command fails.
func (h Holdfast) Do(args ...string) string {
	h.tb.Helper()
	out, err := h.Try(args...)
	if h.tb.Logf("$ holdfast %s\n%s", strings.Join(args, " "), out); err != nil {
		h.tb.Fatalf("holdfast %s: %v", strings.Join(args, " "), err)
	}
	return out
}

// Refuses runs a holdfast command like Try, and fails the test unless the command fails and its output contains
// `says`.
func (h Holdfast) Refuses(says string, args ...string) string {
	h.tb.Helper()
	out, err := h.Try(args...)
	if h.tb.Logf("$ holdfast %s\n%s", strings.Join(args, " "), out); err == nil || !strings.Contains(out, says) {
		h.tb.Fatalf("holdfast %s: got error %v, want a failure that says %q", strings.Join(args, " "), err, says)
	}
	return out
}

// AwaitOutput repeats a holdfast command until its output contains `says`, regardless of the exit status.
func (h Holdfast) AwaitOutput(says string, args ...string) {
	h.tb.Helper()
	Await(h.tb, "holdfast "+strings.Join(args, " ")+" says "+says, func() error {
		out, err := h.Try(args...)
		if !strings.Contains(out, says) {
			return fmt.Errorf("%v\n%s", err, out)
		}
		h.tb.Logf("$ holdfast %s\n%s", strings.Join(args, " "), out)
		return nil
	})
}

// Status returns the status of a mirror link, as reported by the first broker.
func (h Holdfast) Status(name string) (mirrorcall.Status, error) {
	resp, err := (&http.Client{Timeout: waitTimeout}).Get("http://" + h.Places[0].Admin + report.MirrorsRoute.Path + "?link=" + name)
	if err != nil {
		return mirrorcall.Status{}, err
	}
	defer resp.Body.Close()
	var all mirrorcall.Links
	if err := json.NewDecoder(resp.Body).Decode(&all); err != nil || len(all.Links) != 1 {
		return mirrorcall.Status{}, fmt.Errorf("ask for link %s: %s with %d links, %v", name, resp.Status, len(all.Links), err)
	}
	return all.Links[0], nil
}

// AwaitStatus polls the status of a mirror link until `condition` returns nil, and returns that status.
func (h Holdfast) AwaitStatus(name, what string, condition func(mirrorcall.Status) error) (s mirrorcall.Status) {
	h.tb.Helper()
	Await(h.tb, what, func() (err error) {
		if s, err = h.Status(name); err != nil {
			return err
		}
		return condition(s)
	})
	return s
}

// AwaitPartitions waits until the mirror link copies at least one partition, and `holds` is true for all of the
// link's partitions.
func (h Holdfast) AwaitPartitions(name, what string, holds func(topic string, p mirrorcall.Progress) bool) {
	h.tb.Helper()
	h.AwaitStatus(name, what, func(s mirrorcall.Status) error {
		none := fmt.Errorf("link %s copies nothing", name)
		for _, t := range s.Topics {
			for _, p := range t.Partitions {
				if none = nil; !holds(t.Name, p) {
					return fmt.Errorf("%s-%d is %s at %d of %d: %v", t.Name, p.Partition, p.State, p.Reached, p.SourceEnd, p.Problem)
				}
			}
		}
		return none
	})
}

// For returns a handle to the same cluster that reports failures to the subtest tb.
func (h Holdfast) For(tb testing.TB) Holdfast {
	c := *h.Cluster
	c.tb = tb
	return Holdfast{&c}
}
