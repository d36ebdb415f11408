package ibmi

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
)

// says answers CL by what a question begins with; a text that begins with an
// id of a message is a failure.
type says map[string]string

func (s says) Ask(_ context.Context, q mq.Question) (mq.Answer, error) {
	for begin, body := range s {
		if strings.HasPrefix(q.Text, begin) {
			if messageID.MatchString(body) {
				return mq.Answer{}, &mq.Failed{Question: q, Body: []byte(body)}
			}
			return mq.Answer{Body: []byte(body)}, nil
		}
	}
	return mq.Answer{}, &mq.NotAnswered{Question: q}
}

func TestCheckAuthority(t *testing.T) {
	row := authority{what: "library", object: object{"QSYS", "MQVAULT", "*LIB"}, needed: map[platform.Use][]string{platform.ForSave: {"*READ", "*ADD"}}, grant: "CRTLIB LIB(MQVAULT)"}
	grant := "GRTOBJAUT OBJ(QSYS/MQVAULT) OBJTYPE(*LIB) USER(MQHK) AUT(*READ *ADD)"
	for _, test := range []struct {
		name, answer string
		want         platform.Verdict
		grants       []string
		detail       string
	}{
		{"all there", "", platform.Yes, nil, ""},
		{"lacks it", "CPF9802: Not authorized to object MQVAULT.\nmore", platform.No, []string{grant}, "CPF9802: Not authorized to object MQVAULT."},
		{"in another language", "CPF9802: Keine Berechtigung", platform.No, []string{grant}, "CPF9802: Keine Berechtigung"},
		{"not there", "CPF9810: Library not found.", platform.No, []string{"CRTLIB LIB(MQVAULT)", grant}, "CPF9810: Library not found."},
		{"closed", "CPF9820: Not authorized to use library.", platform.Unknown, nil, closedToTheAsk},
		{"what nobody knows", "CPF9999: Function check.", platform.Unknown, nil, "CPF9999: Function check."},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := &checker{ctx: t.Context(), reader: says{"CHKOBJ": test.answer}, who: profile{name: "MQHK"}}
			got, ok := c.testAuthority(row, site{})
			if !ok || got.Verdict != test.want || !slices.Equal(got.Grant, test.grants) || got.Detail != test.detail {
				t.Errorf("%t %+v", ok, got)
			}
			if want := "CL : CHKOBJ OBJ(QSYS/MQVAULT) OBJTYPE(*LIB) AUT(*READ *ADD)"; !slices.Equal(got.Questions, []string{want}) {
				t.Errorf("asked %q", got.Questions)
			}
		})
	}
	c := &checker{ctx: t.Context(), reader: says{}, needs: platform.Needs{Uses: []platform.Use{platform.ForPlan}}}
	if got, ok := c.testAuthority(row, site{}); ok {
		t.Errorf("a plan asks for %+v", got)
	}
}

// Who may give DLTJRNRCV is told by a service: what is said of the user counts
// before what is said of its group, and that before what everybody may.
func TestCheckDeleteCommand(t *testing.T) {
	const head = "SYSTEM_OBJECT_NAME,AUTHORIZATION_NAME,OBJECT_AUTHORITY,OBJECT_OPERATIONAL,DATA_READ,DATA_EXECUTE\n"
	row := authority{what: "command", object: object{"QSYS", deleteCommand, "*CMD"}, needed: map[platform.Use][]string{platform.ForDelete: {"*USE"}}}
	for _, test := range []struct {
		name, rows string
		want       platform.Verdict
	}{
		{"everybody may", "DLTJRNRCV,*PUBLIC,*USE,,,\n", platform.Yes},
		{"nobody may", "DLTJRNRCV,*PUBLIC,*EXCLUDE,,,\n", platform.No},
		{"everybody but MQHK", "DLTJRNRCV,*PUBLIC,*USE,,,\nDLTJRNRCV,MQHK,*EXCLUDE,,,\n", platform.No},
		{"MQHK alone", "DLTJRNRCV,*PUBLIC,*EXCLUDE,,,\nDLTJRNRCV,MQHK,*ALL,,,\n", platform.Yes},
		{"one by one", "DLTJRNRCV,MQHK,USER DEFINED,YES,YES,YES\n", platform.Yes},
		{"one by one, one missing", "DLTJRNRCV,MQHK,USER DEFINED,YES,NO,YES\n", platform.No},
		{"one by one, not said", "DLTJRNRCV,MQHK,USER DEFINED,,,\n", platform.Unknown},
		{"of another command", "SAVOBJ,MQHK,*ALL,,,\n", platform.Unknown},
		{"of another user", "DLTJRNRCV,OTHER,*ALL,,,\n", platform.Unknown},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := &checker{ctx: t.Context(), reader: says{"QSYS2.OBJECT_PRIVILEGES": head + test.rows}, who: profile{name: "MQHK"}}
			got, _ := c.testAuthority(row, site{})
			if got.Verdict != test.want || (got.Verdict == platform.No) != (len(got.Grant) == 1) {
				t.Errorf("%+v", got)
			}
		})
	}
	for name, reader := range map[string]says{"not asked": {}, "no table": {"QSYS2": ""}, "no such service": {"QSYS2": "SQL0204: not found"}} {
		c := &checker{ctx: t.Context(), reader: reader, who: profile{name: "MQHK"}}
		if got, _ := c.testAuthority(row, site{}); got.Verdict != platform.Unknown {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestReadProfile(t *testing.T) {
	for _, test := range []struct {
		name, print string
		want        profile
		join        string
	}{
		{"plain", " Display User Profile\n User profile  . . . :   MQHK\n Special authority . :   *NONE\n Group profile . . . :   *NONE\n",
			profile{name: "MQHK"}, "CHGUSRPRF USRPRF(MQHK) GRPPRF(QMQMADM)"},
		{"German", " Benutzerprofil . . . . . . :   MQHK\r\n Sonderberechtigung . . . . :   *SAVSYS\r\n                                *JOBCTL\r\n",
			profile{name: "MQHK", special: []string{"*SAVSYS", "*JOBCTL"}}, "CHGUSRPRF USRPRF(MQHK) GRPPRF(QMQMADM)"},
		{"another group", " User profile  . . . :   MQHK\n Group profile . . . :   OPERATORS\n",
			profile{name: "MQHK", grouped: true}, "CHGUSRPRF USRPRF(MQHK) SUPGRPPRF(QMQMADM)"},
		{"nothing", "", profile{}, ""},
	} {
		got := readProfile(test.print)
		if got.name != test.want.name || !slices.Equal(got.special, test.want.special) || got.grouped != test.want.grouped {
			t.Errorf("%s: %+v", test.name, got)
		}
		if test.join != "" && got.join() != test.join {
			t.Errorf("%s: %s", test.name, got.join())
		}
	}
}

// FuzzReadProfile reads a print of any system.
func FuzzReadProfile(f *testing.F) {
	for _, seed := range []string{"", "User profile . . :   MQHK", ". :   *NONE\n. : X", "Group profile : \n"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, printed string) {
		p := readProfile(printed)
		if strings.ContainsAny(p.name, " \n\t") {
			t.Errorf("the name %q", p.name)
		}
	})
}

// Of many receivers the oldest and the newest are tested, and the answer says
// how many that were.
func TestCheckOfManyReceivers(t *testing.T) {
	facts := ibmi.JournalFacts{Journal: ibmi.Journal{Library: "QMX", Name: "AMQBJRN", Receivers: 1000}}
	for range 1000 {
		facts.Receivers = append(facts.Receivers, ibmi.Receiver{ID: recovery.SegmentID{Library: "QMX", Name: "AMQB000001"}})
	}
	s := siteOf(mq.Target{Name: "X", Platform: mq.IBMi}, facts)
	c := &checker{ctx: t.Context(), reader: says{"CHKOBJ": ""}, who: profile{name: "MQHK"}}
	for _, a := range s.authorities(nil, c.who) {
		if a.object.kind != "*JRNRCV" {
			continue
		}
		row, _ := c.testAuthority(a, s)
		if len(row.Questions) != mostReceivers || row.Detail != "64 of 1000 were tested" || row.Verdict != platform.Yes || a.object.name != "AMQB*" {
			t.Errorf("%s %d questions: %+v", a.object, len(row.Questions), row.Detail)
		}
	}
}

// *SAVSYS stands for what saving and restoring need of objects; a store in the
// library of the queue manager has one grant with it.
func TestTableOfAuthorities(t *testing.T) {
	s := site{library: "QMX", journal: "AMQAJRN", letters: "AMQA"}
	of := func(rows []authority, name string) map[platform.Use][]string {
		for _, row := range rows {
			if row.object.name == name {
				return row.needed
			}
		}
		return nil
	}
	plain, special := s.authorities(nil, profile{}), s.authorities(nil, profile{special: []string{"*SAVSYS"}})
	if len(of(plain, "AMQA*")[platform.ForSave]) == 0 || len(of(special, "AMQA*")[platform.ForSave]) > 0 || of(plain, "QMQM") == nil || of(special, "QMQM") != nil {
		t.Errorf("%v\n%v", plain, special)
	}
	if got := of(s.authorities([]connect.Store{{Kind: "savf", Library: "QMX"}}, profile{}), "QMX")[platform.ForSave]; !slices.Equal(got, []string{"*READ", "*ADD", "*EXECUTE"}) {
		t.Errorf("the library needs %v to save in it", got)
	}
}

// A union of words has each once, in order, and needs no more than they did.
func TestUnion(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		words := rapid.SliceOf(rapid.SampledFrom(append([]string{"*USE"}, authorityOrder...)))
		a, b := words.Draw(t, "a"), words.Draw(t, "b")
		got := union(a, b)
		if !slices.Equal(got, union(b, a)) || !slices.Equal(got, union(got)) {
			t.Fatalf("%v and %v give %v", a, b, got)
		}
		want := expand(append(slices.Clone(a), b...))
		for _, word := range authorityOrder {
			if slices.Contains(want, word) != slices.Contains(expand(got), word) {
				t.Fatalf("%v and %v give %v: %s", a, b, got, word)
			}
		}
	})
}

// A name that is no name becomes no command.
func TestCheckStatementsOfForeignNames(t *testing.T) {
	for _, o := range []object{{"QSYS", "X) DLTLIB(Y", "*LIB"}, {"A B", "X", "*JRN"}, {"", "X", "*JRN"}, {"X", "*", "*JRN"}} {
		if text, err := checkObject(o, []string{"*USE"}); err == nil {
			t.Errorf("%v: %s", o, text)
		}
	}
	if text, err := grantObject(object{"A", "B", "*JRN"}, "X) SPCAUT(*ALLOBJ", []string{"*USE"}); err == nil {
		t.Error(text)
	}
}

func TestCheckCanceled(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := platform.Check(ended, Driver{}, mq.Target{Name: "Q", Platform: mq.IBMi}, says{}, platform.Needs{}); !errors.Is(err, context.Canceled) {
		t.Errorf("error %v", err)
	}
}

// On IBM i such a name is none either: the grants say so in its place.
func TestCheckProfileShows(t *testing.T) {
	for printed, want := range map[string]string{
		"User profile . . . :   MQHK\n":                      "MQHK",
		"User profile . . . :   MQ\x1bHK\n":                  "",
		"User profile . . . :   MQ\x7fHK\nGroup . . :   X\n": "X", // a line that could be read
	} {
		if got := readProfile(printed).name; got != want {
			t.Errorf("%q: %q, want %q", printed, got, want)
		}
	}
	target := mq.Target{Name: "ORDERS", Platform: mq.IBMi}
	rows, err := platform.Check(t.Context(), Driver{}, target, says{"DSPUSRPRF": "User profile . . . :   MQ\x1bHK\n", "CHKOBJ": "CPF9802: Not authorized."}, platform.Needs{})
	if err != nil || len(grants(rows)) == 0 {
		t.Fatalf("%v, %+v", err, rows)
	}
	for _, grant := range grants(rows) {
		if strings.Contains(grant, "MQ\x1b") || strings.HasPrefix(grant, "GRTOBJAUT") && !strings.Contains(grant, "USER("+nobody+")") {
			t.Errorf("%q", grant)
		}
	}
}
