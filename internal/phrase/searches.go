package phrase

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// Only this file, and a stored.go for old entries, may search Bakewatch's own sentences. No decision about a new entry may rest
// on that: give such a fact a field.
//
// The first searches are for what a daemon says in a refusal. Those words never change.

// IsAboutUnknownField recognizes a daemon that is older than a field of the request.
func IsAboutUnknownField(detail string) bool { return strings.Contains(detail, "json: unknown field") }

// IsAboutUnknownService is for a refused disarm, which arrives only as text.
func IsAboutUnknownService(refusal string) bool { return strings.Contains(refusal, "unknown service") }

// IsAboutUnknownPerson is for a refused order, which arrives only as text.
func IsAboutUnknownPerson(refusal string) bool { return strings.Contains(refusal, "see [person.NAME]") }

// The next ones look for a text that the caller has from its writer, so they hold whatever its words are.

// Quotes reports whether the text has the other in it already.
func Quotes(text, other string) bool { return strings.Contains(text, other) }

// figures are counts, times and ids of requests.
var figures = regexp.MustCompile(`\w*\d\w*`)

// QuotesButForFigures is Quotes for texts that are worth no new message if only their figures differ.
func QuotesButForFigures(text, other string) bool {
	return Quotes(figures.ReplaceAllString(text, ""), figures.ReplaceAllString(other, ""))
}

// BeginsWith reports whether the text has the other at its start.
func BeginsWith(text, other string) bool { return strings.HasPrefix(text, other) }

// After returns the text without that start, if it has it.
func After(text, other string) string { return strings.TrimPrefix(text, other) }

// Replace puts words in the place of each quotation of the other text.
func Replace(text, other, words string) string { return strings.ReplaceAll(text, other, words) }

// NamesVersion is false for 600 in "1,600", and for 1.4 in "1.4.1". Among figures, a bare number never counts.
func NamesVersion(headline, version string, hasFigures bool) bool {
	if hasFigures && strings.Trim(version, "0123456789.") == "" {
		return false
	}
	return slices.ContainsFunc(strings.Fields(headline), func(word string) bool { return strings.Trim(word, `()"',.:;?`) == version })
}

// The rest only reword or shorten. Each is tested against the code that writes its words.

var (
	countsAtEnd   = regexp.MustCompile(` \([\d,.]+ (of|in) [^()]+\)$`)
	errorKinds    = regexp.MustCompile(`The errors are .*?\.( |$)`)
	severities    = regexp.MustCompile(`Vulnerabilities found: [^.]*\.`)
	causeVerdict  = regexp.MustCompile(`The (likely )?cause is|This deployment`)
	leadingMetric = regexp.MustCompile(`^\S+ has no `)
)

// AfterFirstSentence returns what rules.FirstSentenceWithoutPeriod leaves out.
func AfterFirstSentence(text string) string {
	_, rest, _ := strings.Cut(text, ". ")
	return rest
}

// Sentences splits a text into them.
func Sentences(text string) (sentences []string) {
	for sentence := range strings.SplitAfterSeq(text, ". ") {
		if sentence != "" {
			sentences = append(sentences, strings.TrimSpace(sentence))
		}
	}
	return sentences
}

// Symptom returns the first sentence of a reason without its counts: "4.1% of requests fail."
func Symptom(reason string) string {
	if reason == "" {
		return ""
	}
	return countsAtEnd.ReplaceAllString(rules.FirstSentenceWithoutPeriod(reason), "") + "."
}

// CutFailingShare returns "4.1% of requests" if the symptom is that they fail.
func CutFailingShare(reason string) (string, bool) {
	return strings.CutSuffix(Symptom(reason), " fail.")
}

// IsAboutRequests reports whether the text gives a share of them.
func IsAboutRequests(text string) bool { return strings.Contains(text, " of requests ") }

// HasOtherFigures reports whether the guards describe the same requests as the rule, which they count over fewer minutes.
func HasOtherFigures(worse, reason string) bool {
	symptom := rules.FirstSentenceWithoutPeriod(reason)
	route, isOfRoute := CutRoute(worse)
	isOfSameRoute := !isOfRoute || strings.HasPrefix(symptom, route)
	return IsAboutRequests(worse) && strings.Contains(symptom, "%") && !strings.HasPrefix(worse, symptom) && isOfSameRoute
}

// CutRoute returns the route that a title such as "POST /pay: mean latency" is about.
func CutRoute(title string) (string, bool) {
	route, _, isOfRoute := strings.Cut(title, ": ")
	return route, isOfRoute
}

// CutSum returns what a reason says about single routes, if their sum follows.
func CutSum(reason string) (string, bool) {
	end := strings.LastIndex(reason, " In all: ")
	return reason[:max(end, 0)], end >= 0
}

// FindErrorKinds returns the sentence that names the errors, or "".
func FindErrorKinds(reason string) string { return strings.TrimSpace(errorKinds.FindString(reason)) }

// FindSeverities returns the sentence that counts a scan's findings, or "".
func FindSeverities(reason string) string { return severities.FindString(reason) }

// NamesCause reports whether a note has the first sentence of an attribution.
func NamesCause(text string) bool { return causeVerdict.MatchString(text) }

// WithoutEarlier drops the mark of trouble that has ended.
func WithoutEarlier(reason string) string { return strings.TrimPrefix(reason, "Earlier: ") }

// WithoutMetricName lets the same finding about several metrics be told once.
func WithoutMetricName(text string) string {
	return leadingMetric.ReplaceAllString(text, "a metric has no ")
}

// FindQueryProblem returns only what was wrong with the answer of Prometheus.
func FindQueryProblem(reason string) string {
	return strings.TrimPrefix(reason, "Prometheus gives no usable answer: ")
}

// CallsMissing reports whether the message of a file's mistake is that the section doesn't exist.
func CallsMissing(message, section string) bool {
	return strings.Contains(message, "there is no ["+section+"]")
}

// IsAboutCommand reports whether the message of a missing file or program is about an executor's key `command`.
func IsAboutCommand(message string) bool { return strings.HasPrefix(message, "command") }

// HasCommand reports whether a line of a message offers one.
func HasCommand(line string) bool { return strings.Contains(line, ": bakewatch ") }

// OffersDetails reports whether a line ends with a command that shows the watch.
func OffersDetails(line, watch string) bool {
	return strings.HasSuffix(line, "bakewatch show "+watch) || strings.HasSuffix(line, "bakewatch explain "+watch)
}

// DropSaid also drops the old version's figures if they were given, because the guards count those over other minutes than the rule.
func DropSaid(text, said string) (rest string) {
	isCompared := strings.Contains(said, ", same minutes: ")
	for sentence := range strings.SplitAfterSeq(text, ". ") {
		sentence = strings.TrimSpace(sentence)
		if claim, _, isOfOld := strings.Cut(sentence, " fine in the same minutes: "); isOfOld && isCompared {
			sentence = claim + " fine in the same minutes."
		}
		if !strings.Contains(said, sentence) && !strings.Contains(rest, sentence) {
			rest = strings.TrimSpace(rest + " " + sentence)
		}
	}
	return rest
}

// SplitWithOdds returns the sentences of a reason, with its evidence in words.
func SplitWithOdds(e rules.Evaluation) []string {
	sentences := strings.SplitAfter(e.Reason, ". ")
	for i, sentence := range sentences {
		if strings.HasPrefix(sentence, "Evidence: ") {
			sentences[i] = cmp.Or(Odds(e), sentence)
		}
	}
	return sentences
}

// IsAboutQuery reports whether a symptom calls what it measures just "the query".
func IsAboutQuery(symptom string) bool { return strings.HasPrefix(symptom, "The query ") }

// NameQuery rewords the reason of a query rule for lists and reports, where "The query" says nothing:
// "queue is 1,576, above its limit of 500." Other reasons stay as they are.
func NameQuery(reason string, e rules.Evaluation) string {
	figures, isQuery := strings.CutPrefix(reason, "The query returns ")
	if !isQuery || e.MeasuredValue == nil || e.RuleName == "" {
		return reason
	}
	value, more, _ := strings.Cut(strings.TrimSuffix(figures, "."), ". ")
	text := e.RuleName + " is " + value
	if e.Limit != nil && e.Verdict == rules.VerdictBreached {
		limit := quantity.FormatLimit(*e.Limit, quantity.Unit(e.Unit))
		text += ", " + chooseSide(e) + " its limit of " + limit
		if strings.HasSuffix(more, ": "+limit) && !strings.Contains(more, ". ") { // it would only repeat the limit
			more = ""
		}
	}
	if more == "" {
		return text + "."
	}
	return text + ". " + more + "."
}

func chooseSide(e rules.Evaluation) string {
	if *e.MeasuredValue < *e.Limit {
		return "below"
	}
	return "above"
}

// Figure returns the rule's value in a few words: "0.25%", or "p99 94ms". It is "" without a value.
func Figure(e rules.Evaluation) string {
	for _, f := range e.Figures {
		if percentile, isLatency := strings.CutSuffix(f.Title, " latency"); isLatency {
			return strings.ToLower(percentile) + " " + quantity.Format(f.Value, quantity.Unit(f.Unit))
		}
	}
	if e.MeasuredValue == nil {
		return ""
	}
	return quantity.Format(*e.MeasuredValue, quantity.Unit(e.Unit))
}

// IsUndecidedAboveLimit reports whether the value that the reason gives is above its limit, without a verdict so far.
func IsUndecidedAboveLimit(e rules.Evaluation) bool {
	value := e.ShownValue()
	return e.Verdict == rules.VerdictInconclusive && value != nil && e.Limit != nil && *value > *e.Limit
}

// Odds says in words how near a statistical test is to a breach, or returns "" if the reason leaves that out.
func Odds(e rules.Evaluation) string {
	test := e.SequentialTest
	looksWorse := IsUndecidedAboveLimit(e) || e.Sign == rules.SignColdStart
	switch {
	case test == nil || !strings.Contains(e.Reason, " Evidence: "):
		return ""
	case test.EValue <= 1 && looksWorse:
		return "That may be chance or a cold start, so nothing is proven yet."
	case test.EValue <= 1:
		return "No sign of a regression."
	}
	return "The odds against chance are " + rules.FormatEValue(test.EValue) + " to 1, and a breach needs " + rules.FormatEValue(test.RequiredEValue) + " to 1."
}
