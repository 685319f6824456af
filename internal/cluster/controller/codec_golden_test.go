package controller

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"testing"

	"holdfast/tests/harness/goldentest"
)

// encodingsFile has one encoding of each command, sorted by name, and then one encoding of the reply.
const encodingsFile = "testdata/encodings.jsonl"

// Brokers of two versions exchange commands and replies during an upgrade, so names and keys must never change.
func TestCodec_EncodingsAreUnchanged(t *testing.T) {
	var got []string
	for _, name := range slices.Sorted(maps.Keys(decoders)) {
		empty, err := decoders[name]([]byte("{}"))
		if err != nil {
			t.Fatal(err)
		}
		command := reflect.New(reflect.TypeOf(empty)).Elem()
		setEveryField(command)
		encoded, err := EncodeCommand(command.Interface().(Command))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got = append(got, string(encoded))
	}
	var reply Reply
	setEveryField(reflect.ValueOf(&reply).Elem())
	encoded, err := EncodeReply(reply)
	if err != nil {
		t.Fatal(err)
	}
	got = append(got, string(encoded))

	goldentest.Lines(t, encodingsFile, got, extendsEncoding)
}

// extendsEncoding reports whether the newer JSON only adds keys to the older.
func extendsEncoding(newer, older string) bool {
	var n, o any
	return json.Unmarshal([]byte(newer), &n) == nil && json.Unmarshal([]byte(older), &o) == nil && extendsValue(n, o)
}

func extendsValue(newer, older any) bool {
	switch older := older.(type) {
	case map[string]any:
		object, ok := newer.(map[string]any)
		for key, value := range older {
			ok = ok && extendsValue(object[key], value)
		}
		return ok
	case []any:
		list, ok := newer.([]any)
		return ok && slices.EqualFunc(list, older, extendsValue)
	}
	return newer == older
}

func TestExtendsEncoding_AcceptsOnlyNewKeys(t *testing.T) {
	for newer, want := range map[string]bool{
		`{"a":[{"b":1,"c":1}],"d":1}`: true,
		`{"a":[{"c":1}]}`:             false,
		`{"a":[{"b":"1"}]}`:           false,
		`{"a":{"b":1}}`:               false,
	} {
		if got := extendsEncoding(newer, `{"a":[{"b":1}]}`); got != want {
			t.Errorf("%s: %t, want %t", newer, got, want)
		}
	}
}

// setEveryField gives v and everything in v a value that is not zero, so that no key is omitted from the encoding.
func setEveryField(v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("a")
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		setEveryField(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		setEveryField(v.Index(0))
	case reflect.Array:
		setEveryField(v.Index(0))
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		setEveryField(key)
		setEveryField(value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).Tag.Get("json") != "-" {
				setEveryField(v.Field(i))
			}
		}
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
}
