package schemastore

import (
	"fmt"
	"runtime"
	"testing"

	"holdfast/internal/protocol/schema"
)

func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// referring returns a registry whose subjects "common" and "long" have n versions each. Every version of "long" refers to
// version 1 of "common", and to the version with its own number. The first n/2 versions of "long" are soft-deleted.
func referring(t *testing.T, n int32) *Change {
	c := &Change{State: *Empty()}
	add := func(subject string, number int32, isDeleted bool, x schema.Schema) schema.Reference {
		x.ID = c.idFor(x.Sum)
		if err := c.add(subject, x, schema.Version{Number: number, ID: x.ID, Sum: x.Sum, IsDeleted: isDeleted}); err != nil {
			t.Fatal(err)
		}
		return schema.Reference{Subject: subject, Version: number, ID: x.ID, Sum: x.Sum}
	}
	var common []schema.Reference
	for i := range n {
		common = append(common, add("common", i+1, false, schemaOf(fmt.Sprint(i))))
		add("long", i+1, i < n/2, schemaOf("long", common[0], common[i]))
	}
	return c
}

// Ten times the versions may take 20 times the memory. Reading a subject again for each of its versions takes 100 times.
func TestReferrers_ReadEachSubjectOnce(t *testing.T) {
	cost := func(n int32) (list, refusedDeletion uint64) {
		c := referring(t, n)
		list = allocatedBy(func() {
			if got := len(c.Referrers("common", 1)); got != int(n/2) {
				t.Errorf("%d referrers, want %d", got, n/2)
			}
		})
		// The deleted versions of "long" refer to the first half of these, and a live one to the next.
		going := c.Versions("common", Live)[1:]
		return list, allocatedBy(func() {
			if err := c.delete("common", going, Soft); schema.CodeOf(err) != schema.Referenced {
				t.Errorf("the deletion fails with %v, want that a version is referred to", err)
			}
		})
	}
	list, deletion := cost(200)
	largeList, largeDeletion := cost(2000)
	if largeList > 20*list || largeDeletion > 20*deletion {
		t.Errorf("ten times the versions take %d times the memory to list the referrers, and %d times to delete; want at most 20",
			largeList/list, largeDeletion/deletion)
	}
}
