package os400

import (
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// An authority is a set of IBM i permissions on an object, written as words such as
// *READ. *USE, *CHANGE and *ALL stand for predefined sets, and *EXCLUDE for none.
func TestParseAuthority(t *testing.T) {
	for _, test := range []struct {
		words   string
		want    Authority
		text    string // expected String result, if it differs from words
		wantErr string
	}{
		{words: "*USE", want: ObjOpr | Read | Execute},
		{words: "*CHANGE", want: AutChange},
		// all ten authority bits
		{words: "*ALL", want: 1<<10 - 1},
		{words: "*EXCLUDE", want: 0},
		{words: "*READ *OBJOPR", want: ObjOpr | Read, text: "*OBJOPR *READ"},
		{words: "*OBJOPR *READ *EXECUTE", want: AutUse, text: "*USE"},
		{words: "*EXCLUDE *READ", wantErr: "alone"},
		{words: "*WRITE", wantErr: "unknown authority"},
	} {
		got, err := ParseAuthority(strings.Fields(test.words)...)
		if test.wantErr != "" {
			if err == nil || !strings.Contains(err.Error(), test.wantErr) {
				t.Errorf("%s: error %v, want one containing %q", test.words, err, test.wantErr)
			}
			continue
		}
		want := test.text
		if want == "" {
			want = test.words
		}
		if err != nil || got != test.want || got.String() != want {
			t.Errorf("ParseAuthority(%s) = %v (%s), error %v; want %s", test.words, got, got.String(), err, want)
		}
	}
}

// The last update for a user wins, and the encoding does not depend on the order of
// updates.
func TestAccessList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := map[string]Authority{}
		var list accessList
		for range rapid.IntRange(0, 20).Draw(t, "steps") {
			user := rapid.SampledFrom([]string{"A", "B", "MQHK", public}).Draw(t, "user")
			if rapid.Bool().Draw(t, "drop") {
				list = list.without(user)
				delete(want, user)
				continue
			}
			a := Authority(rapid.IntRange(0, int(AutAll)).Draw(t, "authority"))
			list, want[user] = list.with(user, a), a
		}
		if err := list.check(); err != nil {
			t.Fatal(err)
		}
		var rebuilt accessList
		for _, user := range []string{"MQHK", public, "B", "A"} {
			a, exists := list.lookup(user)
			if wanted, ok := want[user]; exists != ok || a != wanted {
				t.Fatalf("authority of %s: %s, %t; want %s, %t in %q", user, a, exists, wanted, ok, list)
			}
			if exists {
				rebuilt = rebuilt.with(user, a)
			}
		}
		if rebuilt != list {
			t.Fatalf("equivalent lists differ: %q and %q", list, rebuilt)
		}
	})
}

// For any valid access list, storing a user's authority again does not change it.
func FuzzAccessList(f *testing.F) {
	for _, seed := range []string{"", "MQHK=*USE", "*PUBLIC=*EXCLUDE;MQHK=*OBJOPR *READ", "=;", "A=", "a=*USE", "A=*EXCLUDE *READ"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		list := accessList(text)
		if list.check() != nil {
			return
		}
		list.each(func(user, _ string) {
			a, _ := list.lookup(user)
			if got, ok := list.with(user, a).lookup(user); !ok || got != a {
				t.Errorf("%q: %s has %s, then %s", text, user, a, got)
			}
		})
	})
}

// User profiles, grants and revocations survive reopening the system.
func TestGrantsPersist(t *testing.T) {
	d := crashtest.New()
	opts := Options{Disk: d, Now: func() time.Time { return time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC) }}
	s, err := Create(opts, Settings{Name: "PAY1"})
	if err != nil {
		t.Fatal(err)
	}
	receiver := Object{ID{"QGPL", "AMQA000000"}, "JRNRCV"}
	library := Object{ID{"QSYS", "QGPL"}, "LIB"}
	if err := s.CreateReceiver(receiver.ID, 64); err != nil {
		t.Fatal(err)
	}
	if names, err := d.List("."); err != nil || strings.Contains(strings.Join(names, " "), securityFileName) {
		t.Errorf("files %s, error %v; want no security file before the first grant", names, err)
	}
	steps := []error{
		s.CreateProfile(Profile{Name: "MQHK", Group: "QMQMADM", Special: []string{"*SAVSYS", "*JOBCTL", "*SAVSYS"}}),
		s.Grant(receiver, "MQHK", ObjOpr), s.Grant(receiver, "MQHK", Read), s.Grant(library, "MQHK", AutChange),
		s.Revoke(library, "MQHK", Add), s.Grant(library, public, AutExclude),
	}
	for i, err := range steps {
		if err != nil {
			t.Fatalf("step %d: %v", i, err)
		}
	}
	if s, err = Open(opts); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		user   string
		object Object
		want   Authority
	}{
		{"MQHK", receiver, ObjOpr | Read},
		{"MQHK", library, AutChange &^ Add},
		{"OTHER", library, AutExclude}, // *EXCLUDE overrides the default
		// MQ's own user has all authorities
		{"QMQM", library, AutAll},
	} {
		if got := s.Access(test.user, test.object, map[string]Authority{public: AutUse}); got != test.want {
			t.Errorf("%s has %s to %s, want %s", test.user, got, test.object, test.want)
		}
	}
	if !s.HasSpecialAuthority("MQHK", "*SAVSYS") || s.HasSpecialAuthority("MQHK", "*ALLOBJ") || !s.InGroup("MQHK", "QMQMADM") {
		t.Error("profile has the wrong special authorities or group")
	}
}

func TestOpenRejectsInvalidSecurityFile(t *testing.T) {
	for _, content := range []string{
		`{"Format":2}`, `{"Format":1,"Profiles":{"A":{"Name":"B"}}}`, `{"Format":1,"Profiles":{"A":{"Name":"A","Special":["*GOD"]}}}`,
		`{"Format":1,"Granted":{"QSYS/X *LIB":"A=*GOD"}}`, `[]`, `{`,
	} {
		d := crashtest.New()
		opts := Options{Disk: d, Now: time.Now}
		if _, err := Create(opts, Settings{Name: "PAY1"}); err != nil {
			t.Fatal(err)
		}
		if err := fsys.Replace(d, securityFileName, []byte(content)); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(opts); err == nil || !strings.Contains(err.Error(), securityFileName) {
			t.Errorf("opening with security file %s: error %v, want one that names the file", content, err)
		}
	}
}

// A security file whose maps are JSON null can be opened and updated.
func TestSecurityFileWithNullMaps(t *testing.T) {
	d := crashtest.New()
	opts := Options{Disk: d, Now: time.Now}
	if _, err := Create(opts, Settings{Name: "PAY1"}); err != nil {
		t.Fatal(err)
	}
	if err := fsys.Replace(d, securityFileName, []byte(`{"Format":1,"Profiles":null,"Granted":null}`)); err != nil {
		t.Fatal(err)
	}
	s, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.CreateProfile(Profile{Name: "MQHK"}); err != nil {
		t.Errorf("creating a profile: %v", err)
	}
	if err := s.Grant(Object{ID{"QSYS", "QGPL"}, "LIB"}, "MQHK", AutUse); err != nil {
		t.Errorf("granting authority: %v", err)
	}
}
