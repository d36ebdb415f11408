package cl

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// Each builder returns the exact CL command for valid arguments, and an error for invalid
// ones. A generic name is a wildcard such as AMQA*; a special value is a word such as
// *ALL.
func TestBuilders(t *testing.T) {
	tests := map[string]struct {
		build func() (Command, error)
		want  string // the command, or "error: " and a part of the error
	}{
		"delete receiver":               {func() (Command, error) { return DeleteReceiver("QMTEST", "AMQA000007") }, "DLTJRNRCV JRNRCV(QMTEST/AMQA000007) DLTOPT(*NONE)"},
		"delete receiver with options":  {func() (Command, error) { return DeleteReceiver("QMSATURN.Q", "A", IgnoreInquiry, IgnoreTargets) }, "DLTJRNRCV JRNRCV(QMSATURN.Q/A) DLTOPT(*IGNINQMSG *IGNTGTRCV)"},
		"misspelt option":               {func() (Command, error) { return DeleteReceiver("QMTEST", "A", "*IGNINQSG") }, `error: unknown DLTJRNRCV option "*IGNINQSG"`},
		"generic receiver name":         {func() (Command, error) { return DeleteReceiver("QMTEST", "AMQA*") }, "error: '*' is not allowed"},
		"no library":                    {func() (Command, error) { return DeleteReceiver("", "AMQA000007") }, "error: 1 to 10 characters"},
		"special value as the library":  {func() (Command, error) { return DeleteReceiver("*LIBL", "AMQA000007") }, "error: must begin with an upper-case letter"},
		"name that injects a parameter": {func() (Command, error) { return DeleteReceiver("A", "B) C(D") }, "error: ')' is not allowed"},
		"line break in the name":        {func() (Command, error) { return DeleteReceiver("A", "B\nC") }, "error: is not allowed"},
		"lower-case library":            {func() (Command, error) { return DeleteReceiver("qmtest", "A") }, "error: must begin with an upper-case letter"},
		"library in double quotes":      {func() (Command, error) { return DeleteReceiver(`"my/lib"`, "A") }, `DLTJRNRCV JRNRCV("my/lib"/A) DLTOPT(*NONE)`},
		"save two receivers": {func() (Command, error) {
			return SaveReceivers("QMTEST", []string{"AMQA000001", "AMQA000002"}, Qualified{"VAULT", "N0528"})
		}, "SAVOBJ OBJ(AMQA000001 AMQA000002) LIB(QMTEST) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(VAULT/N0528) STG(*KEEP) UPDHST(*NO)"},
		"create save file": {func() (Command, error) { return CreateSaveFile(Qualified{"VAULT", "N0528"}, "") }, "CRTSAVF FILE(VAULT/N0528)"},
		"create save file with quotes in the text": {func() (Command, error) {
			return CreateSaveFile(Qualified{"VAULT", "N0528"}, "it's O'Hara's: 50%")
		}, "CRTSAVF FILE(VAULT/N0528) TEXT('it''s O''Hara''s: 50%')"},
		"create save file with the longest text": {func() (Command, error) {
			return CreateSaveFile(Qualified{"VAULT", "N0528"}, strings.Repeat("x", 50))
		}, "CRTSAVF FILE(VAULT/N0528) TEXT('" + strings.Repeat("x", 50) + "')"},
		"create save file with too long a text": {func() (Command, error) {
			return CreateSaveFile(Qualified{"VAULT", "N0528"}, strings.Repeat("x", 51))
		}, "error: at most 50 characters"},
		"create save file with a line break":    {func() (Command, error) { return CreateSaveFile(Qualified{"VAULT", "N0528"}, "a\nb") }, "error: is not allowed"},
		"create save file with an invalid name": {func() (Command, error) { return CreateSaveFile(Qualified{"VAULT", "*ALL"}, "x") }, "error: must begin with an upper-case letter"},
		"save no receivers":                     {func() (Command, error) { return SaveReceivers("A", nil, Qualified{"A", "B"}) }, "error: got 0"},
		"save too many receivers":               {func() (Command, error) { return SaveReceivers("A", make([]string, 301), Qualified{"A", "B"}) }, "error: got 301"},
		"save the special value *ALL":           {func() (Command, error) { return SaveReceivers("A", []string{"*ALL"}, Qualified{"A", "B"}) }, "error: must begin with an upper-case letter"},
		"restore one receiver": {func() (Command, error) {
			return RestoreReceivers("QMTEST", []string{"AMQA000001"}, Qualified{"VAULT", "AMQA000001"})
		}, "RSTOBJ OBJ(AMQA000001) SAVLIB(QMTEST) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(VAULT/AMQA000001)"},
		"restore no receivers":             {func() (Command, error) { return RestoreReceivers("A", nil, Qualified{"A", "B"}) }, "error: got 0"},
		"restore a generic name":           {func() (Command, error) { return RestoreReceivers("A", []string{"AMQA*"}, Qualified{"A", "B"}) }, "error: '*' is not allowed"},
		"restore, invalid library":         {func() (Command, error) { return RestoreReceivers("A", []string{"B"}, Qualified{"*LIBL", "B"}) }, "error: must begin with an upper-case letter"},
		"delete file":                      {func() (Command, error) { return DeleteFile(Qualified{"VAULT", "AMQA000001"}) }, "DLTF FILE(VAULT/AMQA000001)"},
		"delete file, generic name":        {func() (Command, error) { return DeleteFile(Qualified{"VAULT", "AMQA*"}) }, "error: '*' is not allowed"},
		"delete file, all libraries":       {func() (Command, error) { return DeleteFile(Qualified{"*ALL", "AMQA000001"}) }, "error: must begin with an upper-case letter"},
		"generate receiver":                {func() (Command, error) { return GenerateReceiver("QMTEST", "AMQAJRN") }, "CHGJRN JRN(QMTEST/AMQAJRN) JRNRCV(*GEN)"},
		"record images":                    {func() (Command, error) { return RecordImages("ORDERS") }, "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)"},
		"record images, lower-case name":   {func() (Command, error) { return RecordImages("saturn.queue.manager") }, "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME('saturn.queue.manager') DSPJRNDTA(*YES)"},
		"record images, slash in the name": {func() (Command, error) { return RecordImages("A/B") }, "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME('A/B') DSPJRNDTA(*YES)"},
		"record images, special value":     {func() (Command, error) { return RecordImages("*DFT") }, "error: '*' is not allowed"},
		"record images, empty name":        {func() (Command, error) { return RecordImages("") }, "error: 1 to 48 characters"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			command, err := test.build()
			if part, wantErr := strings.CutPrefix(test.want, "error: "); wantErr {
				if err == nil || !strings.Contains(err.Error(), part) {
					t.Errorf("got %v, error %v; want an error", command, err)
				}
				return
			}
			if err != nil || command.String() != test.want {
				t.Errorf("got %v, error %v; want %s", command, err, test.want)
			}
		})
	}
}

// For any name, a builder returns either an error or exactly the intended command.
func TestBuildersPreventInjection(t *testing.T) {
	texts := rapid.OneOf(rapid.String(), rapid.StringMatching(`[A-Za-z0-9$#@_.*/'"() +;\n-]{0,12}`))
	rapid.Check(t, func(t *rapid.T) {
		library, name := texts.Draw(t, "library"), texts.Draw(t, "name")
		wantKeywords := map[string][]string{"DLTJRNRCV": {"JRNRCV", "DLTOPT"}, "CHGJRN": {"JRN", "JRNRCV"}, "RCDMQMIMG": {"OBJ", "OBJTYPE", "MQMNAME", "DSPJRNDTA"},
			"DLTF": {"FILE"}, "CRTSAVF": {"FILE", "TEXT"}, "RSTOBJ": {"OBJ", "SAVLIB", "DEV", "OBJTYPE", "SAVF"}}
		for want, build := range map[string]func() (Command, error){
			"DLTJRNRCV": func() (Command, error) { return DeleteReceiver(library, name) },
			"CHGJRN":    func() (Command, error) { return GenerateReceiver(library, name) },
			"RCDMQMIMG": func() (Command, error) { return RecordImages(name) },
			"CRTSAVF":   func() (Command, error) { return CreateSaveFile(Qualified{"VAULT", "N0528"}, "of "+name) },
			"DLTF":      func() (Command, error) { return DeleteFile(Qualified{library, name}) },
			"RSTOBJ":    func() (Command, error) { return RestoreReceivers(library, []string{name}, Qualified{library, name}) },
		} {
			built, err := build()
			if err != nil {
				continue
			}
			parsed, err := Parse(built.String())
			if err != nil || parsed.Name != want {
				t.Fatalf("%q does not parse as the intended command; error: %v", built, err)
			}
			var keywords []string
			for _, param := range parsed.Params {
				keywords = append(keywords, param.Keyword)
			}
			if !slices.Equal(keywords, wantKeywords[want]) {
				t.Fatalf("%q has the unexpected keywords %v", built, keywords)
			}
		}
	})
}
