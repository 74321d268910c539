package pods

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode"

	"github.com/bakewatch/bakewatch/internal/judge/course"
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
	since, allowed := latest(p.readyChangedAt, p.startedAt), e.patience
	s, obstacle := e.readWaiting(p)
	switch {
	case e.restsAsUsual(p):
		return trouble{}
	case s == crashing, s == "" && p.crashes.count() > 0 && !e.exitedAsUsual(p) && e.mayCrashAgain(p) && (p.isReady || e.at.Sub(p.runsSince) < p.timeToStart):
		return e.judgeCrashes(p)
	case p.isReady && p.symptom == unready && e.at.Sub(since) < e.patience/2: // it may come and go
		return trouble{symptom: unready, since: e.at}
	case p.isReady:
		return trouble{}
	case s == "" && p.wasReady && !p.runsSince.After(since):
		s = unready
	case s == "": // waiting costs nothing while the previous version serves
		if s, since, allowed = neverReady, p.runsSince, p.timeToStart; e.doesEarlierServe() {
			allowed = max(allowed, 2*e.patience)
		}
	case s == starting:
		allowed = max(p.timeToStart, 4*e.patience)
	case s == p.symptom:
		since = p.since
	case p.symptom != "":
		since = e.at
	}
	return trouble{s, obstacle, since, e.at.Sub(latest(since, e.deployedAt)) >= allowed}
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
	t.isLasting = until.Sub(latest(c.firstAt, e.deployedAt)) >= e.patience && until.Sub(p.startedAt) >= p.timeToStart
	if c.labels["reason"] == "OOMKilled" { // after a good start, that is no wait for a dependency
		t.symptom, t.isLasting = outOfMemory, t.isLasting || p.wasReady && c.lifetime >= e.patience/2 && c.lastAt.After(e.deployedAt)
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
	return text + ": " + reason + quote(message) + "."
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
