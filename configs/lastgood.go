package configs

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// LastGoodPlanStore stores the last good version of each plan file.
type LastGoodPlanStore interface {
	// Put stores the plan under its File.
	Put(ctx context.Context, p rules.Plan) error
	// Get returns the stored plan. ok is false if there is none.
	Get(ctx context.Context, file string) (p rules.Plan, ok bool, err error)
}

// LoadedConfig is the configuration in force.
type LoadedConfig struct {
	DaemonConfig *DaemonConfig
	PlansInForce []rules.Plan // includes last good versions of broken files
	// FilesOnLastGoodPlan lists the broken files, named as in Plan.File.
	FilesOnLastGoodPlan []string
	Problems            Problems

	plansByService        map[string][]*rules.Plan // nil: PlansInForce is searched
	plansBeforeShadowMode []rules.Plan
	hashedLoadTestFiles   []hashedLoadTestFile
	inheritedProblems     inheritedProblems
	componentCatalog      ComponentCatalog
	// textsWithPods are the files with select.pods, by Plan.File. They load again once their workload's metrics are found.
	textsWithPods map[string]string
	brokenFiles   []brokenPlanFile
}

// PlanForServiceAndEnvironment returns the plan for a service in an environment, with its reference services.
func (s LoadedConfig) PlanForServiceAndEnvironment(service, environment string) (rules.Plan, bool) {
	for _, p := range s.plansOfService(service) {
		if p.CoversEnvironment(environment) {
			var references []rules.Plan
			for _, reference := range p.ReferenceServices {
				for _, plan := range s.plansOfService(reference) {
					references = append(references, *plan)
				}
			}
			return s.componentCatalog.PlanWithReferenceServicesInRules(*p, environment, references), true
		}
	}
	return rules.Plan{}, false
}

// HasPlanFor reports whether a plan covers the service in the environment.
func (s LoadedConfig) HasPlanFor(service, environment string) bool {
	return slices.ContainsFunc(s.plansOfService(service), func(p *rules.Plan) bool { return p.CoversEnvironment(environment) })
}

// plansOfService is called several times for every event.
func (s LoadedConfig) plansOfService(service string) (plans []*rules.Plan) {
	if s.plansByService != nil {
		return s.plansByService[service]
	}
	for i := range s.PlansInForce {
		if s.PlansInForce[i].Service == service {
			plans = append(plans, &s.PlansInForce[i])
		}
	}
	return plans
}

// ProblemsInPlanFile returns the problems of a plan's file, named as in Plan.File, and those from its template.
func (s LoadedConfig) ProblemsInPlanFile(file string) (own Problems) {
	for _, p := range s.Problems {
		if s.DaemonConfig.makePathRelativeToDaemonConfig(p.File) == file {
			own = append(own, p)
		}
	}
	for path, inherited := range s.inheritedProblems {
		if s.DaemonConfig.makePathRelativeToDaemonConfig(path) == file {
			own = append(own, inherited...)
		}
	}
	return own
}

// LoadPlansOrLastGoodAndStoreNew loads all plans and replaces broken ones by their last good versions.
// These are in previous, the configuration that was in force (empty at start), or in store, which
// may be nil. New plans are stored for the next time. If there are too many files, previous stays in force.
func LoadPlansOrLastGoodAndStoreNew(ctx context.Context, d *DaemonConfig, c ComponentCatalog, previous LoadedConfig, store LastGoodPlanStore) LoadedConfig {
	files, problems, areTooMany := d.findPlanFiles()
	if areTooMany {
		previous.DaemonConfig = cmp.Or(previous.DaemonConfig, d)
		previous.Problems = problems
		return previous
	}
	w, more := loadAllPlans(files, d, c)
	problems = append(problems, more...).SortedWithoutDuplicates()
	plans := slices.Clone(w.plans)
	if previous.plansBeforeShadowMode != nil {
		previous.PlansInForce = previous.plansBeforeShadowMode // shadow mode may have ended
	}
	config := LoadedConfig{DaemonConfig: d, PlansInForce: plans, Problems: append(problems, d.MissingLocalRequirementWarnings()...), hashedLoadTestFiles: w.hashedLoadTestFiles, inheritedProblems: w.inheritedProblems, componentCatalog: c}
	config.textsWithPods = w.textsWithPods
	useLastGood := func(file string) {
		p, ok, err := findLastGoodPlanByFile(ctx, file, previous, store)
		switch {
		case err != nil:
			config.addPlanFileWarning(d, file, fmt.Sprintf("cannot read the last good version: %v", err))
		case !ok || p.Service == "":
			config.addPlanFileWarning(d, file, "there is no earlier good version, so the service is not watched")
		default:
			setMapEntry(&config.textsWithPods, file, cmp.Or(p.Origin.Text, previous.textsWithPods[file]))
			p.Origin.Text = ""
			config.addLastGoodPlan(d, c, p)
		}
	}
	for _, file := range listBrokenPlanFileNames(d, files, w, problems) {
		useLastGood(file)
	}
	earlier := newEarlierPlans(ctx, previous, store)
	outdated := config.replaceRefusedPlans(earlier, useLastGood)
	config.makeNewAliasesYield(earlier)
	if store != nil {
		config.storeChangedPlans(ctx, d, previous, config.PlansInForce[:len(config.PlansInForce)-len(config.FilesOnLastGoodPlan)], store) // last good versions come last
		config.storeChangedPlans(ctx, d, previous, outdated, store)
	}
	config.Problems = append(config.Problems, c.referenceServiceWarnings(w, config.PlansInForce)...).SortedWithoutDuplicates()
	config.plansBeforeShadowMode, config.PlansInForce = config.PlansInForce, d.plansWithShadowModeIfSet(config.PlansInForce)
	config.indexPlans()
	config.readBrokenFiles(files)
	return config
}

// readBrokenFiles is for the workloads that a template protects in their place.
func (s *LoadedConfig) readBrokenFiles(files []string) {
	d := s.DaemonConfig
	if !d.DerivesPlans("") {
		return
	}
	inForce := mapFilesToPlanHashes(s.PlansInForce)
	for _, path := range files {
		if file := d.makePathRelativeToDaemonConfig(path); inForce[file] == "" {
			s.brokenFiles = append(s.brokenFiles, d.readBrokenPlanFile(file, s.ProblemsInPlanFile(file).WithoutWarnings()))
		}
	}
}

func (s *LoadedConfig) indexPlans() {
	s.plansByService = map[string][]*rules.Plan{}
	for i, p := range s.PlansInForce {
		s.plansByService[p.Service] = append(s.plansByService[p.Service], &s.PlansInForce[i])
	}
}

// newEarlierPlans asks the store only at start, because it also has files that were removed.
func newEarlierPlans(ctx context.Context, previous LoadedConfig, store LastGoodPlanStore) earlierPlans {
	byService, byFile := groupPlansByService(previous.PlansInForce), map[string][]rules.Plan{}
	for i, p := range previous.PlansInForce {
		byFile[p.File] = previous.PlansInForce[i : i+1]
	}
	return func(p rules.Plan) []rules.Plan {
		if _, isKnown := byFile[p.File]; !isKnown && previous.DaemonConfig == nil && store != nil {
			byFile[p.File] = nil
			if stored, ok, err := store.Get(ctx, p.File); ok && err == nil {
				byFile[p.File] = []rules.Plan{stored}
			}
		}
		return slices.Concat(byFile[p.File], byService[p.Service])
	}
}

const lastGoodStaysText = "the last good version stays active"

// replaceRefusedPlans treats a plan with another service's claim as broken. Its last good version makes claims too, so this repeats.
// It returns an empty plan to store for each last good version that lost, or that would count as a holder at the next start.
func (s *LoadedConfig) replaceRefusedPlans(earlier earlierPlans, useLastGood func(file string)) (outdated []rules.Plan) {
	for d := s.DaemonConfig; ; {
		refused, problems := d.settleClaims(s.PlansInForce, earlier)
		for file, swap := range d.refuseSwappedNames(s.PlansInForce, earlier) {
			refused[file], problems[file] = true, swap
		}
		for _, ofFile := range problems {
			s.Problems = append(s.Problems, ofFile...)
		}
		if len(refused) == 0 {
			return outdated
		}
		s.PlansInForce = slices.DeleteFunc(s.PlansInForce, func(p rules.Plan) bool { return refused[p.File] })
		for _, file := range slices.Sorted(maps.Keys(refused)) {
			i := slices.Index(s.FilesOnLastGoodPlan, file)
			if i < 0 {
				useLastGood(file)
				continue
			}
			outdated = append(outdated, rules.Plan{File: file, Hash: "none"})
			s.FilesOnLastGoodPlan = slices.Delete(s.FilesOnLastGoodPlan, i, i+1)
			s.Problems = slices.DeleteFunc(s.Problems, func(p Problem) bool { return p.Message == lastGoodStaysText && p.File == d.resolvePath(file) })
			s.addPlanFileWarning(d, file, "the last good version conflicts with another service, so this one is not watched")
		}
	}
}

// listBrokenPlanFileNames lists the files without a valid plan, named as in Plan.File.
func listBrokenPlanFileNames(d *DaemonConfig, files []string, all loadedPlans, problems Problems) []string {
	loadedHashes := mapFilesToPlanHashes(all.plans)
	var broken []string
	for _, path := range files {
		file := d.makePathRelativeToDaemonConfig(path)
		if _, isLoaded := loadedHashes[file]; isLoaded {
			continue
		}
		if all.inheritedProblems[path].HasErrors() || slices.ContainsFunc(problems, func(p Problem) bool { return p.File == path && !p.IsWarning }) {
			broken = append(broken, file)
		}
	}
	return broken
}

func mapFilesToPlanHashes(plans []rules.Plan) map[string]string {
	hashes := make(map[string]string, len(plans))
	for _, p := range plans {
		hashes[p.File] = p.Hash
	}
	return hashes
}

func findLastGoodPlanByFile(ctx context.Context, file string, previous LoadedConfig, store LastGoodPlanStore) (rules.Plan, bool, error) {
	for _, p := range previous.PlansInForce {
		if p.File == file {
			return p, true, nil
		}
	}
	if store == nil {
		return rules.Plan{}, false, nil
	}
	return store.Get(ctx, file)
}

// addLastGoodPlan puts a last good version in force, if it still fits the other files.
func (s *LoadedConfig) addLastGoodPlan(d *DaemonConfig, c ComponentCatalog, p rules.Plan) {
	if reason := unusableLastGoodPlanReason(d, c, p); reason != "" {
		s.addPlanFileWarning(d, p.File, "the last good version can't be used any more: "+reason)
		return
	}
	for _, other := range s.PlansInForce {
		if plansOverlap(p, other) {
			s.addPlanFileWarning(d, p.File, fmt.Sprintf("the last good version is replaced by %s, which is for the same service", other.File))
			return
		}
	}
	p = d.withAssignedTierAndLabels(p)
	d.copyDaemonSettingsToPlan(&p) // only the plan's own settings stay old
	if _, hash, err := encodeAndHashPlan(p); err == nil {
		p.Hash = hash
	}
	s.PlansInForce = append(s.PlansInForce, p)
	s.FilesOnLastGoodPlan = append(s.FilesOnLastGoodPlan, p.File)
	s.addPlanFileWarning(d, p.File, lastGoodStaysText)
}

// unusableLastGoodPlanReason returns why a last good version can't be used with this daemon's file, or "".
func unusableLastGoodPlanReason(d *DaemonConfig, c ComponentCatalog, p rules.Plan) string {
	if _, known := d.PrometheusServers[p.PrometheusName]; !known && p.PrometheusName != "" {
		return fmt.Sprintf("there is no [prometheus.%s]", p.PrometheusName)
	}
	for _, use := range d.listExecutorUses(p) {
		if _, known := d.Executors[use.executor]; !known {
			return fmt.Sprintf("there is no [executor.%s]", use.executor)
		}
	}
	for _, r := range p.Rollbacks {
		if !knowsRollbackOptions(d.Executors[r.ExecutorName].Kind, r.ExecutorOptions) {
			return fmt.Sprintf("[executor.%s] is of another kind now", r.ExecutorName)
		}
	}
	if _, reason := d.findReservedUse(p); reason != "" {
		return reason
	}
	for _, problem := range d.findTeamProblems(p) {
		if !problem.isWarning {
			return problem.message
		}
	}
	if missing := d.firstMissingGroupOrCalendar(p); missing != "" {
		return "there is no " + missing
	}
	for _, channel := range listChannels(p.NotificationChannels) {
		if _, known := d.Channels[channel]; !known && channel != LogChannelName {
			return fmt.Sprintf("there is no [channel.%s]", channel)
		}
		if d.Channels[channel].setsStatuses() {
			return fmt.Sprintf("[channel.%s] takes no messages now", channel)
		}
	}
	alone := slices.ContainsFunc(p.Authorities, func(a rules.AuthorityClause) bool { return a.Power > rules.PowerAsk })
	if alone && d.acceptsUnsignedOnlyByDefault() {
		return "it needs signed messages on an external NATS, because it decides auto or veto"
	}
	if c.BuildRules == nil {
		return ""
	}
	if _, err := c.BuildRules(p); err != nil {
		return err.Error()
	}
	return ""
}

func knowsRollbackOptions(kind rules.ComponentKind, with map[string]any) bool {
	if kind.NewRollbackOptions == nil {
		return len(with) == 0
	}
	file, _ := strict.ParseTOMLFileContent("", nil)
	file.RootTable().WithDefaults(with, "with").RejectKeysNotInStructs(kind.NewRollbackOptions())
	return !file.Problems.HasErrors()
}

// firstMissingGroupOrCalendar returns a group or calendar that the daemon's file no longer has, or "".
func (d *DaemonConfig) firstMissingGroupOrCalendar(p rules.Plan) string {
	p.PowerLimitPolicies = nil // they come from the daemon's file
	for _, group := range groupsNamedByPlan(p) {
		if _, known := d.VoterGroups[group]; !known {
			return fmt.Sprintf("[group.%s]", group)
		}
	}
	for _, calendar := range calendarsNamedByPlan(p) {
		if _, known := d.Calendars[calendar]; !known {
			return fmt.Sprintf("[calendar.%s]", calendar)
		}
	}
	return ""
}

func (s *LoadedConfig) addPlanFileWarning(d *DaemonConfig, file, message string) {
	s.Problems = append(s.Problems, Problem{File: d.resolvePath(file), Message: message, IsWarning: true})
}

// storeChangedPlans stores the plans that have changed.
func (s *LoadedConfig) storeChangedPlans(ctx context.Context, d *DaemonConfig, previous LoadedConfig, plans []rules.Plan, store LastGoodPlanStore) {
	previousHashes := mapFilesToPlanHashes(previous.PlansInForce)
	for _, p := range plans {
		if previousHashes[p.File] == p.Hash && !slices.Contains(previous.FilesOnLastGoodPlan, p.File) {
			continue
		}
		p.NamesByPerson = nil // they come from the daemon's file
		p.Origin.Text = s.textsWithPods[p.File]
		if err := store.Put(ctx, p); err != nil {
			s.addPlanFileWarning(d, p.File, fmt.Sprintf("cannot store this version for later: %v", err))
		}
	}
}
