package notify

import (
	"strings"
	"testing"

	"rhid/internal/config"
)

func checkTemplateText(text string) error {
	cfg := &config.Config{Notify: []config.Notify{{Name: "chat", Webhook: &config.Webhook{Template: "/body.tmpl"}}}}
	return CheckTemplates(cfg, func(string) ([]byte, error) { return []byte(text), nil })
}

func TestTemplateFieldsAreCheckedInEveryBranch(t *testing.T) {
	for text, want := range map[string]string{
		`{{json .Text}}{{range $i, $a := .Alerts}}{{$i}}{{$a.Began.UTC.Format "15:04"}}{{$.Cluster}}{{.Text}}{{end}}`: "",
		`{{with index .Alerts 0}}{{.Host}}{{else}}{{.Sender}}{{end}}{{range slice .Alerts 1}}{{.ID}}{{end}}`:          "",
		`{{$last := ""}}{{range .Alerts}}{{if $last}}{{$last.Name}}{{end}}{{$last = .}}{{end}}`:                       "",
		`{{define "a"}}{{.Name}}{{template "a" .}}{{end}}{{range .Alerts}}{{template "a" .}}{{end}}`:                  "",

		"{\n{{.cluster}}": `notify "chat": template_file: body.tmpl:2:2: there is no field .cluster here; Message has .Cluster, .Sender`,

		`{{range .Alerts}}{{if .Drill}}{{.Sevrity}}{{end}}{{end}}`:                 "no field .Sevrity",
		`{{range .Alerts}}{{.Cluster}}{{end}}`:                                     "no field .Cluster",
		`{{range .Alerts}}{{else}}{{.Name}}{{end}}`:                                "no field .Name",
		`{{range $a := .Alerts}}{{json (printf "%s" $a.Began.Yaer)}}{{end}}`:       "no field .Yaer",
		`{{range .Alerts}}{{range .Active}}{{.Name}}{{end}}{{end}}`:                "a string has no fields",
		`{{$first := index .Alerts 0}}{{$first.event}}`:                            "no field .event",
		`{{(index .Alerts 0).Node | json}}`:                                        "no field .Node",
		`{{define "a"}}{{.Nmae}}{{end}}{{range .Alerts}}{{template "a" .}}{{end}}`: "no field .Nmae",
		`{{if not .Alerts}}{{template "none"}}{{end}}`:                             `no template "none"`,
	} {
		err := checkTemplateText(text)
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

// The check must survive every template, and its errors must name the receiver.
func FuzzCheckTemplates(f *testing.F) {
	f.Add(`{{range $i, $a := .Alerts}}{{(index $.Alerts $i).Name | json}}{{else}}{{template "x"}}{{end}}`)
	f.Add("")
	f.Fuzz(func(t *testing.T, text string) {
		if err := checkTemplateText(text); err != nil && !strings.HasPrefix(err.Error(), `notify "chat"`) {
			t.Error(err)
		}
	})
}
