package logpattern

import (
	"cmp"
	"regexp"
	"strings"
	"time"
)

// MaxLineBytes is as much of a line as is read. Messages come first, and stack traces last.
const MaxLineBytes = 16 << 10

// Line is one entry of a log. A collector may have joined several lines into it.
type Line struct {
	At   time.Time
	Text string
	// Level is what the store knows beside the text. It counts if the text has none.
	Level string
}

// ErrorRegexp matches every line that may be an error, so that a store needn't send the others. It is in RE2's syntax.
const ErrorRegexp = `(?i)erro|fata|panic|exception|critical|severe|emerg|\b(err|eror|crit|ftl|fail|alert)\b|"level": ?[56]0|^[EF]\d{4} `

// The names of fields in JSON and logfmt, the most telling first. Nested fields are joined by dots.
var (
	LevelFields   = []string{"level", "severity", "lvl", "levelname", "log.level", "severity_text", "@l"}
	MessageFields = []string{"msg", "message", "_msg", "event", "body", "@m", "log"}
	CauseFields   = []string{"err", "error", "err.message", "error.message", "exception.message", "exception", "exc_info", "stack_trace", "@x"}
)

// isErrorByLevel knows the levels of common libraries. The numbers are those of pino and bunyan.
var isErrorByLevel = map[string]bool{
	"error": true, "err": true, "eror": true, "fatal": true, "ftl": true, "panic": true, "dpanic": true, "critical": true, "crit": true,
	"severe": true, "alert": true, "emerg": true, "emergency": true, "fail": true, "erro": true, "fata": true, "50": true, "60": true,
	"trace": false, "debug": false, "dbg": false, "info": false, "inf": false, "information": false, "notice": false,
	"warn": false, "warning": false, "wrn": false, "10": false, "20": false, "30": false, "40": false,
}

// entry is what a line says, without its time and its other fields.
type entry struct {
	isError, hasLevel bool
	message           string
}

var (
	terminalEscape = regexp.MustCompile(`\x1b(?:\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\)?)`)
	// exceptionLine is how a runtime reports an exception or a crash, without a level.
	exceptionLine = regexp.MustCompile(`^(?:Caused by: |Exception in thread "[^"]*" |Unhandled exception\. |Uncaught )?` +
		`((?:[\w$.]*(?:Error|Exception)|[\w.]+\.(?:errors|exceptions)\.\w+)(?: \[\w+\])?(?:: .*)?|(?:panic|fatal error): .*)$`)
	klogHeader = regexp.MustCompile(`^([IWEF])\d{4} [\d:.]+ +\d+ \S+\] `)
	letters    = regexp.MustCompile(`[A-Za-z]+`)
	// afterLevel is what stands between a level and the message: brackets, a thread, a logger or a caller.
	afterLevel = regexp.MustCompile(`^[\]:|]*(?:\s*\[[^\]]*\]:?|\s+\d+ ---|\s+\S+\.go:\d+|\s+[\w.$]+\s+[-:]\s|[\w.]+:)*[\s|-]*`)
	// trailingFields are those that console formats put after the message.
	trailingFields = regexp.MustCompile(`(?:^|\s)(\{".*|[\w.]+=.*)$`)
)

// maxBytesBeforeLevel leaves room for a time, a host and a thread.
const maxBytesBeforeLevel = 100

// parseLine needs no neighboring lines, because a store returns only those that match a query.
func parseLine(text string) entry {
	text = stripEscapes(text[:min(len(text), MaxLineBytes)])
	f := readFields(text)
	for range maxWrappers {
		if !f.isWrapper() {
			break
		}
		text = stripEscapes(f.first(MessageFields))
		f = readFields(text)
	}
	if f.first(LevelFields) == "" && f.first(MessageFields) == "" {
		return parsePlain(text)
	}
	message, cause := f.first(MessageFields), f.first(CauseFields)
	isError, hasLevel := f.readLevel()
	return entry{isError: isError || !hasLevel && cause != "", hasLevel: hasLevel, message: joinCause(summarize(message), summarize(cause))}
}

func (l Line) parse() entry {
	e := parseLine(l.Text)
	isFrame := strings.TrimLeft(l.Text, " \t") != l.Text
	e.isError = e.isError || !e.hasLevel && !isFrame && isErrorByLevel[strings.ToLower(l.Level)]
	return e
}

// maxWrappers are those of a container runtime and of a store.
const maxWrappers = 2

func stripEscapes(text string) string {
	if strings.Contains(text, "\x1b") {
		return terminalEscape.ReplaceAllString(text, "")
	}
	return text
}

func (f fields) readLevel() (isError, isKnown bool) {
	isError, isKnown = isErrorByLevel[strings.ToLower(f.first(LevelFields))]
	return isError, isKnown
}

// isWrapper reports whether the message is a whole line that a collector has put into a record.
func (f fields) isWrapper() bool {
	message := f.first(MessageFields)
	_, hasLevel := f.readLevel()
	return message != "" && !hasLevel && f.first(CauseFields) == "" || readFields(message).first(LevelFields) != ""
}

func parsePlain(text string) entry {
	first, trace, _ := strings.Cut(text, "\n")
	if strings.HasPrefix(first, " ") || strings.HasPrefix(first, "\t") {
		return entry{message: first} // a frame of a stack trace
	}
	e := parseHeader(strings.TrimSpace(first))
	if at := trailingFields.FindStringIndex(e.message); e.isError && at != nil {
		if cause := readFields(strings.TrimSpace(e.message[at[0]:])).first(CauseFields); cause != "" {
			e.message = joinCause(e.message[:at[0]], summarize(cause))
		}
	}
	cause := findRootCause(trace)
	if strings.HasPrefix(first, "Traceback ") {
		return entry{isError: cause != "", message: cause}
	}
	e.message = joinCause(e.message, cause)
	return e
}

// parseHeader takes the first word that is a level for the line's level.
func parseHeader(line string) entry {
	if found := exceptionLine.FindStringSubmatch(line); found != nil {
		return entry{isError: true, message: found[1]}
	}
	if found := klogHeader.FindStringSubmatch(line); found != nil {
		return entry{isError: found[1] == "E" || found[1] == "F", hasLevel: true, message: line[len(found[0]):]}
	}
	for _, at := range letters.FindAllStringIndex(line[:min(len(line), maxBytesBeforeLevel)], -1) {
		before, word, rest := line[:at[0]], line[at[0]:at[1]], line[at[1]:]
		if isError, isLevel := isErrorByLevel[strings.ToLower(word)]; isLevel && standsAsLevel(before, word, rest) {
			return entry{isError: isError, hasLevel: true, message: rest[len(afterLevel.FindString(rest)):]}
		}
	}
	return entry{message: line}
}

// standsAsLevel tells "ERROR" and "[error]" from the word in a sentence or in a path.
func standsAsLevel(before, word, rest string) bool {
	if before != "" && !strings.ContainsAny(before[len(before)-1:], " \t[|:.") {
		return false
	}
	return word == strings.ToUpper(word) || strings.HasPrefix(rest, "]") || strings.HasPrefix(rest, ": ") || strings.HasPrefix(rest, "\t")
}

// summarize shortens a text that may hold a stack trace to one line.
func summarize(text string) string {
	first, trace, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return cmp.Or(findRootCause(trace), first)
}

// findRootCause returns the last exception of a stack trace.
func findRootCause(trace string) (cause string) {
	for line := range strings.Lines(trace) {
		if found := exceptionLine.FindStringSubmatch(strings.TrimRight(line, "\r\n")); found != nil {
			cause = found[1]
		}
	}
	return cause
}

func joinCause(message, cause string) string {
	message = strings.TrimRight(message, " \t:")
	if message == "" || strings.Contains(message, cause) {
		return cmp.Or(message, cause)
	}
	return message + ": " + cause
}
