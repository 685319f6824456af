package console

import (
	"reflect"
	"strings"
)

// weigh estimates the bytes that a cached value keeps alive. It goes by reflection, so that no page can forget to count.
func weigh(value any) int {
	return scale{}.behind(reflect.ValueOf(&value).Elem())
}

// scale has the pointers that were followed.
type scale map[uintptr]bool

// behind is what a value points to, without its own size.
func (s scale) behind(v reflect.Value) (bytes int) {
	switch v.Kind() {
	case reflect.String:
		return v.Len()
	case reflect.Interface:
		if !v.IsNil() && v.Type().NumMethod() == 0 { // errors and clients are not data
			return s.whole(v.Elem())
		}
	case reflect.Pointer:
		if !v.IsNil() && !s[v.Pointer()] && isData(v.Type().Elem()) {
			s[v.Pointer()] = true
			return s.whole(v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			bytes += s.behind(v.Field(i))
		}
	case reflect.Slice:
		bytes = v.Cap() * int(v.Type().Elem().Size())
		for i := 0; v.Type().Elem().Kind() > reflect.Array && i < v.Len(); i++ { // the kinds before that are numbers
			bytes += s.behind(v.Index(i))
		}
	case reflect.Map:
		for at := v.MapRange(); at.Next(); {
			bytes += s.whole(at.Key()) + s.whole(at.Value())
		}
		bytes += v.Len() * int(v.Type().Key().Size()+v.Type().Elem().Size()) // about half of the slots are free
	}
	return bytes
}

func (s scale) whole(v reflect.Value) int { return int(v.Type().Size()) + s.behind(v) }

// isData is false for clients and whatever else others may be changing: a map that is read meanwhile ends the process.
func isData(t reflect.Type) bool {
	from := t.PkgPath()
	isOurs := strings.HasPrefix(from, "holdfast/") && t.Name() != "App" && t != reflect.TypeFor[Request]()
	return from == "" || isOurs || strings.HasSuffix(from, "/kmsg") || strings.HasSuffix(from, "/kadm")
}
