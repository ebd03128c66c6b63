package rollout

import (
	"reflect"
	"slices"

	"rhid/internal/config"
)

// namedFiles are the files that a configuration names, and that a rollout can copy.
type namedFiles struct {
	// data are DNS client files and notification templates. They are part of a revision.
	data []string
	// secrets and certificates are in no revision. They expire and are withdrawn on their own schedule,
	// so the return to an earlier configuration must not bring earlier ones back.
	secrets, certificates []string
	// keyOf has the private key of each certificate that has one.
	keyOf map[string]string
}

// filesNamedBy returns the files that a configuration names. cfg is nil for a node that is being removed.
func filesNamedBy(cfg *config.Config) namedFiles {
	named := namedFiles{keyOf: map[string]string{}}
	if cfg == nil {
		return named
	}
	named.data = cfg.DNS.ClientFiles()
	named.secrets = config.SecretFiles(cfg)
	named.collect(reflect.ValueOf(cfg))
	named.certificates = slices.DeleteFunc(sortedSet(named.certificates), func(path string) bool {
		return slices.Contains(named.secrets, path) // one file may hold a certificate and its key
	})
	return named
}

// credentials returns the secrets and the certificates.
func (f *namedFiles) credentials() []string { return slices.Concat(f.secrets, f.certificates) }

// collect finds files by their keys, which are the same in listeners, health checks and notifications.
func (f *namedFiles) collect(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		f.collect(v.Elem())
	case reflect.Slice, reflect.Map:
		for _, item := range v.Seq2() {
			f.collect(item)
		}
	case reflect.Struct:
		paths := map[string]string{}
		for field, value := range v.Fields() {
			if value.Kind() == reflect.String {
				paths[field.Tag.Get("yaml")] = value.String()
			} else if field.IsExported() || field.Anonymous {
				f.collect(value)
			}
		}
		f.add(paths)
	default:
	}
}

func (f *namedFiles) add(pathByKey map[string]string) {
	for _, key := range []string{"cert_file", "ca_file", "client_ca_file"} {
		if path := pathByKey[key]; path != "" {
			f.certificates = append(f.certificates, path)
		}
	}
	if path := pathByKey["cert_file"]; path != "" {
		f.keyOf[path] = pathByKey["key_file"]
	}
	if path := pathByKey["template_file"]; path != "" && !slices.Contains(f.data, path) {
		f.data = append(f.data, path)
	}
}

func sortedSet(paths []string) []string { return slices.Compact(slices.Sorted(slices.Values(paths))) }
