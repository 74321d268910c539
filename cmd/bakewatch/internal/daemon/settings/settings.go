// Package settings holds the loaded configuration with the clients that it names, and replaces it at a reload.
package settings

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/readyprobe"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clients"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/derive"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/kubernetes"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/internal/commitstatus"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/internal/rename"
	"github.com/bakewatch/bakewatch/rules"
)

// Snapshot is one configuration: the plans, and the clients of the services that the
// daemon's file names.
type Snapshot struct {
	configs.LoadedConfig
	Files            configs.LoadedConfig // without derived plans
	Unprotected      []derive.Unprotected
	Executors        map[string]actions.ExecutorFactory
	Notifiers        map[string]actions.Notifier
	StatusChannels   map[string]commitstatus.Channel
	PagerDutySecrets []outbound.Secret                 // of PagerDuty
	Secrets          map[string]*sourceSecret          // by the NAME of [events.NAME]
	Clusters         map[string]*kubernetes.Connection // likewise
	Claims           *nats.ClaimRegistry               // nil without partitions
	Prober           *readyprobe.Prober
	Replaced         chan struct{} // closed by a reload, but not when derived plans change

	clients, retired clients.Set // Executors and Notifiers have those of both
	unapplied        []Unapplied
}

// UntilReplaced returns a context that also ends when another configuration is active.
func (f *Snapshot) UntilReplaced(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-f.Replaced:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// WithLatestPlans returns the active snapshot if it differs from f only in derived plans, and otherwise f.
func (c *Current) WithLatestPlans(f *Snapshot) *Snapshot {
	if latest := c.Load(); latest.Replaced == f.Replaced {
		return latest
	}
	return f
}

// Current holds the active Snapshot. Its methods read that of the moment.
type Current struct {
	atomic.Pointer[Snapshot]
	AtStart *configs.DaemonConfig        // for what only changes with a restart
	Lanes   atomic.Pointer[Lanes]        // nil unless this replica is active
	Names   atomic.Pointer[rename.Names] // as the active replica has found them

	index atomic.Pointer[planIndex]
}

type planIndex struct {
	of    *Snapshot
	plans rename.Plans
}

// IndexPlans returns the plans in force by their names. It indexes each snapshot once.
func (c *Current) IndexPlans() rename.Plans {
	now, index := c.Load(), c.index.Load()
	if index == nil || index.of != now {
		index = &planIndex{now, rename.IndexPlans(now.PlansInForce)}
		c.index.Store(index)
	}
	return index.plans
}

// ListOwners returns those of the service's plans.
func (c *Current) ListOwners(service string) []string { return c.IndexPlans().ListOwners(service) }

// PlansIn returns the plans that cover an environment.
func (c *Current) PlansIn(environment string) (plans []rules.Plan) {
	for _, plan := range c.Load().PlansInForce {
		if plan.CoversEnvironment(environment) {
			plans = append(plans, plan)
		}
	}
	return plans
}

// PlansAndEnvironments returns all plans, and the environments that the daemon's file names.
func (c *Current) PlansAndEnvironments() ([]rules.Plan, []string) {
	loaded := c.Load().LoadedConfig
	return loaded.PlansInForce, loaded.DaemonConfig.KnownEnvironments
}

// Services returns the service of each plan.
func (c *Current) Services() []string {
	var names []string
	for _, plan := range c.Load().PlansInForce {
		names = append(names, plan.Service)
	}
	return names
}

// ListPlansWithSchedules includes the groups that may arm, as a plan.
func (c *Current) ListPlansWithSchedules() []rules.Plan {
	loaded := c.Load()
	plans := []rules.Plan{loaded.DaemonConfig.ArmGroupsAsPlan()}
	for _, plan := range loaded.PlansInForce {
		if len(plan.OnCallScheduleByGroup) > 0 {
			plans = append(plans, plan)
		}
	}
	return plans
}

// FindExecutor looks up an [executor.NAME].
func (c *Current) FindExecutor(name string) (actions.ExecutorFactory, bool) {
	binder, ok := c.Load().Executors[name]
	return binder, ok
}

// RequiresSignatures reports whether events, votes and commands must be signed.
func (c *Current) RequiresSignatures() bool {
	return c.Load().DaemonConfig.SignatureRequirements.RequiresSignatures()
}

// People returns the people in the daemon's file.
func (c *Current) People() authority.PeopleDirectory {
	return authority.PeopleDirectory{PeopleByName: c.Load().DaemonConfig.People, TrustsLocalNames: !c.RequiresSignatures()}
}

// Identify returns the person that a proof belongs to.
func (c *Current) Identify(proof authority.IdentityProof) (string, error) {
	return c.People().IdentifyPersonByProof(proof)
}

// ExternalURL returns a path's address as people reach it.
func (c *Current) ExternalURL(path string) string {
	return strings.TrimSuffix(c.AtStart.HTTP.ExternalURL, "/") + path
}

// FetchOnCall returns who is on call in a schedule such as pagerduty:PABC.
func (c *Current) FetchOnCall(ctx context.Context, schedule string) ([]pagerduty.OnCallUser, error) {
	service, id, _ := strings.Cut(schedule, ":")
	asked := c.Load().findSchedule(service)
	if asked == nil {
		return nil, fmt.Errorf("[schedule.%s] was removed", service)
	}
	return asked.FetchOnCallUsers(ctx, id)
}

// PagerDutyAPI returns nil without [schedule.pagerduty].
func (f *Snapshot) PagerDutyAPI() *pagerduty.ScheduleClient { return f.findSchedule("pagerduty") }

func (f *Snapshot) findSchedule(service string) *pagerduty.ScheduleClient {
	return f.clients[clients.Section{Kind: clients.Schedule, Name: service}].Schedule
}

// ChatFilterOf returns what a channel gets where it is listed under chat.
func ChatFilterOf(channel configs.ChannelOrExecutorConfig) paging.Filter {
	if common, has := channel.CommonChannelOptions.(*actions.CommonChannelOptions); has {
		return common.Messages
	}
	return paging.All
}

// ResolveAliases uses the plans of all partitions. Otherwise one partition's alias could take another one's events.
func (f *Snapshot) ResolveAliases(d rules.Deployment) rules.Deployment {
	if f.Claims == nil {
		return f.LoadedConfig.ResolveAliases(d)
	}
	return configs.LoadedConfig{PlansInForce: f.Claims.ListPlansToResolveName(strings.TrimLeft(d.Service, "/"))}.ResolveAliases(d)
}

// WantedServices returns what a partition with these plans claims.
func (f *Snapshot) WantedServices() map[string]nats.WantedService {
	all := map[string]nats.WantedService{}
	for i := range f.PlansInForce {
		plan := &f.PlansInForce[i]
		wanted := all[plan.Service]
		wanted.Environments = append(wanted.Environments, plan.CoveredEnvironments...)
		if len(plan.Aliases) > 0 {
			wanted.Aliases = append(wanted.Aliases, nats.PlanAliases{Names: plan.Aliases, Environments: plan.CoveredEnvironments})
		}
		if len(plan.CoveredEnvironments) == 0 {
			wanted.Environments = append(wanted.Environments, nats.AllEnvironments)
		}
		all[plan.Service] = wanted
	}
	return all
}

// ReadEvent fails if a reload has removed the subject's source. Its events still arrive, and must not be read without its
// limits.
func (c *Current) ReadEvent(in nats.ReceivedMessage) (rules.Deployment, error) {
	now := c.Load()
	if atStart := c.AtStart.Events.SourceBySubject(in.Subject); atStart != nil && now.EventCatalog().SourceBySubject(in.Subject) == nil {
		return rules.Deployment{}, fmt.Errorf("[events.%s] no longer has the subject %s", atStart.Name, atStart.Subject)
	}
	event, err := now.EventReader().Read(events.Message{Subject: in.Subject, Headers: in.Headers, Data: in.Data, StoredAt: in.StoredAt}, time.Now())
	return event.Deployment, err
}
