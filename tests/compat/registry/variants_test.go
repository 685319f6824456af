//go:build rig

package registry_test

import (
	"fmt"
	"testing"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"

	"holdfast/tests/harness/schemas"
)

const (
	avro, protobuf, jsonSchema = "AVRO", "PROTOBUF", "JSON"
	plain, referring           = "plain", "referring"
	// In these two shapes the record is a nested Protobuf message, declared before a map field (nested) or after it
	// (shifted). Both schemas have a reference.
	nested, shifted = "nested", "shifted"
)

// variant is a combination of options with which a record is serialized.
type variant struct {
	format, shape string
	// isBuilt is true if the schema is registered in advance, as by a build, and the client only looks it up.
	isBuilt  bool
	inHeader bool
}

func isNested(shape string) bool { return shape == nested || shape == shifted }

func variants() (all []variant) {
	for _, format := range []string{avro, protobuf, jsonSchema} {
		for _, shape := range []string{plain, referring, nested, shifted} {
			if isNested(shape) && format != protobuf {
				continue
			}
			for _, isBuilt := range []bool{false, true} {
				all = append(all, variant{format, shape, isBuilt, false}, variant{format, shape, isBuilt, true})
			}
		}
	}
	return all
}

// newJob returns the variant's serialization task and the schema that it references. Both schemas contain `name`,
// so that readers get this writer's schema and not an earlier writer's.
func (v variant) newJob(t *testing.T, name string) (_ job, customer schemas.Text) {
	j := job{Topic: name, Registers: !v.isBuilt, InHeader: v.inHeader, Value: fmt.Sprintf(`{"id":-7,"customer":{"name":"Zoë %s"}}`, name)}
	var order, inner, reference, use string
	switch v.format {
	case avro:
		head := `{"type":"record","namespace":"` + name + `",`
		order = head + `"name":"Order","doc":"An order","fields":[{"name":"id","type":"int"},{"name":"customer","type":%s}]}`
		inner = head + `"name":"Customer","fields":[{"name":"name","type":"string","default":""}]}`
		reference, use, customer.Schema, j.Whole = name+".Customer", `"`+name+`.Customer"`, inner, fmt.Sprintf(order, inner)
	case jsonSchema:
		order = `{"title":"` + name + `","type":"object","properties":{"id":{"type":"integer"},"customer":%s}}`
		reference = name + ".json"
		inner = `{"$id":"` + reference + `","type":"object","properties":{"name":{"type":"string"}},"required":["name"]}`
		use, customer.Schema = `{"$ref":"`+reference+`"}`, inner
	case protobuf:
		head := `syntax = "proto3"; package ` + name + ";\n"
		first, second := "message Key { int32 id = 1; Customer customer = 2; }", "map<string, int32> items = 3;"
		if v.shape == shifted {
			first, second = second, first
		}
		message := "message Order { int32 id = 1; Customer customer = 2; " + first + second + "} // with a comment\n"
		order = head + "%s" + message
		if v.shape == plain { // KafkaJS uses the first message of a schema.
			order = head + message + "%s"
		}
		inner, reference = "message Customer { string name = 1; }", name+"/customer.proto"
		use, customer.Schema, j.Message = `import "`+reference+`";`, head+inner, name+".Order"
		if isNested(v.shape) {
			j.Message += ".Key"
		} else {
			j.Value = `{"items":{"tea":2},` + j.Value[1:]
		}
	}
	if v.shape != plain {
		inner, j.Schema.References = use, []schemas.Reference{{Name: reference, Subject: reference, Version: 1}}
	}
	customer.Type, j.Schema.Type, j.Schema.Schema = v.format, v.format, fmt.Sprintf(order, inner)
	if v.format == protobuf {
		j.Descriptors = compile(t, name+".proto", map[string]string{name + ".proto": j.Schema.Schema, reference: customer.Schema})
	}
	return j, customer
}

func compile(t *testing.T, root string, texts map[string]string) []byte {
	compiler := protocompile.Compiler{Resolver: &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(texts)}}
	files, err := compiler.Compile(t.Context(), root)
	check(t, err)
	var set descriptorpb.FileDescriptorSet
	for i := range files[0].Imports().Len() {
		set.File = append(set.File, protodesc.ToFileDescriptorProto(files[0].Imports().Get(i)))
	}
	set.File = append(set.File, protodesc.ToFileDescriptorProto(files[0]))
	raw, err := proto.Marshal(&set)
	check(t, err)
	return raw
}
