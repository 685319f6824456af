package display

import "testing"

func TestBytesText_RoundsUpToTheNextUnit(t *testing.T) {
	for n, want := range map[int64]string{1023: "1023 B", 1024: "1.0 KiB", 1023 << 30: "1023.0 GiB", 1<<40 - 10<<20: "1.0 TiB"} {
		if got := BytesText(n); got != want {
			t.Errorf("%d bytes are %q, want %q", n, got, want)
		}
	}
}
