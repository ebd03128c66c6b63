package config

import (
	"reflect"

	"rhid/checks"
)

// PortableOptions returns a copy of the check's options that needs nothing from the host: no secret file, certificate
// or account. Validation creates a prober from it on machines that are not the node.
func (c *Check) PortableOptions() checks.Options {
	original := reflect.ValueOf(c.Options).Elem()
	options := reflect.New(original.Type())
	options.Elem().Set(original)
	byKey := map[string]reflect.Value{}
	for _, field := range reflect.VisibleFields(original.Type()) {
		if field.IsExported() && field.Type.Kind() == reflect.String {
			byKey[field.Tag.Get("yaml")] = options.Elem().FieldByIndex(field.Index)
		}
	}
	for key, value := range byKey {
		if value.String() == "" {
			continue
		}
		switch {
		case key == "password_file":
			value.SetZero()
			byKey["password"].SetString("placeholder")
		case key == "secret_file":
			value.SetZero()
			byKey["secret"].SetString("placeholder")
		case key == "ca_file", key == "cert_file", key == "key_file", key == "user" && c.Type == "exec":
			value.SetZero()
		}
	}
	return options.Interface().(checks.Options)
}
