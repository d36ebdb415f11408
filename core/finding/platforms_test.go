package finding_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
)

// A code is "shared" if mqhk can report it both on IBM i and on Multiplatforms. This file
// finds the shared codes in the source and checks that their catalog entries give advice
// for both platforms.

var findingReference = regexp.MustCompile(`\bfinding\.([A-Z]\w+)`)

// filesByConstant returns the production files that refer to each name in this package.
func filesByConstant(t *testing.T) map[string][]string {
	t.Helper()
	files := map[string][]string{}
	for _, dir := range []string{"core/observe", "core/recovery", "plugins", "agent", "internal/cli"} {
		err := filepath.WalkDir(filepath.Join("..", "..", dir), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || filepath.Base(filepath.Dir(path)) == "fixture" {
				return err
			}
			text, err := os.ReadFile(path)
			for _, found := range findingReference.FindAllStringSubmatch(string(text), -1) {
				files[found[1]] = append(files[found[1]], filepath.ToSlash(path))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// sharedCodes returns the codes that are used outside the IBM i code and can therefore be
// reported on Multiplatforms.
func sharedCodes(t *testing.T) map[finding.Code]bool {
	t.Helper()
	names := declaredCodes(t)
	codes := map[finding.Code]bool{}
	for name, files := range filesByConstant(t) {
		for _, file := range files {
			code, ok := names[name]
			if ok && !strings.Contains(file, "journal") && !strings.Contains(file, "/observe/ibmi/") && !notOnMultiplatforms[code] {
				codes[code] = true
			}
		}
	}
	// Too few codes mean that the search of the source no longer works.
	if len(codes) < 30 {
		t.Fatalf("only %d codes are shared", len(codes))
	}
	return codes
}

// notOnMultiplatforms lists codes that appear in shared code but are never reported on
// Multiplatforms. That platform has no SQL services or remote journals, mqhk does not
// read its messages about damaged objects, and it has extent codes in place of the
// receiver codes.
var notOnMultiplatforms = map[finding.Code]bool{
	finding.SQLServiceMissing: true, finding.RemoteJournalBehind: true, finding.ObjectDamaged: true,
	finding.ReceiverLost: true, finding.ReceiverArchived: true, finding.ReceiverUnreadable: true,
}

var (
	ibmiTerms  = regexp.MustCompile(`\b(CHGJRN|SAVOBJ|RCDMQMIMG|RCRMQMOBJ|WRKMQM\w*|RSVMQM\w*|AMQJRNINF|QMQMMSG|AMQ74(32|60|62)|savf|journals?|receivers?|auxiliary)\b`)
	multiTerms = regexp.MustCompile(`\b(rcdmqimg|rcrmqobj|dspmqtrn|rsvmqtrn|strmqm|RECLOG|CURRLOG|AMQ7017|AMQ6767|LOGPATH|chown)\b`)
	// platformPrefix starts the part of a text that applies to one platform.
	platformPrefix = regexp.MustCompile(`(?i)\bon (IBM i|Multiplatforms):`)
)

// splitByPlatform splits text into its common, IBM i and Multiplatforms parts. A
// platform's part starts with "On IBM i:" or "On Multiplatforms:", and ends at the next
// such prefix or at the enclosing parenthesis.
func splitByPlatform(text string) (common, ibmi, multi string) {
	part := &common
	for {
		match := platformPrefix.FindStringSubmatchIndex(text)
		if match == nil {
			break
		}
		*part += text[:match[0]]
		if part = &ibmi; text[match[2]:match[3]] != "IBM i" {
			part = &multi
		}
		text = text[match[1]:]
		if end := strings.IndexByte(text, ')'); platformPrefix.FindStringIndex(text) == nil && end >= 0 && !strings.Contains(text[:end], "(") {
			*part += text[:end]
			part, text = &common, text[end:]
		}
	}
	*part += text
	return common, ibmi, multi
}

// A shared code must have a remedy for both platforms, and must label text that applies
// to only one.
func TestSharedCodesCoverBothPlatforms(t *testing.T) {
	codes := sharedCodes(t)
	for _, entry := range finding.Catalog() {
		if !codes[entry.Code] || strings.HasPrefix(entry.Docs, "multiplatforms.md#") {
			continue
		}
		commonText, ibmi, multi := splitByPlatform(entry.Remedy)
		if common := strings.TrimSpace(commonText); common == "" && (ibmi == "" || multi == "") {
			t.Errorf("%s has a remedy for only one platform: %s", entry.Code, entry.Remedy)
		}
		for _, check := range []struct {
			forbidden *regexp.Regexp
			text      string
		}{{ibmiTerms, commonText}, {multiTerms, commonText}, {ibmiTerms, multi}, {multiTerms, ibmi}} {
			if word := check.forbidden.FindString(check.text); word != "" {
				t.Errorf("%s: %q does not apply to the other platform: %s", entry.Code, word, entry.Remedy)
			}
		}
		if ibmiTerms.MatchString(entry.Meaning) && !strings.Contains(entry.Meaning, "extent") && platformPrefix.FindStringIndex(entry.Meaning) == nil {
			t.Errorf("%s mentions receivers but not extents: %s", entry.Code, entry.Meaning)
		}
		if links := entry.Links(); len(links) == 1 && strings.HasPrefix(links[0], "ibmi.md#") {
			t.Errorf("%s links only to the IBM i page", entry.Code)
		}
	}
}
