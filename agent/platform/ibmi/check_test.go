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

// fakeSystem maps a query prefix to its response. A response that begins with an IBM
// message ID is returned as a failure.
type fakeSystem map[string]string

func (s fakeSystem) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	for prefix, body := range s {
		if strings.HasPrefix(q.Text, prefix) {
			if messageID.MatchString(body) {
				return mq.Response{}, &mq.QueryError{Query: q, Body: []byte(body)}
			}
			return mq.Response{Body: []byte(body)}, nil
		}
	}
	return mq.Response{}, &mq.NoResponseError{Query: q}
}

// An authority check tests whether the user may use an object. The response to CHKOBJ
// (Check Object) determines the check's verdict, and its grants: the commands that it
// suggests as a remedy.
func TestCheckRequirement(t *testing.T) {
	req := requirement{description: "library", object: object{"QSYS", "MQVAULT", "*LIB"}, byOperation: map[platform.Use][]string{platform.ForSave: {"*READ", "*ADD"}}, createLibraryCommand: "CRTLIB LIB(MQVAULT)"}
	grant := "GRTOBJAUT OBJ(QSYS/MQVAULT) OBJTYPE(*LIB) USER(MQHK) AUT(*READ *ADD)"
	for _, test := range []struct {
		name, chkobjResponse string
		want                 platform.Verdict
		grants               []string
		detail               string
	}{
		{"authorized", "", platform.Yes, nil, ""},
		{"not authorized", "CPF9802: Not authorized to object MQVAULT.\nmore", platform.No, []string{grant}, "CPF9802: Not authorized to object MQVAULT."},
		{"translated message", "CPF9802: Keine Berechtigung", platform.No, []string{grant}, "CPF9802: Keine Berechtigung"},
		{"not found", "CPF9810: Library not found.", platform.No, []string{"CRTLIB LIB(MQVAULT)", grant}, "CPF9810: Library not found."},
		{"library not authorized", "CPF9820: Not authorized to use library.", platform.Unknown, nil, "the user is not authorized to its library"},
		{"unrecognized message", "CPF9999: Function check.", platform.Unknown, nil, "CPF9999: Function check."},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := &checker{ctx: t.Context(), querier: fakeSystem{"CHKOBJ OBJ(QSYS/MQVAULT) OBJTYPE(*LIB) AUT(*READ *ADD)": test.chkobjResponse}, user: profile{name: "MQHK"}}
			got := c.checkRequirement(req, []string{"*READ", "*ADD"}, managerObjects{})
			if got.Verdict != test.want || !slices.Equal(got.Grant, test.grants) || got.Detail != test.detail {
				t.Errorf("result: %+v; want verdict %s, grants %q, detail %q", got, test.want, test.grants, test.detail)
			}
		})
	}
}

// The authority to use DLTJRNRCV is read from QSYS2.OBJECT_PRIVILEGES. The user's private
// authority takes precedence over the public one. If a row says USER DEFINED, the
// individual authorities in its last three columns decide.
func TestCheckDeleteCommand(t *testing.T) {
	const header = "SYSTEM_OBJECT_NAME,AUTHORIZATION_NAME,OBJECT_AUTHORITY,OBJECT_OPERATIONAL,DATA_READ,DATA_EXECUTE\n"
	req := requirement{description: "command", object: object{"QSYS", deleteCommand, "*CMD"}, byOperation: map[platform.Use][]string{platform.ForDelete: {"*USE"}}}
	for _, test := range []struct {
		name, rows string
		want       platform.Verdict
	}{
		{"everyone may use it", "DLTJRNRCV,*PUBLIC,*USE,,,\n", platform.Yes},
		{"everyone is excluded", "DLTJRNRCV,*PUBLIC,*EXCLUDE,,,\n", platform.No},
		{"only the user is excluded", "DLTJRNRCV,*PUBLIC,*USE,,,\nDLTJRNRCV,MQHK,*EXCLUDE,,,\n", platform.No},
		{"only the user is authorized", "DLTJRNRCV,*PUBLIC,*EXCLUDE,,,\nDLTJRNRCV,MQHK,*ALL,,,\n", platform.Yes},
		{"individual authorities, all present", "DLTJRNRCV,MQHK,USER DEFINED,YES,YES,YES\n", platform.Yes},
		{"individual authorities, one missing", "DLTJRNRCV,MQHK,USER DEFINED,YES,NO,YES\n", platform.No},
		{"individual authorities, not shown", "DLTJRNRCV,MQHK,USER DEFINED,,,\n", platform.Unknown},
		{"row of another command", "SAVOBJ,MQHK,*ALL,,,\n", platform.Unknown},
		{"row of another user", "DLTJRNRCV,OTHER,*ALL,,,\n", platform.Unknown},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := &checker{ctx: t.Context(), querier: fakeSystem{"QSYS2.OBJECT_PRIVILEGES": header + test.rows}, user: profile{name: "MQHK"}}
			got := c.checkRequirement(req, []string{"*USE"}, managerObjects{})
			if got.Verdict != test.want || (got.Verdict == platform.No) != (len(got.Grant) == 1) {
				t.Errorf("result: %+v; want verdict %s, and a grant only with verdict no", got, test.want)
			}
		})
	}
	for name, system := range map[string]fakeSystem{"no response": {}, "empty response": {"QSYS2": ""}, "no such service": {"QSYS2": "SQL0204: not found"}} {
		c := &checker{ctx: t.Context(), querier: system, user: profile{name: "MQHK"}}
		if got := c.checkRequirement(req, []string{"*USE"}, managerObjects{}); got.Verdict != platform.Unknown {
			t.Errorf("%s: got %+v, want verdict unknown", name, got)
		}
	}
}

// parseProfile reads the user's name, special authorities and group from the output of
// DSPUSRPRF. The group determines the command that adds the user to the MQ
// administrators.
func TestParseProfile(t *testing.T) {
	const groups = " User profile  . . . :   MQHK\n Group profile . . . :   OPS\n Supplemental groups  . . :   "
	const prompt = "? CHGUSRPRF USRPRF(MQHK) /* add the group QMQMADM, and keep the other groups */"
	user := profile{name: "MQHK"}
	for _, test := range []struct {
		name, output    string
		want            profile
		wantJoinCommand string
	}{
		{"English", " Display User Profile\n User profile  . . . :   MQHK\n Special authority . :   *NONE\n Group profile . . . :   *NONE\n",
			profile{name: "MQHK"}, "CHGUSRPRF USRPRF(MQHK) GRPPRF(QMQMADM)"},
		{"German", " Benutzerprofil . . . . . . :   MQHK\r\n Sonderberechtigung . . . . :   *SAVSYS\r\n                                *JOBCTL\r\n",
			profile{name: "MQHK", specialAuthorities: []string{"*SAVSYS", "*JOBCTL"}}, prompt},
		{"another group", groups + "*NONE\n", user, "CHGUSRPRF USRPRF(MQHK) SUPGRPPRF(QMQMADM)"},
		{"supplemental groups", groups + "BACKUP     AUDIT\r\n      WEB\r\n Assistance level . . :   *SYSVAL\r\n",
			user, "CHGUSRPRF USRPRF(MQHK) SUPGRPPRF(BACKUP AUDIT WEB QMQMADM)"},
		{"page heading", groups + "BACKUP\n  Display User Profile - Basic   Page 2\n      AUDIT\n", user, prompt},
		{"no supplemental groups field", " User profile . . :   MQHK\n Group profile . . :   OPS\n", user, prompt},
		{"full", groups + "A B C D E F G H I J K L M N O\n",
			user, "? CHGUSRPRF USRPRF(MQHK) /* no room for another group: choose one that QMQMADM can replace */"},
		{"member", groups + "QMQMADM\n", user, ""},
		{"empty", "", profile{}, strings.Replace(prompt, "MQHK", "", 1)},
	} {
		got := parseProfile(test.output)
		if got.name != test.want.name || !slices.Equal(got.specialAuthorities, test.want.specialAuthorities) {
			t.Errorf("%s: got %+v, want %+v", test.name, got, test.want)
		}
		if got.joinAdminsCommand() != test.wantJoinCommand {
			t.Errorf("%s: got command %s, want %s", test.name, got.joinAdminsCommand(), test.wantJoinCommand)
		}
	}
}

func FuzzParseProfile(f *testing.F) {
	for _, seed := range []string{"", "User profile . . :   MQHK", ". :   *NONE\n. : X", "Group profile : \n"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, output string) {
		p := parseProfile(output)
		if strings.ContainsAny(p.name, " \n\t") {
			t.Errorf("name %q contains white space", p.name)
		}
	})
}

// If a journal has many receivers, only the authorities on the oldest and newest are
// tested, and the result says how many were tested.
func TestCheckManyReceivers(t *testing.T) {
	state := ibmi.JournalState{Journal: ibmi.Journal{Library: "QMX", Name: "AMQBJRN", Receivers: 1000}}
	for range 1000 {
		state.Receivers = append(state.Receivers, ibmi.Receiver{ID: recovery.SegmentID{Library: "QMX", Name: "AMQB000001"}})
	}
	objects := newManagerObjects(mq.Target{Name: "X", Platform: mq.IBMi}, state)
	c := &checker{ctx: t.Context(), querier: fakeSystem{"CHKOBJ": ""}, user: profile{name: "MQHK"}}
	for _, req := range objects.requirements(nil, c.user) {
		if req.object.kind != "*JRNRCV" {
			continue
		}
		result := c.checkRequirement(req, []string{"*USE"}, objects)
		if len(objects.receivers) != maxTestedReceivers || result.Detail != "64 of 1000 were tested" || result.Verdict != platform.Yes || req.object.name != "AMQB*" {
			t.Errorf("%s: got %d receivers and detail %q; want 64 receivers named AMQB* to be tested and to pass", req.object, len(objects.receivers), result.Detail)
		}
	}
}

// A user with the special authority *SAVSYS needs no object authorities to save and
// restore. If a store uses the queue manager's own library, the store's authorities are
// added to the check of that library.
func TestRequiredAuthorities(t *testing.T) {
	objects := managerObjects{library: "QMX", journal: "AMQAJRN", receiverPrefix: "AMQA"}
	required := func(reqs []requirement, name string) map[platform.Use][]string {
		for _, req := range reqs {
			if req.object.name == name {
				return req.byOperation
			}
		}
		return nil
	}
	withoutSavsys, withSavsys := objects.requirements(nil, profile{}), objects.requirements(nil, profile{specialAuthorities: []string{"*SAVSYS"}})
	// Only a user without *SAVSYS needs authorities to save the receivers (AMQA*), and an
	// authority on their owner, the user profile QMQM, to restore them.
	if len(required(withoutSavsys, "AMQA*")[platform.ForSave]) == 0 || len(required(withSavsys, "AMQA*")[platform.ForSave]) > 0 || required(withoutSavsys, "QMQM") == nil || required(withSavsys, "QMQM") != nil {
		t.Errorf("checks without *SAVSYS: %v\nwith *SAVSYS: %v", withoutSavsys, withSavsys)
	}
	if got := required(objects.requirements([]connect.Store{{Kind: "savf", Library: "QMX"}}, profile{}), "QMX")[platform.ForSave]; !slices.Equal(got, []string{"*READ", "*ADD", "*EXECUTE"}) {
		t.Errorf("authorities required to save into the library: got %v, want *READ *ADD *EXECUTE", got)
	}
}

// The union is commutative, idempotent and contains exactly the given authorities. *USE
// is a shorthand for several authorities, which expandStarUse lists.
func TestUnionAuthorities(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		authorityLists := rapid.SliceOf(rapid.SampledFrom(append([]string{"*USE"}, authorityOrder...)))
		a, b := authorityLists.Draw(t, "a"), authorityLists.Draw(t, "b")
		got := unionAuthorities(a, b)
		if !slices.Equal(got, unionAuthorities(b, a)) || !slices.Equal(got, unionAuthorities(got)) {
			t.Fatalf("union of %v and %v is %v, but changes if reordered or repeated", a, b, got)
		}
		want := expandStarUse(append(slices.Clone(a), b...))
		for _, authority := range authorityOrder {
			if slices.Contains(want, authority) != slices.Contains(expandStarUse(got), authority) {
				t.Fatalf("union of %v and %v is %v, which is wrong about %s", a, b, got, authority)
			}
		}
	})
}

func TestAuthorityCommandsRejectInvalidNames(t *testing.T) {
	for _, o := range []object{{"QSYS", "X) DLTLIB(Y", "*LIB"}, {"A B", "X", "*JRN"}, {"", "X", "*JRN"}, {"X", "*", "*JRN"}} {
		if text, err := chkobjCommand(o, []string{"*USE"}); err == nil {
			t.Errorf("invalid object %v was accepted: %s", o, text)
		}
	}
	if text, err := grantCommand(object{"A", "B", "*JRN"}, "X) SPCAUT(*ALLOBJ", []string{"*USE"}); err == nil {
		t.Errorf("an invalid user name was accepted: %s", text)
	}
}

func TestCheckCanceled(t *testing.T) {
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := platform.Check(canceled, Driver{}, mq.Target{Name: "Q", Platform: mq.IBMi}, fakeSystem{}, platform.Needs{}); !errors.Is(err, context.Canceled) {
		t.Errorf("got error %v, want context.Canceled", err)
	}
}

// If the profile name contains unprintable characters, the suggested grant commands
// contain a placeholder instead.
func TestCheckUnprintableProfile(t *testing.T) {
	for output, want := range map[string]string{
		"User profile . . . :   MQHK\n":                      "MQHK",
		"User profile . . . :   MQ\x1bHK\n":                  "",
		"User profile . . . :   MQ\x7fHK\nGroup . . :   X\n": "X", // the first printable value
	} {
		if got := parseProfile(output).name; got != want {
			t.Errorf("%q: %q, want %q", output, got, want)
		}
	}
	target := mq.Target{Name: "ORDERS", Platform: mq.IBMi}
	results, err := platform.Check(t.Context(), Driver{}, target, fakeSystem{"DSPUSRPRF": "User profile . . . :   MQ\x1bHK\n", "CHKOBJ": "CPF9802: Not authorized."}, platform.Needs{})
	if err != nil || len(grants(results)) == 0 {
		t.Fatalf("no grants: %v, results %+v", err, results)
	}
	for _, grant := range grants(results) {
		if strings.Contains(grant, "MQ\x1b") || strings.HasPrefix(grant, "GRTOBJAUT") && !strings.Contains(grant, "USER("+userPlaceholder+")") {
			t.Errorf("grant %q does not use the placeholder", grant)
		}
	}
}
