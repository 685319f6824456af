// Package sample passes a struct to encoding/json in each way that the search must follow.
package sample

import (
	"encoding/json"
	"fmt"
)

type kind string

const (
	first  kind = "a"
	second kind = "b"
)

type direct struct {
	Direct  struct{ Nested []int32 }
	Kind    kind                       `json:"kind,omitempty"`
	Skipped struct{ NeverEncoded int } `json:"-"`
}

type listing struct {
	Value any
	Rows  []any
}

type command interface{ isCommand() }

type oneCommand struct{ InInterface int }

func (oneCommand) isCommand() {}

func encode(value any) { _, _ = json.Marshal(value) }

func decode[T any]() (value T) {
	_ = json.Unmarshal(nil, &value)
	return value
}

func result() any { return struct{ InResult int }{} }

func use(c command) {
	encode(direct{})
	encode(c)
	encode(result())
	var rows []any
	rows = append(rows, struct{ InList int }{})
	encode(listing{Value: struct{ InAny int }{}, Rows: rows})
	decode[struct{ InGeneric int }]()
	fmt.Println(struct{ OnlyPrinted int }{})
}
