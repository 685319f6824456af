package sites

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/serving/admin"
	"holdfast/tests/harness/rig"
)

// Holdfast is a cluster of the product.
type Holdfast struct{ *Cluster }

// StartHoldfast gives every broker the settings, as key=value.
func StartHoldfast(tb testing.TB, brokers int, set ...string) Holdfast {
	tb.Helper()
	h := NewHoldfast(tb, brokers, set...)
	h.Start()
	return h
}

// NewHoldfast does not start them yet.
func NewHoldfast(tb testing.TB, brokers int, set ...string) Holdfast {
	tb.Helper()
	h := Holdfast{newCluster(tb, rig.Holdfast{}, brokers)}
	h.Set(set...)
	return h
}

// Confine gives brokers and commands these variables, as KEY=value, and none that the test has inherited.
func (h Holdfast) Confine(env ...string) {
	h.confined = env
	for i := range h.Places {
		h.Places[i].Env = env
	}
}

// Link are the settings of a link, of properties as key=value.
func Link(name, servers string, properties ...string) []string {
	set := []string{"mirror.link." + name + ".bootstrap.servers=" + servers}
	for _, p := range properties {
		set = append(set, "mirror.link."+name+"."+p)
	}
	return set
}

// Set replaces the settings from the next start on.
func (h Holdfast) Set(set ...string) {
	for i := range h.Places {
		h.Places[i].Set = set
	}
}

// Try runs a command as an administrator, and returns what it has printed.
func (h Holdfast) Try(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	cmd := h.Places[0].Tool(ctx, rig.Binary(h.tb), args...)
	if h.confined != nil {
		cmd.Env = append([]string{"XDG_CONFIG_HOME=" + h.Places[0].Shared}, h.confined...)
	}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// Do is Try for a command that has to succeed.
func (h Holdfast) Do(args ...string) string {
	h.tb.Helper()
	out, err := h.Try(args...)
	if h.tb.Logf("$ holdfast %s\n%s", strings.Join(args, " "), out); err != nil {
		h.tb.Fatalf("holdfast %s: %v", strings.Join(args, " "), err)
	}
	return out
}

// Refuses is Try for a command that has to fail, and to say something.
func (h Holdfast) Refuses(says string, args ...string) string {
	h.tb.Helper()
	out, err := h.Try(args...)
	if h.tb.Logf("$ holdfast %s\n%s", strings.Join(args, " "), out); err == nil || !strings.Contains(out, says) {
		h.tb.Fatalf("holdfast %s: got error %v, want a failure that says %q", strings.Join(args, " "), err, says)
	}
	return out
}

// AwaitSaid repeats a command until it says something, whether it fails or not.
func (h Holdfast) AwaitSaid(says string, args ...string) {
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

// Status is what the first broker says of a link.
func (h Holdfast) Status(name string) (mirrorcall.Status, error) {
	resp, err := (&http.Client{Timeout: patience}).Get("http://" + h.Places[0].Admin + admin.MirrorsRoute + "?link=" + name)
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

// AwaitStatus returns the first status that the condition has no error for.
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

// AwaitPartitions returns when the condition holds for every partition that the link copies, and there is one.
func (h Holdfast) AwaitPartitions(name, what string, holds func(topic string, p mirrorcall.Progress) bool) {
	h.tb.Helper()
	h.AwaitStatus(name, what, func(s mirrorcall.Status) error {
		none := fmt.Errorf("link %s copies nothing", name)
		for _, t := range s.Topics {
			for _, p := range t.Partitions {
				if none = nil; !holds(t.Name, p) {
					return fmt.Errorf("%s-%d is %s at %d of %d: %v", t.Name, p.Partition, p.State, p.Reached, p.SourceEnd, p.Trouble)
				}
			}
		}
		return none
	})
}

// For is the same cluster for a subtest, which its failures then end.
func (h Holdfast) For(tb testing.TB) Holdfast {
	c := *h.Cluster
	c.tb = tb
	return Holdfast{&c}
}
