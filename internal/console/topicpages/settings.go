package topicpages

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/console"
	"holdfast/internal/ops/display"
)

// showAll is the value of the query parameter "show" that lists every setting.
const showAll = "all"

// importantSettings lists the topic settings that determine durability and retention. They are shown even when they
// have their default values.
var importantSettings = []string{"acks.policy", "cleanup.policy", "durability", "min.insync.replicas", "retention.bytes", "retention.ms"}

// setting is one configuration entry of a topic or a broker.
type setting struct {
	Key, Value, Doc string
	Secret          bool
	source          kmsg.ConfigSource
}

// settingsOf fetches the given settings with DescribeConfigs, or all settings if `keys` is nil. The result is
// sorted by key.
func settingsOf(ctx context.Context, from kmsg.Requestor, kind kmsg.ConfigResourceType, name string, keys []string) ([]setting, error) {
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name, ConfigNames: keys}}
	q.IncludeDocumentation = keys == nil
	resp, err := q.RequestWith(ctx, from)
	if err != nil {
		return nil, fmt.Errorf("read the settings: %w", err)
	}
	var list []setting
	for _, resource := range resp.Resources {
		if err := kerr.ErrorForCode(resource.ErrorCode); err != nil {
			return nil, fmt.Errorf("read the settings: %w", err)
		}
		for _, c := range resource.Configs {
			list = append(list, setting{Key: c.Name, Value: display.Deref(c.Value), Doc: display.Deref(c.Documentation),
				Secret: c.IsSensitive, source: c.Source})
		}
	}
	slices.SortFunc(list, func(a, b setting) int { return strings.Compare(a.Key, b.Key) })
	return list, nil
}

func valueOf(list []setting, key string) string {
	if at := slices.IndexFunc(list, func(s setting) bool { return s.Key == key }); at >= 0 {
		return list[at].Value
	}
	return ""
}

// Source returns a label that says where the value was set.
func (s setting) Source() statusLabel {
	switch s.source {
	case kmsg.ConfigSourceDynamicTopicConfig:
		return statusLabel{Tone: busy, Word: "this topic"}
	case kmsg.ConfigSourceDynamicBrokerConfig:
		return statusLabel{Tone: busy, Word: "this broker"}
	case kmsg.ConfigSourceDynamicDefaultBrokerConfig:
		return statusLabel{Tone: busy, Word: "cluster"}
	case kmsg.ConfigSourceStaticBrokerConfig:
		return statusLabel{Tone: busy, Word: "broker's start"}
	}
	return statusLabel{Word: "default"}
}

// Duration returns the value of a *.ms setting as a duration. It returns 0 for other settings, and for values below
// one second or too large for a duration.
func (s setting) Duration() time.Duration {
	n, err := strconv.ParseInt(s.Value, 10, 64)
	if err != nil || !strings.HasSuffix(s.Key, ".ms") || n < 1000 || n > math.MaxInt64/int64(time.Millisecond) {
		return 0
	}
	return time.Duration(n) * time.Millisecond
}

// Bytes returns the value of a *.bytes setting. It returns 0 for other settings, and for values below 1 KiB or
// equal to the maximum int64.
func (s setting) Bytes() int64 {
	n, err := strconv.ParseInt(s.Value, 10, 64)
	if err != nil || !strings.HasSuffix(s.Key, ".bytes") || n < 1024 || n == math.MaxInt64 {
		return 0
	}
	return n
}

type settingsPage struct {
	Segments []segment
	Rows     []setting
	Pager    console.Pager
	// Change is the URL of the form that changes a setting; the template appends the key. It is empty if this user
	// has no such form.
	Change string
}

// newSettingsPage filters and paginates the settings. By default it shows only non-default and important settings,
// but a search covers all settings.
func newSettingsPage(r *console.Request, all []setting) (page settingsPage) {
	all = slices.DeleteFunc(all, func(s setting) bool { return !r.Matches(s.Key) })
	chosen := slices.DeleteFunc(slices.Clone(all), func(s setting) bool {
		return r.FormValue("q") == "" && s.source == kmsg.ConfigSourceDefaultConfig && !slices.Contains(importantSettings, s.Key)
	})
	page.Segments = []segment{newSegment(r, "Set or important", "", len(chosen)), newSegment(r, "All", showAll, len(all))}
	if r.FormValue("show") == showAll {
		chosen = all
	}
	page.Rows, page.Pager = console.Paginate(r, chosen)
	return page
}

func showTopicSettings(r *console.Request) error {
	t, err := topicOf(r)
	if err != nil {
		return err
	}
	all, err := settingsOf(r.Context(), localBroker(r), kmsg.ConfigResourceTypeTopic, t.name, nil)
	if err != nil {
		return err
	}
	page := newSettingsPage(r, all)
	if t.may(kmsg.ACLOperationAlterConfigs) {
		page.Change = "/change/topic-settings" + t.query()
	}
	actions := append(t.growAction(), t.deleteActions()...)
	return r.Render(console.Page{Topic: t.name, Template: "settings", Data: page, Actions: actions})
}
