package console

import (
	"reflect"
	"strings"

	"holdfast/internal/ops"
)

// estimateSize estimates how many bytes of memory a cached value keeps reachable. It uses reflection, so that pages
// need not report the sizes of their values.
func estimateSize(value any) int {
	return sizeEstimator{}.indirectSize(reflect.ValueOf(&value).Elem())
}

// sizeEstimator is the set of pointers already followed, so that shared data is counted once.
type sizeEstimator map[uintptr]bool

// indirectSize returns the size of the memory that a value refers to, excluding the value's own size.
func (s sizeEstimator) indirectSize(v reflect.Value) (bytes int) {
	switch v.Kind() {
	case reflect.String:
		return v.Len()
	case reflect.Interface:
		if !v.IsNil() && v.Type().NumMethod() == 0 { // Interfaces with methods, such as errors and clients, are not counted.
			return s.totalSize(v.Elem())
		}
	case reflect.Pointer:
		if !v.IsNil() && !s[v.Pointer()] && isData(v.Type().Elem()) {
			s[v.Pointer()] = true
			return s.totalSize(v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			bytes += s.indirectSize(v.Field(i))
		}
	case reflect.Slice:
		bytes = v.Cap() * int(v.Type().Elem().Size())
		// The kinds up to reflect.Array are numbers and arrays, whose elements are not inspected.
		for i := 0; v.Type().Elem().Kind() > reflect.Array && i < v.Len(); i++ {
			bytes += s.indirectSize(v.Index(i))
		}
	case reflect.Map:
		for at := v.MapRange(); at.Next(); {
			bytes += s.totalSize(at.Key()) + s.totalSize(at.Value())
		}
		// Count the slots again, since about half of a map's slots are empty.
		bytes += v.Len() * int(v.Type().Key().Size()+v.Type().Elem().Size())
	}
	return bytes
}

func (s sizeEstimator) totalSize(v reflect.Value) int {
	return int(v.Type().Size()) + s.indirectSize(v)
}

// isData reports whether the size estimate may follow a pointer to type t. It must be false for clients and other
// objects that may be modified concurrently, because reading a map during a write crashes the process.
func isData(t reflect.Type) bool {
	from := t.PkgPath()
	isShared := t == reflect.TypeFor[ops.Conn]() || t == reflect.TypeFor[ops.Links]() || t == reflect.TypeFor[Request]()
	isOurs := strings.HasPrefix(from, "holdfast/") && !isShared
	return from == "" || isOurs || strings.HasSuffix(from, "/kmsg") || strings.HasSuffix(from, "/kadm")
}
