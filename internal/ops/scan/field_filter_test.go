package scan

import (
	"strings"
	"testing"
)

const order = `{"id":9007199254740993,"price":"10.50","total":1.50,"paid":true,"note":null,"day":"2026-01-31","a.b":{"c":1},"code":"007",
	"customer":{"city":"K\u00f6ln","id":7},"items":[{"sku":"x","n":1},{"sku":"y","n":3}],"tags":["new","gift"],"none":[]}`

func TestFieldFilter_ComparesOneField(t *testing.T) {
	for condition, want := range map[string]bool{
		"customer.city is Köln": true, "city is Köln": false, "customer.city is Köl": false, "customer.city contains öl": true,
		"id is 9007199254740993": true, "id is 9007199254740992": false, "id above 9007199254740992": true, "id is 7": false,
		"total is 1.5": true, `total is "1.50"`: false, "code is 7": false, `code is "007"`: true,
		"price above 9": true, "price below 9": false, "day above 2026-01-04": true, "day above 5": false,
		`paid above "a"`: false, `customer.city above "K"`: true, "total above  1 ": true, "total is  1.5 ": true, "code is 007 ": false,
		"paid is true": true, "note is null": true, "note exists ": true, "gone exists ": false, "none exists ": true,
		"items.sku is y": true, "items.0.sku is y": false, "$.items[1].n is 3": true, ".items[].n above 3": false,
		"tags is gift": true, "tags is-not gift": false, "tags is-not old": true, "gone is-not x": false,
		"day below 2027": true, "day below 2026": false, "day above 2025": true, "day below 5": false, "tags above 2026": false,
		"price below 1000": true, "note contains ul": false, "paid contains ru": false, "id contains 199": true,
		"day below 2026-02": true, "day is 2026-01": false, "customer.city above 2026-01-01": false, "day contains 2026-01": true,
		"a.b.c is 1": true, "customer is 7": false, "customer exists ": true, "id.x exists ": false,
	} {
		words := strings.SplitN(condition, " ", 3)
		f, err := NewFieldFilter(words[0], Comparison(words[1]), words[2])
		if err != nil || f.matches([]byte(order)) != want {
			t.Errorf("%s: want %t, and the error is %v", condition, want, err)
		}
	}
}

func TestFieldFilter_RefusesToOrderByWhatIsNoNumber(t *testing.T) {
	for _, text := range []string{"1,000", "$100", "1 000", "9,5", "100 EUR", "10k", "1_000", "ten", "Inf", `"open`, " ", ""} {
		for _, c := range []Comparison{Above, Below} {
			if _, err := NewFieldFilter("price", c, text); err == nil || !strings.Contains(err.Error(), "is not a number") {
				t.Errorf("price %s %q: the error is %v, want that it is not a number", c, text, err)
			}
		}
	}
}

func TestFieldFilter_ComparesTimesAsTimes(t *testing.T) {
	ordered := [][]string{ // The times of one line are equal.
		{"2027-01-01T00:30:00+01:00", "2026-12-31 23:30"},
		{"2027-01-01T10:00:00Z", "2027-01-01 10:00", "2027-01-01T05:00:00-05:00", "2027-01-01 10:00:00 UTC", "2027-01-01t10:00:00.000z",
			"2027-01-01 11:00:00+01", "2027-01-01T15:30:00+0530", "2027-01-01T11:00+01:00[Europe/Paris]", "2027-01-01 11:00:00 +0100 CET"},
		{"2027-01-01T10:00:00.5Z", "2027-01-01 10:00:00,500"},
		{"2027-01-01 11:00", "2027-01-01T06:00:00-05:00"},
	}
	for i, values := range ordered {
		for j, texts := range ordered {
			for c, want := range map[Comparison]bool{Above: i > j, Below: i < j, Is: i == j, IsNot: i != j} {
				for _, value := range values {
					for _, text := range texts {
						f, err := NewFieldFilter("at", c, text)
						if err != nil || f.matches([]byte(`{"at":"`+value+`"}`)) != want {
							t.Errorf("%s %s %s: want %t, and the error is %v", value, c, text, want, err)
						}
					}
				}
			}
		}
	}
	for _, text := range []string{"2027-13-01", "2027-01-01 25:00", "2027-01-01 11:00 CET"} {
		_, err := NewFieldFilter("at", Above, text)
		if err == nil || !strings.Contains(err.Error(), "is not a time") {
			t.Errorf("at above %s: the error is %v, want that it is not a time", text, err)
		}
	}
}

func TestFieldFilter_SkipsStringsThatLookLikeSyntax(t *testing.T) {
	const document = " {\"s\" : \"}\\\\\" ,\r\n\t" + `"x":[{"n":"\"]"},[],{}],"\u006e":-1e3 , "t":[true,false]} `
	for path, text := range map[string]string{"s": `}\`, "x.n": `"]`, "n": "-1000", "t.1": "false"} {
		f, err := NewFieldFilter(path, Is, text)
		if err != nil || !f.matches([]byte(document)) {
			t.Errorf("%s is %s: want a match, and the error is %v", path, text, err)
		}
	}
}

// For a field that exists, "is" and "is not" are opposites. Otherwise neither matches.
func FuzzFieldFilter(f *testing.F) {
	f.Add(order, "items.n", "3")
	f.Add(`[[{"":{"a":1e999999999}}]]`, "0..a", "1e-999999999")
	f.Add(order, "day", "2026-01-31 01:00+01")
	f.Add(`{"a":1`, "a", `"`)
	f.Add(strings.Repeat("[", 20_000), "a", "")
	f.Fuzz(func(t *testing.T, document, path, text string) {
		matches := func(c Comparison) bool {
			filter, err := NewFieldFilter(path, c, text)
			return err == nil && filter.matches([]byte(document))
		}
		if is, isNot := matches(Is), matches(IsNot); is && isNot || (is || isNot) != matches(Exists) {
			t.Errorf("is: %t, is not: %t", is, isNot)
		}
	})
}
