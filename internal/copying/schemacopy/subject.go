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

	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/schemaformats"
)

// apiSchema is a schema as Confluent's API represents it.
type apiSchema struct {
	ID         schema.ID          `json:"id"`
	GUID       string             `json:"guid,omitzero"`
	Type       schema.Type        `json:"schemaType,omitzero"`
	Text       string             `json:"schema"`
	References []schema.Reference `json:"references,omitempty"`
	Metadata   json.RawMessage    `json:"metadata,omitzero"`
	RuleSet    any                `json:"ruleSet,omitzero"`
}

func (t apiSchema) schema() schema.Schema {
	x := schema.Schema{ID: t.ID, GUID: t.GUID, Type: t.Type, Text: t.Text, Metadata: t.Metadata}
	for _, r := range t.References {
		x.References = append(x.References,
			schema.Reference{Name: r.Name, Subject: strings.TrimPrefix(r.Subject, ":.:"), Version: r.Version})
	}
	return x
}

func (t apiSchema) size() int64 {
	x := t.schema()
	return int64(x.Size() + len(x.GUID) + itemBytes*(1+len(x.References)))
}

// get sends a GET request, with up to four attempts on status 500 or 502. Reading a whole registry takes many
// requests, and all must succeed.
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

// getIfAny is like get, but leaves `out` unchanged and returns nil if the item or route does not exist.
func (ask Registry) getIfAny(ctx context.Context, target string, out any) error {
	if err := ask.get(ctx, target, out); !isAbsent(err) {
		return err
	}
	return nil
}

// routeOf returns the URL path of `route` for a subject. For schema.Global it returns the route itself.
func routeOf(route, subject string) string {
	return strings.TrimSuffix(route+"/"+url.PathEscape(subject), "/")
}

func (ask Registry) byID(ctx context.Context, id schema.ID) (t apiSchema, _ error) {
	err := ask.get(ctx, fmt.Sprint("/schemas/ids/", id), &t)
	if t.ID = id; err == nil && t.Text == "" {
		err = errors.New("the answer holds no schema")
	}
	return t, err
}

// subjectListing holds what has been read of one subject in a registry with Confluent's API.
type subjectListing struct {
	name        string
	versions    map[int32]apiSchema
	live        []int32 // the versions that are not deleted, sorted
	withheld    []int32 // withheld lists the soft-deleted versions that the registry lists but does not return.
	settings    schema.Settings
	unsupported string // unsupported names a setting of the subject that Holdfast does not support, if there is one.
	err         error  // the error of the last read
}

func (w *walker) readSubject(ctx context.Context, l *subjectListing) error {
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
	maps.DeleteFunc(l.versions, func(n int32, _ apiSchema) bool { return !has(all, n) })
	if err := w.readVersions(ctx, l, all); err != nil {
		return err
	}
	return w.ask.readSettings(ctx, l)
}

func has(sorted []int32, n int32) bool {
	_, found := slices.BinarySearch(sorted, n)
	return found
}

// readVersions fetches the given versions of a subject. It fetches cached versions again, because the subject may
// have been deleted and recreated.
func (w *walker) readVersions(ctx context.Context, l *subjectListing, numbers []int32) (refusal error) {
	l.withheld = nil
	for _, n := range slices.Backward(numbers) {
		var t apiSchema
		switch err := w.ask.get(ctx, fmt.Sprintf("%s/versions/%d?deleted=true", routeOf("/subjects", l.name), n), &t); {
		case isAbsent(err) && !has(l.live, n):
			if _, isKnown := l.versions[n]; !isKnown {
				l.withheld = append(l.withheld, n)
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

// unsupportedSettings lists subject settings that Holdfast lacks and cannot ignore, because they change what
// producers write or which schema they find.
var unsupportedSettings = []string{"defaultRuleSet", "overrideRuleSet", "defaultMetadata", "overrideMetadata", "alias",
	"compatibilityGroup"}

func (ask Registry) readSettings(ctx context.Context, l *subjectListing) error {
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
	l.unsupported, l.settings = "", schema.Settings{Mode: mode.Mode,
		Config: schema.Config{Level: schema.Level(level), Policy: schema.Policy(policy), Normalize: config["normalize"] == true}}
	for _, key := range slices.Backward(unsupportedSettings) {
		if value := config[key]; !schemaformats.IsEmpty(value) && value != "" {
			l.unsupported = key
		}
	}
	return nil
}
