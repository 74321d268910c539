package pods

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
)

// symptom completes "2 of 3 pods …".
type symptom string

const (
	outOfMemory symptom = "ran out of memory"
	crashing    symptom = "crashed"
	noImage     symptom = "can't pull the image"
	noConfig    symptom = "can't get the configuration"
	noStart     symptom = "can't start"
	failed      symptom = "failed" // crashed, or aren't ready
	unready     symptom = "stopped being ready"
	neverReady  symptom = "didn't become ready"
	heldUp      symptom = "can't run" // for a reason outside the release
	starting    symptom = "didn't start yet"
	wereEvicted symptom = "were evicted"
)

// trouble is zero for a pod that is fine.
type trouble struct {
	symptom   symptom
	obstacle  course.Obstacle
	since     time.Time
	isLasting bool
}

// family joins the symptoms that a missing dependency can have: it fails the probes of pods that run, and crashes those that start.
func (s symptom) family() symptom {
	if s == crashing || s == unready || s == neverReady {
		return failed
	}
	return s
}

func (s symptom) isOfStart() bool { return s == starting || s == neverReady }

// readWaiting returns no symptom for a container that runs.
func (e *evidence) readWaiting(p *pod) (symptom, course.Obstacle) {
	if p.waiting == nil {
		return "", ofRelease
	}
	reason, message := p.waiting["reason"], p.waiting["message"]
	s := cmp.Or(knownReasons[reason].symptom, noStart)
	if s == noImage {
		p.pullError = cmp.Or(bareBackOff.ReplaceAllString(message, ""), p.pullError)
		message = p.pullError
	}
	switch obstacle := recognize(reason, message); {
	case obstacle == ofCluster:
		return heldUp, obstacle
	case s == crashing && p.crashes.count() == 0:
		return noStart, obstacle
	case s == noImage && message == "" && e.doesEarlierServe(): // only the reason speaks, and going back needs no registry
		return s, ofRelease
	default:
		return s, obstacle
	}
}

func (e *evidence) findTrouble(p *pod) trouble {
	t := trouble{since: latest(p.readyChangedAt, p.startedAt)}
	t.symptom, t.obstacle = e.readWaiting(p)
	isRunning := t.symptom == ""
	wasJustUnready := p.symptom == unready && e.at.Sub(t.since) < e.patience/2
	wasThisRunReady := p.wasReady && !p.runsSince.After(t.since)
	switch {
	case e.restsAsUsual(p):
		return trouble{}
	case t.symptom == crashing, isRunning && e.isBetweenCrashes(p):
		return e.judgeCrashes(p)
	case p.isReady && wasJustUnready: // it may come and go
		return trouble{symptom: unready, since: e.at}
	case p.isReady:
		return trouble{}
	case isRunning && wasThisRunReady:
		t.symptom = unready
	case isRunning:
		t.symptom, t.since = neverReady, p.runsSince
	case t.symptom == starting:
	case t.symptom == p.symptom: // it goes on
		t.since = p.since
	case p.symptom != "": // it follows other trouble
		t.since = e.at
	}
	t.isLasting = !guard.IsOnHold(e.symptomOf(p, t))
	return t
}

// symptomOf returns the guards' facts about a pod that isn't ready, and hasn't crashed.
func (e *evidence) symptomOf(p *pod, t trouble) guard.Symptom {
	s := guard.Symptom{Lasted: e.at.Sub(latest(t.since, e.deployedAt)), Patience: e.patience}
	if t.symptom.isOfStart() {
		s.Age, s.TimeToStart = s.Lasted, p.timeToStart
	}
	s.IsBeingCreated = t.symptom == starting
	s.IsBesideOldPods = t.symptom == neverReady && e.doesEarlierServe()
	return s
}

// isBetweenCrashes is for a container that runs. If it stays unready for longer than a start takes, that is its trouble instead.
func (e *evidence) isBetweenCrashes(p *pod) bool {
	hasCrashed := p.crashes.count() > 0 && !e.exitedAsUsual(p)
	staysUnready := !p.isReady && e.at.Sub(p.runsSince) >= p.timeToStart
	return hasCrashed && !staysUnready && e.mayCrashAgain(p)
}

// mayCrashAgain is true until the container has clearly outlived its last run.
func (e *evidence) mayCrashAgain(p *pod) bool {
	return e.at.Sub(p.runsSince) < min(p.crashes.lifetime*3/2+e.patience/2, maxCrashGap)
}

// judgeCrashes takes a container that runs again as cured until its next crash: a dependency may be up now.
func (e *evidence) judgeCrashes(p *pod) trouble {
	c := p.crashes
	t, until := trouble{symptom: crashing, since: c.firstAt}, c.lastAt
	if p.waiting != nil {
		until = e.at
	}
	t.isLasting = !guard.IsOnHold(guard.Symptom{
		Lasted: until.Sub(latest(c.firstAt, e.deployedAt)), Patience: e.patience,
		Age: until.Sub(p.startedAt), TimeToStart: p.timeToCrash,
	})
	if c.labels["reason"] != "OOMKilled" {
		return t
	}
	t.symptom = outOfMemory
	startedWell := p.wasReady && c.lifetime >= e.patience/2
	if startedWell && c.lastAt.After(e.deployedAt) { // so it doesn't just wait for a dependency
		t.isLasting = true
	}
	return t
}

func (p *pod) hasCrashed() bool { return p.symptom == crashing || p.symptom == outOfMemory }

// describe returns a sentence with the reason, the exit code and the message.
func (p *pod) describe() string {
	text, reason, message := fmt.Sprintf("Pod %.80q", p.name), word(p.waiting["reason"]), p.waiting["message"]
	if container := word(p.labels["container"]); container != "" {
		text += ", container " + container
	}
	switch c := p.crashes; {
	case p.hasCrashed():
		reason = strings.TrimPrefix(strings.TrimPrefix(reason, "Terminated")+" after ", " after ") + cmp.Or(word(c.labels["reason"]), "Error")
		reason, message = fmt.Sprintf("%s, exit code %s, crash %d", reason, cmp.Or(word(c.labels["exit_code"]), "unknown"), c.total), c.labels["message"]
	case knownReasons[reason].symptom == noImage:
		message = cmp.Or(p.pullError, message)
	case reason == "":
		reason, message = "not ready", p.labels["message"]
	}
	text += ": " + reason + quote(message) + "."
	if probe := word(p.crashes.labels["probe"]); probe != "" && p.hasCrashed() {
		text += " Kubernetes stopped it, because its " + probe + " probe failed" + quote(p.crashes.labels["probe_message"]) + "."
	}
	return text
}

var word = regexp.MustCompile(`^[\w-]{0,63}`).FindString

// quote keeps both ends of a long message, because logs and wrapped errors end with their cause. A pod can write any text.
func quote(message string) string {
	const half = 120
	words := strings.FieldsFunc(strings.ReplaceAll(message, `"`, "'"), func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	runes := []rune(strings.Join(words, " "))
	switch n := len(runes); {
	case n == 0:
		return ""
	case n > 2*half:
		runes = append(append(runes[:half:half], '…'), runes[n-half:]...)
	}
	return fmt.Sprintf(": %q", string(runes))
}
