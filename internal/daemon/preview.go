package daemon

import (
	"context"
	"errors"
	"slices"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/services"
)

// proposal is a configuration that is not in force, beside the daemon's present state.
type proposal struct {
	from, next *model.Model
	inputs     services.Inputs // of the election, at present
	refusal    error           // why a reload could not apply next
}

// Preview predicts the effects of a reload, without applying it.
func (x *reloader) Preview(ctx context.Context, configuration string) (out services.Outlook, err error) {
	err = Contain(func() (err error) {
		out, err = x.preview(ctx, configuration)
		return err
	})
	logPanic(x.log, err)
	return out, err
}

func (x *reloader) preview(ctx context.Context, configuration string) (services.Outlook, error) {
	p, err := x.propose(ctx, configuration, false)
	if err != nil {
		return services.Outlook{}, err
	}
	out := p.outlook(p.inputs.Views)
	if p.refusal != nil || configuration != "" { // probing a client's text would run its exec checks with the daemon's rights
		return out, p.refusal
	}
	expected, err := x.forecastReload(ctx, p.from, p.next, true)
	out.Failing = append([]string{}, expected.describeRegressions()...)
	out.Changes = append(out.Changes, out.Failing...)
	return out, errors.Join(err, expected.outage)
}

// PreviewRollout predicts the effects of a configuration that every node gets. Unlike Preview, it also answers for a change
// that needs a restart, or files that are still to come.
func (x *reloader) PreviewRollout(ctx context.Context, request control.RolloutPreviewRequest) (out control.RolloutPreview, err error) {
	err = Contain(func() error {
		p, err := x.propose(ctx, request.Configuration, request.AwaitsFiles)
		if err != nil {
			return err
		}
		out.Outlook = p.outlook(p.viewsWithNewCandidates())
		out.Restart = control.CodeOf(p.refusal) == control.CodeNeedsRestart
		if out.Restart {
			return nil
		}
		return p.refusal
	})
	logPanic(x.log, err)
	return out, err
}

// propose builds the model of configuration, or of the file if that is empty, and judges it as a reload would.
func (x *reloader) propose(ctx context.Context, configuration string, awaitsFiles bool) (*proposal, error) {
	p := new(proposal)
	var extra model.Extra
	err := x.inLoop(ctx, func() error {
		p.from = x.model()
		extra = p.from.Next(x.engine.Announced())
		return nil
	})
	if err != nil {
		return nil, err
	}
	extra.Lacking = awaitsFiles
	extra.AwaitsSecrets = awaitsFiles
	if p.next, err = x.newModel(configuration, extra); err != nil {
		return nil, control.WithCode(err, control.CodeInvalidConfiguration)
	}
	err = x.inLoop(ctx, func() error {
		p.inputs = x.engine.Inputs()
		p.refusal = x.checkReload(p.next, false)
		return nil
	})
	return p, err
}

// outlook compares the present with the new configuration, in which the nodes have the given views.
func (p *proposal) outlook(views map[string]services.View) services.Outlook {
	after := p.inputs
	after.Nodes = p.next.Nodes
	after.Services = p.next.Deciding(nil)
	after.Views = views
	out := services.Compare([]string{}, services.SteadyState(p.inputs), services.SteadyState(after))
	out.Changed = append(config.Changes(p.from.Config, p.next.Config), p.from.Changes(p.next)...)
	for _, change := range out.Changed {
		out.Changes = append(out.Changes, change.String())
	}
	out.Removals = config.Removals(p.from.Config, p.next.Config)
	return out
}

// viewsWithNewCandidates returns the nodes' views, in which a node that joins a service's order is healthy. It has not
// checked the service yet, but will take it if it comes first. A service that keeps none of its nodes gets no such credit,
// so that it counts as lost rather than depend on untested nodes.
func (p *proposal) viewsWithNewCandidates() map[string]services.View {
	views := services.SteadyState(p.inputs).Views // This is a copy.
	for _, s := range p.next.Deciding(nil) {
		wasCandidate := func(node string) bool { return slices.Contains(p.from.Order(s.Name), node) }
		if !slices.ContainsFunc(s.Order, wasCandidate) {
			continue
		}
		for _, node := range slices.DeleteFunc(slices.Clone(s.Order), wasCandidate) {
			view := views[node]
			if _, exists := p.from.Config.Node(node); !exists {
				view.Alive = true
			}
			if view.Services == nil {
				view.Services = map[string]services.State{}
			}
			view.Services[s.Name] = services.State{Fitness: services.Ready}
			views[node] = view
		}
	}
	return views
}
