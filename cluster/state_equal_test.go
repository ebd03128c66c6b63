package cluster

import (
	"net/netip"
	"reflect"
	"testing"
	"time"
)

// A field that the comparison missed would never be gossiped when it alone changes.
func TestSameServiceStateComparesEveryField(t *testing.T) {
	original := ServiceState{Paths: []Path{{}}, Readiness: new(Readiness)}
	changed := ServiceState{Paths: []Path{{}}, Attempt: new(Attempt), Readiness: new(Readiness)}
	var visit func(name string, v reflect.Value)
	visit = func(name string, v reflect.Value) {
		switch {
		case v.Type() == reflect.TypeFor[time.Time]():
			v.Set(reflect.ValueOf(time.Unix(1, 0)))
		case v.Type() == reflect.TypeFor[netip.Prefix]():
			v.Set(reflect.ValueOf(netip.MustParsePrefix("192.0.2.1/32")))
		case v.Kind() == reflect.Struct:
			for i := range v.NumField() {
				visit(name+"."+v.Type().Field(i).Name, v.Field(i))
			}
			return
		case v.Kind() == reflect.Pointer:
			visit(name, v.Elem())
			return
		case v.Kind() == reflect.Slice && v.Len() > 0:
			visit(name, v.Index(0))
			return
		case v.Kind() == reflect.Slice:
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		case v.Kind() == reflect.Bool:
			v.SetBool(true)
		default: // a number or a string
			v.Set(reflect.ValueOf('x').Convert(v.Type()))
		}
		if SameServiceState(original, changed) {
			t.Errorf("a change of %s goes unnoticed", name)
		}
		if v.SetZero(); !SameServiceState(original, changed) {
			t.Fatalf("the states differ after %s is reset", name)
		}
	}
	visit("ServiceState", reflect.ValueOf(&changed).Elem())
}
