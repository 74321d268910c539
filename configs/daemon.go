package configs

import (
	"time"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/login"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// DaemonConfig is the checked daemon's file, bakewatch.toml. Its paths are absolute or relative to
// the working directory. It has the names of secret files, not their content.
type DaemonConfig struct {
	FilePath string `toml:"-"`

	PlanGlobs   []string `toml:"plans" doc:"Globs of the plans. ** matches any depth. Required without [workloads]."`
	ClusterName string   `toml:"cluster" doc:"Name of this Bakewatch in published events, and of its partition."`
	ShadowMode  bool     `toml:"shadow" doc:"Only record, whatever the plans say."`

	KnownEnvironments []string `toml:"environments" doc:"All your environments. In any other, the policies of all environments apply."`
	Bots              []string `toml:"bots" doc:"Names under which pipelines deploy. For these, the release's authors count as its deployers."`
	ArmGroupNames     []string `toml:"arm_groups" doc:"Groups that may arm rollbacks, or disarm them for more than 4h. Default: all groups."`

	WaivesExtraVote bool `toml:"waive_extra_vote" doc:"Don't demand one more vote to keep, accept or cancel a version whose deployer is unknown. An unnamed deployer can then keep their own release. Approvals still need that vote."`

	PlanDefaults                      DefaultablePlanSettings    `toml:"defaults" doc:"Defaults for all plans. Rules, rollback and authority belong in a template."`
	NATS                              NATSConfig                 `toml:"nats" doc:"Event bus and journal. Embedded unless url is set."`
	PrometheusSectionDecodedElsewhere decodedElsewhere           `toml:"prometheus" doc:"Prometheus servers, by name. Required, unless an event source follows a cluster."`
	HTTP                              HTTPServerConfig           `toml:"http" doc:"The HTTP API."`
	ChannelsForMessagesWithoutPlan    rules.NotificationChannels `toml:"notify" doc:"For messages that don't belong to a plan, and for plans without channels. Default: chat = [\"log\"]."`
	SignatureRequirements             SignatureRequirements      `toml:"trust" doc:"Signatures of events, votes and commands."`
	UnattendedRollbackBudgets         UnattendedRollbackBudgets  `toml:"budget" doc:"How many rollbacks may happen without asking people. The defaults count only those that haven't been seen to help. A budget that you write counts all."`

	VoterGroups                     map[string]VoterGroup              `toml:"group" doc:"People to ask, by group name."`
	People                          map[string]rules.PersonIdentifiers `toml:"person" doc:"How people identify themselves, by the name under which they vote."`
	ScheduleSectionDecodedElsewhere decodedElsewhere                   `toml:"schedule" doc:"Access to on-call schedules, by provider."`
	CalendarSectionDecodedElsewhere decodedElsewhere                   `toml:"calendar" doc:"Times at which other rules apply, by name."`
	PolicySectionDecodedElsewhere   decodedElsewhere                   `toml:"policy" doc:"Limits that plans can't exceed."`
	AssignSectionDecodedElsewhere   decodedElsewhere                   `toml:"assign" doc:"Tiers and labels that plans can't change."`
	ReserveSectionDecodedElsewhere  decodedElsewhere                   `toml:"reserve" doc:"Services, executors and namespaces that only some plans may use."`

	EventsSectionDecodedElsewhere   decodedElsewhere `toml:"events" doc:"Where the events of your tools arrive and how they are read, by name."`
	ChannelSectionDecodedElsewhere  decodedElsewhere `toml:"channel" doc:"Where messages go, by name."`
	ExecutorSectionDecodedElsewhere decodedElsewhere `toml:"executor" doc:"What runs rollbacks, by name."`
	PresetSectionDecodedElsewhere   decodedElsewhere `toml:"preset" doc:"Your own presets, by name."`
	TemplateSectionDecodedElsewhere decodedElsewhere `toml:"template" doc:"What plans can extend, by name."`

	TeamSectionDecodedElsewhere decodedElsewhere `toml:"team" doc:"Channels, people and a template for the plans of each owner, by name."`

	WorkloadsSectionDecodedElsewhere decodedElsewhere `toml:"workloads" doc:"Workloads in Kubernetes that get a plan without a file, by name."`

	LogsSectionDecodedElsewhere decodedElsewhere `toml:"logs" doc:"Whose logs are read at a breach, from where, and who gets them, by name. Default: none."`
	LogSources                  []*LogSource     `toml:"-"` // sorted by name

	Events            eventsource.Catalog                `toml:"-"`
	PrometheusServers map[string]PrometheusServerConfig  `toml:"-"`
	Channels          map[string]ChannelOrExecutorConfig `toml:"-"`
	Executors         map[string]ChannelOrExecutorConfig `toml:"-"`

	OIDCOptions                 rules.ComponentOptions            `toml:"-"` // nil without [http.oidc]
	OnCallProviderOptionsByName map[string]rules.ComponentOptions `toml:"-"` // by name, such as pagerduty
	Calendars                   map[string]rules.Calendar         `toml:"-"`
	PowerLimitPolicies          []rules.PowerLimitPolicy          `toml:"-"`

	source                 *strict.TOMLFile
	instrumentationPresets map[string]instrumentationPreset
	planOverrides          []planOverride
	templates              map[string]strict.Table
	localRequirements      []strict.HostRequirement
	policySelectors        []planSelector // of each policy
	assignments            []tierAndLabelAssignment
	assignmentSelectors    []planSelector // of each assignment
	reserved               reservations
	teams                  map[string]*team
	reservedForTeams       reservations              // by their names instead of files
	channelsOfTeams        map[string][]string       // the teams that list each, unless the company does
	workloadFinders        map[string]workloadFinder // by executor
	workloadBlocks         []workloadBlock
	namesByPerson          map[string][]string
}

// ChannelOrExecutorConfig is one [channel.NAME] or [executor.NAME].
type ChannelOrExecutorConfig struct {
	Kind                 rules.ComponentKind
	Options              rules.ComponentOptions
	CommonChannelOptions rules.ComponentOptions // only for channels
}

// NATSConfig is the connection to the event bus and the journal.
type NATSConfig struct {
	ExternalServerURLs   string   `toml:"url" doc:"Servers of an external cluster, separated by commas. Default: embedded."`
	CredsFile            string   `toml:"creds_file" doc:"NATS credentials file with which the daemon logs in."`
	NKeyFile             string   `toml:"nkey_file" doc:"File with the NKey seed with which the daemon logs in."`
	TLS                  TLSFiles `toml:"tls" doc:"Certificates."`
	DeploymentStreamName string   `toml:"stream" doc:"Existing stream with deployment events. Default: DEPLOYMENTS."`
	CreateStreams        bool     `toml:"create_streams" doc:"Create missing streams on an external cluster."`
	ReplicasOfNewStreams int      `toml:"replicas" doc:"Replicas of new streams: 1, 3 or 5. Default: 1."`
	IsPartitioned        bool     `toml:"partitioned" doc:"Share the external cluster with other Bakewatches, each with its own cluster name and plans."`
	StoreDir             string   `toml:"store" doc:"Folder of the embedded server. Default: data/nats."`
	ListenAddress        string   `toml:"listen" doc:"Address of the embedded server, for local tools. Port 0 picks a free port."`

	login.NATSLogin
	JetStreamDomain string         `toml:"domain" doc:"JetStream domain, such as the hub's if url is a leaf node."`
	Retention       rules.Duration `toml:"retention" doc:"How long the journal keeps its entries, and so how far reports reach back. At least 30d. Without it, 400d, or the longer max_age that the stream has. A shorter time deletes older entries for good, right after the next start."`
	MaxStreamBytes  int            `toml:"max_bytes" doc:"Size of each of the four streams, for accounts that require one. A full journal refuses entries, so nothing is rolled back. With create_streams, a larger value raises existing limits. Default: no limit."`
}

// IsEmbedded reports whether the server runs in this process.
func (n NATSConfig) IsEmbedded() bool { return n.ExternalServerURLs == "" }

// PartitionName returns the cluster's name, or "" if there are no partitions.
func (d *DaemonConfig) PartitionName() string {
	if !d.NATS.IsPartitioned {
		return ""
	}
	return d.ClusterName
}

// TLSFiles names the files of a TLS connection.
type TLSFiles struct {
	CAFile   string `toml:"ca_file" doc:"CAs to trust instead of the system's, as PEM."`
	CertFile string `toml:"cert_file" doc:"Client certificate, as PEM."`
	KeyFile  string `toml:"key_file" doc:"Key of the client certificate, as PEM."`
}

// HTTPServerConfig is the daemon's HTTP server.
type HTTPServerConfig struct {
	ListenAddress               string           `toml:"listen" doc:"Address to listen on, as host:port."`
	WebConfigFile               string           `toml:"web_config_file" doc:"TLS and basic auth, in the format of Prometheus' exporter toolkit."`
	TrustLocalRequests          bool             `toml:"believe_local" doc:"Trust the names that requests from this machine give. Not allowed on a public daemon."`
	ExternalURL                 string           `toml:"external_url" doc:"Public address of this server for links in messages, such as \"https://bakewatch.example.com\"."`
	AllowedHosts                []string         `toml:"allowed_hosts" doc:"More host names under which clients reach this server, such as \"bakewatch.monitoring\" or \"*.example.com\"."`
	TrustedProxies              []string         `toml:"trusted_proxies" doc:"Networks of your reverse proxies, such as \"10.0.0.0/24\". Their X-Forwarded-For tells whose password or token was wrong."`
	RequiresLogin               *bool            `toml:"require_login" doc:"With true, the daemon is public, and /metrics needs a credential too. With false, everyone may read a public daemon, unless it has passwords."`
	ProfilingAddress            string           `toml:"pprof_listen" doc:"Loopback address that serves /debug/pprof, such as \"127.0.0.1:6060\". Without it, there are no profiles."`
	OIDCSectionDecodedElsewhere decodedElsewhere `toml:"oidc" doc:"Login with OpenID Connect."`
}

// VoterGroup is a group of people who can be asked, or an on-call schedule.
type VoterGroup struct {
	People            []string `toml:"people" doc:"Names under which people vote."`
	OnCallSchedule    string   `toml:"schedule" doc:"Instead of people: who is on call, such as \"pagerduty:ID\"."`
	GroupIfNoneOnCall string   `toml:"fallback" doc:"Group to ask if no one is known to be on call."`
	PagingChannels    []string `toml:"page" doc:"Channels that wake the group when it is asked."`
}

// UnattendedRollbackBudgets limits the rollbacks that happen without asking people. nil means no limit.
type UnattendedRollbackBudgets struct {
	PerLane  *rules.UnattendedRollbackBudget `toml:"lane" renamed:"per_service" doc:"Per service and environment, or \"none\" for no limit. A plan can set its own."`
	AllLanes *rules.UnattendedRollbackBudget `toml:"all" doc:"For all services together, or \"none\" for no limit."`
	// These say that the file leaves a budget at its default.
	IsPerLaneFuse, IsAllLanesFuse bool `toml:"-"`
}

func defaultUnattendedRollbackBudgets() UnattendedRollbackBudgets {
	return UnattendedRollbackBudgets{
		PerLane:  &rules.UnattendedRollbackBudget{MaxUnattendedRollbacks: 2, Period: rules.Duration(24 * time.Hour)},
		AllLanes: &rules.UnattendedRollbackBudget{MaxUnattendedRollbacks: 3, Period: rules.Duration(time.Hour)},
	}
}

// Overall returns the budget of all services, as the journal has it.
func (b UnattendedRollbackBudgets) Overall() rules.OverallBudget {
	return rules.OverallBudget{Limit: b.AllLanes, IsFuse: b.IsAllLanesFuse}
}

// nilIfUnlimitedBudget returns nil for the budget "none".
func nilIfUnlimitedBudget(b *rules.UnattendedRollbackBudget) *rules.UnattendedRollbackBudget {
	if b == nil || *b == (rules.UnattendedRollbackBudget{}) {
		return nil
	}
	return b
}
