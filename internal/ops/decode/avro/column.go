package avro

import (
	"time"

	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/protocol/avsc"
)

// Column returns what a top-level field takes from a cell of a CSV file. An empty name stands for the whole value.
func (s *Schema) Column(name string) (c jsonin.Column) {
	s.root.eachType(name, func(n *node) { c |= n.takes() })
	return c
}

// UnlikelyTime describes the time that a number stands for in a column, if the number probably has another unit than
// the field, as a spreadsheet's count of days does. Otherwise it returns "".
func (s *Schema) UnlikelyTime(name string, number int64) (when string) {
	s.root.eachType(name, func(n *node) {
		l := n.logical
		if n.kind != avsc.Long || l.perSecond == 0 || number <= 0 { // 0 and -1 often mean that there is no time.
			return
		}
		switch year := time.Unix(number/l.perSecond, 0).UTC().Year(); {
		case l.meaning == timeOfDay && number < l.perSecond:
			when = "within a second of midnight"
		case l.meaning == timestamp && year == 1970:
			when = "in 1970"
		case l.meaning == timestamp && year > 2500:
			when = "after the year 2500"
		}
	})
	return when
}

// eachType visits the type of a column, or each branch if that is a union.
func (n *node) eachType(name string, visit func(*node)) {
	switch at, hasField := n.source.Position(name); {
	case n.kind == avsc.Union:
		for _, branch := range n.children {
			branch.eachType(name, visit)
		}
	case name == "":
		visit(n)
	case n.kind == avsc.Map:
		n.children[0].eachType("", visit)
	case n.kind == avsc.Record && hasField:
		n.children[at].eachType("", visit)
	}
}

func (n *node) takes() jsonin.Column {
	switch meaning := n.logical.meaning; {
	case n.kind == avsc.Null:
		return jsonin.TakesNull
	case n.kind == avsc.Boolean:
		return jsonin.TakesBool
	case n.kind == avsc.Array || n.isObject():
		return jsonin.TakesJSON
	case n.kind == avsc.Float || n.kind == avsc.Double || meaning == decimal || meaning == bigDecimal:
		return jsonin.TakesNumber
	case meaning == timestamp:
		return jsonin.TakesSymbol | jsonin.TakesInteger
	case meaning != plain || n.kind == avsc.Enum || n.kind == avsc.Fixed || n.source.Property("logicalType") == "uuid":
		return jsonin.TakesSymbol // A date takes no integer, because 20240229 is not a count of days.
	case n.kind == avsc.Int || n.kind == avsc.Long:
		return jsonin.TakesInteger
	}
	return jsonin.TakesText
}
