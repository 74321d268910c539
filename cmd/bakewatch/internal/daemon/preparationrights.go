package daemon

import (
	"errors"
	"fmt"

	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// limitToSource fails if the request goes beyond the rights of the source that has sent it.
func (r *preparationRequest) limitToSource(source *eventsource.Source, isEvidence bool) error {
	r.senderName = source.Name
	switch d := r.deployment; {
	case !source.MayAnnounce(d):
		return fmt.Errorf("[events.%s] may not announce %s in %s", source.Name, d.Service, d.Environment)
	case (isEvidence || len(d.Evidence) > 0) && !source.May(eventsource.RightEvidence):
		return newMissingRightError(source, eventsource.RightEvidence)
	case source.May(eventsource.RightAnnounce):
	case isEvidence: // a scanner doesn't say who deploys, or what the release is about
		r.deployment = rules.Deployment{
			Service: d.Service, Environment: d.Environment, Version: d.Version, Strategy: d.Strategy, FeatureFlag: d.FeatureFlag,
			Commit: d.Commit, Artifact: d.Artifact, Evidence: d.Evidence, Repairs: d.Repairs,
		}
	case source.May(eventsource.RightRead) && len(d.Evidence) == 0:
		r.distrust = newMissingRightError(source, eventsource.RightAnnounce)
	default:
		return newMissingRightError(source, eventsource.RightAnnounce)
	}
	return nil
}

// limitWithoutSecret refuses evidence instead of ignoring it, because it may report a failure.
func (r *preparationRequest) limitWithoutSecret(f *activeConfig, accessErr error, isEvidence bool) error {
	file, guard := f.loadedConfig.DaemonConfig, f.eventCatalog().SourceByPath(web.EventsPath)
	switch {
	case guard != nil && guard.HasSecret() && (isEvidence || len(r.deployment.Evidence) > 0 || file.HTTP.GuardsReady):
		return fmt.Errorf("the secret of [events.%s] is missing or wrong; for that of another source, add source=NAME", guard.Name)
	case r.distrust != nil:
	case file.SignatureRequirements.RequiresSignatures():
		r.distrust = errors.New("[trust] requires signatures, so add source=NAME and the secret of that [events.NAME]")
	default:
		r.distrust = accessErr
	}
	return nil
}

func newMissingRightError(source *eventsource.Source, right eventsource.Right) error {
	return fmt.Errorf("[events.%s] has no %q in may", source.Name, right)
}
