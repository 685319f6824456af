package settings_test

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/tests/harness/brokertest"
)

const differencesFile = "testdata/differences.txt"

func TestSameSettingsAsKafka(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		broker := brokertest.NewStandalone(t, 1, "node.id", "1", "process.roles", "broker,controller", "log.dirs", brokertest.DataDir,
			"controller.quorum.voters", "1@broker:9093", "controller.listener.names", "CONTROLLER")
		broker.MustStart()
		c := broker.Client()
		found := compare(parseTable(read(t, describedFile)), describeAll(t, c))
		for key, values := range parseTable(read(t, acceptedFile)) {
			var refused []string
			var last error
			for _, value := range values {
				var err error
				if name, isFile := strings.CutPrefix(key, "file "); isFile {
					err = load(name, value)
				} else {
					err = alter(t, c, key, value, true)
				}
				if err != nil {
					refused, last = append(refused, value), err
				}
			}
			if len(refused) == len(values) {
				refused = []string{"all"}
			}
			if last != nil {
				found[key+" refuses "+strings.Join(refused, " ")] = last.Error()
			}
		}
		checkListed(t, found)
	})
}

// load returns an error if a file with this setting is refused, or if the broker would start without the value.
func load(name, value string) error {
	_, _, err := config.Load(config.Sources{Hostname: "broker", File: brokertest.Settings(name, value)})
	k, _ := config.BrokerKey(name) // The comparison of the descriptions reports an unknown one.
	_, invalid := k.Parse(value)
	return cmp.Or(err, invalid)
}

// compare returns the differences in the form of differencesFile, each with a detail for the reader of a failure.
func compare(kafka, ours table) map[string]string {
	found := map[string]string{}
	for key, fields := range ours {
		if kafka[key] == nil {
			found[key+" is added"] = fmt.Sprint(fields)
		}
	}
	for key, fields := range kafka {
		if ours[key] == nil {
			found[key+" is missing"] = fmt.Sprint("Kafka has ", fields)
			continue
		}
		for i, field := range fieldNames {
			if ours[key][i] != fields[i] && fields[i] != "*" {
				found[key+" has "+field+" "+ours[key][i]] = "Kafka has " + fields[i]
			}
		}
	}
	return found
}

func checkListed(t *testing.T, found map[string]string) {
	for paragraph := range strings.SplitSeq(strings.TrimSpace(read(t, differencesFile)), "\n\n") {
		if !strings.HasPrefix(paragraph, "# ") {
			t.Errorf("these differences have no reason:\n%s", paragraph)
		}
		for line := range strings.SplitSeq(paragraph, "\n") {
			if strings.HasPrefix(line, "#") {
				continue
			}
			scopes, rest, _ := strings.Cut(line, " ")
			for scope := range strings.SplitSeq(scopes, ",") {
				before := len(found)
				maps.DeleteFunc(found, func(difference, _ string) bool {
					matches, err := path.Match(scope+" "+rest, difference)
					return matches && err == nil
				})
				if len(found) == before {
					t.Errorf("%s lists a difference that does not exist: %s %s", differencesFile, scope, rest)
				}
			}
		}
	}
	for _, difference := range slices.Sorted(maps.Keys(found)) {
		t.Errorf("%s does not list: %s (%s)", differencesFile, difference, found[difference])
	}
}

func read(t *testing.T, file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// `holdfast cluster config get` fails for a setting that is not described, in older releases too.
func TestCommandsSeeTheDefaultsThatKafkaOmits(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		broker := brokertest.NewStandalone(t, 1)
		broker.MustStart()
		if describe(t, broker.Client(kgo.ClientID("holdfast")), "broker")["broker leader.replication.throttled.rate"] == nil {
			t.Error("the throttle is not described")
		}
	})
}
