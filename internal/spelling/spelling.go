// Package spelling finds the names that a mistyped word was probably meant to be.
package spelling

import (
	"slices"
	"strconv"
	"strings"
)

const (
	maxWordLength   = 100
	minPrefixLength = 3
	maxSuggestions  = 3
)

// Suggest asks whether one of the [Candidates] was meant; see [Ask].
func Suggest(word string, known []string) string { return Ask(Candidates(word, known)) }

// Candidates returns the [Nearest] words or, if there are none, those that begin with word.
func Candidates(word string, known []string) []string {
	found := Nearest(word, known)
	if len(found) == 0 && len(word) >= minPrefixLength {
		found = slices.DeleteFunc(slices.Clone(known), func(candidate string) bool {
			return !strings.HasPrefix(strings.ToLower(candidate), strings.ToLower(word))
		})
	}
	return found
}

// Ask returns a question such as `did you mean "status" or "stats"?`. It returns "" if there is
// no word, or there are too many to help.
func Ask(words []string) string {
	if len(words) == 0 || len(words) > maxSuggestions {
		return ""
	}
	var quoted []string
	for _, word := range words {
		quoted = append(quoted, strconv.Quote(word))
	}
	return "did you mean " + strings.Join(quoted, " or ") + "?"
}

// Nearest returns the known words with the smallest edit distance from word, ignoring case. It
// returns none if that distance is more than a third of the length of word, and more than one.
func Nearest(word string, known []string) []string {
	if word == "" || len(word) > maxWordLength {
		return nil
	}
	var nearest []string
	fewestEdits := max(1, len(word)/3)
	for _, candidate := range known {
		switch n := editDistance(strings.ToLower(word), strings.ToLower(candidate)); {
		case n < fewestEdits:
			nearest = []string{candidate}
			fewestEdits = n
		case n == fewestEdits && !slices.Contains(nearest, candidate):
			nearest = append(nearest, candidate)
		}
	}
	return nearest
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
