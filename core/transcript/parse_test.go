package transcript

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/mq"
)

// parseText parses a transcript with the given attached files.
func parseText(text string, files map[string]string) (*Transcript, error) {
	return Parse("t.mqt", strings.NewReader(text), func(name string) ([]byte, error) {
		body, ok := files[name]
		if !ok {
			return nil, os.ErrNotExist
		}
		return []byte(body), nil
	})
}

func mustQuery(t *testing.T, p *Player, language mq.Language, manager, text string) string {
	t.Helper()
	got, err := p.Query(context.Background(), mq.Query{Language: language, QueueManager: manager, Text: text})
	if err != nil {
		t.Fatalf("%s %s: %s: %v", language, manager, text, err)
	}
	return string(got.Body)
}

// TestGrammar checks each rule of the format in docs/reference/transcript.md. In every case, want
// is the body (the response) of the query for the file /etc/x.
func TestGrammar(t *testing.T) {
	const header = ">>> FILE QM1: /etc/x\n"
	tests := map[string]struct {
		text string
		want string
	}{
		"comment before the first block":       {"words\n\\words\n# words\n" + header + "a\n", "a\n"},
		"text after a leading directive":       {">>> CLOCK 2026-05-28T02:00:00Z\nwords\n" + header + "a\n", "a\n"},
		"comment in a header":                  {">>> FILE QM1: /etc/x \t# it's this\na\n", "a\n"},
		"no comment without blanks around":     {">>> FILE QM1: /etc/x#y\nb\n" + header + "a\n", "a\n"},
		"hash sign in a body":                  {header + "# a # b\n", "# a # b\n"},
		"escaped header prefix":                {header + "\\>>> a\n", ">>> a\n"},
		"escaped backslash":                    {header + "\\\\a\n", "\\a\n"},
		"backslash within a line":              {header + "C:\\a\n", "C:\\a\n"},
		"header prefix within a line":          {header + " >>> a\n", " >>> a\n"},
		"body in a file":                       {">>> FILE QM1: /etc/x = BODY.LOG   # beside\n", "from a file"},
		"only comments after an attached body": {">>> FILE QM1: /etc/x = BODY.LOG\n\n# words\n", "from a file"},
		"BASE64":                               {">>> FILE QM1: /etc/x BASE64\nAAH/\n", "\x00\x01\xff"},
		"BASE64 in lines":                      {">>> FILE QM1: /etc/x BASE64\nAA\n\nH/\n", "\x00\x01\xff"},
		"BASE64 in a file":                     {">>> FILE QM1: /etc/x = PACKED BASE64\n", "\x00\x01\xff"},
		"byte order mark":                      {"\xef\xbb\xbf" + header + "a\n", "a\n"},
		"carriage returns":                     {">>> FILE QM1: /etc/x\r\na\r\nb\r\n", "a\nb\n"},
		"last line without a newline":          {header + "a", "a\n"},
		"empty lines belong to the body":       {header + "a\n\n", "a\n\n"},
		"no body":                              {header, ""},
		"UTF-8":                                {header + "Gr\u00fc\u00dfe\n", "Gr\u00fc\u00dfe\n"},
		"a directive ends a body":              {header + "a\n>>> CLOCK 2026-05-28T02:00:00Z\n\n# words\n", "a\n"},
		"white space in a header":              {">>>  FILE\tQM1 :   /etc/x  \na\n", "a\n"},
		"equals sign in the query":             {">>> FILE QM1: a = 'b'\nx\n" + header + "a\n", "a\n"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got, err := parseText(test.text, map[string]string{"BODY.LOG": "from a file", "PACKED": "AAH/"})
			if err != nil {
				t.Fatal(err)
			}
			if body := mustQuery(t, got.Player(), mq.File, "QM1", "/etc/x"); body != test.want {
				t.Errorf("body %q, want %q", body, test.want)
			}
		})
	}
}

func TestSyntaxErrors(t *testing.T) {
	tests := map[string]struct {
		text string
		line int
		want string
	}{
		"unknown language":                  {"\n>>> RPG QM1: X\n", 2, `"RPG" is neither a language nor a directive`},
		"lower case language":               {">>> sql QM1: X\n", 1, "neither a language"},
		"empty header":                      {">>>\n", 1, "empty header"},
		"no queue manager":                  {">>> MQSC : DISPLAY QMGR\n", 1, "names no queue manager"},
		"two words for a name":              {">>> MQSC QM 1: DISPLAY QMGR\n", 1, "one word"},
		"no query":                          {">>> MQSC QM1\n", 1, "has no query"},
		"attachment name with a slash":      {">>> FILE Q: x = a/b\n", 1, "not a plain file name"},
		"attachment name is ..":             {">>> FILE Q: x = ..\n", 1, "not a plain file name"},
		"attachment name with a backslash":  {">>> FILE Q: x = a\\b\n", 1, "not a plain file name"},
		"absolute attachment path":          {">>> FILE Q: x = /etc/passwd\n", 1, "not a plain file name"},
		"two attachments":                   {">>> FILE Q: x = A = B\n", 1, "has extra text"},
		"BASE64 twice":                      {">>> FILE Q: x BASE64 BASE64\nAAH/\n", 1, "has extra text"},
		"missing attachment":                {"\n\n>>> FILE Q: x = GONE\n", 3, "file GONE: file does not exist"},
		"inline body after an attachment":   {">>> FILE Q: x = BODY\na\n", 2, "the body is in the file BODY"},
		"BASE64 truncated inside a group":   {">>> FILE Q: x BASE64\nAAH\n", 1, "may be truncated"},
		"BASE64 truncated after a group":    {">>> FILE Q: x BASE64\nAAH/", 1, "ends inside this BASE64 body"},
		"BASE64 truncated after the header": {">>> FILE Q: x BASE64\n", 1, "may be truncated"},
		"not UTF-8":                         {">>> FILE Q: x\na\n\xff\n", 3, "not UTF-8"},
		"carriage returns only":             {"# words\r>>> QMGR Q ibmi\r", 1, "LF or CRLF"},
		"UTF-16 without a mark":             {">\x00>\x00>\x00 \x00H\x00O\x00L\x00D\x00\n", 1, "not UTF-8"},
		"unescaped backslash":               {">>> FILE Q: x\n\\a\n", 2, `escaped with another \`},
		"queue manager declared twice":      {">>> QMGR Q ibmi\n>>> QMGR Q zos\n", 2, "Q is declared twice"},
		"group named like a queue manager":  {">>> QMGR Q zos\n>>> QSG Q zos\n", 2, "Q is declared twice"},
		"unknown platform":                  {">>> QMGR Q vms\n", 1, "vms"},
		"group not on zos":                  {">>> QSG Q ibmi\n", 1, "platform zos"},
		"platform missing":                  {">>> QMGR Q\n", 1, "invalid QMGR directive"},
		"clock without offset":              {">>> CLOCK 2026-05-28T02:00:00\n", 1, "is not a time"},
		"clock without time":                {">>> CLOCK\n", 1, "invalid CLOCK directive"},
		"clock with invalid day":            {">>> CLOCK Q 2026-02-30T02:00:00Z\n", 1, "is not a time"},
		"unknown zone":                      {">>> QMGR Q ibmi\n>>> ZONE Q Europe/Nowhere\n", 2, "zone of Q"},
		"zone Local":                        {">>> QMGR Q ibmi\n>>> ZONE Q Local\n", 2, "Local"},
		"zone of undeclared name":           {">>> ZONE Q Europe/Berlin\n", 1, "zone of Q"},
		"member of undeclared group":        {">>> MEMBER Q G active\n", 1, "no QSG line"},
		"invalid member state":              {">>> QSG G zos\n>>> MEMBER Q G asleep\n", 2, "invalid MEMBER directive"},
		"two backup members":                {">>> QSG G zos\n>>> MEMBER Q G active backup\n>>> MEMBER R G active backup\n", 3, "two backup members"},
		"unknown word after the state":      {">>> QSG G zos\n>>> MEMBER Q G active spare\n", 2, "active|ended [backup]"},
		"member twice":                      {">>> QSG G zos\n>>> MEMBER Q G ended\n>>> MEMBER Q G active\n", 3, "twice"},
		"text after a directive":            {">>> FILE Q: x\n>>> CLOCK 2026-05-28T02:00:00Z\nwords\n", 3, "a directive has no body"},
		"error without language":            {">>> ERROR\n", 1, "neither a language"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			_, err := parseText(test.text, map[string]string{"BODY": "x"})
			var syntax *SyntaxError
			if !errors.As(err, &syntax) {
				t.Fatalf("error %v, want a SyntaxError", err)
			}
			if syntax.File != "t.mqt" || syntax.Line != test.line || !strings.Contains(err.Error(), test.want) {
				t.Errorf("error %v, want line %d and %q", err, test.line, test.want)
			}
		})
	}
}

func TestAttachmentWithoutDirectory(t *testing.T) {
	if _, err := Parse("t", strings.NewReader(">>> FILE Q: x = NAME\n"), nil); err == nil {
		t.Error("attachment was accepted without a directory")
	}
}

func TestOpenReadsOnlyRegularAttachments(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("AMQERR01.LOG", "log\n")
	write("good.mqt", ">>> FILE Q: x = AMQERR01.LOG\n")
	write("link.mqt", ">>> FILE Q: x = LINK\n")
	write("dir.mqt", ">>> FILE Q: x = DIR\n")
	if err := os.Symlink("AMQERR01.LOG", filepath.Join(dir, "LINK")); err != nil {
		t.Skip(err)
	}
	if err := os.Mkdir(filepath.Join(dir, "DIR"), 0o700); err != nil {
		t.Fatal(err)
	}
	got, err := Open(filepath.Join(dir, "good.mqt"))
	if err != nil {
		t.Fatal(err)
	}
	if body := mustQuery(t, got.Player(), mq.File, "Q", "x"); body != "log\n" {
		t.Errorf("body = %q, want the contents of AMQERR01.LOG", body)
	}
	for _, name := range []string{"link.mqt", "dir.mqt", "gone.mqt"} {
		if _, err := Open(filepath.Join(dir, name)); err == nil {
			t.Errorf("Open(%s) succeeded, want an error", name)
		}
	}
}

func TestTargets(t *testing.T) {
	got, err := parseText(`>>> QSG QSG1 zos
>>> MEMBER QM01 QSG1 active
>>> MEMBER QM02 QSG1 ended
>>> ZONE QM01 Europe/Berlin
>>> ZONE QM02 Europe/Berlin
>>> QMGR ORDERS ibmi
>>> ZONE ORDERS Europe/Paris
>>> QMGR QM1 multiplatforms
>>> USRSPC ORDERS: qmpay/amqjrninf
x
`, nil)
	if err != nil {
		t.Fatal(err)
	}
	want := []mq.Target{
		{Name: "QSG1", Platform: mq.ZOS, Group: true, Members: []string{"QM01", "QM02"}, Zone: "Europe/Berlin"},
		{Name: "ORDERS", Platform: mq.IBMi, Zone: "Europe/Paris", Library: "QMPAY"},
		{Name: "QM1", Platform: mq.Multiplatforms},
	}
	if diff := cmp.Diff(want, got.Targets()); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]Member{{QueueManager: "QM01", Active: true}, {QueueManager: "QM02", Active: false}}, got.Members("QSG1")); diff != "" {
		t.Error(diff)
	}
}

// A queue manager's own CLOCK line takes precedence. Other queue managers use the last
// CLOCK line without a name.
func TestClock(t *testing.T) {
	got, err := parseText(">>> CLOCK 2026-05-28T02:00:00+02:00\n>>> CLOCK Q 2026-05-28T03:00:00Z\n>>> CLOCK 2026-05-28T04:00:00Z\n", nil)
	if err != nil {
		t.Fatal(err)
	}
	for manager, want := range map[string]string{"Q": "2026-05-28T03:00:00Z", "R": "2026-05-28T04:00:00Z"} {
		if at, ok := got.Clock(manager); !ok || at.Format(time.RFC3339) != want {
			t.Errorf("clock of %s: %s, want %s", manager, at, want)
		}
	}
	if _, ok := (&Transcript{}).Clock("Q"); ok {
		t.Error("a transcript without CLOCK returned a time")
	}
}

func TestSyntaxErrorUnwraps(t *testing.T) {
	_, err := parseText(">>> FILE Q: x = GONE\n", nil)
	if !errors.Is(err, os.ErrNotExist) {
		t.Errorf("%v does not wrap the cause", err)
	}
}

// canonicalText returns the output of WriteTo.
func canonicalText(t interface{ Fatal(...any) }, transcript *Transcript) string {
	var out bytes.Buffer
	if _, err := transcript.WriteTo(&out); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// Invalid input gives a SyntaxError. Valid input is unchanged by being written and parsed
// again.
func FuzzParse(f *testing.F) {
	sample, err := os.ReadFile("testdata/orders.mqt")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(string(sample))
	f.Add(">>> FILE Q: x BASE64\nAAH/\n>>> ERROR MQSC Q: DISPLAY LOG # x\n\\>>> y\n")
	f.Add("\xef\xbb\xbf>>> QSG G zos\r\n>>> MEMBER A G ended\r\n>>> ZONE A UTC\r\n>>> HOLD A\r\n>>> SYSLOG A = B\r\n")
	f.Fuzz(func(t *testing.T, text string) {
		first, err := parseText(text, map[string]string{"B": "b"})
		if err != nil {
			if _, ok := errors.AsType[*SyntaxError](err); !ok {
				t.Fatalf("not a SyntaxError: %v", err)
			}
			return
		}
		canonical := canonicalText(t, first)
		second, err := Parse("again", strings.NewReader(canonical), nil)
		if err != nil {
			t.Fatalf("cannot parse canonical form: %v\n%s", err, canonical)
		}
		if diff := cmp.Diff(fmt.Sprintf("%+v", dumpEntries(first)), fmt.Sprintf("%+v", dumpEntries(second))); diff != "" {
			t.Fatal(diff)
		}
		if reparsed := canonicalText(t, second); reparsed != canonical {
			t.Fatal(cmp.Diff(canonical, reparsed))
		}
	})
}

// dumpEntries formats the entries for comparison.
func dumpEntries(t *Transcript) []string {
	var out []string
	for _, e := range t.entries {
		line := headerLine(e)
		if b, ok := e.(*block); ok {
			line += fmt.Sprintf(" %q", b.body)
		}
		out = append(out, line)
	}
	return out
}

// readAll returns the whole input even if the expected size is wrong, and however the
// reader splits the data.
func TestReadAll(t *testing.T) {
	text := []byte(strings.Repeat("0123456789", 100))
	for _, expectedSize := range []int64{0, 1, 999, 1000, 1001, 5000} {
		for name, r := range map[string]io.Reader{
			"one read": bytes.NewReader(text), "one byte per read": iotest.OneByteReader(bytes.NewReader(text)),
			"EOF with the last data": iotest.DataErrReader(bytes.NewReader(text)),
		} {
			if got, err := readAll(r, expectedSize); err != nil || !bytes.Equal(got, text) {
				t.Errorf("%s, expected size %d: got %d bytes, %v; want the whole input", name, expectedSize, len(got), err)
			}
		}
	}
}

// Truncated input is never mistaken for complete input.
func TestReadAllReportsErrors(t *testing.T) {
	for _, expectedSize := range []int64{0, 4, 100} {
		for _, readErr := range []error{io.ErrUnexpectedEOF, errors.New("the disk is gone")} {
			r := io.MultiReader(strings.NewReader("half"), iotest.ErrReader(readErr))
			if _, err := readAll(r, expectedSize); !errors.Is(err, readErr) {
				t.Errorf("expected size %d: got error %v, want %v", expectedSize, err, readErr)
			}
		}
	}
}

// Undeclared names cause warnings, and the sample transcripts cause none.
func TestWarnings(t *testing.T) {
	got, err := parseText(strings.Join([]string{
		"# >>> QMGR BILLING ibmi",
		">>> QMGR ORDERS ibmi",
		">>> QSG QSG1 zos",
		">>> MEMBER QM01 QSG1 active",
		">>> CLOCK orders 2026-05-28T02:00:00+02:00",
		">>> FILE ORDERS: /etc/a",
		`\ >>> HOLD ORDERS`,
		"===> JOB ORDERS: ended",
		" >>> ERROR IN LINE 3",
		">> and so on",
		"> SQL",
		`\>>> SQL ORDERS: QSYS2.JOURNAL_INFO`,
		">>> MQSC QM01: DISPLAY QMSTATUS",
		">>> MQSC orders: DISPLAY QMSTATUS",
		">>> MQSC PAYROLL: DISPLAY QMSTATUS",
		">>> MQSC PAYROLL: DISPLAY CONN(*) ALL",
		"",
	}, "\n"), nil)
	if err != nil {
		t.Fatal(err)
	}
	undeclared := " is not declared by a QMGR, QSG or MEMBER line, so plans ignore its data"
	want := []string{
		"t.mqt:5: orders" + undeclared + "; did you mean ORDERS?",
		"t.mqt:15: PAYROLL" + undeclared,
	}
	if diff := cmp.Diff(want, got.Warnings()); diff != "" {
		t.Error(diff)
	}
	for _, path := range []string{"testdata/orders.mqt", "../collector/testdata/orders.mqt", "../../examples/orders.mqt"} {
		clean, err := Open(path)
		if err != nil {
			t.Fatal(err)
		}
		if len(clean.Warnings()) > 0 {
			t.Errorf("%s has unexpected warnings: %q", path, clean.Warnings())
		}
	}
}

// The error for an invalid CLOCK line shows a realistic example, never Go's reference
// time (2006-01-02).
func TestClockErrors(t *testing.T) {
	for text, want := range map[string]string{
		"2026-05-28T02:00:00":       `"2026-05-28T02:00:00" is not a time: the offset from UTC is missing; write date, T, time and the offset from UTC, as in 2026-05-28T02:00:00+02:00`,
		"2026-02-30T02:00:00Z":      "day out of range; write date",
		"28.05.2026":                `"28.05.2026" is not a time: write date, T, time`,
		"2026-05-28T02:00:00+02:0x": "is not a time: write date",
	} {
		_, err := parseText(">>> CLOCK "+text+"\n", nil)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "2006-01") {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

// TestParseCollectorOutput parses sample output of the collector script. The file is
// maintained by the tests in core/collector.
func TestParseCollectorOutput(t *testing.T) {
	got, err := Open("../collector/testdata/orders.mqt")
	if err != nil {
		t.Fatal(err)
	}
	targets := got.Targets()
	if len(targets) != 1 || targets[0].Name != "ORDERS" || targets[0].Library != "QMORDERS" || targets[0].Zone != "Europe/Berlin" {
		t.Errorf("targets = %+v, want ORDERS with library QMORDERS in Europe/Berlin", targets)
	}
	p := got.Player()
	userSpace := encodeEBCDIC("AMQA000008QMORDERS  20260527140535123")
	for range 2 {
		if body := mustQuery(t, p, mq.UsrSpc, "ORDERS", "QMORDERS/AMQJRNINF"); body != string(userSpace) {
			t.Errorf("user space = %x, want %x", body, userSpace)
		}
	}
	messages := mustQuery(t, p, mq.SQL, "ORDERS", "QSYS2.MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='QMORDERS' MESSAGE_QUEUE_NAME='QMQMMSG'")
	if strings.Count(messages, "\n") != 2 || !strings.Contains(messages, `""2026-05-27"", 14.05.35  >>> in AMQA000008 \end"`) {
		t.Errorf("want a heading and one message with its special characters, got\n%s", messages)
	}
	if receivers := mustQuery(t, p, mq.SQL, "ORDERS", "QSYS2.JOURNAL_RECEIVER_INFO JOURNAL_LIBRARY='QMORDERS'"); strings.Count(receivers, "\n") != 4 {
		t.Errorf("want a heading and three receivers, got\n%s", receivers)
	}
	if _, err := p.Query(t.Context(), mq.Query{Language: mq.SQL, QueueManager: "ORDERS", Text: "QSYS2.REMOTE_JOURNAL_INFO"}); err == nil || !strings.Contains(err.Error(), "SQL0204") {
		t.Errorf("query for a missing SQL service: got %v, want error SQL0204", err)
	}
	if renamed := mustAnonymise(t, got).Targets(); renamed[0].Library != "QM"+renamed[0].Name || renamed[0].Name == "ORDERS" {
		t.Errorf("anonymised targets = %+v, want a new name and a matching library", renamed)
	}
}

// Errors and warnings never repeat control characters from the file. Each case is named
// after the place or the kind of the control character.
func TestErrorsEscapeControlCharacters(t *testing.T) {
	const escape = "\x1b[31m"
	for name, text := range map[string]string{
		"name":            ">>> QMGR A" + escape + " ibmi\n",
		"zone":            ">>> QMGR A ibmi\n>>> ZONE A Eu" + escape + "rope\n",
		"language":        ">>> S" + escape + "QL A: x\n",
		"file":            ">>> SQL A: x = fi" + escape + "le\n",
		"clock":           ">>> CLOCK 2026" + escape + "\n",
		"direction mark":  ">>> QMGR A\u202e ibmi\n",
		"C1 control":      ">>> QMGR A\u009b31m ibmi\n",
		"hold query":      ">>> QMGR A ibmi\n>>> HOLD A: ho" + escape + "lds\n",
		"query":           ">>> SQL A: " + escape + "\n",
		"platform":        ">>> QMGR A ib" + escape + "mi\n",
		"carriage return": ">>> QMGR A\rB ibmi\n",
		"line break":      ">>> QMGR A\u2028B ibmi vms\n",
		"form feed":       ">>> QMGR A\fB ibmi vms\n",
		"member":          ">>> MEMBER A" + escape + " B active\n",
		"attachment name": ">>> FILE A: /x = \x07\n",
	} {
		_, err := parseText(text, nil)
		if err == nil || strings.ContainsFunc(err.Error(), func(r rune) bool { return r != ' ' && isControl(r) || r == '\u2028' }) {
			t.Errorf("%s: got %q, want an error without control characters", name, err)
		}
	}
	_, err := Parse("na"+escape+"me", strings.NewReader(">>> X\n"), nil)
	if want := `na\x1b[31mme:1: header: "X" is neither a language nor a directive`; err == nil || err.Error() != want {
		t.Errorf("got error %q, want %q", err, want)
	}
	got, err := Parse("na"+escape+"me", strings.NewReader(">>> FILE A: /x\n"), nil)
	if err != nil || len(got.Warnings()) != 1 || strings.Contains(got.Warnings()[0], escape) {
		t.Errorf("got warnings %q and error %v; want one warning without control characters", got.Warnings(), err)
	}
}

func TestHeaderAppendedToUTF16IsAnError(t *testing.T) {
	text := "\xff\xfe" + strings.Join(strings.Split(">>> FILE Q: x\na\n", ""), "\x00") + "\x00"
	if _, err := Parse("joined.mqt", strings.NewReader(text), nil); err != nil {
		t.Fatal(err)
	}
	if _, err := Parse("joined.mqt", strings.NewReader(text+">>> HOLD Q\nID\n"), nil); err == nil || !strings.Contains(err.Error(), "UTF-16") {
		t.Errorf("got %v, want an error about the encoding", err)
	}
}
