// Package options parses command lines for package compat in the way of JOpt Simple, the parser of Apache Kafka's
// tools. An option has one dash or two, takes its value after "=" or as the next argument, and may be abbreviated
// to any unambiguous prefix.
package options

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Kind says how many values an option takes, and whether it may be repeated.
type Kind uint8

const (
	Flag     Kind = iota // takes no value
	One                  // takes one value, and may be given only once
	Many                 // takes one value, and may be repeated
	Optional             // takes one value, unless the next argument is an option
)

// Spec defines the options of a tool. An option with aliases lists them in one key, separated by spaces, and is
// looked up by the first name.
type Spec map[string]Kind

// Line is a parsed command line.
type Line struct {
	values map[string][]string
	order  []string
	// Words holds the arguments that are neither options nor their values.
	Words []string
}

// UnknownError reports an option that the tool does not have.
type UnknownError struct{ Name string }

func (e *UnknownError) Error() string { return e.Name + " is not a recognized option" }

// Parse parses a command line according to the spec.
func (s Spec) Parse(args []string) (Line, error) {
	line := Line{values: map[string][]string{}}
	for len(args) > 0 {
		word := args[0]
		args = args[1:]
		if word == "--" {
			line.Words = append(line.Words, args...)
			break
		}
		if !isOption(word) {
			line.Words = append(line.Words, word)
			continue
		}
		written, value, hasValue := strings.Cut(strings.TrimPrefix(word[1:], "-"), "=")
		key, err := s.find(written)
		if err != nil {
			return Line{}, err
		}
		name, kind := firstOf(key), s[key]
		switch {
		// Reject this, because Kafka's parser would read --delete=false as --delete.
		case kind == Flag && hasValue && !strings.EqualFold(value, "true"):
			return Line{}, fmt.Errorf("option --%s takes no value", name)
		case kind == Flag || hasValue:
		case len(args) > 0 && (kind != Optional || !isOption(args[0])):
			value, args = args[0], args[1:]
		case kind != Optional:
			return Line{}, fmt.Errorf("option --%s requires an argument", name)
		}
		if line.Has(name) && (kind == One || kind == Optional) {
			return Line{}, fmt.Errorf("option --%s may be given only once", name)
		}
		line.values[name] = append(line.values[name], value)
		line.order = append(line.order, name)
	}
	return line, nil
}

func isOption(word string) bool { return len(word) > 1 && word[0] == '-' }

func firstOf(key string) string {
	name, _, _ := strings.Cut(key, " ")
	return name
}

// find returns the spec key of the option with this exact name, or else of the only option whose name starts with
// it.
func (s Spec) find(written string) (string, error) {
	var begun []string
	for key := range s {
		names := strings.Fields(key)
		if slices.Contains(names, written) {
			return key, nil
		}
		if written != "" && slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, written) }) {
			begun = append(begun, key)
		}
	}
	switch len(begun) {
	case 0:
		return "", &UnknownError{written}
	case 1:
		return begun[0], nil
	}
	slices.Sort(begun)
	for i, key := range begun {
		begun[i] = firstOf(key)
	}
	return "", fmt.Errorf("%s is not a recognized option: write --%s", written, strings.Join(begun, " or --"))
}

// Usage returns a sorted list of the options, one per line.
func (s Spec) Usage() string {
	var lines []string
	for key, kind := range s {
		value := map[Kind]string{One: " VALUE", Many: " VALUE (may be repeated)", Optional: " [VALUE]"}[kind]
		names := strings.Fields(key)
		for i, name := range names {
			names[i] = "--"[:min(len(name), 2)] + name
		}
		lines = append(lines, "  "+strings.Join(names, ", ")+value)
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// Has reports whether the option was given.
func (l Line) Has(name string) bool { return len(l.values[name]) > 0 }

// Among returns those of the named options that were given, in the order of `names`.
func (l Line) Among(names ...string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !l.Has(name) })
}

// InOrder returns the occurrences of the named options in command line order, including repetitions.
func (l Line) InOrder(names ...string) []string {
	return slices.DeleteFunc(slices.Clone(l.order), func(name string) bool { return !slices.Contains(names, name) })
}

// Values returns all values of an option, in command line order.
func (l Line) Values(name string) []string { return l.values[name] }

// Value returns the first value of an option, or "" if the option was not given.
func (l Line) Value(name string) string {
	if !l.Has(name) {
		return ""
	}
	return l.values[name][0]
}

// Int returns the value of an option as a 32-bit integer, or the default `otherwise` if the option was not given.
func (l Line) Int(name string, otherwise int32) (int32, error) {
	if !l.Has(name) {
		return otherwise, nil
	}
	n, err := strconv.ParseInt(l.Value(name), 10, 32)
	if err != nil {
		return 0, fmt.Errorf("--%s %s: expected a whole number of 32 bits", name, l.Value(name))
	}
	return int32(n), nil
}

// Require returns an error unless all the named options were given.
func (l Line) Require(names ...string) error {
	for _, name := range names {
		if !l.Has(name) {
			return fmt.Errorf("missing required argument --%s", name)
		}
	}
	return nil
}

// Exclude returns an error if the option `name` was given together with any of `others`.
func (l Line) Exclude(name string, others ...string) error {
	if given := l.Among(others...); l.Has(name) && len(given) > 0 {
		return fmt.Errorf("option --%s cannot be used with --%s", name, given[0])
	}
	return nil
}
