package policies

import (
	"fmt"
	"slices"
	"strings"
)

// suggest returns "did you mean ...?" if word is close to a known word, and otherwise
// lists the known words if there are few.
func suggest(word string, known []string) string {
	if best, ok := closestWord(word, known); ok {
		return fmt.Sprintf("did you mean %q?", best)
	}
	switch {
	case len(known) == 0:
		return "none is defined"
	case len(known) <= 15:
		return "expected one of " + strings.Join(slices.Sorted(slices.Values(known)), ", ")
	}
	return ""
}

// closestWord returns the known word with the smallest edit distance from word. It
// reports false if that distance is more than a third of the length of word.
func closestWord(word string, known []string) (string, bool) {
	if len(word) > 100 {
		return "", false
	}
	best := ""
	fewestEdits := max(1, len(word)/3) + 1
	for _, candidate := range known {
		if n := editDistance(strings.ToLower(word), strings.ToLower(candidate)); n < fewestEdits {
			best = candidate
			fewestEdits = n
		}
	}
	return best, best != ""
}

// editDistance returns the Levenshtein distance, except that swapping adjacent
// characters, a common typo, counts as one edit.
func editDistance(a, b string) int {
	x, y := []rune(a), []rune(b)
	secondLastRow := make([]int, len(y)+1)
	lastRow := make([]int, len(y)+1)
	row := make([]int, len(y)+1)
	for j := range lastRow {
		lastRow[j] = j
	}
	for i := 1; i <= len(x); i++ {
		row[0] = i
		for j := 1; j <= len(y); j++ {
			cost := 1
			if x[i-1] == y[j-1] {
				cost = 0
			}
			row[j] = min(lastRow[j]+1, row[j-1]+1, lastRow[j-1]+cost)
			if i > 1 && j > 1 && x[i-1] == y[j-2] && x[i-2] == y[j-1] {
				row[j] = min(row[j], secondLastRow[j-2]+1)
			}
		}
		spare := secondLastRow
		secondLastRow = lastRow
		lastRow = row
		row = spare
	}
	return lastRow[len(y)]
}
