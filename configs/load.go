package configs

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/login"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/rules"
)

// LogChannelName is the channel that always exists. It writes to the daemon's log.
const LogChannelName = "log"

// LoadDaemonConfig reads and checks the daemon's file. It returns nil if there are errors, not only warnings.
func LoadDaemonConfig(path string, c ComponentCatalog) (*DaemonConfig, Problems) {
	file, ok := strict.ReadTOMLFile(path)
	if !ok {
		return nil, file.Problems
	}
	return decodeDaemonConfig(file, c)
}

// ParseDaemonConfig is LoadDaemonConfig for a file that isn't written yet.
func ParseDaemonConfig(path string, text []byte, c ComponentCatalog) (*DaemonConfig, Problems) {
	file, ok := strict.ParseTOMLFileContent(path, text)
	if !ok {
		return nil, file.Problems
	}
	return decodeDaemonConfig(file, c)
}

// Values returns the keys of a loaded file as they are written. Don't change them.
func (d *DaemonConfig) Values() map[string]any { return d.source.RootTable().Values() }

// WithValues is LoadDaemonConfig for the same file with other keys, such as those that a reload can apply.
func (d *DaemonConfig) WithValues(values map[string]any, c ComponentCatalog) (*DaemonConfig, Problems) {
	return decodeDaemonConfig(d.source.WithValues(values), c)
}

func decodeDaemonConfig(file *strict.TOMLFile, c ComponentCatalog) (*DaemonConfig, Problems) {
	d := daemonConfigDefaults(file.FilePath)
	d.source = file
	root := file.RootTable()
	renameDaemonKeys(root)
	dropSettledDaemonKeys(root)
	withoutKeysOfTemplates(root).Decode(d)
	d.UnattendedRollbackBudgets.PerLane, d.UnattendedRollbackBudgets.AllLanes = nilIfUnlimitedBudget(d.UnattendedRollbackBudgets.PerLane), nilIfUnlimitedBudget(d.UnattendedRollbackBudgets.AllLanes)
	budget := root.Subtable("budget")
	d.UnattendedRollbackBudgets.IsPerLaneFuse, d.UnattendedRollbackBudgets.IsAllLanesFuse = !budget.HasKey("lane"), !budget.HasKey("all")
	d.loadSections(root, c)
	presets, problems := loadBuiltinPresets(c)
	maps.Copy(presets, loadPresetSections(root, c))
	d.instrumentationPresets, d.localRequirements = presets, file.LocalRequirements
	d.loadTemplateSections(root, c)
	d.loadWorkloadSections(root, c)
	problems = append(file.Problems, problems...).SortedWithoutDuplicates()
	if problems.HasErrors() {
		return nil, problems
	}
	return d, problems
}

// withoutKeysOfTemplates reports those in [defaults], and says where they belong.
func withoutKeysOfTemplates(root strict.Table) strict.Table {
	defaults := root.Subtable("defaults").WithSectionName("defaults")
	misplaced := slices.DeleteFunc([]string{"authority", "rollback", "rule"}, func(key string) bool { return !defaults.HasKey(key) })
	if len(misplaced) == 0 {
		return root
	}
	for _, key := range misplaced {
		defaults.AddError(key, key+" can't be a default", "put it in a [template.NAME], and name that in a plan's extends or a team's template")
	}
	return root.WithSubtable("defaults", defaults.WithoutKeys(misplaced...))
}

func daemonConfigDefaults(path string) *DaemonConfig {
	return &DaemonConfig{
		FilePath: path, ClusterName: "bakewatch", PlanDefaults: planSettingsDefaults(),
		NATS: NATSConfig{ListenAddress: "127.0.0.1:4222"}, HTTP: HTTPServerConfig{ListenAddress: "127.0.0.1:9595"},
		PrometheusServers: map[string]PrometheusServerConfig{}, UnattendedRollbackBudgets: defaultUnattendedRollbackBudgets(),
	}
}

func (d *DaemonConfig) loadSections(root strict.Table, c ComponentCatalog) {
	if len(d.PlanGlobs) == 0 && len(root.TablesByName("workloads")) == 0 {
		root.AddError("plans", "plans is required", `add plans = ["plans/**/*.toml"]`)
	}
	checkPlanGlobs(root, d.PlanGlobs)
	if !rules.IsValidName(d.ClusterName) {
		root.AddError("cluster", fmt.Sprintf("cluster: %q is not a valid name", strict.ShortenText(d.ClusterName)), validNameHint)
	} else if d.NATS.IsPartitioned && (!root.HasKey("cluster") || strings.ContainsAny(d.ClusterName, "./@:+")) {
		root.AddError("cluster", "cluster: a partition needs its own name, of letters, digits, - and _", `write it like cluster = "team-shop"`)
	}
	checkPlanSettings(root.Subtable("defaults").WithSectionName("defaults"), d.PlanDefaults)
	d.checkNATSSectionAndSetDefaults(root.Subtable("nats").WithSectionName("nats"))
	for name, t := range root.TablesByName("prometheus") {
		d.loadPrometheusServerSection(name, t)
	}
	d.checkHTTPSectionAndLoadOIDC(root.Subtable("http").WithSectionName("http"), c)
	d.Channels = loadIntegrationSections(root, "channel", c.ChannelKinds, nil, c.newCommonChannelOptionsOrEmpty)
	d.addLogChannelIfMissing(c)
	d.Executors = loadIntegrationSections(root, "executor", c.ExecutorKinds, c.ExecutorHintsByTool, func() rules.ComponentOptions { return &emptyOptions{} })
	d.loadOnCallProviderSections(root, c)
	d.loadTeamSections(root)
	d.checkGroupsAndPeople(root)
	d.checkChannelsWithSignedLinks(root.TablesByName("channel"))
	d.checkStatusChannels(root.TablesByName("channel"))
	d.loadCalendarSections(root)
	d.loadAssignSections(root)
	d.loadReserveSections(root)
	d.createWorkloadFinders()
	d.loadPolicySections(root)
	d.loadEventSourceSections(root)
	d.loadLogSections(root)
	d.warnOfOpenNATS(root)
	if len(d.PrometheusServers) == 0 && len(d.Events.ClusterSources) == 0 {
		root.AddError("prometheus", "a Prometheus server is required", "add [prometheus.main] with url = … or embedded = true")
	}
	d.checkEventSigners(root.Subtable("trust").WithSectionName("trust"))
	if hasNoNotificationChannels(d.ChannelsForMessagesWithoutPlan) {
		d.ChannelsForMessagesWithoutPlan = rules.NotificationChannels{ChatChannels: []string{LogChannelName}}
	}
	d.checkChannelsExist(root.Subtable("notify").WithSectionName("notify"), d.ChannelsForMessagesWithoutPlan)
	d.checkChannelsExist(root.Subtable("defaults").Subtable("notify").WithSectionName("defaults"), d.PlanDefaults.NotificationChannels)
	d.reserveForTeams()
}

// loadIntegrationSections reads every [channel.NAME] or [executor.NAME]. newCommonOptions returns the
// options that all kinds have.
func loadIntegrationSections(root strict.Table, key string, kinds []rules.ComponentKind, hintsByTool map[string]string,
	newCommonOptions func() rules.ComponentOptions,
) map[string]ChannelOrExecutorConfig {
	tools := map[string]ChannelOrExecutorConfig{}
	for name, t := range root.TablesByName(key) {
		if use := t.StringOrEmpty("use"); hintsByTool[use] != "" {
			t.AddError("use", `"`+use+`" is not a kind of `+key, hintsByTool[use])
			continue
		}
		kind, ok := findKindNamedByValueOfKey(t, "use", kinds)
		if !ok {
			continue
		}
		if name == LogChannelName && key == "channel" && kind.Name != LogChannelName {
			t.AddError("use", `the name "log" is reserved for Bakewatch's own log`, "choose another name")
		}
		options, common := kind.NewDefaultOptions(), newCommonOptions()
		if key == "channel" && isChatWithoutThreads(t, kind.Name, options) {
			t = t.WithDefaults(map[string]any{"messages": string(paging.Results)}, "")
		}
		t.Decode(&struct {
			Use string `toml:"use"`
		}{}, options, common)
		if o, hasPaths := options.(interface{ ResolvePaths(func(string) string) }); hasPaths {
			o.ResolvePaths(func(path string) string {
				absolute, _ := filepath.Abs(t.ResolvePath(path))
				return cmp.Or(absolute, path) // Check refuses what is still relative
			})
		}
		t.AddJoinedErrors(options.Check())
		t.AddJoinedErrors(common.Check())
		if kind.Name == "alertmanager" {
			warnOfLiteralPlaceholders(t.Subtable("labels"))
		}
		for _, command := range []string{"command", "live", "start_control", "stop_control"} {
			t.RecordRequiredProgram(command)
		}
		tools[name] = ChannelOrExecutorConfig{Kind: kind, Options: options, CommonChannelOptions: common}
	}
	return tools
}

func isChatWithoutThreads(t strict.Table, kind string, options rules.ComponentOptions) bool {
	if kind == "slack" { // a bot has threads, and a webhook has none
		return !t.HasKey("token_file") && !t.HasKey("token_env")
	}
	_, isFlat := options.(paging.FlatChat)
	return isFlat
}

func (d *DaemonConfig) checkNATSSectionAndSetDefaults(t strict.Table) {
	n := &d.NATS
	requireCertificateAndKeyTogether(t.Subtable("tls"), n.TLS)
	if t.HasKey("retention") && n.Retention < minRetention {
		t.AddError("retention", "retention must be at least "+minRetention.String(), `write it like "90d", or remove it for 400 days`)
	}
	if n.IsEmbedded() {
		rejectKeys(t, []string{"creds_file", "nkey_file", "user", "password_file", "password_env", "token_file", "token_env", "domain", "max_bytes", "tls", "create_streams", "replicas", "partitioned"}, "is only for external clusters", "remove it, or set url")
		if n.StoreDir == "" {
			n.StoreDir = filepath.Join("data", "nats")
		}
		n.StoreDir = t.ResolvePath(n.StoreDir)
		checkListenAddress(t, n.ListenAddress)
		warnIfNATSListenerIsPublic(t, n.ListenAddress)
		return
	}
	rejectKeys(t, []string{"store", "listen"}, "is only for the embedded server", "remove it, or remove url")
	if t.HasKey("replicas") && !slices.Contains([]int{1, 3, 5}, n.ReplicasOfNewStreams) {
		t.AddError("replicas", "replicas must be 1, 3 or 5", "the cluster needs at least as many servers")
	}
	if n.CredsFile != "" && n.NKeyFile != "" {
		t.AddError("nkey_file", "only one of creds_file and nkey_file is allowed", "remove one of them")
	}
	t.AddJoinedErrors(login.CheckNATS(n.NATSLogin, n.CredsFile+n.NKeyFile != ""))
	if strings.ContainsAny(n.JetStreamDomain, ".*> \t\r\n") {
		t.AddError("domain", "domain must be one word, without dots or wildcards", "copy it from the server's jetstream block")
	}
	if t.HasKey("max_bytes") && n.MaxStreamBytes < 1<<20 {
		t.AddError("max_bytes", "max_bytes must be at least 1048576", "write 1073741824 for 1 GiB, or remove it for no limit")
	}
	for server := range strings.SplitSeq(n.ExternalServerURLs, ",") {
		u, err := url.Parse(strings.TrimSpace(server))
		if err != nil || u.Host == "" || !slices.Contains([]string{"nats", "tls", "ws", "wss"}, u.Scheme) {
			t.AddError("url", "url must be a list of NATS servers", `write it like "nats://nats-1:4222, nats://nats-2:4222"`)
		}
	}
}

func requireCertificateAndKeyTogether(t strict.Table, pair TLSFiles) {
	if (pair.CertFile == "") != (pair.KeyFile == "") {
		t.AddError("", "cert_file and key_file need each other", "set both or neither")
	}
}

func checkListenAddress(t strict.Table, listen string) {
	if _, port, err := net.SplitHostPort(listen); err != nil || port == "" {
		t.AddError("listen", fmt.Sprintf("listen must be an address with a port, not %q", strict.ShortenText(listen)), `write it like "127.0.0.1:9595"`)
	}
}

// warnIfNATSListenerIsPublic warns if the embedded NATS server can be reached from other machines. Its
// connections aren't encrypted, and its only key gives write access to everything.
func warnIfNATSListenerIsPublic(t strict.Table, listen string) {
	if isReachableFromOtherMachines(listen) {
		t.AddWarning("listen", fmt.Sprintf("listen: other machines can reach %q without encryption, and the store's key gives write access to everything", strict.ShortenText(listen)),
			`use "127.0.0.1:4222", or set url to your own NATS cluster`)
	}
}

// addLogChannelIfMissing adds the channel "log" if the file doesn't configure it.
func (d *DaemonConfig) addLogChannelIfMissing(c ComponentCatalog) {
	_, isConfigured := d.Channels[LogChannelName]
	if kind, ok := findKind(c.ChannelKinds, LogChannelName); ok && !isConfigured {
		d.Channels[LogChannelName] = ChannelOrExecutorConfig{Kind: kind, Options: kind.NewDefaultOptions(), CommonChannelOptions: c.newCommonChannelOptionsOrEmpty()}
	}
}

// LogChannelNames returns the channels that never confirm a delivery, like the daemon's log.
func (d *DaemonConfig) LogChannelNames() (names []string) {
	for name, channel := range d.Channels {
		if !channel.confirmsDelivery() {
			names = append(names, name)
		}
	}
	return names
}

func (c ChannelOrExecutorConfig) confirmsDelivery() bool {
	if options, knows := c.Options.(interface{ ConfirmsDelivery() bool }); knows {
		return options.ConfirmsDelivery()
	}
	return c.Kind.Name != LogChannelName
}

// checkChannelsExist reports channels that don't exist, or take no messages.
func (d *DaemonConfig) checkChannelsExist(t strict.Table, n rules.NotificationChannels) {
	names := slices.Sorted(maps.Keys(d.Channels))
	if !slices.Contains(names, LogChannelName) {
		names = append(names, LogChannelName)
	}
	for key, channels := range map[string][]string{"page": n.PagingChannels, "chat": n.ChatChannels, "stakeholders": n.StakeholderChannels} {
		d.rejectStatusChannels(t, key, channels)
		for i, channel := range channels {
			if !slices.Contains(names, channel) {
				t.AddError(fmt.Sprintf("%s.%d", key, i), fmt.Sprintf("%s: there is no [channel.%s] in the config file", key, strict.ShortenText(channel)), strict.DidYouMeanHint(channel, names))
			}
		}
	}
}

// minRetention covers an error budget and the events that could arrive again, and keeps a typo such as "90m" from
// deleting the journal.
const minRetention = rules.Duration(30 * 24 * time.Hour)
