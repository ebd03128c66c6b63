package steering

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"rhid/internal/config"
	"rhid/internal/dns/policy"
	"rhid/services"
)

// Forecast compares two steady states for each name that has its own answers. It returns nil without a dns section.
func Forecast(cfg *config.Config, from, to services.Inputs, reports Reports) ([]services.NameEffect, error) {
	if cfg.DNS == nil {
		return nil, nil
	}
	before := Plan(cfg, from, reports)
	after := Plan(cfg, to, reports)
	current, currentErr := policy.Compile(before)
	future, futureErr := policy.Compile(after)
	if err := cmp.Or(currentErr, futureErr); err != nil {
		return nil, fmt.Errorf("compiling the answer table: %w", err)
	}
	var effects []services.NameEffect
	for _, zone := range after.Zones {
		for i := range zone.Names {
			if zone.Names[i].BackupOf != "" {
				continue
			}
			fqdn := policy.FQDN(zone.Names[i].Name, zone.Zone)
			now := current.Offer(fqdn)
			then := future.Offer(fqdn)
			effects = append(effects, services.NameEffect{
				Name: strings.TrimSuffix(fqdn, "."), Before: now.Sites(), After: then.Sites(),
				Moves: !slices.Equal(now.Answers, then.Answers), Lost: then.AllDown, Stranded: Stranded(&zone.Names[i], after.Links),
			})
		}
	}
	return effects, nil
}
