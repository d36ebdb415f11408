package classify

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
)

// A task's allow list names the modifying commands that the task may send. ChangeVerb
// turns such a name into its verb, the canonical form of the command's name. It accepts
// any letter case, spacing and MQSC abbreviation.
func TestChangeVerb(t *testing.T) {
	for name, want := range map[string]Verb{
		"BACKUP CFSTRUCT": "BACKUP CFSTRUCT", "backup cfstruct": "BACKUP CFSTRUCT", "  Backup\tCfstruct ": "BACKUP CFSTRUCT",
		"BAC CFSTRUCT": "BACKUP CFSTRUCT", "DEF QL": "DEFINE QLOCAL", "alt ql": "ALTER QLOCAL", "DEL CHL": "DELETE CHANNEL", "ARC LOG": "ARCHIVE LOG",
		"RESET QMGR": "RESET QMGR", "suspend qmgr": "SUSPEND QMGR",
		"CHGJRN": "CHGJRN", "chgjrn": "CHGJRN", "RCDMQMIMG": "RCDMQMIMG", "SAVOBJ": "SAVOBJ",
		"rcdmqimg": "RCDMQIMG",
	} {
		if got, err := ChangeVerb(name); got != want || err != nil {
			t.Errorf("ChangeVerb(%q) = %q, %v; want %q", name, got, err, want)
		}
	}
}

// ChangeVerb refuses every name that a task cannot allow, and the error gives the reason.
// A command that "releases" log segments deletes them or lets MQ delete them.
func TestChangeVerbRefuses(t *testing.T) {
	for name, wantErr := range map[string]string{
		"DLTJRNRCV":                      "releases log segments",
		"dltjrnrcv jrnrcv(a/b)":          "releases log segments",
		"SET LOG":                        "releases log segments",
		"SET LOG ARCHIVED(S0000001.LOG)": "releases log segments",
		"DLTOBJ":                         "releases log segments",
		"DELETE":                         "releases log segments",
		"RECOVER CFSTRUCT":               "an operator must run it",
		"rec cfstruct":                   "an operator must run it",
		"RECOVER CFSTRUCT TYPE(PURGE)":   "an operator must run it",
		"RESET CFSTRUCT":                 "an operator must run it",
		"RESET SMDS":                     "an operator must run it",
		"STOP SMDSCONN":                  "an operator must run it",
		"SUSPEND QMGR LOG":               "an operator must run it",
		"RESUME QMGR LOG":                "an operator must run it",
		"SETXCF FORCE":                   "an operator must run it",
		"CSQ5PQSG FORCE":                 "an operator must run it",
		"HIGHRBA":                        "an operator must run it",
		"RESET QMGR TYPE(ARCHLOG)":       "an operator must run it",
		"R 12,Y":                         "an operator must run it",
		"RCRMQMOBJ":                      "an operator must run it",
		"rcrmqobj":                       "an operator must run it",
		"/opt/mqm/bin/rcrmqobj":          "an operator must run it",
		"CALL":                           "runs another command",
		"SBMJOB":                         "runs another command",
		"runmqsc":                        "runs another command",
		"rm":                             "operates on files",
		"ENDMQM":                         "ends the queue manager",
		"STOP QMGR":                      "ends the queue manager",
		"DELETE CFSTRUCT":                "backups",
		"DISPLAY QMSTATUS":               "changes nothing",
		"dis q":                          "changes nothing",
		"DSPMQMSTS":                      "changes nothing",
		"WRKJRNA":                        "changes nothing",
		"dspmq":                          "changes nothing",
		"BACKUP":                         "has no object",
		"FROB":                           "not on the allow-list",
		"ALTER WIDGET":                   "not on the allow-list",
		"RES CFSTRUCT":                   "not on the allow-list",
		"/opt/mqm/bin/rcdmqimg":          "without its directory",
		"rcdmqimg.exe":                   "without its directory",
		"BACKUP CFSTRUCT(A)":             "without parameters",
		"DELETE QLOCAL(A)":               "without parameters",
		"BACKUP CFSTRUCT EXCLINT":        "without parameters",
		"*":                              "without parameters",
		"":                               "without parameters",
		"CHGJRN\nDLTJRNRCV":              "not on the allow-list",
		"CHGJRN;DLTJRNRCV":               "without parameters",
	} {
		if got, err := ChangeVerb(name); got != "" || err == nil || !strings.Contains(err.Error(), wantErr) {
			t.Errorf("ChangeVerb(%q) = %q, %v; want an error containing %q", name, got, err, wantErr)
		}
	}
}

// Every verb that a task can allow resolves to itself and belongs to one language. In no
// language does it delete a log (class Release) or require an operator (class Never).
func TestAllChangeVerbsAreSafe(t *testing.T) {
	verbs := ChangeVerbs()
	for _, want := range []Verb{"BACKUP CFSTRUCT", "CHGJRN", "RCDMQIMG", "RCDMQMIMG"} {
		if !slices.Contains(verbs, want) {
			t.Errorf("%s is missing", want)
		}
	}
	for _, verb := range verbs {
		if got, err := ChangeVerb(string(verb)); got != verb || err != nil {
			t.Errorf("ChangeVerb(%s) = %q, %v; want the same verb", verb, got, err)
		}
		languageCount := 0
		isMQSC := strings.Contains(string(verb), " ")
		isCL := len(clChanges[string(verb)]) > 0
		isControl := slices.Contains(controlChanges, string(verb))
		for _, inLanguage := range []bool{isMQSC, isCL, isControl} {
			if inLanguage {
				languageCount++
			}
		}
		if languageCount != 1 {
			t.Errorf("%s is a command of %d languages, want 1", verb, languageCount)
		}
		for _, language := range mq.Languages() {
			if language == mq.IDCAMS {
				continue // every IDCAMS DELETE has class Release, and IDCAMS changes are never sent
			}
			if class, _, _ := Classify(language, string(verb)); class == Release || class == Never {
				t.Errorf("%s in language %s has the forbidden class %s", verb, language, class)
			}
		}
	}
}

// Comments, continuation lines, case and abbreviations do not affect the verb.
func TestClassifyNormalizesChangeVerb(t *testing.T) {
	for query, want := range map[mq.Query]Verb{
		{Language: mq.MQSC, Text: "backup cfstruct(APPL1)"}:                                        "BACKUP CFSTRUCT",
		{Language: mq.MQSC, Text: "* nightly\nBackup +\n   CfStruct(APPL1) -\nEXCLINT(30)"}:        "BACKUP CFSTRUCT",
		{Language: mq.MQSC, Text: "back-\nup cf+\n struct(A)"}:                                     "BACKUP CFSTRUCT",
		{Language: mq.MQSC, Text: "BAC CFSTRUCT (A) ;"}:                                            "BACKUP CFSTRUCT",
		{Language: mq.MQSC, Text: "DEF QL(A) DESCR('x; SET LOG ARCHIVED(Y)')"}:                     "DEFINE QLOCAL",
		{Language: mq.CL, Text: "chgjrn jrn(a/b) jrnrcv(*gen)"}:                                    "CHGJRN",
		{Language: mq.CL, Text: "/* nightly */ QSYS/CHGJRN +\n JRN(A/B) /* x */ -\n JRNRCV(*GEN)"}: "CHGJRN",
		{Language: mq.CL, Text: "L: chg-\njrn jrn(a/b) jrnrcv(*gen)"}:                              "CHGJRN",
		{Language: mq.CTL, Text: " rcdmqimg -m QM1 -t all '*' "}:                                   "RCDMQIMG",
		{Language: mq.CTL, Text: `RcdMqImg -m "QM1" -t 'ql' "A*"`}:                                 "RCDMQIMG",
	} {
		class, verb, err := Classify(query.Language, query.Text)
		if class != Change || verb != want || err != nil {
			t.Errorf("%s %q: got class %s, verb %q, %v; want class change, verb %q", query.Language, query.Text, class, verb, err, want)
		}
	}
}

// ChangeVerb returns either an error or one of the verbs of ChangeVerbs.
func FuzzChangeVerb(f *testing.F) {
	for _, name := range []string{"BACKUP CFSTRUCT", "alt ql", "DLTJRNRCV", "rcrmqobj.exe", "RESET QMGR TYPE(ARCHLOG)", "CHGJRN +\nX", "/", ""} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		verb, err := ChangeVerb(name)
		if (err != nil) != (verb == "") {
			t.Fatalf("ChangeVerb(%q) = %q, %v; want either a verb or an error", name, verb, err)
		}
		if err == nil && !slices.Contains(ChangeVerbs(), verb) {
			t.Fatalf("ChangeVerb(%q) = %q, which is not a change", name, verb)
		}
	})
}
