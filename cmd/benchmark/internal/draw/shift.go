package draw

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// Shift is a service's releases of one day, under one of the authorities that teams write.
type Shift struct {
	days      Days
	authority shiftAuthority
}

type shiftAuthority struct {
	name, lines string
	// mayActAlone is false if no evidence can lead to a rollback without votes.
	mayActAlone bool
}

// freezeLength is the first part of every hour.
const freezeLength = 20 * minute

var (
	automatic = shiftAuthority{"auto", "", true}
	inShadow  = shiftAuthority{"shadow", "mode = 'shadow'\n", false}
	// The calendar ends during some watches, and begins during others.
	underFreeze = shiftAuthority{"freeze", writeFreeze("notify"), true}

	shiftAuthorities = []shiftAuthority{
		automatic,
		{"auto-in-a-hurry", "rollback = [{ use = 'deployer', reversible = true, verify = '3m' }]\n", true},
		automatic, inShadow, underFreeze,
		{"asking-freeze", writeFreeze("ask"), true},
		{"notify", "mode = 'notify'\n", false},
		{"ask", "authority = [{ decide = 'ask' }]\n", false},
		{"ask-two", "authority = [{ decide = 'ask', needs = { oncall = 2 } }]\n", false},
		{"veto", "authority = [{ decide = 'veto', needs = { oncall = 1 }, within = '5m' }, { decide = 'ask' }]\n", true},
	}
)

func writeFreeze(most string) string {
	var hours []string
	for h := range 24 {
		hours = append(hours, fmt.Sprintf("'%02d:00-%02[1]d:%d'", h, freezeLength/minute))
	}
	return fmt.Sprintf("calendar.freeze = { hours = [%s], during = '%s' }\n", strings.Join(hours, ", "), most)
}

// longestLifeInShift lets six releases fit into a day.
const longestLifeInShift = 3 * hour

// NewShift takes the authorities in turn. Some rollbacks are slow, and some miss an instance.
func NewShift(seed uint64) Shift {
	days, d := NewDays(seed), newDice(seed, "shift")
	days.service.shape, days.past, days.keepsJournal = steady, history, true
	for i := range days.versions {
		v := &days.versions[i]
		v.life = min(v.life, longestLifeInShift)
		switch {
		case !v.isBad() || v.fault.symptom == down || days.service.instances < 3:
		case d.chance(0.4):
			v.rollbackTakes = (days.service.instances - 1) * d.seconds(minute, 4*minute)
			v.life = max(v.life, lastLife+v.rollbackTakes)
		case i == len(days.versions)-1:
			v.rollbackMisses = d.chance(0.5)
		}
	}
	return Shift{days, shiftAuthorities[seed%uint64(len(shiftAuthorities))]}
}

func (s Shift) String() string { return fmt.Sprintf("authority=%s %s", s.authority.name, s.days) }

// Judge is that of Days. The chat is one without threads.
func (s Shift) Judge(ctx context.Context) (ShiftResult, error) {
	s.days.chatFilter = paging.Results
	result, err := s.days.Judge(ctx, s.authority.lines)
	r := ShiftResult{shift: s, result: result}
	for _, v := range result.releases {
		r.Releases = append(r.Releases, r.readRelease(v))
	}
	return r, err
}

// ShiftResult is what people were told in a shift.
type ShiftResult struct {
	Releases []ShiftRelease

	shift  Shift
	result DaysResult
}

// ShiftRelease has the truth about a release, and the messages during its life.
type ShiftRelease struct {
	Version string
	Told    []Told
	// IsUntroubled is true for a healthy release in a healthy world.
	IsUntroubled bool
	// WasHelped says that it went back by itself under the authority auto, and the service then recovered.
	WasHelped bool
	// LeavesHarm says that users may still suffer at the end of its life.
	LeavesHarm bool
	// HarmProvenAt is the first breach of a fault that users feel, unless the plan is in shadow mode.
	HarmProvenAt time.Time

	truth *deployed
}

// Told is the message about the last of a watch's entries.
type Told struct {
	History   []watcher.Entry
	Message   actions.Message
	Audiences []actions.Audience
}

// Entry is what it is about.
func (t Told) Entry() watcher.Entry { return t.History[len(t.History)-1] }

// IsPage reports whether pagers are in its audience.
func (t Told) IsPage() bool { return slices.Contains(t.Audiences, actions.AudiencePage) }

// As returns it as a channel of that audience gets it.
func (t Told) As(to actions.Audience) actions.Message {
	return messages.AdaptToAudience(t.Message, to, t.Entry())
}

func (r ShiftResult) readRelease(v *deployed) ShiftRelease {
	release := ShiftRelease{
		Version: v.name, truth: v,
		IsUntroubled: r.result.findPageLimit(v) == untouched && v.intent == feature,
		LeavesHarm:   v.isBad() && !v.wasRolledBack,
	}
	isFelt := v.isBad() && v.fault.name != leakFault.name && r.shift.authority != inShadow
	followsHarm := len(r.Releases) > 0 && r.Releases[len(r.Releases)-1].LeavesHarm
	for _, history := range v.journal {
		e := history[len(history)-1]
		if m, to := messages.BuildMessageAboutLastEntry(history); len(to) > 0 {
			release.Told = append(release.Told, Told{history, m, to})
		}
		if isFelt && isOwnBreach(e, followsHarm) {
			release.HarmProvenAt = cmp.Or(release.HarmProvenAt, e.At)
		}
		if e.Kind == watcher.EntryRollbackVerification {
			isAutomatic := strings.HasPrefix(r.shift.authority.name, automatic.name) && r.result.findAutomaticRollback(v) != forever
			release.WasHelped = isAutomatic && e.ServiceRecovered
			release.LeavesHarm = !e.ServiceRecovered
		}
	}
	return release
}

// isOwnBreach leaves out one that the release before has left, while its instances still serve.
func isOwnBreach(e watcher.Entry, followsHarm bool) bool {
	if e.Ruling == nil || e.Ruling.DecidingRuleName == "" {
		return false
	}
	return !followsHarm || !guard.PointsElsewhere(e.Ruling.DecidingEvaluation())
}

// CountChatMessages leaves out those that the chat's filter does.
func (r ShiftResult) CountChatMessages(of ShiftRelease) (count int) {
	for _, t := range of.Told {
		if slices.Contains(t.Audiences, actions.AudienceChat) && t.Message.Version == of.Version && r.shift.days.chatFilter.Takes(t.Message.Rank) {
			count++
		}
	}
	return count
}

// Story returns the verdicts, rulings and messages in order of time.
func (r ShiftResult) Story() string { return r.result.Story() }

func (r ShiftResult) String() string {
	return fmt.Sprintf("%s [%s]", r.shift, strings.Join(r.result.notes, "; "))
}

func describePage(t Told) string {
	return fmt.Sprintf("%s at %s: %s", t.Message.Version, harness.FormatSecond(harness.SecondOf(t.Message.At)), t.Message.Title)
}
