package cli_test

import (
	"os"
	"testing"

	"holdfast/tests/harness/brokertest"
)

// The test reads an archive written at feature level 24. The first record's schema has a reference, and both
// subjects were permanently deleted. The second record has schema ID 7, which no registry had.
func TestArchive_TheSchemasOfAKeptStore(t *testing.T) {
	store := t.TempDir()
	if err := os.CopyFS(store, os.DirFS("testdata/archive-schemas")); err != nil {
		t.Fatal(err)
	}
	a := startOn(t, store, brokertest.LoopbackOptions{})
	a.alone(`cat orders --decode -n 1 -f %v\n`).want(t, 0).prints(t, `{"price":{"cents":21}}`+"\n")
	a.alone("cat orders --decode -o 1 -f jsonl").want(t, 0, "value_decode_error")
	a.alone("list --point latest").want(t, 0, "complete, the schema registry")
	a.archive("restore --schemas --all").want(t, 2)
	a.archive("restore --schemas --yes").want(t, 0, "the registry here gets 2 of them", "erased here comes back",
		"`holdfast schema check TOPIC -b ")
	a.archive("restore --schemas --yes").want(t, 0, "No schema had to be restored")
	a.archive("restore --topic * --yes").want(t, 0, "1 topic restored", "`holdfast schema check orders -b ")
}

func TestArchive_CatDecodesNothingWithoutSchemas(t *testing.T) {
	a := startArchived(t)
	a.point()
	a.alone("cat orders --decode").want(t, 1, "has no schemas")
}
