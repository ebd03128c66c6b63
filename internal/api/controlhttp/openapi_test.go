package controlhttp

import (
	"bytes"
	"encoding"
	"encoding/json"
	"flag"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
)

var update = flag.Bool("update", false, "write the OpenAPI document again")

// openAPI is what the HTTP listener serves as /static/openapi.json.
const openAPI = "../../monitoring/web/static/openapi.json"

// queryParameter describes a parameter in the document.
type queryParameter struct{ name, example, text string }

// queryParameters returns the parameters of each path.
func queryParameters() map[string][]queryParameter {
	return map[string][]queryParameter{
		"/v1/status":          nil,
		"/v1/services/{name}": nil,
		"/v1/names/{name}":    {{"client", "192.0.2.7", "the client whose answers are wanted"}},
		"/v1/events":          {{"since", "0", "number of the last event that is known"}, {"wait", "20s", "how long to wait for the first"}},
		"/v1/drill":           {{"id", "20261225-101500.000-lb-1", "a drill; by default the latest"}},
		"/v1/held":            {{"since", "24h", "how far back"}},
		"/v1/outages":         {{"since", "10m", "how far back"}},
		"/v1/checks":          {{"of", "atm", "a service"}, {"node", "lb-1", "the host that is asked; by default this one"}},
		"/v1/servers":         {{"address", "10.9.1.0/24", "also count the connections to this address or subnet; may be repeated"}},
		"/v1/foresee":         {{"fail", "node:lb-1", "node:NAME, site:NAME or service:NAME@NODE; may be repeated"}},
	}
}

type object = map[string]any

// schemas are the response schemas, keyed by Go type name.
type schemas object

// of returns the schema of a type's JSON encoding.
func (s schemas) of(t reflect.Type) object {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case t == reflect.TypeFor[json.RawMessage]():
		return object{}
	case t.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return object{"type": "string"}
	case t.Implements(reflect.TypeFor[json.Marshaler]()) && t.Kind() == reflect.Slice:
		return object{"type": "array", "items": object{"type": "string"}}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return s.of(t.Elem())
	case reflect.String:
		return object{"type": "string"}
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Slice:
		return object{"type": []string{"array", "null"}, "items": s.of(t.Elem())}
	case reflect.Map:
		return object{"type": "object", "additionalProperties": s.of(t.Elem())}
	case reflect.Struct:
		name := t.Name()
		if t.PkgPath() != reflect.TypeFor[control.Status]().PkgPath() {
			// Two packages may have the same name. Generated clients know the DNS policy's types as gslb.
			name = strings.Replace(t.String(), "policy.", "gslb.", 1)
		}
		if s[name] == nil {
			fields := object{}
			s[name] = object{"type": "object", "properties": fields}
			s.fields(t, fields)
		}
		return object{"$ref": "#/components/schemas/" + name}
	default:
		return object{"type": "number"}
	}
}

func (s schemas) fields(t reflect.Type, into object) {
	for f := range t.Fields() {
		tag, tagged := f.Tag.Lookup("json")
		name, _, _ := strings.Cut(tag, ",")
		switch {
		case f.Anonymous && !tagged:
			s.fields(f.Type, into)
		case f.IsExported() && tag != "-":
			into[name] = s.of(f.Type)
		}
	}
}

// TestOpenAPI generates the document from the handlers' patterns and return types.
func TestOpenAPI(t *testing.T) {
	all := schemas{}
	paths := object{}
	asked := queryParameters()
	handleReadOnly(func(pattern string, f func(*http.Request) (any, error)) {
		method, path, _ := strings.Cut(pattern, " ")
		known, ok := asked[path]
		if !ok || method != http.MethodGet {
			t.Errorf("%s is not in the document: add it to questions", pattern)
		}
		delete(asked, path)
		params := []object{}
		for _, m := range regexp.MustCompile(`\{(\w+)\}`).FindAllStringSubmatch(path, -1) {
			params = append(params, object{"name": m[1], "in": "path", "required": true, "schema": object{"type": "string"}})
		}
		query := url.Values{}
		for _, q := range known {
			query.Set(q.name, q.example)
			params = append(params, object{"name": q.name, "in": "query", "description": q.text, "example": q.example,
				"schema": object{"type": "string"}})
		}
		v, err := f(httptest.NewRequest(method, path+"?"+query.Encode(), nil))
		if v == nil {
			t.Fatalf("%s: %v", pattern, err)
		}
		content := func(t reflect.Type) object { return object{"application/json": object{"schema": all.of(t)}} }
		paths["/api"+path] = object{"get": object{"parameters": params, "responses": object{
			"200":     object{"description": "as asked", "content": content(reflect.TypeOf(v))},
			"default": object{"description": "why not", "content": content(reflect.TypeFor[control.Problem]())},
		}}}
	}, &source{events: []control.Event{{}}})
	for path := range asked {
		t.Errorf("there is no %s", path)
	}
	now, err := json.Marshal(object{
		"openapi": "3.1.0",
		"info": object{"title": "rhid", "version": "1",
			"description": "What only reads of the control socket. Fields are added, never renamed."},
		"paths": paths, "components": object{"schemas": all, "securitySchemes": object{"token": object{"type": "http", "scheme": "bearer"}}},
		"security": []object{{"token": []string{}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	now = bytes.ReplaceAll(now, []byte(`}},"`), []byte("}},\n\"")) // line breaks keep diffs small
	if *update {
		if err := os.WriteFile(openAPI, append(now, '\n'), 0o644); err != nil { //nolint:gosec // it is served
			t.Fatal(err)
		}
	}
	if page, err := os.ReadFile(openAPI); err != nil || !bytes.Equal(bytes.TrimSpace(page), now) {
		t.Errorf("the document is not up to date (%v): go test ./internal/api/controlhttp -run TestOpenAPI -update", err)
	}
}
