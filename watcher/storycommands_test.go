package watcher_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

var storyCommands = map[string]func(*storyStep) string{
	"plan": func(s *storyStep) string {
		for len(s.words) > 0 {
			pick(s, storyPlans, s.word())(s.plan)
		}
		return ""
	},
	"given": func(s *storyStep) string {
		pick(s, map[string]func() *laneHarness{
			"passed":   func() *laneHarness { return s.deployAndPass(s.word()) },
			"rollback": s.deployBreachAndStartRollback,
			"question": s.deployBreachAndOpenQuestion,
		}, s.word())()
		return ""
	},
	"guard": func(s *storyStep) string {
		s.safetyGuards = pick(s, map[string]watcher.ActiveSafetyGuards{
			"none": {}, "disarmed": {DisarmedReason: "freeze"}, "clock-skew": {ClockSkewReason: "the clock jumped"},
		}, s.word())
		return ""
	},
	"show":      func(s *storyStep) string { return pick(s, storyViews, s.word())(s) },
	"deploy":    written((*storyStep).deploy),
	"round":     written((*storyStep).round),
	"executor":  written((*storyStep).executor),
	"git":       written((*storyStep).git),
	"vote":      written((*storyStep).vote),
	"delivered": written((*storyStep).delivered),
	"job":       written((*storyStep).job),
	"tick":      written(func(s *storyStep) { s.submitInput(watcher.LaneInput{}) }),
	"cancel":    written(func(s *storyStep) { s.submitInput(watcher.LaneInput{CancelRequest: s.request()}) }),
	"request":   written(func(s *storyStep) { s.submitInput(watcher.LaneInput{RollbackRequest: s.request()}) }),
	"false-alarm": written(func(s *storyStep) {
		report := s.request()
		if report.FalseAlarmWatchSeq = s.lastWatch().WatchSeq; s.has("watch", "open") {
			report.FalseAlarmWatchSeq = s.OpenWatch.Seq
		}
		s.submitInput(watcher.LaneInput{FalseAlarmReport: report})
	}),
}

var storyPlans = map[string]func(*rules.Plan){
	"ask":                    watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout),
	"veto":                   withVetoCountdown,
	"escalate":               withManagerEscalation,
	"fallback":               withImpossibleRollbackAndFallback,
	"latency":                withLatencyRule,
	"auto-first":             withAutoFirst(rules.AuthorityClause{}),
	"auto-if-critical":       withAutoFirst(rules.AuthorityClause{RuleSeverities: []rules.Severity{rules.SeverityCritical}}),
	"auto-if-errors":         withAutoFirst(rules.AuthorityClause{RuleNames: []string{"errors"}}),
	"silence-rolls-back":     func(p *rules.Plan) { p.Authorities[0].OnVoteTimeout = rules.RollBackOnVoteTimeout },
	"two-votes":              func(p *rules.Plan) { p.Authorities[0].RequiredVotesByGroup["oncall"] = 2 },
	"third-voter":            func(p *rules.Plan) { p.PeopleByGroup["oncall"] = append(p.PeopleByGroup["oncall"], "max") },
	"within-1h":              func(p *rules.Plan) { p.Authorities[0].VoteTimeout = watchertest.Minutes(60) },
	"snooze-5m":              func(p *rules.Plan) { p.Authorities[0].SnoozeDurationAfterKeep = watchertest.Minutes(5) },
	"never-withdraw":         func(p *rules.Plan) { p.Authorities[0].WithdrawQuestionOnRecovery = false },
	"then-git":               func(p *rules.Plan) { p.Rollbacks[0].Then = &rules.GitStep{ExecutorName: "gitops"} },
	"bake-2h":                func(p *rules.Plan) { p.BakeDuration = watchertest.Minutes(120) },
	"errors:notify":          func(p *rules.Plan) { p.Rules[0].EnforcementMode = rules.ModeNotify },
	"errors:info":            func(p *rules.Plan) { p.Rules[0].Severity = rules.SeverityInfo },
	"errors:warning":         func(p *rules.Plan) { p.Rules[0].Severity = rules.SeverityWarning },
	"errors:ask-on-no-data":  func(p *rules.Plan) { p.Rules[0].OnNoData = rules.AskOnNoData },
	"latency:ask-on-no-data": func(p *rules.Plan) { p.Rules[1].OnNoData = rules.AskOnNoData },
	"latency:shadow":         func(p *rules.Plan) { p.Rules[1].EnforcementMode = rules.ModeShadow },
	"blue-green": func(p *rules.Plan) {
		p.SeriesSelection.SlotMatchers = map[string]map[string]string{"blue": {}, "green": {}}
	},
}

func withAutoFirst(clause rules.AuthorityClause) func(*rules.Plan) {
	clause.Power = rules.PowerAuto
	return func(p *rules.Plan) { p.Authorities = slices.Insert(p.Authorities, 0, clause) }
}

func (s *storyStep) deploy() {
	if plan := s.plan; s.has("plan", "none") {
		s.plan = nil
		defer func() { s.plan = plan }()
	}
	s.submitDeploymentEvent(s.word(), rules.DeploymentStep(s.word()), func(d *rules.Deployment) {
		d.EventID, d.DeployedBy = s.option("id", d.EventID), s.option("by", d.DeployedBy)
		d.StageName, d.Slot, d.ShouldWatchAgain = s.option("stage", ""), s.option("slot", ""), s.has("retry", "true")
		d.OccurredAt = s.now.Add(s.duration(s.option("at", "0")))
		d.Commit, d.Release = s.option("commit", ""), s.option("release", "")
		if link := s.option("link", ""); link != "" {
			d.Links = map[string]string{"pipeline": "https://ci.example.com/" + link}
		}
		if reversible := s.option("reversible", ""); reversible != "" {
			d.IsReversible = new(reversible == "true")
		}
		d.PreviousVersion = s.option("previous", "")
	})
}

func (s *storyStep) round() {
	w := s.OpenWatch
	round := &watcher.EvaluationRound{WatchSeq: w.Seq, VerifiesRollback: s.has("of", "target"), HasEvaluationOfPreviousRound: s.has("query", "running")}
	round.ConsecutiveHealthyRounds = int(s.number("streak"))
	for _, rule := range w.Plan.Rules[:min(len(s.words), len(w.Plan.Rules))] {
		e := rules.Evaluation{RuleName: rule.Name, MaxPower: rules.PowerAuto, BadEvents: s.number("bad"), GoodEvents: s.number("good"), TotalEvents: s.number("total")}
		s.check(e.Verdict.UnmarshalText([]byte(s.word())))
		e.Reason, e.EvaluatedInstant = typicalReasonsByVerdict[e.Verdict], s.now
		if limit := s.number("limit"); limit != 0 {
			e.MeasuredValue, e.Limit = new(s.number("value")), &limit
		}
		if s.has("at-end", "healthy") {
			e.BakeEndVerdictIfInconclusive = rules.VerdictHealthy
		}
		s.addGuardAndHarm(&e)
		round.Evaluations = append(round.Evaluations, e)
	}
	if s.has("watch", "other") {
		round.WatchSeq--
	}
	if lost := s.option("lost-for", ""); lost != "" {
		round.MetricsLostSince = s.now.Add(-s.duration(lost))
	}
	in := watcher.LaneInput{Now: s.now, EvaluationRound: round}
	if person := s.option("oncall", ""); person != "" {
		in.OnCall = newOnCall(person)
	}
	if s.has("entries", "1") {
		first, _ := s.NextEntry(in)
		s.Lane = s.WithEntryApplied(s.appendToJournal(first))
		return
	}
	s.submitInput(in)
}

func (s *storyStep) addGuardAndHarm(e *rules.Evaluation) {
	if lasted := s.duration(s.option("grave-for", "0")); lasted > 0 {
		e.GraveHarm = &rules.GraveHarm{Text: "No instance serves.", Since: s.now.Add(-lasted), IsDue: lasted > 2*time.Minute}
	}
	name, wait := s.option("guard", ""), s.duration(s.option("wait", "0"))
	if name == "" {
		return
	}
	e.Reasoning = &rules.Reasoning{Blame: "Guard " + name + ".", Guards: []string{name}}
	switch {
	case e.Verdict != rules.VerdictBreached:
		e.Sign = rules.SignDoubt
	case wait > 0:
		e.LimitPower(rules.PowerAsk, e.Reasoning.Blame)
		e.AutoRollbackExpectedAt = s.now.Add(wait)
	default:
		e.Attribution = rules.BreachAttribution{Cause: rules.CauseUnknown, Reasons: []string{e.Reasoning.Blame}}
	}
}

func (s *storyStep) executor() {
	result := s.newRollbackResult(actions.RollbackResultStatus(s.word()))
	result.IdempotencyKey, result.LiveVersion = s.option("key", result.IdempotencyKey), s.option("live", "")
	if state := s.option("git", ""); state != "" {
		*result = result.WithProposal(s.gitStatus(state))
	}
	s.submitInput(watcher.LaneInput{RollbackResult: result})
}

func (s *storyStep) gitStatus(state string) proposal.Status {
	return proposal.Status{State: proposal.State(state), Text: "Git is " + state + ".", Commit: s.option("commit", "")}
}

func (s *storyStep) git() {
	state := s.word()
	errs := map[string]error{"down": errors.New("no route"), "refuses": actions.MarkErrorPermanent(errors.New("bad token"))}
	s.submitInput(watcher.LaneInput{Proposal: &watcher.ProposalReport{WatchSeq: s.Ledger.Proposals[0].WatchSeq, Status: s.gitStatus(state), Err: errs[state], Plan: s.plan}})
}

func (s *storyStep) job() {
	job := actions.Job{Link: s.option("link", ""), ID: s.option("id", ""), Commit: s.option("commit", ""), User: s.option("by", "")}
	s.submitInput(watcher.LaneInput{RollbackJob: &watcher.RollbackJobReport{IdempotencyKey: s.OpenWatch.RollbackIntent.IdempotencyKey, Job: job}})
}

func (s *storyStep) vote() {
	person, choice := s.word(), authority.VoteChoice(s.word())
	if !s.has("question", "first") {
		s.castVote(person, choice)
		return
	}
	first := s.entries[slices.IndexFunc(s.entries, func(e watcher.Entry) bool { return e.Kind == watcher.EntryRulingChanged })]
	s.submitInput(watcher.LaneInput{Vote: &authority.Vote{QuestionSeq: first.Seq, Person: person, Choice: choice, At: s.now}})
}

func (s *storyStep) delivered() {
	w := s.OpenWatch
	seqs := map[string]uint64{"opening": w.Seq, "question": w.Question.QuestionSeq, "escalation": w.Question.CurrentLevelNotificationSeq}
	s.submitInput(watcher.LaneInput{NotificationDelivery: &watcher.NotificationDelivery{
		NotifiedEntrySeq: pick(s, seqs, s.word()), Channel: s.option("channel", "pager"), Audience: actions.AudiencePage,
		Receipt: s.option("receipt", "1"), FailureReason: s.option("error", ""),
	}})
}

func (s *storyStep) request() *watcher.PersonRequest {
	return &watcher.PersonRequest{RequestedBy: s.word(), Reason: "customers say so"}
}

func (s *storyStep) lastWatch() watcher.PastWatch {
	return s.Ledger.PastWatches[len(s.Ledger.PastWatches)-1]
}

var storyViews = map[string]func(*storyStep) string{
	"ledger": func(s *storyStep) string {
		return fmt.Sprintf("live=%s quarantined=%v", s.Ledger.History().Expected().Version, s.Ledger.QuarantinedVersions)
	},
	"call": func(s *storyStep) string {
		return fmt.Sprint(s.CheckRollbackMayBeCalled(s.OpenWatch.RollbackIntent.IdempotencyKey))
	},
	"content": func(s *storyStep) string {
		d := s.LastWatched().Deployment
		return fmt.Sprintf("%s commit=%s by=%s links=%d floor=%s", d.Version, d.Commit, d.DeployedBy, len(d.Links), s.Ledger.RollbackFloorVersion)
	},
	"last-reason": func(s *storyStep) string { return s.lastWatch().Reason },
	"last-watch": func(s *storyStep) string {
		return fmt.Sprintf("%s %s false-alarm=%t", s.lastWatch().Version, s.lastWatch().Outcome, s.lastWatch().IsFalseAlarm)
	},
	"watch": func(s *storyStep) string {
		w := s.OpenWatch
		return fmt.Sprintf("%s %s target=%s is-rollback=%t rolled-back-before=%t", w.Deployment.Version, w.Phase(), w.RollbackTarget.Version, w.IsRollbackDeployment, w.WasRolledBackBefore)
	},
	"reasoning": func(s *storyStep) string { return s.OpenWatch.ToView(s.ID).Reasoning.Blame },
	"forecast": func(s *storyStep) string {
		f := s.OpenWatch.Ruling.ExpectedAutoRollback
		return fmt.Sprintf("possible=%t at=%s", f.IsPossible, s.fromNow(f.ExpectedAt))
	},
	"attention": func(s *storyStep) string {
		last := s.lastNoteOfTopic(watcher.NoteTopic(s.word()))
		m, audiences := messages.BuildMessageAboutLastEntry(entriesOfLastWatch(s.entries[:slices.IndexFunc(s.entries, func(e watcher.Entry) bool { return e.Seq == last.Seq })+1]))
		if m.Watch == "" && m.ProblemID != "" {
			return fmt.Sprint(audiences, " ", m.IncidentState, " as an incident of its own")
		}
		return fmt.Sprint(audiences, " ", m.IncidentState)
	},
	"bake-end": func(s *storyStep) string { return s.fromNow(s.OpenWatch.BakeEndsAt()) },
	"deployment": func(s *storyStep) string {
		d := s.OpenWatch.Deployment
		return fmt.Sprintf("%s %s by=%s authors=%v reversible=%t", d.Version, d.Step, d.DeployedBy, d.Authors, d.IsReversible == nil || *d.IsReversible)
	},
	"judged": func(s *storyStep) string {
		d := s.OpenWatch.CurrentlyJudgedDeployment()
		return fmt.Sprintf("%s previous=%s slot=%s at=%s", d.Version, d.PreviousVersion, d.Slot, s.fromNow(d.OccurredAt))
	},
	"ruling": func(s *storyStep) string {
		r := s.OpenWatch.Ruling
		text := fmt.Sprintf("%s target=%s for-missing-data=%t", r.Power, r.RollbackTarget.Version, r.IsForMissingData)
		if r.PersonRollbackRequest != nil {
			text += " requested-by=" + r.PersonRollbackRequest.RequestedBy
		}
		for _, limit := range r.PowerLimits {
			text += fmt.Sprintf(" %q", limit.Reason)
		}
		return text
	},
	"question": func(s *storyStep) string {
		q := s.OpenWatch.Question
		if q == nil {
			return "none"
		}
		deadline, _ := q.CurrentLevelDeadline()
		return fmt.Sprintf("open countdown=%t delivered=%s deadline=%s", q.IsVetoCountdown, s.fromNow(q.CurrentLevelDeliveredAt), s.fromNow(deadline))
	},
	"intent": func(s *storyStep) string {
		i := s.OpenWatch.RollbackIntent
		grant, owed := s.UnfinishedRollbackGrant()
		return fmt.Sprintf("%s fallback=%t from=%s to=%s granted=%t", i.ExecutorName, i.RunsFallbackInsteadOfRollback, i.Subject.FromVersion, i.Subject.TargetVersion, owed && grant.IdempotencyKey() == i.IdempotencyKey)
	},
	"git": func(s *storyStep) string {
		p := s.Ledger.Proposals[0]
		_, r := s.NextProposalStep(p, s.safetyGuards)
		return fmt.Sprintf("%s followed=%t withdraw=%q needs-people=%q", p.Status.State, p.IsFollowed(s.now), r.Withdraw, r.NeedsPeople)
	},
	"note": func(s *storyStep) string {
		return fmt.Sprintf("%q", s.lastNoteOfTopic(watcher.NoteTopic(s.word())).Text)
	},
	"verification": func(s *storyStep) string {
		e := s.entries[slices.IndexFunc(s.entries, func(e watcher.Entry) bool { return e.Kind == watcher.EntryRollbackVerification })]
		return fmt.Sprintf("recovered=%t %q", e.ServiceRecovered, e.Text)
	},
	"message": func(s *storyStep) string {
		m, audiences := messages.BuildMessageAboutLastEntry(s.entries[len(s.entries)-1:])
		return fmt.Sprint(audiences, " ", strings.Join(strings.Fields(m.PlainText()), " "))
	},
	"request": func(s *storyStep) string {
		err := s.CheckRollbackRequest(watcher.LaneInput{Now: s.now, RollbackRequest: s.request()})
		return fmt.Sprintf("refused=%t %q", errors.Is(err, watcher.ErrRefused), err)
	},
}

func (s *storyStep) fromNow(at time.Time) string {
	if at.IsZero() {
		return "none"
	}
	return at.Sub(s.now).String()
}
