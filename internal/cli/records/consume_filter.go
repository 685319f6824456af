package records

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/produce"
	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/units"
)

// filterOptions holds the flags that select the records to print.
type filterOptions struct{ keys, keyParts, values, headers, fields []string }

func (o *filterOptions) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringArrayVar(&o.keys, "key", nil, "only records with this key")
	f.StringArrayVar(&o.keyParts, "key-contains", nil, "only records whose key contains this text")
	f.StringArrayVar(&o.values, "value", nil, "only records whose value contains this text")
	f.StringArrayVar(&o.headers, "header", nil, "only records with this text in a header, or with NAME:TEXT in the header NAME")
	f.StringArrayVar(&o.fields, "field", nil, "only records with such a field in their JSON value, as in customer.city=Oslo")
}

func (o *filterOptions) texts() []string {
	return slices.Concat(o.keys, o.keyParts, o.values, o.headers, o.fields)
}

func (o *filterOptions) isSet() bool { return len(o.texts()) > 0 }

// conditions returns one filter for each flag, the cheapest first.
func (o *filterOptions) conditions() (all []scan.Filter, _ error) {
	if slices.Contains(o.texts(), "") {
		return nil, failure.Usagef("--key, --key-contains, --value, --header and --field need a text to search for")
	}
	if len(o.keys) > 1 {
		return nil, failure.Usagef("--key is repeated, but a record must satisfy every filter: search for one key at a time")
	}
	for _, text := range o.headers {
		forms := scan.ParseText(text)
		if h, ok := produce.ParseHeader(text); ok && text[len(h.Key)] == '=' { // produce -H takes NAME=VALUE too.
			forms = append(scan.ParseText(strings.Replace(text, "=", ":", 1)), forms...)
		}
		all = append(all, scan.Filter{Header: forms})
	}
	for _, text := range o.keys {
		all = append(all, scan.Filter{Key: scan.ParseText(text)})
	}
	for _, text := range o.keyParts {
		all = append(all, scan.Filter{Key: scan.ParseText(text), KeyPart: true})
	}
	for _, text := range o.values {
		all = append(all, scan.Filter{Value: scan.ParseValue(text)})
	}
	for _, text := range o.fields {
		field, err := parseField(text)
		if err != nil {
			return nil, failure.Usagef("--field %q: %v", text, err)
		}
		all = append(all, scan.Filter{Field: field})
	}
	return all, nil
}

var (
	fieldCondition = regexp.MustCompile(`(?s)^\s*([^=!~<>]*?)\s*([=!~<>]+|$)\s*(.*?)\s*$`)
	comparisons    = map[string]scan.Comparison{"": scan.Exists, "=": scan.Is, "==": scan.Is, "!=": scan.IsNot, "~": scan.Contains,
		">": scan.Above, "<": scan.Below, ">=": scan.AtLeast, "<=": scan.AtMost}
)

// parseField parses the value of --field.
func parseField(condition string) (*scan.FieldFilter, error) {
	parts := fieldCondition.FindStringSubmatch(condition) // The pattern matches every text.
	path, operator, text := parts[1], parts[2], parts[3]
	comparison, isKnown := comparisons[operator]
	// "total is 5" must not pass for the name of a field that no record has.
	if !isKnown || operator == "" && strings.Contains(path, " ") || operator != "" && text == "" {
		return nil, errors.New(`expected PATH alone, or with one of = != > >= < <= ~ and a text; ` +
			`put an empty text, or one that begins with such a sign, in double quotes`)
	}
	return scan.NewFieldFilter(path, comparison, text)
}

// undecidedShown limits the records that a recordFilter names because it could not decode them.
const undecidedShown = 10

// recordFilter selects the records of one run of consume.
type recordFilter struct {
	conditions []scan.Filter
	decoding   *recordDecoder
	undecided  int // undecided counts the records that may match, and could not be decoded.
}

func newRecordFilter(o filterOptions, d *recordDecoder) (*recordFilter, error) {
	conditions, err := o.conditions()
	return &recordFilter{conditions: conditions, decoding: d}, err
}

// test reports whether r satisfies all conditions. It fails if that depends on a schema registry that is unavailable.
func (f *recordFilter) test(ctx context.Context, r *kgo.Record) (bool, error) {
	reader := f.decoding.reader
	reader.SetLongsAsStrings(false) // A flag for printing must not change which records match.
	var key, value, failed decode.Result
	decodeKey := func() decode.Result {
		if key.Outcome == decode.NoID {
			key = reader.Key(ctx, decode.Of(r))
		}
		return key
	}
	decodeValue := func() decode.Result {
		if value.Outcome == decode.NoID {
			value = reader.Value(ctx, decode.Of(r))
		}
		return value
	}
	part := ""
	for i := range f.conditions {
		switch matches, isUndecided := f.conditions[i].Test(r, decodeKey, decodeValue); {
		case matches:
		case !isUndecided:
			return false, nil
		case f.conditions[i].Key != nil:
			part, failed = "key", key
		default:
			part, failed = "value", value
		}
	}
	if failed.Outcome == decode.Unavailable {
		return false, registryUnavailable(ctx, r, part, failed)
	}
	if part == "" {
		return true, nil
	}
	f.undecided++
	if f.undecided <= undecidedShown {
		why := "it begins like JSON, but is not valid JSON"
		if failed.Outcome != decode.NoID {
			why = whyUndecoded(r, part, failed)
		}
		f.decoding.app.Talk("warning: topic %s partition %d offset %d may match, but its %s does not decode: %s",
			r.Topic, r.Partition, r.Offset, part, why)
	}
	return false, nil
}

func (f *recordFilter) close() {
	if f.undecided > 0 {
		f.decoding.app.Talk("warning: the search is incomplete: %s not printed",
			units.PluralAs(f.undecided, "record did not decode, and was", "records did not decode, and were"))
	}
}
