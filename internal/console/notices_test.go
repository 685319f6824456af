package console

import (
	"strconv"
	"testing"
)

func TestNotices_AreBoundedAndTakenOnce(t *testing.T) {
	var n notices
	for i := range noticesMax + 1 {
		n.add(strconv.Itoa(i), "text "+strconv.Itoa(i))
	}
	for _, step := range []notice{{"0", ""}, {"unknown", ""}, {"2", "text 2"}, {"2", ""}, {"1", "text 1"}} {
		if got := n.take(step.id); got != step.text {
			t.Errorf("id %s gives %q, want %q", step.id, got, step.text)
		}
	}
}
