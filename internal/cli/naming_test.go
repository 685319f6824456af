package cli_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// twoClusters has the clusters prod and staging, each with a profile and the topic orders. The profile prod is in use.
type twoClusters struct {
	t                  *testing.T
	dir                string
	prod, staging      string
	expand, abbreviate *strings.Replacer
}

func startTwoClusters(t *testing.T) twoClusters {
	c := twoClusters{t: t, dir: t.TempDir()}
	_, c.prod = fake(t, "orders")
	_, c.staging = fake(t, "orders")
	c.expand = strings.NewReplacer("$PROD", c.prod, "$STAGING", c.staging, "$DIR", c.dir)
	c.abbreviate = strings.NewReplacer(c.prod, "$PROD", c.staging, "$STAGING", c.dir, "$DIR")
	c.run("profile create staging -b $STAGING").want(t, 0)
	c.run("profile create prod -b $PROD").want(t, 0)
	if err := os.WriteFile(filepath.Join(c.dir, "staging.json"), []byte(`{"bootstrap.servers": "`+c.staging+`"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	return c
}

// run runs a command line that may begin with variables. Addresses and paths are placeholders in it and in the result.
func (c twoClusters) run(line string) result {
	call, words := newCall(""), strings.Fields(c.expand.Replace(line))
	call.env = []string{"HOLDFAST_CONFIG=" + filepath.Join(c.dir, "config.yaml")}
	for strings.HasPrefix(words[0], "HOLDFAST_") {
		call.env, words = append(call.env, words[0]), words[1:]
	}
	code := call.run(c.t, words...)
	return result{code, c.abbreviate.Replace(call.out.String()), c.abbreviate.Replace(call.err.String())}
}

func TestNaming_SuggestedCommandsReachTheSameCluster(t *testing.T) {
	t.Parallel()
	c := startTwoClusters(t)
	const seek = "group seek gone --to start" // Its error suggests `holdfast group list`.
	for line, flags := range map[string]string{
		seek:                                    "",
		seek + " -b $PROD":                      "",
		"HOLDFAST_BROKERS=$PROD " + seek:        "",
		seek + " -b $STAGING":                   " -b $STAGING",
		seek + " -X bootstrap.servers=$STAGING": " -b $STAGING",
		seek + " --profile staging":             " --profile staging",
		seek + " -F $DIR/staging.json":          " -F $DIR/staging.json",

		"HOLDFAST_BROKERS=$STAGING " + seek:                              " -b $STAGING",
		"HOLDFAST_CLIENT_BOOTSTRAP_SERVERS=$STAGING " + seek:             " -b $STAGING",
		"HOLDFAST_PROFILE=staging " + seek:                               " --profile staging",
		"HOLDFAST_COMMAND_CONFIG=$DIR/staging.json " + seek:              " -F $DIR/staging.json",
		"HOLDFAST_BROKERS=$STAGING " + seek + " --profile prod":          " --profile prod",
		"HOLDFAST_COMMAND_CONFIG=$DIR/other " + seek + " --profile prod": " --profile prod",
	} {
		if r, want := c.run(line), "`holdfast group list"+flags+"`"; !strings.Contains(r.err, want) {
			t.Errorf("%s prints %q, want %s", line, r.err, want)
		}
	}
	c.run("topic alter orders -b $STAGING").want(t, 2, "`holdfast topic alter --help`")
	c.run("archive restore --all --point x -b $STAGING").want(t, 2, "`holdfast archive list -b $STAGING`")
}

func TestNaming_AFileForStagingNeverDeletesInProduction(t *testing.T) {
	t.Parallel()
	c := startTwoClusters(t)
	typo := properties(t, "client.id=cleanup\nbootstrap.server="+c.staging)
	c.run("topic delete orders --yes -F "+typo).want(t, 2, "line 2 looks like a list of brokers")
	c.run("profile create typo -F "+typo).want(t, 2, "line 2 looks like a list of brokers")
	for _, empty := range []string{"--brokers=", "--command-config=", "--profile="} {
		c.run("topic delete orders --yes "+empty).want(t, 2, "is empty")
	}
	c.run("topic delete orders --yes -F $DIR/staging.json -F "+properties(t, "client.id=cleanup")).want(t, 2, "only once")
	c.run("topic delete orders --yes -F $DIR/staging.json").want(t, 0, "$STAGING")
	c.run("topic describe orders -b $STAGING").want(t, 1)
	c.run("topic list").want(t, 0, "orders")
}

func TestNaming_RecordsAndJSONStayAsTheyAre(t *testing.T) {
	t.Parallel()
	c := startTwoClusters(t)
	const text = "`holdfast topic list`"
	hf(t, text+"\n", "produce", "orders", "-b", c.staging).want(t, 0)
	c.run(`consume orders -o :end -f %v -b $STAGING`).want(t, 0, text)
	hf(t, "", "group", "seek", text, "--topic", "orders", "--to", "start", "--yes", "-b", c.staging).want(t, 0)
	c.run("group list -O json -b $STAGING").want(t, 0, text)
}

func TestNaming_AChangeSaysItsProfile(t *testing.T) {
	t.Parallel()
	c := startTwoClusters(t)
	for line, want := range map[string]string{
		"topic create a":                          "using profile prod ($PROD)\n",
		"topic create b -O json":                  "using profile prod ($PROD)\n",
		"produce orders":                          "using profile prod ($PROD)\n",
		"topic create c --profile staging":        "using profile staging ($STAGING)\n",
		"HOLDFAST_PROFILE=staging topic create d": "using profile staging ($STAGING)\n",
		"topic create e -b $PROD":                 "",
		"topic create f -F $DIR/staging.json":     "",
		"topic list":                              "",
		"cluster info":                            "",
		"consume orders -o :end":                  "",
	} {
		r := c.run(line).want(t, 0)
		if got := strings.Join(regexp.MustCompile("using profile.*\n").FindAllString(r.err, -1), ""); got != want {
			t.Errorf("%s prints %q on stderr, want %q", line, got, want)
		}
	}
}

func TestNaming_DevNamesItsBrokerIfCommandsGoElsewhere(t *testing.T) {
	t.Parallel()
	c := startTwoClusters(t)
	for variable, flag := range map[string]string{
		"X=":                              "",
		"HOLDFAST_BROKERS=127.0.0.1:9092": "",
		"HOLDFAST_BROKERS=" + c.prod:      " -b 127.0.0.1:9092",
		"HOLDFAST_COMMAND_CONFIG=prod":    " -b 127.0.0.1:9092",

		"HOLDFAST_CONFIG=" + filepath.Join(c.dir, "config.yaml"): " -b 127.0.0.1:9092",
	} {
		var p pretend
		call := newCall("")
		call.env, call.start = []string{"HOME=" + c.dir, variable}, p.start
		call.interrupts <- os.Interrupt
		code := call.run(t, "dev", "--brokers", "1")
		if want := "holdfast produce hello" + flag + "\n"; code != 0 || !strings.Contains(call.out.String(), want) {
			t.Errorf("with %s, dev exits with %d and prints %s%s; want %q", variable, code, call.out, call.err, want)
		}
	}
}
