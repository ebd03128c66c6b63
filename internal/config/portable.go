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
		if field.IsExported() {
			byKey[field.Tag.Get("yaml")] = options.Elem().FieldByIndex(field.Index)
		}
	}
	for key, value := range byKey {
		if value.IsZero() {
			continue
		}
		switch {
		case key == "password_file":
			value.SetZero()
			byKey["password"].SetString("placeholder")
		case key == "secret_file":
			value.SetZero()
			byKey["secret"].SetString("placeholder")
		case key == "community_file", key == "auth_file", key == "priv_file":
			// These keys have no inline form. Without any SNMP key, the check is still valid: it reads local counters.
			value.SetZero()
			byKey["user"].SetZero()
			byKey["sha1"].SetZero()
		case key == "ca_file", key == "cert_file", key == "key_file", key == "user" && c.Type == "exec":
			value.SetZero()
		}
	}
	return options.Interface().(checks.Options)
}
