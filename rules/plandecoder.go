package rules

import (
	"crypto/sha256"
	"encoding/json"
	"reflect"
	"slices"

	lru "github.com/hashicorp/golang-lru/v2"
)

// PlanDecoder is what to unmarshal the JSON of a plan into. Such plans share the parts that are equal, so thousands of
// services with the same rules hold them once.
//
// Copy a slice or a map of such a plan before you change it.
type PlanDecoder struct {
	planFields
	SeriesSelection       sharedPlanPart[SeriesSelection]      `json:"select"`
	StageSpecs            sharedPlanPart[[]StageSpec]          `json:"stages"`
	Rules                 sharedPlanPart[[]RuleSpec]           `json:"rules"`
	Rollbacks             sharedPlanPart[[]RollbackSpec]       `json:"rollbacks"`
	Authorities           sharedPlanPart[[]AuthorityClause]    `json:"authorities"`
	Labels                sharedPlanPart[map[string]string]    `json:"labels"`
	PeopleByGroup         sharedPlanPart[map[string][]string]  `json:"groups"`
	NamesByPerson         sharedPlanPart[map[string][]string]  `json:"people"`
	OnCallScheduleByGroup sharedPlanPart[map[string]string]    `json:"schedules"`
	PagingChannelsByGroup sharedPlanPart[map[string][]string]  `json:"pages"`
	Calendars             sharedPlanPart[map[string]Calendar]  `json:"calendars"`
	PowerLimitPolicies    sharedPlanPart[[]PowerLimitPolicy]   `json:"policies"`
	NotificationChannels  sharedPlanPart[NotificationChannels] `json:"notify"`
	Ready                 sharedPlanPart[*ReadySpec]           `json:"ready"`
}

// planFields takes the keys that PlanDecoder doesn't name.
type planFields Plan

// Plan returns the plan that was read, or nil if the decoder is nil. It is shared: see SharePlan.
func (d *PlanDecoder) Plan() *Plan {
	if d == nil {
		return nil
	}
	p := Plan(d.planFields)
	p.SeriesSelection, p.StageSpecs, p.Labels = d.SeriesSelection.value, slices.Clip(d.StageSpecs.value), d.Labels.value
	p.Rules, p.Rollbacks, p.Authorities = slices.Clip(d.Rules.value), slices.Clip(d.Rollbacks.value), slices.Clip(d.Authorities.value)
	p.PeopleByGroup, p.OnCallScheduleByGroup, p.PagingChannelsByGroup = d.PeopleByGroup.value, d.OnCallScheduleByGroup.value, d.PagingChannelsByGroup.value
	p.Calendars, p.PowerLimitPolicies, p.NotificationChannels = d.Calendars.value, slices.Clip(d.PowerLimitPolicies.value), d.NotificationChannels.value
	p.Ready, p.NamesByPerson = d.Ready.value, d.NamesByPerson.value
	return SharePlan(p)
}

// maxRecentPlanParts limits the memory. A part that was dropped is decoded again.
const maxRecentPlanParts = 2000

var recentPlanParts, _ = lru.New[planPartKey, any](maxRecentPlanParts) // fails only for a size below 1

type planPartKey struct {
	partType reflect.Type
	textHash [sha256.Size]byte
}

// sharedPlanPart is a part of a plan that is decoded once for each text.
type sharedPlanPart[T any] struct{ value T }

// UnmarshalJSON implements json.Unmarshaler.
func (s *sharedPlanPart[T]) UnmarshalJSON(text []byte) error {
	key := planPartKey{reflect.TypeFor[T](), sha256.Sum256(text)}
	if known, isKnown := recentPlanParts.Get(key); isKnown {
		s.value, _ = known.(T)
		return nil
	}
	var part T // not s.value, which may be shared already
	if err := json.Unmarshal(text, &part); err != nil {
		return err
	}
	s.value = part
	recentPlanParts.Add(key, part)
	return nil
}
