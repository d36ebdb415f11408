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

// A finding code is "shared" if mqhk can report it both on IBM i and on Multiplatforms.
// This file finds the shared codes in the source and checks that their entries in
// finding.Catalog, which explains each code to operators, give advice for both platforms.

// findingReference matches a use of this package, such as finding.NoResponse, and captures
// the name after the dot.
var findingReference = regexp.MustCompile(`\bfinding\.([A-Z]\w+)`)

// filesUsingEachName maps each exported name of package finding to the non-test files
// that use it.
func filesUsingEachName(t *testing.T) map[string][]string {
	t.Helper()
	files := map[string][]string{}
	for _, dir := range []string{"core/observe", "core/recovery", "plugins", "agent", "cmd/mqhk/internal/cli"} {
		err := filepath.WalkDir(filepath.Join("..", "..", dir), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || filepath.Base(filepath.Dir(path)) == "fixture" {
				return err
			}
			text, err := os.ReadFile(path)
			for _, match := range findingReference.FindAllStringSubmatch(string(text), -1) {
				files[match[1]] = append(files[match[1]], filepath.ToSlash(path))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// sharedCodes returns the codes that are used outside the IBM i source files, and that
// mqhk can therefore report on Multiplatforms.
func sharedCodes(t *testing.T) map[finding.Code]bool {
	t.Helper()
	codeByConstant := declaredCodes(t)
	codes := map[finding.Code]bool{}
	for name, files := range filesUsingEachName(t) {
		for _, file := range files {
			code, ok := codeByConstant[name]
			isIBMiFile := strings.Contains(file, "journal") || strings.Contains(file, "/observe/ibmi/")
			if ok && !isIBMiFile && !notOnMultiplatforms[code] {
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

// notOnMultiplatforms lists codes that are used outside the IBM i source files but are
// never reported on Multiplatforms. That platform has no SQL services or remote journals,
// mqhk does not read its messages about damaged objects, and it has codes about extents
// in place of those about receivers.
var notOnMultiplatforms = map[finding.Code]bool{
	finding.SQLServiceMissing: true, finding.RemoteJournalBehind: true, finding.ObjectDamaged: true,
	finding.ReceiverLost: true, finding.ReceiverArchived: true, finding.ReceiverUnreadable: true,
	finding.RecoveryFailed: true, // AMQ7432; mqhk rehearse only looks for it in reports
}

var (
	// ibmiTerms and multiTerms match commands, message IDs and words that apply only to
	// IBM i and only to Multiplatforms.
	ibmiTerms  = regexp.MustCompile(`\b(CHGJRN|SAVOBJ|RCDMQMIMG|RCRMQMOBJ|WRKMQM\w*|RSVMQM\w*|AMQJRNINF|QMQMMSG|AMQ74(32|60|62)|savf|journals?|receivers?|auxiliary)\b`)
	multiTerms = regexp.MustCompile(`\b(rcdmqimg|rcrmqobj|dspmqtrn|rsvmqtrn|strmqm|RECLOG|CURRLOG|AMQ7017|AMQ6767|LOGPATH|chown)\b`)
	// platformPrefix starts the part of a text that applies to one platform.
	platformPrefix = regexp.MustCompile(`(?i)\bon (IBM i|Multiplatforms):`)
)

// splitByPlatform splits text into its common, IBM i and Multiplatforms parts. A
// platform's part starts with "On IBM i:" or "On Multiplatforms:". It ends at the next
// such prefix, at the parenthesis that closes the platform parts, or at the end of text.
// In this example, "A" is the IBM i part, "B" is the Multiplatforms part, and the rest is
// common:
//
//	Record images (on IBM i: A on Multiplatforms: B) and retry.
func splitByPlatform(text string) (common, ibmi, multi string) {
	part := &common
	for {
		match := platformPrefix.FindStringSubmatchIndex(text)
		if match == nil {
			break
		}
		*part += text[:match[0]]
		part = &multi
		if platform := text[match[2]:match[3]]; platform == "IBM i" {
			part = &ibmi
		}
		text = text[match[1]:]
		// After the last prefix, an unmatched ")" leads back to the common text.
		isLastPrefix := platformPrefix.FindStringIndex(text) == nil
		if end := strings.IndexByte(text, ')'); isLastPrefix && end >= 0 && !strings.Contains(text[:end], "(") {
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
		// A code that is documented on the Multiplatforms page is specific to that platform.
		if !codes[entry.Code] || strings.HasPrefix(entry.Docs, "multiplatforms.md") {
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
		if strings.HasPrefix(entry.Docs, "ibmi.md") && !strings.Contains(entry.Docs, "multiplatforms.md") {
			t.Errorf("%s links only to the IBM i page", entry.Code)
		}
	}
}
