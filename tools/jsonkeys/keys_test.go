package jsonkeys

import (
	"flag"
	"go/token"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite "+goldenFile)

const goldenFile = "testdata/objects.txt"

// scan returns the description of each JSON object of the program in dir with the place of its first field, and the
// fields whose key comes from the Go name.
func scan(t *testing.T, dir string) (objects map[string]token.Position, untagged map[token.Position]string) {
	p, err := load(dir)
	if err != nil {
		t.Fatal(err)
	}
	objects, untagged = map[string]token.Position{}, map[token.Position]string{}
	for _, s := range findStructs(p) {
		fields := fieldsOf(s)
		for _, f := range fields {
			if !f.isNamed && p.owns(f.Var) {
				untagged[p.fset.Position(f.Pos())] = f.key
			}
		}
		if len(fields) > 0 {
			objects[p.describeObject(s)] = p.fset.Position(s.Field(0).Pos())
		}
	}
	return objects, untagged
}

func TestJSONKeys_AreTaggedAndUnchanged(t *testing.T) {
	objects, untagged := scan(t, "../../cmd/holdfast")
	for place, name := range untagged {
		t.Errorf("%s: the field %s has no JSON key in its tag, so a rename would change the key: add `json:%q`", place, name, name)
	}
	if *update {
		if err := os.WriteFile(goldenFile, []byte(strings.Join(slices.Sorted(maps.Keys(objects)), "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	golden, err := os.ReadFile(goldenFile)
	if err != nil {
		t.Fatal(err)
	}
	for _, object := range strings.Split(strings.TrimSpace(string(golden)), "\n") {
		if _, ok := objects[object]; !ok {
			t.Errorf("no struct has these keys, which older brokers, stored data or scripts may rely on:\n%s", object)
		}
		delete(objects, object)
	}
	for object, place := range objects {
		t.Errorf("%s: these keys are not in %s; if the change only adds keys, run the test with -update:\n%s", place, goldenFile, object)
	}
}

func TestScan_FollowsValuesToTheEncoder(t *testing.T) {
	objects, untagged := scan(t, "testdata/sample")
	wantObjects := []string{
		`Direct:{Nested} kind,omitempty:string("a"|"b")`, "InAny:int", "InGeneric:int", "InInterface:int", "InList:int",
		"InResult:int", "Nested:[]int32", "Value:any Rows:[]any",
	}
	if got := slices.Sorted(maps.Keys(objects)); !slices.Equal(got, wantObjects) {
		t.Errorf("objects:\n got %q\nwant %q", got, wantObjects)
	}
	wantUntagged := []string{"Direct", "InAny", "InGeneric", "InInterface", "InList", "InResult", "Nested", "Rows", "Value"}
	if got := slices.Sorted(maps.Values(untagged)); !slices.Equal(got, wantUntagged) {
		t.Errorf("untagged fields:\n got %q\nwant %q", got, wantUntagged)
	}
}
