package livecheck

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/bakewatch/bakewatch/configs"
)

// findMisspelledWord is stricter than a suggestion: jobs_failed_total is close to jobs_started_total, but no typo of it.
func findMisspelledWord(wrong string, known []string) string {
	for _, word := range known {
		isClose := strings.EqualFold(word, wrong) || word == wrong+"_total" || len(wrong) > 4 && differsByOneEdit(word, wrong)
		if word != wrong && isClose && digitsOf(word) == digitsOf(wrong) { // 4xx is no typo of 5xx
			return word
		}
	}
	return ""
}

func digitsOf(word string) string {
	return strings.Join(strings.FieldsFunc(word, func(r rune) bool { return r < '0' || r > '9' }), "")
}

// differsByOneEdit also counts two swapped neighbors as one edit.
func differsByOneEdit(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return len(a) <= 1 && len(b) <= 1 || len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
}

func isNumber(text string) bool {
	_, err := strconv.ParseFloat(text, 64)
	return err == nil
}

const maxSimilarMetrics = 3

// rankSimilarMetrics returns the metrics that may have been meant, the most likely first: one with nearly the same
// letters, then those with most of its words, such as http_server_requests_seconds_count for http_requests_total.
func rankSimilarMetrics(wrong string, known []string) []string {
	wanted, scores := significantWords(wrong), map[string]float64{}
	var similar []string
	for _, name := range known {
		words := significantWords(name)
		all := len(words)
		shared := len(slices.DeleteFunc(words, func(word string) bool { return !slices.Contains(wanted, word) }))
		if name == wrong || 2*shared <= len(wanted) {
			continue
		}
		similar, scores[name] = append(similar, name), float64(shared)/float64(all+len(wanted)-shared)
		if isCounterName(name) == isCounterName(wrong) || strings.HasPrefix(name, wrong) && isCounterName(name) {
			scores[name] += 0.5
		}
	}
	slices.SortStableFunc(similar, func(a, b string) int { return cmp.Compare(scores[b], scores[a]) })
	others := slices.DeleteFunc(slices.Clone(known), func(name string) bool { return name == wrong })
	if closest := cmp.Or(findMisspelledWord(wrong, others), configs.FindSimilarWord(wrong, others)); closest != "" {
		similar = slices.Compact(slices.Insert(similar, 0, closest))
	}
	return similar[:min(len(similar), maxSimilarMetrics)]
}

func isCounterName(name string) bool {
	return strings.HasSuffix(name, "_total") || strings.HasSuffix(name, "_count")
}

// significantWords returns the words of a metric's name in the singular, without units and suffixes.
func significantWords(name string) (words []string) {
	for word := range strings.FieldsFuncSeq(name, func(r rune) bool { return r == '_' || r == ':' || r == '.' }) {
		if word = strings.TrimSuffix(word, "s"); !slices.Contains([]string{"total", "count", "sum", "bucket", "second", "millisecond", "duration", "byte"}, word) {
			words = append(words, word)
		}
	}
	return words
}
