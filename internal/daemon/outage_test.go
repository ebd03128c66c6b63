package daemon

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"rhid/internal/api/control"
	"rhid/services"
)

// A missing CA file fails only the service whose check needs it.
func TestMissingCertificateTakesOneServiceDown(t *testing.T) {
	r := newRig(t)
	a := listen(t, "").Addr().String()
	ca := filepath.Join(r.dir, "ca.pem")
	r.write(svc("a", vipA, a),
		fmt.Sprintf(`- {name: b, vips: [%s], check: {type: https, ca_file: %s}, servers: {addresses: [%q]}}`, vipB, ca, a))
	r.start()
	r.routes(vipA)
	r.until("b is down, and says why", func(s control.Status) bool {
		b := s.Services[1]
		return b.Fitness == services.Out && strings.Contains(b.Reason.Evidence, ca)
	})
	r.routes(vipA)
}
