package drillreport

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"

	"rhid/internal/api/control"
)

//go:embed report.html
var pageTemplate string

// WriteHTML writes the report as one printable page without scripts or external resources.
func WriteHTML(w io.Writer, r *control.DrillReport) error {
	page := template.Must(template.New("report").Parse(pageTemplate))
	if err := page.Execute(w, newView(r)); err != nil {
		return fmt.Errorf("writing the drill report: %w", err)
	}
	return nil
}
