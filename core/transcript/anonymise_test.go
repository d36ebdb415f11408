package transcript

import (
	"bytes"
	"encoding/csv"
	"flag"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/mq"
)

var update = flag.Bool("update", false, "update the golden files")

// openOrders opens the sample transcript of the IBM i queue manager ORDERS.
func openOrders(t interface{ Fatal(...any) }) *Transcript {
	got, err := Open("testdata/orders.mqt")
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func mustAnonymise(t interface{ Fatal(...any) }, transcript *Transcript) *Transcript {
	got, err := Anonymise(transcript, []byte("a key for tests"))
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// findBlock returns the first block of a language whose query starts with prefix.
func findBlock(t *testing.T, transcript *Transcript, language mq.Language, prefix string) *block {
	t.Helper()
	for _, e := range transcript.entries {
		if b, ok := e.(*block); ok && b.language == language && strings.HasPrefix(b.text, prefix) {
			return b
		}
	}
	t.Fatalf("no %s block %s", language, prefix)
	return nil
}

func TestAnonymiseGolden(t *testing.T) {
	const golden = "testdata/orders.anonymised"
	got := canonicalText(t, mustAnonymise(t, openOrders(t)))
	if *update {
		if err := os.WriteFile(golden, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Error(diff)
	}
}

// Names are removed in any letter case, and the data that plans need is kept. Free text
// is removed too: "migrates" occurs in the reason that an operator gave for a hold.
func TestAnonymiseHidesAndKeeps(t *testing.T) {
	got := canonicalText(t, mustAnonymise(t, openOrders(t)))
	for _, name := range []string{"ORDERS", "MILLER", "10.1.2.3", "migrates"} {
		if strings.Contains(strings.ToUpper(got), strings.ToUpper(name)) {
			t.Errorf("%s was not replaced", name)
		}
	}
	for _, word := range []string{
		"AMQA000008", "AMQA000009", "AMQA000010", "AMQAJRN", "AMQJRNINF", "QMQMMSG", "QSYSOPR,QSYS", "*LOCAL",
		"2026-05-27-13.59.00.000000", "20260527140535123", "2026-05-27 14.05.35", "AMQ7462", "SQL0204", "SAVED", "100412",
		"STATUS(RUNNING)", "LOGPATH(/QIBM/UserData/mqm/qmgrs/", "AMQALMPX", "Europe/Berlin",
	} {
		if !strings.Contains(got, word) {
			t.Errorf("%s was not kept", word)
		}
	}
}

// The queue manager and its library get the same pseudonyms in headers, directives, table
// cells and the AMQJRNINF user space. The library is still "QM" followed by the queue
// manager's name, as CRTMQM names it by default.
func TestAnonymisedNamesAreConsistent(t *testing.T) {
	got := mustAnonymise(t, openOrders(t))
	target := got.Targets()[0]
	if target.Library != "QM"+target.Name || len(target.Name) != len("ORDERS") || target.Zone != "Europe/Berlin" {
		t.Errorf("target = %+v; want a six-letter name, the library QM+name and the original zone", target)
	}
	for _, name := range []string{"QSYS2.JOURNAL_INFO", "QSYS2.JOURNAL_RECEIVER_INFO"} {
		b := findBlock(t, got, mq.SQL, name)
		rows, err := csv.NewReader(bytes.NewReader(b.body)).ReadAll()
		if err != nil {
			t.Fatal(err)
		}
		for _, row := range rows[1:] {
			for i, column := range rows[0] {
				if strings.HasSuffix(column, "JOURNAL_LIBRARY") && row[i] != target.Library || b.manager != target.Name {
					t.Errorf("%s: column %s is %s; want the target's pseudonyms (library %s)", name, column, row[i], target.Library)
				}
			}
		}
	}
	userSpace := findBlock(t, got, mq.UsrSpc, target.Library+"/AMQJRNINF")
	if want := "AMQA000008" + target.Library + "  20260527140535123\n"; string(userSpace.body) != want {
		t.Errorf("user space %q, want %q", userSpace.body, want)
	}
	messages := findBlock(t, got, mq.SQL, "QSYS2.MESSAGE_QUEUE_INFO")
	if !strings.Contains(string(messages.body), "AMQA000008"+target.Library+"  20260527140535,") {
		t.Errorf("the message data does not have the library's pseudonym in its ten-character field:\n%s", messages.body)
	}
}

func encodeEBCDIC(text string) []byte {
	out := make([]byte, len(text))
	for i := range out {
		out[i] = toEBCDIC(text[i])
	}
	return out
}

// The IBM i user space AMQJRNINF holds a receiver name (or ten asterisks), a library and
// a time. Only the library is replaced; the extra bytes 1, 2, 3 after the time are
// zeroed.
func TestAnonymiseEBCDICUserSpace(t *testing.T) {
	for _, name := range []string{"AMQA000008", "**********"} {
		raw := append(encodeEBCDIC(name+"QMORDERS  20260527140535123"), 1, 2, 3)
		transcript := &Transcript{entries: []entry{
			&target{name: "ORDERS", platform: mq.IBMi},
			&block{language: mq.UsrSpc, manager: "ORDERS", text: "QMORDERS/AMQJRNINF", body: raw},
		}}
		got := mustAnonymise(t, transcript)
		body := findBlock(t, got, mq.UsrSpc, "QM").body
		target := got.Targets()[0]
		want := append(encodeEBCDIC(name+target.Library+"  20260527140535123"), 0, 0, 0)
		if target.Library == "QMORDERS" || !bytes.Equal(body, want) {
			t.Errorf("user space %x, want %x of %+v", body, want, target)
		}
	}
}

// MQ derives the library and directory of a queue manager from its name. Their pseudonyms
// are derived in the same way, even if the name is long and contains dots.
func TestAnonymiseLongName(t *testing.T) {
	transcript, err := parseText(`>>> QMGR saturn.queue.manager ibmi
>>> FILE saturn.queue.manager: /QIBM/UserData/mqm/mqs.ini
QueueManager:
   Name=saturn.queue.manager
   Prefix=/QIBM/UserData/mqm
   Library=QMSATURN.Q
   Directory=saturn!queue!manager
>>> FILE saturn.queue.manager: /QIBM/UserData/mqm/qmgrs/saturn!queue!manager/qm.ini
Log:
   LogReceiverSize=100000
`, nil)
	if err != nil {
		t.Fatal(err)
	}
	got := mustAnonymise(t, transcript)
	name := got.Targets()[0].Name
	if !regexp.MustCompile(`^[a-z]{6}\.[a-z]{5}\.[a-z]{7}$`).MatchString(name) || name == "saturn.queue.manager" {
		t.Fatalf("pseudonym = %q, want different letters in the same pattern", name)
	}
	text := canonicalText(t, got)
	dir := strings.ReplaceAll(name, ".", "!")
	for _, want := range []string{"Name=" + name, "Library=QM" + strings.ToUpper(name[:8]), "Directory=" + dir, "qmgrs/" + dir + "/qm.ini", "LogReceiverSize=100000"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}

// Names are removed from MQSC output, directory listings and error logs, and the data
// that plans need is kept.
func TestAnonymiseMultiplatformsOutput(t *testing.T) {
	transcript, err := parseText(`>>> QMGR QM1 multiplatforms
>>> MQSC QM1: DISPLAY QMSTATUS ALL
QMNAME(QM1)  LOGTYPE(LINEAR)  CURRLOG(S0000130.LOG)  RECLOG(S0000112.LOG)  MEDIALOG(S0000104.LOG) HOSTNAME(pay1.bank.example)
>>> MQSC QM1: DISPLAY CHANNEL(TO.BANK) CONNAME
CHANNEL(TO.BANK) CONNAME(pay2.bank.example(1414)) DESCR(Ring Mr Smith) TRPTYPE(TCP) MCAUSER('smith')
>>> LOGDIR QM1: /mqha/secret/QM1/active
S0000100.LOG 16785408 2026-05-28T02:00:00Z smith 0660
>>> FILE QM1: /var/mqm/qmgrs/QM1/errors/AMQERR01.LOG
03/12/26 02:17:41 - Process(23841.1) User(smith) Program(amqzmuc0)
                    Host(pay1.bank.example) Installation(Inst7)
                    VRMF(9.3.0.15) QMgr(QM1)
                    Time(2026-03-12T06:17:41.212Z)
AMQ7467I: The oldest log file required to start queue manager QM1 is S0000112.LOG.
>>> FILE QM1: /var/mqm/qmgrs/QM1/errors/AMQERR01.json
{"ibm_messageId":"AMQ7467I","host":"pay1.bank.example","ibm_userName":"smith","ibm_datetime":"2026-03-12T06:17:41.212Z"}
`, nil)
	if err != nil {
		t.Fatal(err)
	}
	text := canonicalText(t, mustAnonymise(t, transcript))
	for _, name := range []string{"QM1", "smith", "bank", "secret", "Ring", "Inst7"} {
		if regexp.MustCompile(`(?i)\b` + name + `\b`).MatchString(text) {
			t.Errorf("%s is still in\n%s", name, text)
		}
	}
	for _, word := range []string{
		"CURRLOG(S0000130.LOG)", "LOGTYPE(LINEAR)", "S0000100.LOG 16785408 2026-05-28T02:00:00Z", "(1414)", "VRMF(9.3.0.15)",
		"required to start queue manager", "S0000112.LOG.", `"AMQ7467I"`, "Time(2026-03-12T06:17:41.212Z)", "/active", "Process(23841.1)",
	} {
		if !strings.Contains(text, word) {
			t.Errorf("%s was not kept in\n%s", word, text)
		}
	}
}

func TestAnonymiseRejectsUnreadableBodies(t *testing.T) {
	for name, b := range map[string]*block{
		"compressed file":         {language: mq.File, manager: "Q", text: "x", body: []byte("PK\x03\x04\x00QMORDERS")},
		"EBCDIC file":             {language: mq.File, manager: "Q", text: "x", body: encodeEBCDIC("QMORDERS AMQAJRN")},
		"broken table":            {language: mq.SQL, manager: "Q", text: "QSYS2.ASP_INFO", body: []byte("A\n\"b\n")},
		"short user space":        {language: mq.UsrSpc, manager: "Q", text: "L/AMQJRNINF", body: []byte("AMQA000008QMORDERS")},
		"unreadable library name": {language: mq.UsrSpc, manager: "Q", text: "L/AMQJRNINF", body: append([]byte("AMQA000008"), make([]byte, 27)...)},
	} {
		if _, err := Anonymise(&Transcript{entries: []entry{b}}, []byte("k")); err == nil || !strings.Contains(err.Error(), b.text) {
			t.Errorf("%s: got error %v, want an error that names the query", name, err)
		}
	}
	if _, err := Anonymise(&Transcript{}, nil); err == nil {
		t.Error("an empty key was accepted")
	}
}

// Pseudonyms keep the length and character classes, are unique, and differ from all real
// names.
func TestPseudonyms(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := rapid.SliceOfNDistinct(rapid.StringMatching(`[A-Z][A-Z0-9._]{1,9}`), 1, 30, rapid.ID).Draw(t, "names")
		transcript := &Transcript{}
		for _, name := range names {
			transcript.entries = append(transcript.entries, &target{name: name, platform: mq.IBMi})
		}
		got := mustAnonymise(t, transcript).Targets()
		known, used := map[string]bool{}, map[string]bool{}
		for _, name := range names {
			known[name] = true
		}
		for i, name := range names {
			pseudonym := got[i].Name
			kept := newPseudonymTable(nil).isExempt(name)
			if kept != (pseudonym == name) || used[pseudonym] || !kept && known[pseudonym] || characterClasses(pseudonym) != characterClasses(name) {
				t.Fatalf("%s became %s; want a unique pseudonym of the same form, or no change for an exempt name", name, pseudonym)
			}
			used[pseudonym] = true
		}
	})
}

// characterClasses replaces each letter by A and each digit by 0.
func characterClasses(name string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r >= 'A' && r <= 'Z':
			return 'A'
		case r >= '0' && r <= '9':
			return '0'
		}
		return r
	}, name)
}

func TestPseudonymsDependOnKey(t *testing.T) {
	first, _ := Anonymise(openOrders(t), []byte("one"))
	sameKey, _ := Anonymise(openOrders(t), []byte("one"))
	otherKey, _ := Anonymise(openOrders(t), []byte("two"))
	if canonicalText(t, first) != canonicalText(t, sameKey) {
		t.Error("the same key gave two results")
	}
	if first.Targets()[0].Name == otherKey.Targets()[0].Name {
		t.Error("two keys gave the same pseudonym")
	}
}

// Anonymise must not panic on any response, nor add lines to it (apart from a final
// newline).
func FuzzAnonymise(f *testing.F) {
	f.Add("A,JOURNAL_LIBRARY,MESSAGE_TEXT\n1,QMORDERS,\"receiver AMQA000008QMORDERS  2026\"\n")
	f.Add("QMNAME(ORDERS) CONNAME('a(1)',b) DESCR('x') {\"host\":\"y\"} /var/ORDERS 'q'\n")
	f.Fuzz(func(t *testing.T, text string) {
		for _, language := range []mq.Language{mq.SQL, mq.MQSC, mq.LogDir, mq.DirID, mq.UsrSpc, mq.Hold} {
			got, err := Anonymise(&Transcript{entries: []entry{
				&target{name: "ORDERS", platform: mq.IBMi},
				&block{language: language, manager: "ORDERS", text: text, body: []byte(text)},
			}}, []byte("k"))
			if err == nil && bytes.Count(got.entries[1].(*block).body, []byte("\n")) > strings.Count(text, "\n")+1 {
				t.Fatalf("%s: lines were added: %q", language, got.entries[1].(*block).body)
			}
		}
	})
}

// The INCARNATION column of a stored copy identifies the log that it came from, by the
// queue manager's unique ID (QMID), the log path and several times. After anonymising,
// the ID in that column must still equal the one in DISPLAY QMGR, and the times must be
// unchanged.
func TestAnonymiseKeepsIncarnation(t *testing.T) {
	const times = "; begun=2026-05-02 09:10:11 <0:0:40:100>; timelines=2026-04-01T00:00:00.5Z@S0000030.LOG"
	original, err := Parse("test", strings.NewReader(`>>> QMGR PAYROLL multiplatforms
>>> MQSC PAYROLL: DISPLAY QMGR QMID
QMNAME(PAYROLL) QMID(PAYROLL_2024-01-01_12.00.00)
>>> STORE PAYROLL: manifests
SEGMENT,INCARNATION
S0000102.LOG,qmid=PAYROLL_2024-01-01_12.00.00; log=/acme/PAYROLL`+times+"\n"), nil)
	if err != nil {
		t.Fatal(err)
	}
	result := mustAnonymise(t, original)
	var out strings.Builder
	if _, err := result.WriteTo(&out); err != nil {
		t.Fatal(err)
	}
	qmid := result.Targets()[0].Name + "_2024-01-01_12.00.00"
	for text, want := range map[string]bool{"QMID(" + qmid + ")": true, "qmid=" + qmid + "; log=/": true, times: true, "PAYROLL": false, "acme": false} {
		if strings.Contains(out.String(), text) != want {
			t.Errorf("output contains %q: want %t in\n%s", text, want, &out)
		}
	}
}

// anonymiseLine anonymises one line of an MQSC response.
func anonymiseLine(t *testing.T, line string) string {
	t.Helper()
	got := mustAnonymise(t, &Transcript{entries: []entry{&block{language: mq.MQSC, manager: "ORDERS", text: "DISPLAY QMGR", body: []byte(line + "\n")}}})
	return strings.TrimSuffix(string(got.entries[0].(*block).body), "\n")
}

// Host names, addresses, paths and attribute values are hidden even if they occur nowhere
// else in the transcript. Each line maps to the words that must disappear from it.
func TestAnonymiseHidesUnknownAddresses(t *testing.T) {
	for line, secrets := range map[string]string{
		"host db7.acme.example is down":              "db7 acme example",
		"call hans.mueller@acme.de now":              "hans mueller acme",
		"at 10.1.2.3, 10.1.2.3:1414 or 192.168.0.17": "10.1.2.3 192.168.0.17",
		"from 10.1.2.3-10.1.2.9":                     "10.1.2.3 10.1.2.9",
		"at fe80::1%eth7 or [2001:db8::77]:1414":     "fe80 2001 db8 eth7",
		"to tcp://db.acme.de:1414/x?user=hans":       "db acme hans",
		"to https://[2001:db8::77]/hans":             "db8 2001 hans",
		"in /home/hans/acme.txt":                     "hans acme",
		`in C:\Users\hans`:                           "hans",
		"CONNAME(mq.acme.de(1414))":                  "acme",
		"CONNAME('10.1.2.3(1414),db7.acme')":         "10.1.2.3 db7",
		"STATUS(HANSSTATUS) PLATFORM(HANS)":          "HANSSTATUS HANS",
		"PROGRAM(HANSPGM) VERSION(HANSVER)":          "HANSPGM HANSVER",
		"Site = frankfurt":                           "frankfurt",
		"# call Hans Mueller, 069 12345":             "Hans Mueller 069 12345",
		`{"principal":"hans","x":"10.1.2.3"}`:        "hans 10.1.2.3",
	} {
		got := anonymiseLine(t, line)
		if len(got) != len(line) {
			t.Errorf("%s became %s, which has a different length", line, got)
		}
		for secret := range strings.FieldsSeq(secrets) {
			if strings.Contains(strings.ToUpper(got), strings.ToUpper(secret)) {
				t.Errorf("%s became %s, which still contains %s", line, got, secret)
			}
		}
	}
}

// Keywords, and text that only resembles an address, are kept.
func TestAnonymiseKeepsKeywordsAndNumbers(t *testing.T) {
	for _, line := range []string{
		"AMQ8705I: Display Queue Manager Status Details.",
		"   STATUS(RUNNING)   TYPE(QUEUE)   LOGTYPE(LINEAR)   UOWSTATE(ACTIVE)   UOWLOG(AMQA000042)   LOGPATH( )",
		"   TYPE(CONN)   PLATFORM(OS400)   STARTDA(2026-05-24)   STARTTI(04.33.20)   CURDEPTH(418290)",
		"03/12/26 02:17:41 - Process(23841.1) Program(amqzmuc0) VRMF(9.3.0.15) Time(2026-03-12T06:17:41.212Z)",
		"The oldest log file required to start is S0000112.LOG.",
		"Version:     9.3.0.15",
		"2026-05-27-13.59.00.000000 2026-05-27 13.59.10.123 14:05:35.12 20260527140535123",
		"AMQA000008 and AMQA000010, e.g. 2.5GB in 3.2s at 99.5%",
		"AllQueueManagers:",
		"   DefaultPrefix=/QIBM/UserData/mqm",
		"LogType=LINEAR",
		`{"ibm_messageId":"AMQ7467I","ibm_version":"9.3.0.15","loglevel":"INFO"}`,
		"all queues of the log(s)",
	} {
		if got := anonymiseLine(t, line); got != line {
			t.Errorf("the line should be unchanged, but\n%s\nbecame\n%s", line, got)
		}
	}
}

// Whether a table cell is kept depends on its column and its contents. A cell that is
// replaced keeps its length.
func TestAnonymiseCells(t *testing.T) {
	tests := []struct {
		column, cell string
		kept         bool
	}{
		{"STATUS", "SAVED", true}, {"STATUS", "HANSSTATUS", false}, {"SIZE", "100412", true}, {"SIZE", "hans", false},
		{"ID", "7", true}, {"ID", "hans-77", false}, {"ID", "Hans Mueller", false}, {"SITE", "frankfurt", false}, {"SITE", "17", true},
		{"SITE", "AMQA000008", true}, {"SITE", "10.1.2.3", false}, {"SITE", "*LOCAL", true},
		{"SHA256", strings.Repeat("6f1e", 16), true}, {"SHA256", "hanssha", false}, {"MESSAGE_KEY", "000004D2", true}, {"MESSAGE_KEY", "hanskey", false},
		{"FROM_PROGRAM", "AMQZXMA0", true}, {"FROM_PROGRAM", "HANSPGM", false}, {"MESSAGE_ID", "AMQ7460", true}, {"MESSAGE_ID", "HAN0001", false},
		{"SEGMENT", "AMQA000008", true}, {"SEGMENT", "Hans Mueller", false}, {"POSITION", "2026-05-27 17.20.11", true}, {"POSITION", "hanspos", false},
		{"ATTACH_TIMESTAMP", "2026-05-27-13.59.00.000000", true}, {"UNTIL", "2026-05-27T08:00:00Z", true}, {"REASON", "0691234", false},
	}
	for _, test := range tests {
		got := mustAnonymise(t, &Transcript{entries: []entry{
			&block{language: mq.SQL, manager: "ORDERS", text: "QSYS2.ASP_INFO", body: []byte(test.column + "\n" + test.cell + "\n")},
		}})
		want := test.column + "\n" + test.cell + "\n"
		body := string(got.entries[0].(*block).body)
		if (body == want) != test.kept || len(body) != len(want) || !strings.HasPrefix(body, test.column+"\n") {
			t.Errorf("%q became %q; want the same heading and length, and cell kept = %t", want, body, test.kept)
		}
	}
}

func TestAnonymiseDirectoryQueries(t *testing.T) {
	original, err := Parse("test", strings.NewReader(`>>> QMGR QM1 multiplatforms
>>> DIRID QM1: data
12 /var/acme bank/mqm
>>> HEADS QM1: /var/acme bank/mqm/errors >AMQacme.0.FDC
AMQ1.0.FDC "| Host Name :- acme |\n| Comment1 :- 4111111111 |"
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	anonymised, err := Anonymise(original, []byte("k"))
	if err != nil {
		t.Fatal(err)
	}
	text := canonicalText(t, anonymised)
	for word, want := range map[string]bool{"acme": false, "bank": false, "4111111111": false, ": data\n- /var/": true} {
		if strings.Contains(text, word) != want {
			t.Errorf("contains %q: %t\n%s", word, !want, text)
		}
	}
}

func TestAnonymiseDisks(t *testing.T) {
	const query = "/var/mqm/log | errors | trace | /var/mqm"
	original := openOrders(t)
	b := findBlock(t, original, mq.UsrSpc, "")
	b.language = mq.Space
	b.text = query
	b.body = []byte("107374182400 500 filer7:/payroll | /var/mqm/log\n9 1 10.20.30.40:/payroll | /payroll\nerror " + mq.NoDirectory + "\nerror /payroll is stale\n")
	got := string(findBlock(t, mustAnonymise(t, original), mq.Space, query).body)
	for text, isKept := range map[string]bool{"107374182400 500 ": true, " | /var/mqm/log\n": true, mq.NoDirectory: true, "filer7": false, "payroll": false, "10.20.30.40": false} {
		if strings.Contains(got, text) != isKept {
			t.Errorf("%q kept: want %t in\n%s", text, isKept, got)
		}
	}
}
