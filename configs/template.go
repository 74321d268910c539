package configs

import (
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// templateSection has the keys of a [template.NAME].
type templateSection struct {
	DefaultablePlanSettings
	InheritablePlanSections
}

// keysOnlyForPlans describe one service, or would chain templates.
var keysOnlyForPlans = []string{"service", "owner", "aliases", "depends_on", "reference_services", "extends"}

// loadTemplateSections reads every [template.NAME]. It reports what is wrong whatever a plan adds, so that
// such a mistake rejects the daemon's file instead of breaking every plan.
func (d *DaemonConfig) loadTemplateSections(root strict.Table, c ComponentCatalog) {
	d.templates = root.TablesByName("template")
	for name, t := range d.templates {
		rejectKeys(t, keysOnlyForPlans, "is not allowed in a template", "set it in the plans")
		l := &planLoader{daemonConfig: d, componentCatalog: c, instrumentationPresets: d.instrumentationPresets, rootTable: t.WithoutKeys(keysOnlyForPlans...)}
		l.checkTemplate(name)
	}
}

func (l *planLoader) checkTemplate(name string) {
	d, t, section := l.daemonConfig, l.rootTable, templateSection{DefaultablePlanSettings: planSettingsDefaults()}
	t.Decode(&section)
	checkPlanSettings(t, section.DefaultablePlanSettings)
	l.findPreset(section.InstrumentationPresetName)
	if l.resolvedPlan.PrometheusName = section.PrometheusName; section.PrometheusName != "" {
		l.choosePrometheusAndIngestionDelay()
	}
	d.checkChannelsExist(t.Subtable("notify"), section.NotificationChannels)
	d.checkReadySection(t.Subtable("ready"), section.ReadySection)
	for key, check := range map[string]func(strict.Table){
		"rule":      l.checkTemplateRule,
		"stage":     func(t strict.Table) { t.Decode(&rules.StageSpec{}) },
		"rollback":  l.checkTemplateRollback,
		"authority": l.checkTemplateAuthority,
	} {
		for i, item := range t.TableArray(key) {
			check(item.WithSectionName(fmt.Sprintf("template %q, %s %d", name, key, i+1)))
		}
	}
}

// checkTemplateRule accepts missing keys, because plans and their presets can add them.
func (l *planLoader) checkTemplateRule(t strict.Table) {
	kind, ok := findKindNamedByValueOfKey(t, "kind", l.componentCatalog.RuleKinds)
	if !ok {
		return
	}
	options := kind.NewDefaultOptions()
	withScanDefaults(t, kind.Name).Decode(&ruleTOMLSection{}, options)
	t.IgnoringMissingKeys().AddJoinedErrors(options.Check())
}

func (l *planLoader) checkTemplateRollback(t strict.Table) {
	r := rollbackSpecDefaults()
	t.Decode(&r)
	l.checkExecutor(t, r.ExecutorName)
	l.checkFallbackExecutor(t, r)
	l.checkThen(t, r)
}

func (l *planLoader) checkTemplateAuthority(t strict.Table) {
	a := authorityClauseDefaults()
	t.Decode(&a)
	if a.Power == rules.PowerNone {
		l.addMissingOrInvalidPowerError(t)
	}
	l.daemonConfig.checkRequiredVotes(t, "needs", a.RequiredVotesByGroup)
	l.daemonConfig.checkCalendarsExist(t, "calendar", a.CalendarNames)
	l.applyDefaultsAndCheckEscalations(t, &a)
}

// applyTemplate adds the template that the plan extends. Without it, further checks would only mislead.
func (l *planLoader) applyTemplate() (ok bool) {
	name, isText := l.rootTable.Values()["extends"].(string)
	if !isText {
		return true // decoding reports other types
	}
	if l.daemonConfig == nil {
		l.lacksDaemonConfigForTemplate = true
		return false
	}
	template, known := l.daemonConfig.templates[name]
	if !known {
		l.rootTable.AddError("extends", fmt.Sprintf("extends: there is no [template.%s] in the config file", strict.ShortenText(name)),
			strict.DidYouMeanHint(name, slices.Sorted(maps.Keys(l.daemonConfig.templates))))
		return false
	}
	l.addLayer("[template."+name+"]", template)
	l.rootTable = mergePlanWithTemplate(l.rootTable, template)
	return true
}
