package loop_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// store is services that are released together, and their tool. A version is called like web-2.
type store struct {
	*ownerHarness

	services []string                     // default: web, worker and cron
	added    []string                     // have a plan, but no version 1
	changes  map[string]func(*rules.Plan) // by service, after that of "*"
	reach    release.Reach                // without an ID, the release is only announced

	live     map[string]string
	moves    map[string]int // calls that moved a service, or "step"
	broken   string         // the service whose rollback fails, or "step" or "survey"
	disarmed string
	surveys  int

	deleted     string
	pullRequest proposal.State // empty: the tool needs none

	rest       []string  // the risks that a survey shows after a step that may leave some
	stuckUntil time.Time // no rollback ends before
	awayUntil  time.Time // once web is back, no survey succeeds before
}

type planChanges = map[string]func(*rules.Plan)

var (
	byHelm      = release.Reach{ID: "r2", Name: "Helm release store", Coupling: release.Joint, Step: "2 to 1"}
	byRiskyHelm = release.Reach{ID: "r2", Name: "Helm release store", Coupling: release.Joint, Step: "2 to 1", Risks: []string{"It changes Secret db."}}
	byGit       = release.Reach{ID: "r2", Name: "kustomization.yaml", Coupling: release.Inseparable, Step: "2 to 1"}
)

func goesWhole(p *rules.Plan)    { p.Release = rules.ReleaseWhole }
func goesAlone(p *rules.Plan)    { p.Release = rules.ReleaseAlone }
func cannotGoBack(p *rules.Plan) { p.Rollbacks[0].IsDeploymentReversible = new(false) }
func onlyNotifies(p *rules.Plan) { p.Rules[0].EnforcementMode = rules.ModeNotify }
func asksOnCall(p *rules.Plan)   { watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(p) }

func asksZoe(p *rules.Plan) {
	asksOnCall(p)
	p.PeopleByGroup, p.Authorities[0].RequiredVotesByGroup = map[string][]string{"dba": {"zoe"}}, map[string]int{"dba": 1}
}

func (s *store) planOf(d rules.Deployment) *rules.Plan {
	if !slices.Contains(s.services, d.Service) && !slices.Contains(s.added, d.Service) {
		return nil
	}
	p := watchertest.NewPlan(withAutoRollbackElseVoting)
	p.Service, p.BakeDuration = d.Service, watchertest.Minutes(3)
	for _, name := range []string{"*", d.Service} {
		if change := s.changes[name]; change != nil {
			change(p)
		}
	}
	if p.Service == "" { // a change has removed it
		return nil
	}
	return p
}

// run plays after version 1 has passed, and audits the journal.
func (s *store) run(t *testing.T, play func()) {
	t.Helper()
	if s.services == nil {
		s.services = []string{"web", "worker", "cron"}
	}
	s.live, s.moves = map[string]string{}, map[string]int{}
	s.ownerHarness = &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.PlanForDeployment = s.planOf
		c.RollbackRunner = actions.RollbackRunner{FindExecutorFactoryByName: func(string) (actions.ExecutorFactory, bool) { return s, true }}
		c.CurrentOverallBudgetLimit = func() rules.OverallBudget {
			return rules.OverallBudget{Limit: &rules.UnattendedRollbackBudget{MaxUnattendedRollbacks: 1, Period: watchertest.Minutes(15)}}
		}
		c.ActiveSafetyGuardsForService = func(service string) (guards watcher.ActiveSafetyGuards) {
			s.Lock()
			defer s.Unlock()
			if service == s.disarmed {
				guards.DisarmedReason = "migration"
			}
			return guards
		}
	}}
	runHarnessTest(t, s.ownerHarness, func(*ownerHarness) {
		s.release("1", s.services...)
		s.advanceFakeTime(4 * time.Minute)
		if s.surveys > 0 {
			t.Error("a healthy release was surveyed")
		}
		play()
	})
	for _, f := range audit.CheckEntries(s.journal.entries).Findings {
		t.Error(f)
	}
	if t.Failed() && len(s.services) < 10 {
		for _, e := range s.journal.entries {
			if e.Kind != watcher.EntryVerdicts && e.Outcome != watcher.OutcomePassed {
				t.Log(e.Seq, e.Lane.Service, e.Kind, e.NoteTopic, e.Outcome, e.Text)
			}
		}
	}
}

func (s *store) set(field *string, value string) {
	s.Lock()
	defer s.Unlock()
	*field = value
}

func (s *store) release(number string, services ...string) {
	for _, service := range services {
		s.Lock()
		s.live[service] = service + "-" + number
		s.Unlock()
		s.deployAndAnnounce(service+"-"+number, func(d *rules.Deployment) {
			d.Service, d.EventID = service, d.EventID+time.Now().String()
			if s.reach.Coupling != release.Inseparable { // the cluster names Helm's releases too
				d.Release = "r" + number
			}
		})
	}
}

func (s *store) releaseBad(versions ...string) {
	s.setBadVersions(versions...)
	s.release("2", s.services...)
	s.advanceFakeTime(90 * time.Second)
}

func (s *store) restart() {
	s.replicas[0].stopAndWait()
	s.replicas = nil
	s.startReplica(time.Now().String())
}

func (s *store) requestRelease(person string) error {
	ref := watcher.WatchRef{NumberEventIDOrService: "web", WholeRelease: true}
	if shown, _ := s.replicas[0].ShowWatch(s.t.Context(), ref); shown.RollbackOffer.IsOpen() && !shown.RollbackOffer.IsRetry {
		ref.FromVersion, ref.ToVersion = shown.RollbackOffer.From, shown.RollbackOffer.To
	}
	_, err := s.replicas[0].OpenRollbackQuestion(s.t.Context(), ref, authority.NewClaimedLocalNameProof(person), "half a release")
	s.advanceFakeTime(10 * time.Second)
	return err
}

// askers returns the services with an open question.
func (s *store) askers() (services []string) {
	all, _ := s.replicas[0].ListLanes(s.t.Context())
	for _, l := range all {
		if l.OpenWatch != nil && l.OpenWatch.Question != nil {
			services = append(services, l.Lane.Service)
		}
	}
	return services
}

// answer votes on the only question.
func (s *store) answer(person string, choice authority.VoteChoice) {
	s.t.Helper()
	askers := s.askers()
	if len(askers) != 1 {
		s.t.Errorf("questions in %q, want one", askers)
		return
	}
	vote := authority.Vote{Proof: authority.NewClaimedLocalNameProof(person), Choice: choice}
	if _, err := s.replicas[0].RecordVote(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: askers[0]}, vote); err != nil {
		s.t.Error(err)
	}
	s.advanceFakeTime(10 * time.Second)
}

func (s *store) laneOf(service string) watcher.Lane {
	id := rules.LaneID{Service: service, Environment: "production"}
	entries, _ := s.journal.ReadEntriesToRebuildLane(s.t.Context(), id)
	return watcher.RebuildLane(id, entries)
}

// expectLive takes a digit for each service. Tool and lanes must agree on it.
func (s *store) expectLive(want string) {
	s.t.Helper()
	s.Lock()
	defer s.Unlock()
	var actual, known string
	for _, service := range s.services {
		actual += strings.TrimPrefix(s.live[service], service+"-")
		known += strings.TrimPrefix(s.laneOf(service).Ledger.History().Expected().Version, service+"-")
	}
	if actual != want || known != want {
		s.t.Errorf("%s is live, the lanes say %s, want %s", actual, known, want)
	}
}

func (s *store) NewExecutor(_ map[string]any, subject actions.RollbackSubject) (actions.Executor, error) {
	s.Lock()
	defer s.Unlock()
	if s.pullRequest != "" {
		return storeProposer{storeExecutor{s, subject}}, nil
	}
	return storeExecutor{s, subject}, nil
}

type storeExecutor struct {
	*store
	actions.RollbackSubject
}

func (storeExecutor) IsIdempotent() bool { return true }

func (x storeExecutor) LiveVersion(context.Context) (string, error) {
	x.Lock()
	defer x.Unlock()
	return x.live[x.Service], nil
}

func (x storeExecutor) SurveyRelease(context.Context) (release.Reach, error) {
	x.Lock()
	defer x.Unlock()
	x.surveys++
	reach := x.reach
	if x.broken == "survey" {
		return reach, errors.New("forbidden")
	}
	if reach.MayLeaveRest && x.live["web"] == "web-1" {
		if time.Now().Before(x.awayUntil) {
			return reach, errors.New("the tool is away")
		}
		reach.MayLeaveRest, reach.Risks = false, x.rest
	}
	for _, service := range x.services {
		if reach.ID != "" && service != x.Service {
			other := release.Workload{Name: service, Service: service, From: service + "-2", To: service + "-1"}
			if name, namespace, isDerived := strings.Cut(service, "."); isDerived {
				other.Name, other.Namespace, other.Service = name, namespace, ""
			}
			reach.Others = append(slices.Clip(reach.Others), other)
		}
	}
	return reach, nil
}

func (x storeExecutor) stuckFor() time.Duration {
	x.Lock()
	defer x.Unlock()
	return time.Until(x.stuckUntil)
}

func (x storeExecutor) FindStall(context.Context) release.Stall {
	if x.stuckFor() <= 0 {
		return release.Stall{}
	}
	return release.Stall{Text: strings.Repeat("The kubelet says much. ", 12) + "Its image is gone.", IsStuck: true}
}

func (x storeExecutor) Rollback(ctx context.Context, _ string) error {
	select {
	case <-time.After(max(2*time.Second, x.stuckFor())):
	case <-ctx.Done():
		return ctx.Err()
	}
	x.Lock()
	defer x.Unlock()
	switch order := x.Release; {
	case x.deleted == x.Service:
		return actions.MarkErrorPermanent(errors.New("it doesn't exist"))
	case x.broken == x.Service, order.Follows && x.live[x.Service] != x.TargetVersion:
		return actions.MarkErrorPermanent(errors.New("it is paused"))
	case order.Follows, order.Step != "" && x.moves["step"] > 0:
	case order.Step == "" || x.broken == "step":
		x.live[x.Service] = x.TargetVersion
		x.moves[x.Service]++
	default:
		if len(x.reach.Risks) > 0 && !order.IsByPeople {
			x.t.Error("a risk was taken without a person")
		}
		for _, service := range x.services {
			x.live[service] = service + "-1"
		}
		x.moves["step"]++
	}
	return nil
}

func (x storeExecutor) HasMissedStep() bool {
	x.Lock()
	defer x.Unlock()
	return x.moves["step"] == 0
}

type storeProposer struct{ storeExecutor }

func (storeProposer) HasMissedStep() bool { return false }

func (storeProposer) CheckProposal(context.Context, proposal.SourceFinder) (string, error) {
	return "", nil
}

func (x storeProposer) Advance(context.Context, proposal.Request) (proposal.Status, error) {
	x.Lock()
	defer x.Unlock()
	if x.pullRequest == proposal.Agreed {
		x.live[x.Service] = x.TargetVersion
	} else if x.Release.Follows {
		x.t.Errorf("%s doesn't wait for the pull request", x.Service)
	}
	return proposal.Status{State: x.pullRequest, Number: 7, Text: "Pull request 7 is " + string(x.pullRequest) + "."}, nil
}
