package connect

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cli/command"
	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/security/clientfile"
)

// appWithFile returns an App whose -F has `text`, while HOLDFAST_BROKERS names prod:9092, and its stderr.
func appWithFile(t *testing.T, text string) (*App, *bytes.Buffer) {
	t.Helper()
	said := &bytes.Buffer{}
	a := New(command.Program{Streams: command.Streams{Clock: clock.Real{}, Err: said, Env: []string{"HOLDFAST_BROKERS=prod:9092"}}})
	a.file, a.NoFallback = filepath.Join(t.TempDir(), "client"), true
	if err := os.WriteFile(a.file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return a, said
}

const (
	looksLike = "looks like a list of brokers"
	noEffect  = "no property that has an effect"
	malformed = "takes only HOST:PORT and commas"
	noValue   = "has no value"
	twoLists  = "name different brokers"
)

// clientFiles maps the text of a file to the brokers that a command then uses, or to a part of its error.
var clientFiles = map[string]string{
	"bootstrap.servers=staging:9092\n":                                                              "staging:9092",
	"metadata.broker.list=staging:9092\n":                                                           "staging:9092",
	"bootstrap.servers=staging:9092\nmetadata.broker.list=old:9092\n":                               "staging:9092",
	`{"bootstrap.servers": "a:9092, b:9092", "linger.ms": 5}`:                                       "a:9092,b:9092",
	`{"metadata.broker.list": ["a:9092", "b:9092"], "acks": null}`:                                  "a:9092,b:9092",
	"\ufeff\r\n{\r\n\t\"bootstrap.servers\": \"a:9092\"\r\n}\r\n":                                   "a:9092",
	"\xff\xfe" + strings.Join(strings.Split(`{"bootstrap.servers":"a:9092"}`, ""), "\x00") + "\x00": "a:9092",

	"linger.ms=5\nbatch.size=100000\nbroker.address.family=v4\nmetadata.recovery.strategy=rebootstrap\n": "prod:9092",
	"security.protocol=SASL_SSL\nsasl.username=ann\nsasl.password=a:1234\nsasl.other=b:1234\n":           "prod:9092",
	`{"client.id": "me", "audit.url": "https://audit:8443", "daily.at": "12:30"}`:                        "prod:9092",

	"":                                 noEffect,
	"# bootstrap.servers=staging:9092": noEffect,
	"{}":                               noEffect,
	"batch.size=100000\n":              noEffect,

	"client.id=me\nspring.kafka.bootstrap-servers=staging\n":               "line 2 " + looksLike,
	"client.id=me\nbootstrap.server=staging\n":                             looksLike,
	"client.id=me\nbotstrap.srvers=SSL://10.0.0.1:9092\n":                  looksLike,
	"client.id=me\nBootstrap.Servers=staging\n":                            looksLike,
	"client.id=me\nKAFKA_BROKERS=staging\n":                                looksLike,
	"client.id=me\nexport SEEDS=\"[::1]:9092\"\n":                          looksLike,
	"client.id=me\nbootstrap.servers\u00a0=staging\n":                      looksLike,
	"client.id=me\\\nbootstrap.servers=staging:9092\n":                     looksLike,
	"{\"client.id\": \"me\",\n\"kafka\": {\"seeds\": [\"staging:9092\"]}}": "line 2 " + looksLike,

	"client.id=me\\\nmetadata.broker.list=staging:9092\n": looksLike,
	"staging:9092\nclient.id=me\n":                        "line 1 " + looksLike,
	"client.id=me\n10.0.0.1:9092,10.0.0.2:9092\n":         "line 2 " + looksLike,
	"client.id=me\nhost=staging\nport=9092\n":             "line 2 " + looksLike,
	"client.id: me\nkafka:\n  brokers:\n    - staging\n":  "line 3 " + looksLike,

	"bootstrap.servers=old:9092\nacks=all\nbootstrap.servers=a:9092\n":             "a:9092",
	"---\r\nkafka:\r\n  bootstrap.servers: [::1]:9092, a\r\n":                      "[::1]:9092,a",
	"[producer]\nbootstrap.servers=a:9092\n[consumer]\nbootstrap.servers=a:9092\n": "a:9092",
	"[env a]\nbootstrap.servers=a:9092\n[env b]\nbootstrap.servers=b:9092\n":       "line 2 and line 4 " + twoLists,
	"staging:\n  bootstrap.servers: a:9092\nprod:\n  bootstrap.servers: b:9092\n":  twoLists,

	"bootstrap.servers=\n":                           noValue,
	"bootstrap.servers:\n  - a:9092\n":               noValue,
	`{"client.id": "me", "bootstrap.servers": null}`: noValue,
	"bootstrap.servers=\"a:9092\"\n":                 malformed,
	"bootstrap.servers: [a:9092]\n":                  malformed,
	"bootstrap.servers=a:9092 # staging\n":           malformed,
	"bootstrap.servers=${BROKERS}\n":                 malformed,

	"{\n\"bootstrap.servers\": \"staging:9092\",\n}": "line 3: invalid JSON",
	"// staging\n{\n\"bootstrap.servers\": \"a\"}":   "line 2 begins a JSON object",
	`{"client.id": "me"} {"bootstrap.servers": "a"}`: "line 1: invalid JSON",
}

func TestClientFile_IsUsedOrRefused(t *testing.T) {
	for text, want := range clientFiles {
		a, _ := appWithFile(t, text)
		c, err := a.ClientConfig()
		if err != nil && !strings.Contains(err.Error(), want) || err == nil && strings.Join(c.Brokers, ",") != want {
			t.Errorf("%q gives the brokers %v and the error %v; want %s", text, c.Brokers, err, want)
		}
	}
}

func TestClientFile_NeedsNoBrokersIfAFlagNamesThem(t *testing.T) {
	const text = "client.id=me\nbootstrap.server=staging:9092\n"
	for _, c := range []struct{ brokers, options []string }{{brokers: []string{"a:1"}}, {options: []string{"bootstrap.servers=a:1"}}} {
		a, _ := appWithFile(t, text)
		a.Brokers, a.options = c.brokers, c.options
		first, err := a.ClientConfig()
		if err != nil || !slices.Equal(first.Brokers, []string{"a:1"}) {
			t.Errorf("%v gives %v, %v; want a:1", c, first.Brokers, err)
		}
		second, err := (&SecondCluster{prefix: "source", file: a.file, brokers: c.brokers, options: c.options}).Config(a)
		if err != nil || !slices.Equal(second.Brokers, []string{"a:1"}) {
			t.Errorf("%v gives the source %v, %v; want a:1", c, second.Brokers, err)
		}
	}
}

func TestClientFile_IsCheckedWhereverItIsNamed(t *testing.T) {
	a, _ := appWithFile(t, "client.id=me\nbootstrap.server=staging:9092\n")
	a.Streams.Env = append(a.Streams.Env, "HOLDFAST_CONFIG="+a.file+".yaml", "HOLDFAST_COMMAND_CONFIG="+a.file)
	if err := a.SaveProfiles(profiles{Profiles: map[string]Profile{"prod": {Brokers: []string{"prod:9092"}}}}); err != nil {
		t.Fatal(err)
	}
	_, asSource := (&SecondCluster{prefix: "source", file: a.file, profile: "prod"}).Config(a)
	a.Profile = "prod"
	_, withProfile := a.ClientConfig()
	a.file, a.Profile = "", ""
	_, inVariable := a.ClientConfig()
	for where, err := range map[string]error{"as the source": asSource, "with --profile": withProfile, "in the variable": inVariable} {
		if !strings.Contains(fmt.Sprint(err), looksLike) {
			t.Errorf("%s, the file gives the error %v; want %q", where, err, looksLike)
		}
	}
}

func TestClientFile_ReadsTheJSONOfClusterInit(t *testing.T) {
	login := clientfile.Login{Brokers: []string{"a:9093", "b:9093"}, CA: "first\nsecond", User: "root", Password: `p"\=`}
	data, err := login.Librdkafka()
	if err != nil {
		t.Fatal(err)
	}
	file, err := parseClientFile(data, config.Sources{})
	want := []string{"bootstrap.servers=a:9093,b:9093", "sasl.mechanism=SCRAM-SHA-512", `sasl.password=p"\=`, "sasl.username=root",
		"security.protocol=SASL_SSL", "ssl.ca.pem=first\nsecond"}
	if err != nil || !slices.Equal(file.options, want) {
		t.Errorf("got %q, %v; want %q", file.options, err, want)
	}
}

func TestClientFile_NoMessageRepeatsAPassword(t *testing.T) {
	for _, text := range []string{
		"hunter2\n",
		"client.id=me\nsasl.password=\nhunter.two\n",
		"client.id=me\nhunter horse battery\n",
		"client.id=me\nhunter2Base64==\n",
		"client.id=me\nhunter:1234 a:9092\n",
		"security.protocol=SASL_SSL\\\nsasl.password=hunter2\n",
		"acks=all sasl.password=hunter2\n",
		"bootstrap.servers=a:9092 sasl.password=hunter2\n",
		"bootstrap.servers=kafka://ann:hunter2@a:9092\n",
		`{"sasl.password": hunter2}`,
		`{"sasl.password" "hunter2"}`,
		`{"hunter2": true}`,
	} {
		a, said := appWithFile(t, text)
		_, err := a.ClientConfig()
		if all := fmt.Sprint(said, err); strings.Contains(all, "hunter") || !strings.Contains(all, "line ") {
			t.Errorf("%q gives the messages %q; want a line number, and no password", text, all)
		}
	}
}

// FuzzClientFile checks that no content makes a file with an unread list of brokers fall back to another cluster.
func FuzzClientFile(f *testing.F) {
	for text := range clientFiles {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		providers := config.Sources{ReadFile: func(string) ([]byte, error) { return nil, os.ErrNotExist }}
		file, err := parseClientFile(data, providers)
		if err != nil {
			return
		}
		for _, option := range file.options {
			if key, _, _ := strings.Cut(option, "="); !hasEffect(key) {
				t.Errorf("%q gives the option %q; want only known keys", data, option)
			}
		}
		// Two line breaks end a continued line, so that the added line is a property of its own.
		longer, err := parseClientFile(append(slices.Clone(data), "\n\nspring.kafka.bootstrap-servers=a\n"...), providers)
		isUTF16 := bytes.HasPrefix(data, []byte{0xff, 0xfe}) || bytes.HasPrefix(data, []byte{0xfe, 0xff})
		if err == nil && !isUTF16 && brokersIn(longer.options) == nil && longer.doubt == "" {
			t.Errorf("%q with Spring's key is accepted without brokers; want an error", data)
		}
	})
}
