package dashboard

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/record"
	"github.com/bakewatch/bakewatch/watcher/report"
)

const (
	plansPerPage     = 15 // that are explained
	planLinesPerPage = 100
	maxMistakesShown = 50
)

// limitOptionPattern finds the options whose values are numbers, which a rule's sentence refers to.
var limitOptionPattern = regexp.MustCompile(`(?m)^\w+ = "?\d.{0,20}$`)

// PlanSet is the plans in force and the mistakes in their files.
type PlanSet struct {
	Plans      []rules.Plan
	StaleFiles []string // are broken, so their last valid version is in force
	Mistakes   []Mistake
	Explain    func(rules.Plan) PlanExplanation
	// Unprotected has the workloads without a plan or a way back as Place, and the reason as Message.
	Unprotected []Mistake
}

// PlanExplanation is a plan as sentences, one a line. Details of a sentence follow it, indented.
type PlanExplanation struct {
	Title, Authorities string
	Rules              []string // in the order of the plan
	Rest               string
}

// Mistake is an error or a warning about a file.
type Mistake struct {
	Place                  string // file:line:column
	Section, Message, Hint string
	IsWarning              bool
}

type plansPage struct {
	Search           string
	Errors, Warnings mistakeList
	Unprotected      mistakeList
	View             view
	Choices          []choice
	Lines            []planLine // unless the plans are explained
	Plans            []explainedPlan
	Pager            pager
	HasRecords       bool // false while the journal is being read
}

type mistakeList struct {
	Shown []Mistake
	Count int
}

type explainedPlan struct {
	Service, Path, Scope string
	IsStale              bool
	Authorities, Rest    []string
	Rules                []explainedRule
}

type explainedRule struct {
	Name, Mode, Sentence, Limits, Details string
	Records                               []ruleRecord // one for each environment
}

type ruleRecord struct {
	record.RuleTrackRecord
	FoundIn        string
	HasModeChanged bool // since the last watch, so the proposal is out of date
}

func (d *Dashboard) buildPlansPage(r pageRequest) (page, error) {
	return page{Title: "Plans", Section: "Plans", templateName: "plans", content: newPlansPage(d.ListPlans(), d.History, r.URL.Query(), r.now)}, nil
}

func newPlansPage(set PlanSet, h *History, query url.Values, now time.Time) plansPage {
	service := query.Get("service")
	p := plansPage{Search: cmp.Or(query.Get("q"), service), View: view{"plans", query}}
	var records []record.RuleTrackRecord
	records, p.HasRecords = h.BuildRecords(now)
	urgency := map[string]int{}
	for _, r := range records {
		if r.PowerProposal.Direction != record.PowerProposalKeep {
			urgency[r.Service] = 1
		}
	}
	var plans []*rules.Plan
	isListedFile, isTeam := map[string]bool{}, map[string]bool{}
	for i, plan := range set.Plans {
		isTeam[plan.Owner] = true
		isChosen := p.View.allows("service", plan.Service) && p.View.allows("owner", plan.Owner)
		if isChosen && containsAllWords(p.Search, plan.Service, plan.Owner, plan.File) {
			plans, isListedFile[plan.File] = append(plans, &set.Plans[i]), true
		}
		if slices.Contains(set.StaleFiles, plan.File) {
			urgency[plan.Service] = 2
		}
	}
	slices.SortStableFunc(plans, func(a, b *rules.Plan) int {
		return cmp.Or(cmp.Compare(urgency[b.Service], urgency[a.Service]), cmp.Compare(a.Service, b.Service))
	})
	p.Choices = []choice{p.View.newTeamChoice(isTeam)}
	if lines := listPlanLines(plans, set.StaleFiles, records); len(lines) > 1 && p.View.Get("details") == "" {
		p.Lines, p.Pager = cutToPage(lines, planLinesPerPage, "plans", query)
	} else {
		plans, p.Pager = cutToPage(plans, plansPerPage, "plans", query)
		for _, plan := range plans {
			p.Plans = append(p.Plans, explainPlan(set, *plan, records))
		}
	}
	for _, m := range set.Unprotected {
		if containsAllWords(p.Search, m.Place, m.Message) {
			p.Unprotected.add(m)
		}
	}
	for _, m := range set.Mistakes {
		if file, _, _ := strings.Cut(m.Place, ":"); isListedFile[file] || containsAllWords(p.Search, file) {
			p.addMistake(m)
		}
	}
	return p
}

func (p *plansPage) addMistake(m Mistake) {
	list := &p.Errors
	if m.IsWarning {
		list = &p.Warnings
	}
	list.add(m)
}

func (list *mistakeList) add(m Mistake) {
	if list.Count++; list.Count <= maxMistakesShown {
		list.Shown = append(list.Shown, m)
	}
}

func explainPlan(set PlanSet, plan rules.Plan, records []record.RuleTrackRecord) explainedPlan {
	text := set.Explain(plan)
	p := explainedPlan{
		Service: plan.Service, Path: lanePath(rules.LaneID{Service: plan.Service}), Scope: phrase.After(text.Title, plan.Service), IsStale: slices.Contains(set.StaleFiles, plan.File),
	}
	// The first sentences say who decides. Limits and exceptions follow.
	lines, first := slices.Collect(strings.Lines(text.Authorities+text.Rest)), min(len(plan.Authorities)+2, strings.Count(text.Authorities, "\n"))
	p.Authorities, p.Rest = lines[:first], lines[first:]
	for i, spec := range plan.Rules {
		rule := explainedRule{Name: phrase.Rule(&plan, spec.Name), Mode: spec.EnforcementMode.String()}
		rule.Sentence, rule.Details, _ = strings.Cut(strings.ReplaceAll(text.Rules[i], "\n    ", "\n"), "\n")
		rule.Limits = strings.Join(limitOptionPattern.FindAllString(rule.Details, -1), ", ")
		for _, r := range records {
			if r.Service == plan.Service && r.RuleName == spec.Name && plan.CoversEnvironment(r.Environment) {
				rule.Records = append(rule.Records, ruleRecord{r, report.FormatDuration(time.Duration(r.MedianDetectionTime)), r.EnforcementMode != spec.EnforcementMode})
			}
		}
		p.Rules = append(p.Rules, rule)
	}
	return p
}
