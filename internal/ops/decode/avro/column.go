package avro

import (
	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/protocol/avsc"
)

// Column returns what a top-level field takes from a cell of a CSV file. An empty name stands for the whole value.
func (s *Schema) Column(name string) jsonin.Column { return s.root.column(name) }

func (n *node) column(name string) (c jsonin.Column) {
	switch at, hasField := n.source.Position(name); {
	case n.kind == avsc.Union:
		for _, branch := range n.children {
			c |= branch.column(name)
		}
	case name == "":
		return n.takes()
	case n.kind == avsc.Map:
		return n.children[0].column("")
	case n.kind == avsc.Record && hasField:
		return n.children[at].column("")
	}
	return c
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
