package basetest

import "reflect"

// LeafFields returns the paths of the fields of a type, down to those that are not structs.
func LeafFields(t reflect.Type) (paths []string) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Struct {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return []string{""}
	}
	for i := range t.NumField() {
		for _, rest := range LeafFields(t.Field(i).Type) {
			paths = append(paths, "."+t.Field(i).Name+rest)
		}
	}
	return paths
}

// Alter changes the field at a path a little, and reports whether the value has it.
func Alter(v reflect.Value, path []string) bool {
	switch kind := v.Kind(); {
	case kind == reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		return Alter(v.Elem(), path)
	case kind == reflect.Struct:
		return Alter(v.FieldByName(path[0]), path[1:])
	case kind == reflect.Slice && v.Len() == 0 && v.Type().Elem().Kind() == reflect.String:
		v.Set(reflect.ValueOf([]string{"group:eng"}))
	case kind == reflect.Slice || kind == reflect.Array:
		return v.Len() > 0 && Alter(v.Index(v.Len()-1), path)
	case kind == reflect.String:
		v.SetString(v.String() + "1")
	case kind == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.CanInt():
		v.SetInt(v.Int() + 1)
	default:
		v.SetUint(v.Uint() ^ 2) // a role's number stays a role's
	}
	return true
}
