package qmgr

import (
	"bytes"
	"reflect"
	"testing"
)

// The default queue manager is the last one created with Spec.Default set.
func TestDefault(t *testing.T) {
	fx := newDefaultFixture(t)
	for _, c := range []struct {
		spec Spec
		want string
	}{
		{Spec{Name: "FIRST"}, ""},
		{Spec{Name: "SECOND", Default: true}, "SECOND"},
		{Spec{Name: "THIRD"}, "SECOND"},
		{Spec{Name: "FOURTH", Default: true}, "FOURTH"},
	} {
		_, err := Create(t.Context(), fx.sys, c.spec)
		fx.must(err)
		if got, err := Default(fx.sys); got != c.want || err != nil {
			t.Errorf("after %s: default = %q, %v; want %q", c.spec.Name, got, err, c.want)
		}
	}
	if names, err := List(fx.sys); len(names) != 5 || err != nil {
		t.Errorf("List = %q, %v; want the fixture's queue manager and the 4 created here", names, err)
	}
}

// parseIni reads the format of MQ's mqs.ini: sections ("stanzas") with key=value lines.
// Comments, indentation and line endings are ignored, and so is the case of keys.
func TestParseIni(t *testing.T) {
	const content = "# a comment\r\nAllQueueManagers:\n   DefaultPrefix=/QIBM/UserData/mqm\r\n\n" +
		"  QueueManager:\n Name = saturn.queue.manager\n\tPrefix=/QIBM/UserData/mqm\nlibrary=QMSATURN.Q\n   Directory=saturn!queue!manager\n"
	stanzas, err := parseIni([]byte(content))
	if err != nil || len(stanzas) != 2 {
		t.Fatalf("parseIni = %v, %v; want 2 stanzas", stanzas, err)
	}
	qm := &stanzas[1]
	for key, want := range map[string]string{
		"Name": "saturn.queue.manager", "Library": "QMSATURN.Q", "Directory": "saturn!queue!manager", "DataPath": "",
	} {
		if got := qm.get(key); got != want {
			t.Errorf("%s is %q, want %q", key, got, want)
		}
	}
}

func TestParseIniErrors(t *testing.T) {
	for content, want := range map[string]string{
		"Name=X\n":          "line 1: expected a stanza name or a key inside a stanza",
		"Log:\n\nhello\n":   "line 3: expected a stanza name or a key inside a stanza",
		":\n":               "line 1: expected a stanza name or a key inside a stanza",
		"Log:\n   =value\n": "line 2: expected a stanza name or a key inside a stanza",
	} {
		if _, err := parseIni([]byte(content)); err == nil || err.Error() != want {
			t.Errorf("%q: %v, want %s", content, err, want)
		}
	}
}

// Any content that parses survives a round trip through formatIni.
func FuzzParseIni(f *testing.F) {
	f.Add([]byte("QueueManager:\n   Name=TEST\n   Library=QMTEST\n   Directory=TEST\n"))
	f.Add([]byte("# x\r\n  Log :\r\n LogReceiverSize = 100000\r\n"))
	f.Add([]byte("A:\nx=y=z\n"))
	f.Fuzz(func(t *testing.T, content []byte) {
		stanzas, err := parseIni(content)
		if err != nil {
			return
		}
		written := formatIni(stanzas)
		again, err := parseIni(written)
		if err != nil || !bytes.Equal(formatIni(again), written) || len(again) != len(stanzas) {
			t.Fatalf("%q was formatted as %q, which parses as %v, %v", content, written, again, err)
		}
		if len(stanzas) > 0 && !reflect.DeepEqual(stanzas, again) {
			t.Fatalf("%#v became %#v", stanzas, again)
		}
	})
}
