package schemacopy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"holdfast/internal/protocol/formats"
	"holdfast/internal/protocol/schema"
)

// told is a schema in Confluent's API.
type told struct {
	ID         schema.ID          `json:"id"`
	GUID       string             `json:"guid,omitzero"`
	Type       schema.Type        `json:"schemaType,omitzero"`
	Text       string             `json:"schema"`
	References []schema.Reference `json:"references,omitempty"`
	Metadata   json.RawMessage    `json:"metadata,omitzero"`
	RuleSet    any                `json:"ruleSet,omitzero"`
}

func (t told) schema() schema.Schema {
	x := schema.Schema{ID: t.ID, GUID: t.GUID, Type: t.Type, Text: t.Text, Metadata: t.Metadata}
	for _, r := range t.References {
		x.References = append(x.References,
			schema.Reference{Name: r.Name, Subject: strings.TrimPrefix(r.Subject, ":.:"), Version: r.Version})
	}
	return x
}

func (t told) size() int64 {
	x := t.schema()
	return int64(x.Size() + len(x.GUID) + itemBytes*(1+len(x.References)))
}

// get repeats what fails now and then: a reading counts only if each of its many requests was answered.
func (ask Registry) get(ctx context.Context, target string, out any) (err error) {
	const tries = 4
	for range tries {
		err = ask.Do(ctx, http.MethodGet, target, nil, out)
		if status := statusOf(err); status != http.StatusInternalServerError && status != http.StatusBadGateway {
			break
		}
	}
	return err
}

// getIfAny leaves out as it is where the registry has no such thing.
func (ask Registry) getIfAny(ctx context.Context, target string, out any) error {
	if err := ask.get(ctx, target, out); !isAbsent(err) {
		return err
	}
	return nil
}

// routeOf is a route for a subject, or for schema.Global.
func routeOf(route, subject string) string {
	return strings.TrimSuffix(route+"/"+url.PathEscape(subject), "/")
}

func (ask Registry) byID(ctx context.Context, id schema.ID) (t told, _ error) {
	err := ask.get(ctx, fmt.Sprint("/schemas/ids/", id), &t)
	if t.ID = id; err == nil && t.Text == "" {
		err = errors.New("the answer holds no schema")
	}
	return t, err
}

// listing is what is known of one subject of a registry with Confluent's API.
type listing struct {
	name     string
	versions map[int32]told
	live     []int32 // sorted
	untold   []int32 // soft-deleted ones that it lists, and does not tell
	settings schema.Settings
	foreign  string // a setting that does not exist here
	err      error  // of the last reading
}

func (w *walker) readSubject(ctx context.Context, l *listing) error {
	route := routeOf("/subjects", l.name) + "/versions?deleted="
	all, err := listOf[int32](ctx, w.ask, route+"true", schema.VersionsMax)
	if err != nil {
		return err
	}
	live, err := listOf[int32](ctx, w.ask, route+"false", schema.VersionsMax)
	if err != nil && statusOf(err) != http.StatusNotFound {
		return err
	}
	all, l.live = slices.Compact(slices.Sorted(slices.Values(append(all, live...)))), live
	if len(all) > schema.VersionsMax {
		return fmt.Errorf("it has more than %d versions", schema.VersionsMax)
	}
	maps.DeleteFunc(l.versions, func(n int32, _ told) bool { return !has(all, n) })
	if err := w.readVersions(ctx, l, all); err != nil {
		return err
	}
	return w.ask.readSettings(ctx, l)
}

func has(sorted []int32, n int32) bool {
	_, found := slices.BinarySearch(sorted, n)
	return found
}

// readVersions asks for the known ones, too: the subject may have been begun anew.
func (w *walker) readVersions(ctx context.Context, l *listing, numbers []int32) (refusal error) {
	l.untold = nil
	for _, n := range slices.Backward(numbers) {
		var t told
		switch err := w.ask.get(ctx, fmt.Sprintf("%s/versions/%d?deleted=true", routeOf("/subjects", l.name), n), &t); {
		case isAbsent(err) && !has(l.live, n):
			if _, isKnown := l.versions[n]; !isKnown {
				l.untold = append(l.untold, n)
			}
			continue
		case statusOf(err) != 0:
			refusal = fmt.Errorf("version %d: %w", n, err)
			continue
		case err != nil:
			return err
		case t.ID <= 0:
			return fmt.Errorf("version %d has no id", n)
		case w.bytes.Add(t.size()) > BytesMax:
			return errTooLarge
		}
		l.versions[n] = t
	}
	return refusal
}

// foreignSettings change what producers write, or which schema they find.
var foreignSettings = []string{"defaultRuleSet", "overrideRuleSet", "defaultMetadata", "overrideMetadata", "alias", "compatibilityGroup"}

func (ask Registry) readSettings(ctx context.Context, l *listing) error {
	var config map[string]any
	var mode struct {
		Mode schema.Mode `json:"Mode"`
	}
	if err := ask.getIfAny(ctx, routeOf("/config", l.name), &config); err != nil {
		return err
	}
	if err := ask.getIfAny(ctx, routeOf("/mode", l.name), &mode); err != nil {
		return err
	}
	level, _ := config["compatibilityLevel"].(string)
	policy, _ := config["compatibilityPolicy"].(string)
	l.foreign, l.settings = "", schema.Settings{Mode: mode.Mode,
		Config: schema.Config{Level: schema.Level(level), Policy: schema.Policy(policy), Normalize: config["normalize"] == true}}
	for _, key := range slices.Backward(foreignSettings) {
		if value := config[key]; !formats.IsEmpty(value) && value != "" {
			l.foreign = key
		}
	}
	return nil
}
