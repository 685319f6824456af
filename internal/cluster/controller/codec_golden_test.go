package controller

import (
	"flag"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

var updateEncodings = flag.Bool("update-encodings", false, "rewrite "+encodingsFile)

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

	if *updateEncodings {
		if err := os.WriteFile(encodingsFile, []byte(strings.Join(got, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	golden, err := os.ReadFile(encodingsFile)
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(strings.TrimSpace(string(golden)), "\n")
	for _, line := range want {
		if !slices.Contains(got, line) {
			t.Errorf("an older broker uses this encoding, and this build does not:\n%s", line)
		}
	}
	for _, line := range got {
		if !slices.Contains(want, line) {
			t.Errorf("this encoding is not in %s; if the change only adds to it, run the test with -update-encodings:\n%s",
				encodingsFile, line)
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
