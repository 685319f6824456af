package jsonout_test

import (
	"encoding/json"
	"errors"
	"math"
	"math/big"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/platform/clock"
)

func written(l jsonout.Limits, write func(*jsonout.Writer)) (string, error) {
	w := jsonout.New(clock.Real{}, l)
	write(w)
	text, err := w.Finish()
	return string(text), err
}

func TestDecimal_KeepsEveryDigitAndTheScale(t *testing.T) {
	for _, c := range []struct {
		unscaled string
		scale    int
		want     string
	}{
		{"", 0, "0"}, {"\x00", 2, "0.00"}, {"\x04\xce", 2, "12.30"}, {"\xff", 3, "-0.001"}, {"\x7b", 3, "0.123"}, {"\x7b", -2, "123E+2"},
		{"\x80\x00\x00\x00\x00\x00\x00\x00", 0, "-9223372036854775808"},
		{"\xff\x00\x00\x00\x00\x00\x00\x00\x00", 1, "-1844674407370955161.6"},
		{"\x01", math.MaxInt32, "1E-2147483647"}, {"\x01", math.MinInt32, "1E+2147483648"},
	} {
		got, err := written(jsonout.Limits{}, func(w *jsonout.Writer) { w.Decimal([]byte(c.unscaled), c.scale) })
		if got != `"`+c.want+`"` {
			t.Errorf("%x, scale %d: %s, %v; want %s", c.unscaled, c.scale, got, err, c.want)
		}
	}
	_, err := written(jsonout.Limits{}, func(w *jsonout.Writer) { w.Decimal(make([]byte, 1<<20), 0) })
	if !errors.Is(err, jsonout.ErrLimit) {
		t.Errorf("a megabyte of digits: %v", err)
	}
}

func FuzzDecimal(f *testing.F) {
	f.Add([]byte("\xfe\x01\x02\x03\x04\x05\x06\x07\x08"), uint8(25))
	f.Add([]byte("\x7f"), uint8(1))
	f.Fuzz(func(t *testing.T, unscaled []byte, scale uint8) {
		got, err := written(jsonout.Limits{}, func(w *jsonout.Writer) { w.Decimal(unscaled, int(scale)) })
		if err != nil || len(unscaled) == 0 {
			return
		}
		n := big.NewInt(int64(int8(unscaled[0])))
		for _, b := range unscaled[1:] {
			n.Add(n.Lsh(n, 8), big.NewInt(int64(b)))
		}
		want := new(big.Rat).SetFrac(n, new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil)).FloatString(int(scale))
		if got != `"`+want+`"` {
			t.Errorf("%s, want %s", got, want)
		}
	})
}

func FuzzString(f *testing.F) {
	f.Add("a\"\\\n\r\t\x00\x1f é 🚚")
	f.Add("\xff")
	f.Fuzz(func(t *testing.T, s string) {
		got, err := written(jsonout.Limits{}, func(w *jsonout.Writer) { w.String([]byte(s)) })
		if (err == nil) != utf8.ValidString(s) {
			t.Fatalf("%q: %v", s, err)
		}
		var back string
		if err == nil && (json.Unmarshal([]byte(got), &back) != nil || back != s) {
			t.Errorf("%q became %s", s, got)
		}
	})
}

func TestJSON_IsHeldToTheLimits(t *testing.T) {
	small := jsonout.Limits{Depth: 3, Items: 10, Bytes: 50}
	for document, over := range map[string]bool{
		`[[[1]]]`: false, `[[[[1]]]]`: true, `["[[[[\",,,,,,,,,,,,"]`: false, `[1,2,3,4,5,6,7,8,9,10,11]`: true,
		`"` + strings.Repeat("x", 49) + `"`: true,
	} {
		got, err := written(small, func(w *jsonout.Writer) { w.JSON([]byte(document)) })
		if errors.Is(err, jsonout.ErrLimit) != over || !over && got != document {
			t.Errorf("%s: %s, %v", document, got, err)
		}
	}
}

func TestItem_EndsWhenTheTimeIsUp(t *testing.T) {
	c := clock.NewSim(time.Unix(0, 0))
	w, items := jsonout.New(c, jsonout.Limits{Time: time.Second}), 0
	for ; w.Item(); items++ {
		c.Advance(time.Millisecond)
	}
	if _, err := w.Finish(); !errors.Is(err, jsonout.ErrLimit) || items < 1000 || items > 3000 {
		t.Errorf("after %d items: %v", items, err)
	}
	if w.Reset(); !w.Item() {
		t.Error("the next value has no time of its own")
	}
}
