package mqini

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// formatFile formats each stanza (a section of the file) as "first-last
// Name{Key=Value|...}", where first-last is its range of lines. If the text ends with a
// newline, the last stanza includes the empty line after it. The problems follow the
// stanzas.
func formatFile(f File) string {
	var b strings.Builder
	for _, stanza := range f.Stanzas {
		fmt.Fprintf(&b, "%d-%d %s{", stanza.Line, stanza.End, stanza.Name)
		for i, attribute := range stanza.Attributes {
			if i > 0 {
				b.WriteString("|")
			}
			fmt.Fprintf(&b, "%s=%s", attribute.Name, attribute.Value)
		}
		b.WriteString("}\n")
	}
	for _, problem := range f.Problems {
		fmt.Fprintln(&b, problem)
	}
	return b.String()
}

// The expected results use the notation of formatFile.
func TestParse(t *testing.T) {
	tests := map[string]struct{ text, want string }{
		"aligned values":                    {"Log:\n   LogType          = REPLICATED\n   LogManagement    = Automatic\n", "1-4 Log{LogType=REPLICATED|LogManagement=Automatic}\n"},
		"uneven indentation":                {"  Log:\nLogType=LINEAR\n\t LogPath =\t/var/mqm/log/QM1/  \n TCP:\n      KeepAlive = Yes\n", "1-3 Log{LogType=LINEAR|LogPath=/var/mqm/log/QM1/}\n4-6 TCP{KeepAlive=Yes}\n"},
		"CRLF and CR line endings":          {"Log:\r\n   LogType=LINEAR\r\nTCP:\rKeepAlive=No", "1-2 Log{LogType=LINEAR}\n3-4 TCP{KeepAlive=No}\n"},
		"byte order mark":                   {"\ufeffLog:\n LogType=LINEAR", "1-2 Log{LogType=LINEAR}\n"},
		"UTF-16":                            {"\xff\xfeL\x00o\x00g\x00:\x00\r\x00\n\x00A\x00=\x00b\x00", "1-2 Log{A=b}\n"},
		"ISO 8859-1":                        {"Service:\n  Name=Pr\xfcfung\n  Module=/opt/mqm", "1-3 Service{Name=Prüfung|Module=/opt/mqm}\n"},
		"comments":                          {"#* Module Name: qm.ini *#\n; old\n   # LogType=LINEAR\nLog:\n#  LogType=CIRCULAR\n   LogType=LINEAR\n", "4-7 Log{LogType=LINEAR}\n"},
		"values with quotes and separators": {"XAResourceManager:\n  XAOpenString=DB=a,b c;d\n  XACloseString=\n  Data=\"C:\\My Data\\x\"\n  Module='a'b'", "1-5 XAResourceManager{XAOpenString=DB=a,b c;d|XACloseString=|Data=C:\\My Data\\x|Module='a'b'}\n"},
		"repeated stanza":                   {"ApiExitCommon:\n Name=A\nApiExitCommon:\n Name=B\n", "1-2 ApiExitCommon{Name=A}\n3-5 ApiExitCommon{Name=B}\n"},
		"text after a stanza name":          {"Channels: 2\n   MaxChannels=20\n", "1-3 Channels{MaxChannels=20}\nline 1: unexpected text after stanza name Channels\n"},
		"duplicate attribute":               {"Log:\n LogType=LINEAR\n logtype=CIRCULAR\n", "1-4 Log{LogType=LINEAR|logtype=CIRCULAR}\nline 3: duplicate logtype in stanza Log, first on line 2\n"},
		"invalid lines":                     {"A=b\nLog:\n LogType LINEAR\n Log:LogType=X\n =y\n", "2-6 Log{}\nline 1: attribute A is outside a stanza\nline 3: expected a stanza or attribute\nline 4: invalid attribute name\nline 5: invalid attribute name\n"},
		"colon instead of =":                {"Log:\n LogType: LINEAR\n LogPath=/a\n", "1-1 Log{}\n2-4 LogType{LogPath=/a}\nline 2: unexpected text after stanza name LogType\n"},
		"zero bytes":                        {"Log:\n Log\x00\x00\n LogPath=/a", "1-3 Log{LogPath=/a}\nline 2: unexpected control character\n"},
		"empty file":                        {"", ""},
		"addmqinf command": {"addmqinf -s QueueManager -v Name=QM.NAME -v Directory=QM!NAME -v Prefix=/var/mqm -v DataPath=/MQHA/qmgrs/QM!NAME\n",
			"1-2 QueueManager{Name=QM.NAME|Directory=QM!NAME|Prefix=/var/mqm|DataPath=/MQHA/qmgrs/QM!NAME}\n"},
		"addmqinf with a Windows path": {`"C:\MQ\bin\addmqinf.exe" -v Name=A` + "\n" + `C:\MQ\bin\addmqinf.exe -v Name=A -v Prefix="C:\ProgramData\IBM\MQ 9"`,
			"2-2 QueueManager{Name=A|Prefix=C:\\ProgramData\\IBM\\MQ 9}\nline 1: invalid attribute name\n"},
		"invalid addmqinf commands": {"addmqinf -x\naddmqinf -v 'a\naddmqinf -v Name\naddmqinf -s 'a b' -v Name=x\n",
			"3-5 QueueManager{}\nline 1: unknown or incomplete addmqinf parameter\nline 2: unterminated quote\nline 3: expected Name=Value after -v\nline 4: invalid stanza name after -s\n"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(test.want, formatFile(Parse([]byte(test.text)))); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestFileAccessors(t *testing.T) {
	f := Parse([]byte("Log:\n LogType=LINEAR\nSERVICE:\n Name=A\nService:\n Name=B\n"))
	if log, ok := f.Get("log"); !ok || log.Line != 1 {
		t.Errorf("Get(log) = %+v, %v", log, ok)
	} else if value, ok := log.Get("LOGTYPE"); !ok || value != "LINEAR" {
		t.Errorf("Get(LOGTYPE) = %q, %v", value, ok)
	} else if _, ok := log.Get("LogPath"); ok {
		t.Error("Get found the absent attribute LogPath")
	}
	if _, ok := f.Get("TCP"); ok || len(f.All("service")) != 2 {
		t.Errorf("want no TCP stanza and two Service stanzas in %+v", f)
	}
}

// Blanks, comments and line endings do not change the result.
func TestParseIgnoresLayout(t *testing.T) {
	name := rapid.StringMatching(`[A-Z][A-Za-z0-9]{0,9}`)
	// Up to 14 printable characters, without leading or trailing blanks or enclosing
	// quotes.
	value := rapid.StringMatching(`([!-~äß]([ -~äß]{0,12}[!-~äß])?)?`).Filter(func(v string) bool { return v == unquote(v) })
	rapid.Check(t, func(t *rapid.T) {
		blanks := func() string { return rapid.StringMatching(`[ \t]{0,4}`).Draw(t, "blanks") }
		end := rapid.SampledFrom([]string{"\n", "\r\n"}).Draw(t, "line end")
		var want []Stanza
		text := rapid.SampledFrom([]string{"", "\ufeff"}).Draw(t, "byte order mark")
		for range rapid.IntRange(0, 4).Draw(t, "stanzas") {
			stanza := Stanza{Name: name.Draw(t, "stanza")}
			text += blanks() + stanza.Name + ":" + blanks() + end
			keys := rapid.SliceOfNDistinct(name, 0, 4, strings.ToLower).Draw(t, "keys")
			for _, key := range keys {
				attribute := Attribute{Name: key, Value: value.Draw(t, "value")}
				stanza.Attributes = append(stanza.Attributes, attribute)
				text += blanks() + key + blanks() + "=" + blanks() + attribute.Value + blanks() + end
				text += rapid.SampledFrom([]string{"", "# a=b" + end, " ; B:" + end, end}).Draw(t, "between")
			}
			want = append(want, stanza)
		}
		got := Parse([]byte(text))
		for i := range got.Stanzas {
			got.Stanzas[i].Line, got.Stanzas[i].End = 0, 0
			for j := range got.Stanzas[i].Attributes {
				got.Stanzas[i].Attributes[j].Line = 0
			}
		}
		if diff := cmp.Diff(want, got.Stanzas); diff != "" || len(got.Problems) > 0 {
			t.Fatalf("%q: %v\n%s", text, got.Problems, diff)
		}
	})
}

// For any input, stanzas are in order, problems have a line and a text, and the functions
// that read settings do not panic. The seeds qmIni and mqsIni are in log_test.go and
// manager_test.go.
func FuzzParse(f *testing.F) {
	f.Add([]byte(qmIni))
	f.Add([]byte(mqsIni))
	f.Add([]byte("addmqinf -s QueueManager -v Name=QM.NAME -v Prefix=\"C:\\a b\""))
	f.Add([]byte("\xff\xfeL\x00:\x00\n\x00\x00"))
	f.Add([]byte("Log:\n LogType=LINEAR\n LogType=x\nLog:\n LogPrimaryFiles=1\nDiagnosticMessages:\n Service=File\n Severities=E+\n ExcludeMessage=1"))
	f.Fuzz(func(t *testing.T, body []byte) {
		file := Parse(body)
		last := 0
		for _, stanza := range file.Stanzas {
			if stanza.Name == "" || stanza.Line < last || stanza.End < stanza.Line-1 {
				t.Fatalf("invalid stanza %+v after line %d", stanza, last)
			}
			last = stanza.Line
		}
		for _, problem := range file.Problems {
			if problem.Line < 1 || problem.Text == "" {
				t.Fatalf("invalid problem: %+v", problem)
			}
		}
		log := Log(file)
		if log.Type.Known() != (log.Type.Value != "") || log.Path.Known() != (log.Path.Value != "") {
			t.Fatalf("state and value of a setting disagree: %+v", log)
		}
		for _, service := range MessageServices(file) {
			service.Hides("AMQ7467I")
			service.Files("/a", "/b")
		}
		for _, manager := range Managers(file) {
			if dir, ok := manager.DataDir(); ok != (dir != "") {
				t.Fatalf("%+v: %q, %v", manager, dir, ok)
			}
		}
	})
}
