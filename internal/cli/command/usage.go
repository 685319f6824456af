package command

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/internal/config"
	"holdfast/internal/ops/failure"
)

// InWords takes the words of a Go function out of what a flag says of its value.
func InWords(err error) error {
	before, after, ok := strings.Cut(err.Error(), "strconv.")
	_, why, whole := strings.Cut(after, `": `)
	if !ok || !whole {
		return err
	}
	return errors.New(before + strings.Replace(why, "invalid syntax", "expected a number", 1))
}

// BadFormat says what is wrong with a -f, and how kcat's words are written here.
func BadFormat(format string, err error) error {
	hint := ""
	if strings.Contains(format, "%s") || strings.Contains(format, "%S") {
		hint = "; the value is %v here, and its size %V"
	}
	return failure.Usagef("-f %s: %v%s", format, err, hint)
}

// WordFormat is what people write who take -f for the name of a kind of output: a word
// that names no field, and would be printed for every record.
var WordFormat = regexp.MustCompile(`^[A-Za-z]{2,}$`)

func WordAsFormat(format, known string) error {
	return failure.Usagef("-f %s contains no field of a record, such as %%v for the value; %s", format, known)
}

// UsageFix says how a command line that was refused is meant.
func UsageFix(cmd *cobra.Command, err error) string {
	if name := oneDash(cmd, err); name != "" {
		return fmt.Sprintf("Use two dashes: --%s.", name)
	}
	text := fmt.Sprintf("`%s --help` shows the usage.", cmd.CommandPath())
	near := ""
	if _, name, ok := strings.Cut(err.Error(), "unknown flag: --"); ok {
		near = nearFlag(cmd, name)
	} else if _, name, ok := strings.Cut(err.Error(), "unknown shorthand flag: '"); ok {
		near = kafkaFlags[cmd.Name()][name[:1]]
	}
	if near != "" {
		return fmt.Sprintf("Did you mean %s? %s", near, text)
	}
	return text
}

// oneDash is the flag that was meant where a long one was given with one dash, as Go's own
// programs take it.
func oneDash(cmd *cobra.Command, err error) string {
	_, name, _ := strings.Cut(err.Error(), " in -")
	name, _, _ = strings.Cut(name, "=")
	if name == "" || cmd.Flags().Lookup(name) == nil {
		return ""
	}
	return name
}

// kafkaFlags are flags of Apache Kafka's console tools and of kcat that are written otherwise
// here, by command.
var kafkaFlags = map[string]map[string]string{
	"consume": {"from-beginning": "--offset start (the default)", "max-messages": "--num", "topic": "the topic without a flag", "include": "--regex",
		"t": "the topic without a flag", "c": "-n", "e": "-o :end", "isolation-level": "--read-committed"},
	"produce": {"topic": "the topic without a flag", "compression-codec": "--compression",
		"t": "the topic without a flag", "K": "-f '%k:%v\\n'"},
	"create": {"topic": "the topic without a flag"},
}

// nearFlag is what an unknown flag was perhaps meant to be; empty: nobody knows.
func nearFlag(cmd *cobra.Command, name string) string {
	if known := kafkaFlags[cmd.Name()][name]; known != "" {
		return known
	}
	if name == "execute" && cmd.Flags().Lookup("yes") != nil {
		return "--yes"
	}
	near, ok := config.Nearest(name, func(yield func(string) bool) {
		on := true
		cmd.Flags().VisitAll(func(f *pflag.Flag) { on = on && (f.Hidden || yield(f.Name)) })
	})
	if !ok {
		return ""
	}
	return "--" + near
}

// OfKcat writes kcat's words for a value and its size as they are written here. What stands
// in braces belongs to the verb before them.
func OfKcat(format string) string {
	text, verb, inside := []byte(format), false, false
	for i, c := range text {
		switch {
		case inside:
			inside = c != '}'
		case verb:
			if verb = false; c == 's' {
				text[i] = 'v'
			} else if c == 'S' {
				text[i] = 'V'
			}
		case c == '%':
			verb = true
		case c == '{':
			inside = i > 0
		}
	}
	return string(text)
}
