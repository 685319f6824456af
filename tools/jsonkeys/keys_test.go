package jsonkeys

import (
	"go/token"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/tests/harness/goldentest"
	"holdfast/tests/harness/sizetest"
)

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
	sizetest.Slow(t)
	objects, untagged := scan(t, "../../cmd/holdfast")
	for place, name := range untagged {
		t.Errorf("%s: the field %s has no JSON key in its tag, so a rename would change the key: add `json:%q`", place, name, name)
	}
	goldentest.Lines(t, goldenFile, slices.Sorted(maps.Keys(objects)), extendsObject)
}

// memberPattern matches a key with its type, and the type's constants, in the description of an object.
var memberPattern = regexp.MustCompile(`([^ (]+)(?:\((".*?")\))?`)

// extendsObject reports whether the newer description only adds keys or constants to the older.
func extendsObject(newer, older string) bool {
	constants := map[string][]string{}
	for _, member := range memberPattern.FindAllStringSubmatch(newer, -1) {
		constants[member[1]] = strings.Split(member[2], "|")
	}
	for _, member := range memberPattern.FindAllStringSubmatch(older, -1) {
		for constant := range strings.SplitSeq(member[2], "|") {
			if !slices.Contains(constants[member[1]], constant) {
				return false
			}
		}
	}
	return true
}

func TestExtendsObject_AcceptsOnlyNewKeysAndConstants(t *testing.T) {
	for newer, want := range map[string]bool{
		`a:int b:int kind:string("x"|"y z")`:    true,
		`a:int kind:string("w"|"x"|"y z")`:      true,
		`a:int kind:string("x"|"y")`:            false,
		`b:int kind:string("x"|"y z")`:          false,
		`a:[]int kind:string("x"|"y z")`:        false,
		`a,omitzero:int kind:string("x"|"y z")`: false,
	} {
		if got := extendsObject(newer, `a:int kind:string("x"|"y z")`); got != want {
			t.Errorf("%s: %t, want %t", newer, got, want)
		}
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
