package schemacopy_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/protocol/schema"
)

// routes is a fake schema registry with a response body for each path. An empty body yields HTTP 500.
type routes struct {
	bodies map[string]string
	texts  atomic.Int64 // number of schema texts sent
}

func (r *routes) ask(_ context.Context, call schema.Call) (schema.Answer, error) {
	path, _, _ := strings.Cut(call.Target, "?")
	switch body, has := r.bodies[path]; {
	case !has:
		return schema.Answer{Status: http.StatusNotFound}, nil
	case body == "":
		return schema.Answer{Status: http.StatusInternalServerError}, nil
	default:
		r.texts.Add(int64(strings.Count(body, `"schema"`)))
		return schema.Answer{Status: http.StatusOK, Body: []byte(body)}, nil
	}
}

func (r *routes) set(subject string, ids ...int) {
	var numbers []string
	for i, id := range ids {
		body := fmt.Sprintf(`{"id":%d,"schema":"{\"type\":\"fixed\",\"name\":\"F\",\"size\":%[1]d}"}`, id)
		r.bodies[fmt.Sprint("/schemas/ids/", id)], r.bodies[fmt.Sprint("/subjects/", subject, "/versions/", i+1)] = body, body
		numbers = append(numbers, fmt.Sprint(i+1))
	}
	r.bodies["/subjects/"+subject+"/versions"] = "[" + strings.Join(numbers, ",") + "]"
}

func wantReading(t *testing.T, r *schemacopy.Reader, depth schemacopy.Depth, want string) *schemacopy.Snapshot {
	t.Helper()
	got, err := r.Read(t.Context(), depth)
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprint(len(got.Schemas), " ids")
	for _, s := range got.Subjects {
		for _, v := range s.Versions {
			text += fmt.Sprintf(" %s=%d", s.Name, v.ID)
		}
	}
	for _, o := range got.Obstacles {
		text += fmt.Sprintf(" %s(%s)", o.Cause, o.Subject)
	}
	if text != want {
		t.Errorf("read %q, want %q", text, want)
	}
	return got
}

func TestReader_OneBadItemStopsNoOther(t *testing.T) {
	r := &routes{bodies: map[string]string{"/subjects": `["broken","good","invalid","ruled","set"]`, "/contexts": `[".",".eu"]`}}
	for i, name := range []string{"broken", "good", "invalid", "ruled", "set", "unlisted"} {
		r.set(name, i+1)
	}
	r.bodies["/subjects/broken/versions"] = ""
	r.bodies["/subjects/invalid/versions/1"] = `{"id":3,"schema":"{"}`
	r.bodies["/subjects/ruled/versions/1"] = `{"id":4,"schema":"\"int\"","ruleSet":{"domainRules":[{"type":"ENCRYPT"}]}}`
	r.bodies["/config/set"] = `{"defaultRuleSet":{"domainRules":[{"type":"ENCRYPT"}]}}`
	wantReading(t, &schemacopy.Reader{From: r.ask}, schemacopy.Thorough,
		"4 ids good=2 unsupported(:.eu:) unread(broken) unsupported(ruled) unsupported(set) unsupported()")
}

func TestReader_ParsesOnlyWhatHasChanged(t *testing.T) {
	r := &routes{bodies: map[string]string{"/subjects": `[]`, "/config": `{"compatibilityLevel":"BACKWARD"}`}}
	reader := &schemacopy.Reader{From: r.ask}
	if got := wantReading(t, reader, schemacopy.Thorough, "0 ids"); len(got.Subjects) > 0 {
		t.Errorf("an empty registry has %v", got.Subjects)
	}
	r.bodies["/subjects"] = `["a"]`
	r.set("a", 1, 2, 3)
	first := wantReading(t, reader, schemacopy.Quick, "3 ids a=1 a=2 a=3")
	r.texts.Store(0)
	if wantReading(t, reader, schemacopy.Thorough, "3 ids a=1 a=2 a=3") != first || r.texts.Load() != 3 {
		t.Errorf("an unchanged registry was parsed again, or asked for %d schemas", r.texts.Load())
	}
	r.set("a", 20, 30, 40) // the subject was permanently deleted and recreated
	wantReading(t, reader, schemacopy.Thorough, "6 ids a=20 a=30 a=40")
	r.set("a", 50, 30, 40) // recreated again, with the same last version
	wantReading(t, reader, schemacopy.Thorough, "6 ids a=50 a=30 a=40")
}

func TestReader_FindsASoftDeletedVersionByItsID(t *testing.T) {
	r := &routes{bodies: map[string]string{"/subjects": `["a"]`, "/schemas/ids/1/versions": `[{"subject":"a","version":1}]`}}
	r.set("a", 1)
	delete(r.bodies, "/subjects/a/versions/1")
	reader := &schemacopy.Reader{From: func(ctx context.Context, call schema.Call) (schema.Answer, error) {
		if call.Target == "/subjects/a/versions?deleted=false" {
			return schema.Answer{Status: http.StatusNotFound}, nil
		}
		return r.ask(ctx, call)
	}}
	for range 2 {
		wantReading(t, reader, schemacopy.Thorough, "1 ids a=1")
	}
}

func TestReader_TakesEveryPage(t *testing.T) {
	r := &routes{bodies: map[string]string{}}
	var names []string
	var ids []int
	for i := range 25 {
		names, ids = append(names, fmt.Sprintf(`"s%d"`, i)), append(ids, 1000+10*i)
		r.set(fmt.Sprint("s", i), 10+10*i)
	}
	r.set("s0", ids...)
	r.bodies["/subjects"] = "[" + strings.Join(names, ",") + "]"
	var asked sync.Map
	reader := &schemacopy.Reader{From: func(ctx context.Context, call schema.Call) (schema.Answer, error) {
		if _, isAgain := asked.LoadOrStore(call.Target, true); !isAgain && strings.HasPrefix(call.Target, "/subjects") {
			return schema.Answer{Status: http.StatusBadGateway}, nil
		}
		a, err := r.ask(ctx, call)
		var list []any
		if json.Unmarshal(a.Body, &list) == nil {
			_, digits, _ := strings.Cut(call.Target, "offset=")
			from, _ := strconv.Atoi(digits) // 0 if there is no offset parameter
			a.Body, err = json.Marshal(list[from:min(from+10, len(list))])
		}
		return a, err
	}}
	if got, err := reader.Read(t.Context(), schemacopy.Thorough); err != nil || len(got.Schemas) != 49 || len(got.Obstacles) > 0 {
		t.Errorf("%+v, %v", got, err)
	}
}
