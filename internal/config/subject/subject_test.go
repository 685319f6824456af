package subject_test

import (
	"bufio"
	"encoding/hex"
	"os"
	"strings"
	"testing"

	"holdfast/internal/config/subject"
)

// recorded reads results recorded from Java and Apache Kafka. Each line has an input and its result, separated by a
// tab.
func recorded(t *testing.T) (list [][2]string) {
	t.Helper()
	f, err := os.Open("testdata/java.txt")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for s := bufio.NewScanner(f); s.Scan(); {
		question, answer, _ := strings.Cut(s.Text(), "\t")
		list = append(list, [2]string{question, answer})
	}
	return list
}

func unhex(t testing.TB, text string) string {
	t.Helper()
	b, err := hex.DecodeString(text)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// Certificate subjects and principal mappings match results recorded from Java 17 and Kafka 4.3.
func TestSubject_AsJavaWritesIt(t *testing.T) {
	names, maps := 0, 0
	for _, line := range recorded(t) {
		words := strings.Split(line[0], " ")
		want := unhex(t, line[1])
		if words[0] == "name" {
			names++
			if got, err := subject.Name([]byte(unhex(t, words[1]))); err != nil || got != want {
				t.Errorf("%s: %q, %v; Java writes %q", words[1], got, err, want)
			}
			continue
		}
		maps++
		text, name := unhex(t, words[1]), unhex(t, words[2])
		rules, err := subject.ParseRules(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		got := "none"
		if user, ok := rules.User(name); ok {
			got = "=" + user
		}
		if got != want {
			t.Errorf("%s of %q: %q; Kafka has %q", text, name, got, want)
		}
	}
	if names < 100 || maps < 100 {
		t.Fatalf("%d names and %d mappings were compared", names, maps)
	}
}

func TestRules_RefusedInPlainWords(t *testing.T) {
	for text, want := range map[string]string{
		"RULE:^CN=(.*)$/$1":          "expected DEFAULT or RULE:",
		"foo":                        "expected DEFAULT or RULE:",
		"DEFAULT DEFAULT":            "expected a comma",
		"RULE:^CN=(?=x)(.*)$/$1/":    "cannot be used",
		"RULE:^CN=([a-z&&[^b]])$/x/": "&&",
		"RULE:.*/everybody/":         "begin the pattern with ^",
		"RULE:^CN=(.*)$/$2/":         "refers to group 2",
		"RULE:^CN=(.*)$/${name}/":    "the number of a group",
	} {
		if _, err := subject.ParseRules(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

func TestName_NoTwoAlike(t *testing.T) {
	if _, err := subject.Name([]byte(unhex(t, "300f310d300b060355040313046aff6f65"))); err == nil {
		t.Error("a name that is not UTF-8 was written")
	}
}

func FuzzRules(f *testing.F) {
	const good = "RULE:^CN=(.*?),OU=Users.*$/$1/L,DEFAULT"
	rules, err := subject.ParseRules(good)
	if user, ok := rules.User("CN=A,OU=Users,O=b"); err != nil || !ok || user != "a" {
		f.Fatalf("a good seed gives the user %q, %t: %v", user, ok, err)
	}
	f.Add(good, "CN=a,OU=Users,O=b")
	f.Add(`RULE:^CN=([^,]*)$/\$$1x$10/U`, "CN=x")
	f.Fuzz(func(t *testing.T, text, name string) {
		rules, err := subject.ParseRules(text)
		if err != nil {
			return
		}
		user, ok := rules.User(name)
		if again, still := rules.User(name); again != user || still != ok {
			t.Fatal("two answers for one name")
		}
	})
}

func FuzzName(f *testing.F) {
	good := []byte(unhex(f, "300e310c300a06035504031303612c62"))
	f.Add(good)
	if got, err := subject.Name(good); err != nil || got != `CN=a\,b` {
		f.Fatalf("a good seed is read as %+v: %v", got, err)
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		if name, err := subject.Name(raw); err == nil && strings.ContainsRune(name, 0) {
			t.Fatalf("%q has a zero byte", name)
		}
	})
}
