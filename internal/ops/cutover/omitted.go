package cutover

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/shell"
)

// sampleMax is the maximum number of names in a Sample.
const sampleMax = 100

// Sample holds the size of a list of topics and the first names in the list.
type Sample struct {
	Count int      `json:"count"`
	First []string `json:"first"`
}

func sampleOf(names []string) Sample {
	if len(names) == 0 {
		return Sample{}
	}
	return Sample{len(names), names[:min(len(names), sampleMax)]}
}

// String returns the first few names, followed by the number of remaining names.
func (s Sample) String() string {
	if s.Count <= display.SomeShown {
		return strings.Join(s.First, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(s.First[:display.SomeShown], ", "), s.Count-display.SomeShown)
}

// unmirrored returns the sorted names of the source's topics that the link neither copies nor has promoted.
func unmirrored(cluster mirrorsource.Cluster, status mirrorcall.Status) []string {
	here := topicSetOf(status.Topics)
	return slices.DeleteFunc(TopicSelector{}.atSource(cluster), func(name string) bool { return here[name].Name != "" })
}

// CopyMore returns advice on how to add topics to a link. standbyOf is the link's topic pattern if it is a standby,
// and otherwise empty.
func CopyMore(link, standbyOf string) string {
	if standbyOf != "" {
		return fmt.Sprintf("If you need them, widen the pattern with `%s`",
			shell.Holdfast("mirror standby", link).With("--topics", "PATTERN"))
	}
	return fmt.Sprintf("If you need them, copy them with `%s`", shell.Holdfast("mirror create", link).With("--topics", "PATTERN"))
}

// optionalTimeout is the timeout for a request whose result a command can do without.
const optionalTimeout = 3 * time.Second

// Unmirrored returns the source's topics that have no mirror. It gives up after a short timeout if the source does
// not respond.
func (l Link) Unmirrored(ctx context.Context, status mirrorcall.Status) (Sample, error) {
	ctx, cancel := clock.Within(ctx, l.Conn.Clock, optionalTimeout)
	defer cancel()
	cluster, err := l.cluster(ctx)
	return sampleOf(unmirrored(cluster, status)), err
}

// parts splits the pattern at its commas. A pattern whose commas belong to its syntax, as in a{1,3} or (a,b), is
// returned whole.
func (c TopicSelector) parts() (parts []TopicSelector) {
	if strings.Contains(c.text, "{") {
		return []TopicSelector{c}
	}
	for text := range strings.FieldsFuncSeq(strings.ReplaceAll(c.text, " ", ""), func(r rune) bool { return r == ',' }) {
		part, err := ParseSelector(text)
		if err != nil {
			return []TopicSelector{c}
		}
		parts = append(parts, part)
	}
	return parts
}

var globWildcards = strings.NewReplacer(`\*`, ".*", `\?`, ".")

// patternWarnings returns a warning for each part of the pattern that matches no source topic or looks like a glob.
func (c TopicSelector) patternWarnings(cluster mirrorsource.Cluster) (warnings []string) {
	chosen, excluded := mirrorcall.SplitPattern(c.text)
	for _, text := range []string{chosen, excluded} {
		if half, err := ParseSelector(text); err == nil { // the pattern may have no exclusion
			warnings = append(warnings, half.likelyMistakes(cluster)...)
		}
	}
	return warnings
}

func (c TopicSelector) likelyMistakes(cluster mirrorsource.Cluster) (warnings []string) {
	all := TopicSelector{}.atSource(cluster)
	left := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return c.has(name, cluster.Topics[name]) })
	for _, part := range c.parts() {
		var says []string
		if !slices.ContainsFunc(all, func(name string) bool { return part.has(name, cluster.Topics[name]) }) {
			says = append(says, "matches no topic at the source")
		}
		meant := slices.DeleteFunc(slices.Clone(left), func(name string) bool {
			matches, err := path.Match(part.text, name)
			return err != nil || !matches
		})
		if len(meant) > 0 {
			says = append(says, fmt.Sprintf("is a regular expression, not a glob: write '%s' to get %s",
				globWildcards.Replace(regexp.QuoteMeta(part.text)), display.SomeNames(meant)))
		}
		if len(says) > 0 {
			warnings = append(warnings, Quoted(part.text)+" "+strings.Join(says, ". It "))
		}
	}
	return warnings
}

// Unseen returns those of the selected topics that have records at the source, and that a standby had not seen before its
// forced promotion.
func Unseen(status mirrorcall.Status, topics TopicSelector) Sample {
	w := status.Controller
	if w == nil {
		return Sample{}
	}
	if topics.IsAll() {
		return Sample{Count: w.UnseenCount, First: w.Unseen}
	}
	return sampleOf(slices.DeleteFunc(slices.Clone(w.Unseen), func(name string) bool { return !topics.has(name, mirrorsource.Topic{}) }))
}

// UnseenText describes a result of Unseen.
func UnseenText(unseen Sample) string {
	return "the standby never copied these topics, so their records are only at the source: " + display.Clean(unseen.String())
}

// UnseenFix says how to get the records of a result of Unseen.
func UnseenFix(link string, unseen Sample) string {
	topic := unseen.First[0]
	return fmt.Sprintf("If this cluster has no topic of that name, run `%s`, and promote it. Otherwise append the records with `%s | %s`.",
		shell.Holdfast("mirror create", link).With("--topics", regexp.QuoteMeta(topic)),
		shell.Holdfast("consume", topic).With("-b", "SOURCE").With("-o", ":end").With("-f", "jsonl"),
		shell.Holdfast("produce", topic).With("-f", "jsonl"))
}
