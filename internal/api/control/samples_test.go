package control

import (
	"reflect"
	"slices"
	"time"

	"rhid/announce"
)

// sampleAnswers are the answers that have aliases, with every field set. Their encoding at
// release 0b7fce8 is testdata/answers-0b7fce8.json.
func sampleAnswers() map[string]any {
	return map[string]any{
		"status": sample[Status](), "explain": sample[Explanation](), "checks": sample[[]CheckState](), "test": sample[[]CheckTest](),
	}
}

func sample[T any]() (out T) {
	populate(reflect.ValueOf(&out).Elem(), "", nil)
	return out
}

// populate derives values from the Go field name, so an alias of the wrong field shows.
func populate(v reflect.Value, field string, enclosing []reflect.Type) {
	switch kind := v.Kind(); {
	case !v.CanSet():
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(1, 0).UTC()))
	case v.Type() == reflect.TypeFor[announce.PlaceState](): // its numbering differs between releases
		v.Set(reflect.ValueOf(announce.Present))
	case kind == reflect.Struct:
		for i := range v.NumField() {
			populate(v.Field(i), v.Type().Field(i).Name, enclosing)
		}
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		populate(v.Elem(), field, enclosing)
	case kind == reflect.Slice && !slices.Contains(enclosing, v.Type()):
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		populate(v.Index(0), field, append(enclosing, v.Type()))
	case kind == reflect.Map:
		key := reflect.New(v.Type().Key()).Elem()
		item := reflect.New(v.Type().Elem()).Elem()
		populate(key, field, enclosing)
		populate(item, field, enclosing)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, item)
	case kind == reflect.String:
		v.SetString(field)
	case kind == reflect.Bool:
		v.SetBool(true)
	case kind == reflect.Uint8: // enumerations
		v.SetUint(1)
	case v.CanInt(), v.CanUint(), v.CanFloat():
		v.Set(reflect.ValueOf(len(field)).Convert(v.Type()))
	}
}
