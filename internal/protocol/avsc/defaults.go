package avsc

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// fit rates how well a field's default value matches the field's type. A higher value is a better match.
type fit uint8

const (
	unchecked fit = iota
	wrong
	// tolerated is a default that Apache Avro parses but fails on when a record needs it: a string that is not a
	// symbol of its enum.
	tolerated
	usable
)

// defaultStepsMax limits the work of validating a schema's defaults. Matching a default against nested unions of
// records can take exponential time.
const defaultStepsMax = 4_000_000

// bytesPerStep is the number of bytes of a string whose hashing or scanning counts as one step of the work limit.
const bytesPerStep = 64

func (p *parser) checkDefaults() error {
	for _, t := range p.added {
		for _, f := range t.Fields {
			if !f.hasDefault || p.defaults.fitField(f) != wrong {
				continue
			}
			if err := p.refuseDefault(location{t.name, f.Name}, f); err != nil {
				return err
			}
		}
	}
	return nil
}

// refuseDefault returns the error for a field whose default is wrong, or nil if the parser tolerates that default.
func (p *parser) refuseDefault(at location, f *Field) error {
	switch {
	case p.defaults.steps > defaultStepsMax && !p.isLax:
		return fmt.Errorf("in %q: the defaults cannot be checked in %d steps: make them simpler", at, defaultStepsMax)
	case f.defaultValue == nil:
		return p.flawf(at, `in %q: the default is null, but the type does not allow null: use a union with "null"`, at)
	}
	return p.flawf(at, "in %q: the default is not a value of the field's type, %s", at, f.Type.describe())
}

// unquoteNumber converts a quoted number such as "1.5" to the number 1.5, as Apache Avro does with the default of a
// float or a double. Other values are returned unchanged.
func unquoteNumber(value any) any {
	text, _ := value.(string)
	n, err := strconv.ParseFloat(strings.TrimRight(strings.TrimSpace(text), "fFdD"), 64)
	if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
		return value
	}
	return json.Number(strconv.FormatFloat(n, 'g', -1, 64))
}

type defaultChecker struct{ steps, depth int }

// fitField rates a field's default. It stores the result in the field only while the schema is parsed, because the
// parser rates every default.
func (c *defaultChecker) fitField(f *Field) fit {
	if !f.hasDefault {
		return wrong
	}
	if f.defaultFit == unchecked {
		f.defaultFit = wrong // Setting this before the recursive check also rejects a default that depends on itself.
		f.defaultFit = c.fitValue(f.Type, f.defaultValue)
	}
	return f.defaultFit
}

func (c *defaultChecker) fitValue(t *Type, value any) fit {
	c.steps++
	c.depth++
	defer func() { c.depth-- }()
	if c.steps > defaultStepsMax || c.depth > 2*jsonDepthMax {
		return wrong
	}
	if t.Kind == Union {
		best := wrong
		for i := 0; i < len(t.Branches) && best != usable; i++ {
			best = max(best, c.fitValue(t.Branches[i], value))
		}
		return best
	}
	switch value := value.(type) {
	case bool:
		return usableIf(t.Kind == Boolean)
	case json.Number:
		c.steps += len(value) / bytesPerStep
		n, err := value.Int64()
		return usableIf(t.Kind == Float || t.Kind == Double || err == nil && (t.Kind == Long || t.Kind == Int && n == int64(int32(n))))
	case string:
		c.steps += len(value) / bytesPerStep
		return fitString(t, value)
	case []any:
		worst := usableIf(t.Kind == Array)
		for i := 0; i < len(value) && worst != wrong; i++ {
			worst = min(worst, c.fitValue(t.Element, value[i]))
		}
		return worst
	case object:
		return c.fitObject(t, value)
	}
	return usableIf(t.Kind == Null)
}

func fitString(t *Type, value string) fit {
	switch {
	case t.Kind == Float || t.Kind == Double:
		return usableIf(value == "NaN" || value == "Infinity" || value == "-Infinity")
	case t.Kind == Enum && !t.hasSymbol(value):
		return tolerated
	}
	return usableIf(t.Kind == String || t.Kind == Bytes || t.Kind == Fixed || t.Kind == Enum)
}

func (c *defaultChecker) fitObject(t *Type, o object) fit {
	worst := usableIf(t.Kind == Map || t.Kind == Record)
	c.steps += len(t.Fields)
	isGiven := make([]bool, len(t.Fields))
	for i := 0; i < len(o) && worst != wrong; i++ {
		c.steps += 1 + len(o[i].key)/bytesPerStep
		if t.Kind == Map {
			worst = min(worst, c.fitValue(t.Element, o[i].value))
		} else if at, has := t.positions[o[i].key]; has {
			isGiven[at] = true
			worst = min(worst, c.fitValue(t.Fields[at].Type, o[i].value))
		}
	}
	for i := 0; i < len(t.Fields) && worst != wrong; i++ {
		if !isGiven[i] {
			worst = min(worst, c.fitField(t.Fields[i]))
		}
	}
	return worst
}

func usableIf(fits bool) fit {
	if fits {
		return usable
	}
	return wrong
}
