package settings

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/config"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
)

// checkOptions are the flags of `config check`.
type checkOptions struct {
	withEnv bool // withEnv also checks the environment variables that are settings.
	startup bool // startup reports only the settings that would keep a broker from starting.
}

func (a *app) configCommand() *cobra.Command {
	var o checkOptions
	check := &cobra.Command{Use: "check FILE", Short: "Check a server.properties for ignored, unknown and unsafe settings",
		Args: func(cmd *cobra.Command, args []string) error {
			if o.withEnv {
				return command.ArgRange(0, 1)(cmd, args)
			}
			return command.ArgRange(1, 1)(cmd, args)
		},
		Long: "The report says what each unsafe setting can cost. FILE may be - for stdin. The files with\n" +
			"certificates are opened, too. The exit status is 10 if a setting is unsafe, probably misspelt, or\n" +
			"would keep the broker from starting.",
		Example: "  holdfast config check /etc/kafka/server.properties\n  holdfast config check server.properties -O json\n" +
			"  holdfast config check --env\n  holdfast config check server.properties --env --startup",
		RunE: command.Run(func(_ *cobra.Command, args []string) error { return a.checkConfig(args, o) })}
	check.Flags().BoolVar(&o.withEnv, "env", false,
		"check KAFKA_ and HOLDFAST_ variables too, as a broker reads them; FILE is then optional")
	check.Flags().BoolVar(&o.startup, "startup", false, "report, and fail for, only the settings that would keep a broker from starting")
	a.OutputFlag(check)
	keys := &cobra.Command{Use: "keys", Short: "List every setting with its default and meaning",
		Example: "  holdfast config keys\n  holdfast config keys --topic -O json", Args: command.ArgRange(0, 0),
		ValidArgsFunction: cobra.NoFileCompletions}
	var topic bool
	keys.Flags().BoolVar(&topic, "topic", false, "list topic settings instead of broker settings")
	keys.RunE = command.Run(func(*cobra.Command, []string) error { return a.listKeys(topic) })
	a.OutputFlag(keys)
	return command.Parent("config", "Check configurations and list settings", nil, check, keys)
}

type checkedSetting struct {
	Verdict string `json:"verdict"`
	Key     string `json:"key"`
	Value   string `json:"value,omitempty"`
	Origin  string `json:"origin,omitempty"`
	Text    string `json:"text,omitempty"`
	Nearest string `json:"nearest,omitempty"`
}

// findings judges the file, if one is named, and with o.withEnv the variables that are settings.
func (a *app) findings(files []string, o checkOptions) (found []config.Finding, err error) {
	s := config.Sources{Env: a.Streams.Env, ReadFile: command.ReadProvided, Hostname: "localhost"}
	if len(files) > 0 {
		if s.File, err = command.ReadProperties(a.Streams, files[0]); err != nil {
			return nil, err
		}
	}
	variables := config.FromEnv(s.Env)
	if o.withEnv {
		return append(config.CheckWithEnv(s), a.checkFiles(s, config.Load, slices.Concat(s.File, variables), o)...), nil
	}
	if len(variables) > 0 {
		a.Talk("a broker would also read variables such as %s; --env checks them too", display.Clean(variables[0].Origin))
	}
	return append(config.CheckSources(s), a.checkFiles(s, config.LoadFile, s.File, o)...), nil
}

func (a *app) checkConfig(files []string, o checkOptions) error {
	found, err := a.findings(files, o)
	if err != nil {
		return err
	}
	found = judgeTogether(found)
	if o.startup {
		found = slices.DeleteFunc(found, func(f config.Finding) bool { return f.Verdict != config.VerdictRefused })
	}
	counts, misspelt := map[config.Verdict]int{}, false
	list := []checkedSetting{}
	var rows []any
	for _, f := range found {
		counts[f.Verdict]++
		misspelt = misspelt || f.Verdict == config.VerdictUnknown && f.Nearest != ""
		row := checkedSetting{string(f.Verdict), f.Key, f.Value, f.Origin, f.Text, f.Nearest}
		list, rows = append(list, row), append(rows, row)
	}
	err = a.Print(command.Listing{Value: list, Rows: rows, Text: func(bool) error {
		order := []config.Verdict{config.VerdictRefused, config.VerdictUnsafe, config.VerdictUnknown, config.VerdictIgnored, config.VerdictAccepted}
		for _, v := range order {
			for _, row := range list {
				if row.Verdict != string(v) {
					continue
				}
				text := fmt.Sprintf("%-9s %s", row.Verdict, display.Clean(row.Key))
				if row.Value != "" {
					text += "=" + display.Clean(row.Value)
				}
				if row.Origin != "" {
					text += "  (" + display.Clean(row.Origin) + ")"
				}
				if row.Text != "" {
					text += "\n          " + display.Clean(row.Text)
				}
				if _, err := fmt.Fprintln(a.Streams.Out, text); err != nil {
					return err
				}
			}
		}
		return nil
	}})
	if err != nil {
		return err
	}
	if o.startup {
		a.Talk("%s would keep a broker from starting", units.Plural(len(found), "setting"))
	} else {
		a.summariseCheck(found, counts)
	}
	if misspelt || counts[config.VerdictUnsafe]+counts[config.VerdictRefused] > 0 {
		return command.Exit(command.ExitBad)
	}
	return nil
}

// summariseCheck prints the number of findings with each verdict, and a note about a default that differs from Kafka's.
func (a *app) summariseCheck(found []config.Finding, counts map[config.Verdict]int) {
	if !slices.ContainsFunc(found, func(f config.Finding) bool { return f.Key == "auto.create.topics.enable" }) {
		a.Talk("note: auto.create.topics.enable is not set, and is false by default, whereas Kafka's default is true. " +
			"Create each topic before clients use it, or set auto.create.topics.enable=true.")
	}
	a.Talk("accepted %d, ignored %d, unknown %d, unsafe %d, refused %d", counts[config.VerdictAccepted], counts[config.VerdictIgnored],
		counts[config.VerdictUnknown], counts[config.VerdictUnsafe], counts[config.VerdictRefused])
}

// judgeTogether makes one finding of several on one setting, and judges what only
// two settings together show.
func judgeTogether(found []config.Finding) []config.Finding {
	worst := []config.Verdict{config.VerdictRefused, config.VerdictUnsafe, config.VerdictUnknown, config.VerdictIgnored, config.VerdictAccepted}
	var list []config.Finding
	at := map[string]int{}     // by setting and place
	counts := map[string]int{} // the finding of the last line of a key, which counts
	for _, f := range found {
		id := f.Key + " " + f.Origin
		i, again := at[id]
		if !again {
			at[id], counts[f.Key] = len(list), len(list)
			list = append(list, f)
			continue
		}
		if slices.Index(worst, f.Verdict) < slices.Index(worst, list[i].Verdict) {
			f.Text, list[i].Text = list[i].Text, f.Text
			list[i].Verdict = f.Verdict
		}
		if f.Text != "" && f.Verdict != config.VerdictIgnored {
			list[i].Text = strings.TrimPrefix(list[i].Text+"; "+f.Text, "; ")
		}
	}
	value := func(key string) (string, int) {
		i, ok := counts[key]
		if !ok {
			return "", -1
		}
		return strings.TrimSpace(list[i].Value), i
	}
	isr, i := value("min.insync.replicas")
	factor, _ := value("default.replication.factor")
	want, err := strconv.Atoi(isr)
	have, err2 := strconv.Atoi(factor)
	if err == nil && err2 == nil && want > have && list[i].Verdict == config.VerdictAccepted {
		list[i].Text = fmt.Sprintf("more than default.replication.factor=%d: topics that use both defaults get %d", have, have)
	}
	listeners, i := value("listeners")
	controllers, _ := value("controller.listener.names")
	for name := range strings.SplitSeq(controllers, ",") {
		if name = strings.TrimSpace(name); name != "" && strings.Contains(","+strings.ReplaceAll(listeners, " ", ""), ","+name+"://") && list[i].Text == "" {
			list[i].Text = fmt.Sprintf("%s is not opened: the controller runs inside this broker", name)
		}
	}
	return list
}

type listedKey struct {
	Key        string `json:"key"`
	Type       string `json:"type"`
	Default    string `json:"default"`
	Allowed    string `json:"allowed,omitempty"`
	Importance string `json:"importance"`
	Dynamic    bool   `json:"dynamic"`
	Ignored    string `json:"ignored,omitempty"`
	Doc        string `json:"doc"`
}

func (a *app) listKeys(topic bool) error {
	keys := config.BrokerKeys()
	if topic {
		keys = config.TopicKeys()
	}
	var list []listedKey
	var rows []any
	for _, k := range keys {
		value := k.Default
		if k.Derived != "" {
			value = k.Derived
		}
		row := listedKey{k.Name, k.Type.String(), value, k.Rule.Text, k.Importance.String(), k.Dynamic || topic, k.Ignored, k.Doc}
		list, rows = append(list, row), append(rows, row)
	}
	return a.Print(command.Listing{Value: list, Rows: rows, Text: func(wide bool) error {
		var grid [][]any
		for _, k := range list {
			if k.Ignored != "" && !wide {
				continue
			}
			grid = append(grid, []any{k.Key, k.Type, k.Default, k.Doc})
		}
		if width := a.Streams.Width(); width > 0 && !wide {
			return a.Paragraphs(grid, width)
		}
		return a.Grid([]any{"KEY", "TYPE", "DEFAULT", "MEANING"}, grid)
	}})
}
