package console

import "testing"

func TestSubmissions_DropTheOldestFinishedOnes(t *testing.T) {
	keyOf := func(i int) digest { return digest{1, byte(i), byte(i >> 8)} }
	for limit, sizes := range map[string][]int{"count": make([]int, submissionsMax+1), "bytes": {1, submissionBytesMax + 1}} {
		var table submissions
		running := digest{2}
		table.claim(running, newSubmission())
		for i, size := range sizes {
			s := newSubmission()
			s.body.Grow(size)
			table.claim(keyOf(i), s)
			table.finish(s)
		}
		if table.find(keyOf(0)) != nil || table.find(keyOf(1)) == nil || table.find(running) == nil {
			t.Errorf("%s: the table has %d of %d submissions, want all but the oldest finished one", limit, len(table.all), len(sizes)+1)
		}
	}
}
