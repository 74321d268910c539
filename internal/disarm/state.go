package disarm

import (
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// State has the orders in force.
type State struct {
	Reasons map[string]string // by key
	// ListOwners returns the teams that a service belongs to now. It may be nil.
	ListOwners func(service string) []string
	// ListServices returns those that have a plan. It may be nil.
	ListServices func() []string
}

// FindReason returns why a service is disarmed, or "".
func (s State) FindReason(service string) string {
	switch key := s.findKey(service); key {
	case "":
		return ""
	case AllKey, service:
		return s.Reasons[key]
	default:
		return s.Reasons[key] + ", for all of " + key
	}
}

// findKey returns that of an order which holds for the service, or "".
func (s State) findKey(service string) string {
	for _, key := range []string{AllKey, service} {
		if s.Reasons[key] != "" {
			return key
		}
	}
	if len(s.Reasons) == 0 { // nearly always, so no plans are searched
		return ""
	}
	for _, key := range s.listTeamKeys(service) {
		if s.Reasons[key] != "" {
			return key
		}
	}
	return ""
}

func (s State) listTeamKeys(service string) (keys []string) {
	if s.ListOwners == nil {
		return nil
	}
	for _, owner := range s.ListOwners(service) {
		keys = append(keys, TeamKey(owner))
	}
	return keys
}

// Covers reports whether an order under that key would be about the service.
func (s State) Covers(key, service string) bool {
	return key == AllKey || key == service || slices.Contains(s.listTeamKeys(service), key)
}

// DescribeChange returns the news that the key's order has begun or ended. The person has ended it, and may be "".
func (s State) DescribeChange(key, person, partition string) string {
	text := fmt.Sprintf("Rollbacks are disarmed for %s. Reason: %s.", describeScope(key), s.Reasons[key])
	if s.Reasons[key] == "" {
		text = s.describeEnd(key, person)
	}
	if partition != "" {
		text += " This applies to partition " + partition + "."
	}
	return text
}

// describeEnd never calls a service armed that another order still holds.
func (s State) describeEnd(key, person string) string {
	scope, cause := describeScope(key), "The disarm has expired or was removed."
	if person != "" {
		cause = person + " gave the command."
	}
	if wider := s.findKey(key); wider != "" {
		return fmt.Sprintf("Rollbacks of %s are no longer disarmed separately, but still for %s. %s", scope, describeScope(wider), cause)
	}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(s.Reasons)), func(other string) bool { return !s.overlap(key, other) })
	if len(others) > 0 {
		scope += " except " + rules.JoinAnd(others)
	}
	return fmt.Sprintf("Rollbacks are allowed again for %s. %s", scope, cause)
}

// overlap is also true for two teams that own one service in different environments.
func (s State) overlap(key, other string) bool {
	if s.Covers(key, other) {
		return true
	}
	return s.ListServices != nil && slices.ContainsFunc(s.ListServices(), func(service string) bool { return s.Covers(key, service) && s.Covers(other, service) })
}

func describeScope(key string) string {
	if key == AllKey {
		return "all services"
	}
	return key
}

// HowToArm follows the news that rollbacks are disarmed.
const HowToArm = `"bakewatch arm" allows rollbacks again, with --service or --owner if the disarm had that. To see who may run it: bakewatch list`

// ArmCommand returns the command that ends the key's order.
func ArmCommand(key string) string {
	switch owner := FindTeam(key); {
	case key == AllKey:
		return "bakewatch arm"
	case owner != "":
		return "bakewatch arm --owner " + owner
	}
	return "bakewatch arm --service " + key
}
