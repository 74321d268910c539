package userfile

import (
	"cmp"
	"strings"
)

// FindSimilarWord returns the known word that was probably meant, or "".
func FindSimilarWord(wrong string, known []string) string {
	best, distance := "", min(1+len([]rune(wrong))/3, 4)
	for _, word := range known {
		if word == "" {
			continue
		}
		if d := editDistance(strings.ToLower(wrong), strings.ToLower(word)); d <= distance && (best == "" || d < distance) {
			best, distance = word, d
		}
	}
	return cmp.Or(best, findOnlyWordWithSuffix(wrong, known))
}

// findOnlyWordWithSuffix returns the only word that ends in the wrong one, such as http_headers
// for headers.
func findOnlyWordWithSuffix(wrong string, known []string) (best string) {
	for _, word := range known {
		if len(wrong) < 3 || !strings.HasSuffix(strings.ReplaceAll(word, "-", "_"), "_"+wrong) {
			continue
		}
		if best != "" {
			return ""
		}
		best = word
	}
	return best
}

// maxWordRunesForGuess bounds the work of a guess. No key is longer.
const maxWordRunesForGuess = 64

// editDistance counts the single-character changes between two words. Swapped neighbors
// count as one change (optimal string alignment).
func editDistance(a, b string) int {
	x, y := []rune(a), []rune(b)
	if len(x) > maxWordRunesForGuess || len(y) > maxWordRunesForGuess {
		return maxWordRunesForGuess
	}
	var rows [3][maxWordRunesForGuess + 1]int // a name is compared with those of all plans, so it allocates nothing
	twoBefore, before, row := &rows[0], &rows[1], &rows[2]
	for j := range y {
		before[j+1] = j + 1
	}
	for i := range x {
		row[0] = i + 1
		for j := range y {
			same := 1
			if x[i] == y[j] {
				same = 0
			}
			row[j+1] = min(before[j+1]+1, row[j]+1, before[j]+same)
			if i > 0 && j > 0 && x[i] == y[j-1] && x[i-1] == y[j] {
				row[j+1] = min(row[j+1], twoBefore[j-1]+1)
			}
		}
		twoBefore, before, row = before, row, twoBefore
	}
	return before[len(y)]
}
