package objects

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
)

var (
	mq94 = mqversion.Level{Version: 9, Release: 4, Modification: 2}
	mq91 = mqversion.Level{Version: 9, Release: 1}
	mq75 = mqversion.Level{Version: 7, Release: 5}
)

// Every class has its messages, no attribute is duplicated, every default is valid, and
// every subtype (such as a channel type) that an attribute refers to exists.
func TestClassesAreConsistent(t *testing.T) {
	for _, c := range Classes() {
		for _, id := range []string{c.DisplayID, c.CreatedID, c.ChangedID, c.DeletedID} {
			if id == "" && c.Kind == QueueManager {
				continue
			}
			if !amqerr.Known(id) {
				t.Errorf("%s: no message %q", c.Kind, id)
			}
		}
		seen := map[string]bool{}
		for _, a := range c.Attributes {
			if seen[a.Name] {
				t.Errorf("%s has %s twice", c.Kind, a.Name)
			}
			seen[a.Name] = true
			for _, subtype := range append([]string{""}, a.Subtypes...) {
				defaultValue := a.defaultFor(subtype)
				if _, err := a.Check([]string{defaultValue}); err != nil && !a.ReadOnly {
					t.Errorf("%s: default %s(%s): %v", c.Kind, a.Name, defaultValue, err)
				}
				if subtype != "" && c.Default[subtype] == "" {
					t.Errorf("%s: %s applies to unknown subtype %s", c.Kind, a.Name, subtype)
				}
			}
		}
	}
}

// System returns the default objects that crtmqm creates. There are about as many as on a
// real queue manager of the same release (84, or 85 since 9.4), each with attributes that
// MQSC accepts.
func TestSystemObjects(t *testing.T) {
	for _, test := range []struct {
		level mqversion.Level
		min   int
		max   int
	}{{mq94, 84, 86}, {mq91, 83, 86}, {mq75, 74, 80}} {
		all := System(test.level)
		if len(all) < test.min || len(all) > test.max {
			t.Errorf("%s: %d objects, want %d to %d", test.level, len(all), test.min, test.max)
		}
		seen := map[engine.Ref]bool{}
		for _, o := range all {
			c := ClassOf(o.Ref.Kind)
			if seen[o.Ref] || !strings.HasPrefix(o.Ref.Name, "SYSTEM.") || len(o.Ref.Name) > c.MaxNameLength {
				t.Errorf("%s: duplicate or invalid object: %s", test.level, o.Ref)
			}
			seen[o.Ref] = true
			for name, value := range o.Attributes {
				if name == c.Selector {
					if c.Default[value] == "" {
						t.Errorf("%s has unknown subtype %s(%s)", o.Ref, name, value)
					}
					continue
				}
				// These attributes do not exist in older releases.
				if name == "CAPEXPRY" && !test.level.AtLeast(9, 3, 1) || name == "USEDLQ" && !test.level.AtLeast(7, 1, 0) {
					continue
				}
				a, ok := c.Attribute(test.level, name)
				if !ok || !c.Has(test.level, a, o.Attributes) {
					t.Errorf("%s sets %s, which is not one of its attributes", o.Ref, name)
					continue
				}
				if _, err := a.Check(strings.Split(value, ",")); err != nil {
					t.Errorf("%s has an invalid attribute: %v", o.Ref, err)
				}
			}
		}
		for _, c := range Classes() {
			for subtype, name := range c.Default {
				if subtype == "AMQP" || strings.HasPrefix(subtype, "IDPW") || c.Kind == CommInfo {
					continue // these default objects do not exist in every release
				}
				if !seen[engine.Ref{Kind: c.Kind, Name: name}] {
					t.Errorf("%s: %s is missing", test.level, name)
				}
			}
		}
	}
}

// A local queue has its attributes in the order of DISPLAY QLOCAL ALL in MQ 7.0 and 7.5.
// Newer attributes appear only in newer releases.
func TestLocalQueueOrder(t *testing.T) {
	want := strings.Fields(`ACCTQ ALTDATE ALTTIME BOQNAME BOTHRESH CLUSNL CLUSTER CLCHNAME CLWLPRTY CLWLRANK CLWLUSEQ CRDATE CRTIME CURDEPTH
		CUSTOM DEFBIND DEFPRTY DEFPSIST DEFPRESP DEFREADA DEFSOPT DEFTYPE DESCR DISTL GET HARDENBO INITQ IPPROCS MAXDEPTH MAXMSGL MONQ
		MSGDLVSQ TRIGGER NPMCLASS OPPROCS PROCESS PUT PROPCTL QDEPTHHI QDEPTHLO QDPHIEV QDPLOEV QDPMAXEV QSVCIEV QSVCINT RETINTVL SCOPE
		SHARE STATQ TRIGDATA TRIGDPTH TRIGMPRI TRIGTYPE USAGE`)
	if got := attributeNames(ClassOf(Queue).DisplayAttributes(mq75, nil)); !slices.Equal(got, want) {
		t.Errorf("attributes in 7.5 = %v, want %v", got, want)
	}
	got := attributeNames(ClassOf(Queue).DisplayAttributes(mq94, nil))
	for _, name := range []string{"CAPEXPRY", "IMGRCOVQ", "MAXFSIZE", "STREAMQ", "STRMQOS"} {
		if !slices.Contains(got, name) || slices.Contains(want, name) {
			t.Errorf("new attribute missing in 9.4 or present in 7.5: %+v", name)
		}
	}
}

// Each channel type has the attributes that MQ 9.4.2 prints for it, and its own defaults.
func TestChannelTypes(t *testing.T) {
	for kind, want := range map[string]string{
		"SVRCONN": `ALTDATE ALTTIME CERTLABL COMPHDR COMPMSG DESCR DISCINT HBINT KAINT MAXINST MAXINSTC MAXMSGL MCAUSER MONCHL RCVDATA RCVEXIT
			SCYDATA SCYEXIT SENDDATA SENDEXIT SHARECNV SSLCAUTH SSLCIPH SSLPEER TRPTYPE`,
		"RCVR": `ALTDATE ALTTIME BATCHSZ CERTLABL COMPHDR COMPMSG DESCR HBINT KAINT MAXMSGL MCAUSER MONCHL MRDATA MREXIT MRRTY MRTMR MSGDATA
			MSGEXIT NPMSPEED PUTAUT RCVDATA RCVEXIT RESETSEQ SCYDATA SCYEXIT SENDDATA SENDEXIT SEQWRAP SSLCAUTH SSLCIPH SSLPEER STATCHL TRPTYPE USEDLQ`,
		"AMQP": `ALTDATE ALTTIME CERTLABL DESCR AMQPKA LOCLADDR MAXINST MAXMSGL MCAUSER PORT SSLCAUTH SSLCIPH SSLPEER TPROOT TMPMODEL TMPQPRFX USECLTID`,
		"CLUSSDR": `ALTDATE ALTTIME BATCHHB BATCHINT BATCHLIM BATCHSZ CLUSNL CLUSTER CLWLPRTY CLWLRANK CLWLWGHT COMPHDR COMPMSG CONNAME CONVERT
			DESCR DISCINT HBINT KAINT LOCLADDR LONGRTY LONGTMR MAXMSGL MCANAME MCATYPE MCAUSER MODENAME MONCHL MSGDATA MSGEXIT NPMSPEED PASSWORD
			PROPCTL RCVDATA RCVEXIT RESETSEQ SCYDATA SCYEXIT SENDDATA SENDEXIT SEQWRAP SHORTRTY SHORTTMR SSLCIPH SSLPEER STATCHL TPNAME TRPTYPE
			USEDLQ USERID`,
	} {
		if got := attributeNames(ClassOf(Channel).DisplayAttributes(mq94, map[string]string{"CHLTYPE": kind})); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: attributes = %v, want %v", kind, got, want)
		}
	}
	c := ClassOf(Channel)
	discint, _ := c.Attribute(mq94, "DISCINT")
	if server, sender := c.Value(discint, map[string]string{"CHLTYPE": "SVRCONN"}), c.Value(discint, map[string]string{"CHLTYPE": "SDR"}); server != "0" || sender != "6000" {
		t.Errorf("DISCINT defaults to %v for SVRCONN and %v for SDR, want 0 and 6000", server, sender)
	}
}

func attributeNames(attributes []*Attribute) []string {
	var all []string
	for _, a := range attributes {
		all = append(all, a.Name)
	}
	return all
}

// Attribute.Check normalizes valid values and rejects invalid ones.
func TestCheck(t *testing.T) {
	c := ClassOf(Queue)
	for _, test := range []struct {
		name    string
		values  []string
		want    string
		wantErr bool
	}{
		{"MAXDEPTH", []string{"0100"}, "100", false}, {"MAXDEPTH", []string{"-1"}, "", true}, {"MAXDEPTH", []string{"1000000000"}, "", true},
		{"MAXDEPTH", []string{"many"}, "", true}, {"MAXDEPTH", []string{"1", "2"}, "", true}, {"MAXDEPTH", nil, "", true},
		{"PUT", []string{"DISABLED"}, "DISABLED", false}, {"PUT", []string{"MAYBE"}, "", true}, {"PUT", []string{""}, "", true},
		{"DESCR", []string{" "}, "", false}, {"DESCR", nil, "", false}, {"DESCR", []string{"it's ours "}, "it's ours", false},
		{"DESCR", []string{strings.Repeat("x", 65)}, "", true}, {"CAPEXPRY", []string{"NOLIMIT"}, "NOLIMIT", false},
	} {
		a, ok := c.Attribute(mq94, test.name)
		if !ok {
			t.Fatalf("unknown attribute: %+v", test.name)
		}
		if got, err := a.Check(test.values); got != test.want || (err != nil) != test.wantErr {
			t.Errorf("%s: Check(%q) = %q, %v; want %q, error: %t", test.name, test.values, got, err, test.want, test.wantErr)
		}
	}
	list, _ := ClassOf(Namelist).Attribute(mq94, "NAMES")
	if got, err := list.Check([]string{"A", " ", "B.C"}); err != nil || got != "A,B.C" {
		t.Errorf("NAMES: Check() = %q, %v; want A,B.C", got, err)
	}
	if _, err := list.Check([]string{strings.Repeat("x", 49)}); err == nil {
		t.Error("a name of 49 characters was accepted")
	}
	conname, _ := ClassOf(Channel).Attribute(mq94, "CONNAME")
	if got, err := conname.Check([]string{"A(1414)", "B(1415)"}); err != nil || got != "A(1414),B(1415)" {
		t.Errorf("CONNAME: Check() = %q, %v; want both addresses", got, err)
	}
}

// Removing the defaults does not change the value of any attribute.
func TestWithoutDefaults(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := rapid.SampledFrom(Classes()).Draw(t, "class")
		attributes := map[string]string{}
		if c.Selector != "" {
			var types []string
			for subtype := range c.Default {
				types = append(types, subtype)
			}
			slices.Sort(types)
			attributes[c.Selector] = rapid.SampledFrom(types).Draw(t, "type")
		}
		for _, a := range c.DisplayAttributes(mq94, attributes) {
			if a.Keywords != nil && !a.ReadOnly && rapid.Bool().Draw(t, "given") {
				attributes[a.Name] = rapid.SampledFrom(a.Keywords).Draw(t, a.Name)
			}
		}
		stored := c.WithoutDefaults(attributes)
		for _, a := range c.DisplayAttributes(mq94, attributes) {
			if before, after := c.Value(a, attributes), c.Value(a, stored); before != after {
				t.Fatalf("%s: %s is %q with defaults and %q without", c.Kind, a.Name, before, after)
			}
			if value, ok := stored[a.Name]; ok && value == a.defaultFor(attributes[c.Selector]) {
				t.Fatalf("%s(%s) is stored although it is the default", a.Name, value)
			}
		}
	})
}

func TestByTypeName(t *testing.T) {
	for typeName, want := range map[string][]engine.Kind{
		"q": {Queue, AliasQueue, RemoteQueue, ModelQueue}, "queue": {Queue, AliasQueue, RemoteQueue, ModelQueue}, "ql": {Queue},
		"QLOCAL": {Queue}, "qa": {AliasQueue}, "qr": {RemoteQueue}, "qm": {ModelQueue}, "qmodel": {ModelQueue}, "prcs": {Process},
		"nl": {Namelist}, "chl": {Channel}, "clcn": {ClientChannel}, "lstr": {Listener}, "srvc": {Service}, "top": {Topic}, "qmgr": {QueueManager},
		"authinfo": {AuthInfo}, "comminfo": {CommInfo}, "syncfile": {SyncFile}, "clchltab": {ClientChannelTable}, "ctlg": {Catalogue}, "catalog": {Catalogue},
	} {
		if got, ok := ByTypeName(typeName); !ok || !slices.Equal(got, want) {
			t.Errorf("ByTypeName(%q) = %v, want %v", typeName, got, want)
		}
	}
	if all, ok := ByTypeName("all"); !ok || len(all) != len(classes) {
		t.Errorf("ByTypeName(all) = %v, want every kind", all)
	}
	if got, ok := ByTypeName("colour"); ok {
		t.Errorf("ByTypeName accepted an unknown type and returned %v", got)
	}
	if TypeName(Queue) != "qlocal" || TypeName(Catalogue) != "catalog" || TypeName(QueueManager) != "qmgr" {
		t.Errorf("unexpected type names %v and %v", TypeName(Queue), TypeName(Catalogue))
	}
}

// Whether an object can be recovered depends on its kind and on the attributes IMGRCOVQ
// (for local queues) and IMGRCOVO (for most other objects). A queue's own setting
// overrides the queue manager's.
func TestRecoverable(t *testing.T) {
	disabled := map[string]string{"IMGRCOVQ": "NO", "IMGRCOVO": "NO"}
	for _, test := range []struct {
		kind            engine.Kind
		object, manager map[string]string
		want            bool
	}{
		{Queue, nil, nil, true}, {Queue, nil, disabled, false}, {Queue, map[string]string{"IMGRCOVQ": "YES"}, disabled, true},
		{Queue, map[string]string{"IMGRCOVQ": "NO"}, nil, false}, {Queue, map[string]string{"IMGRCOVQ": "QMGR"}, disabled, false},
		{Process, nil, nil, true}, {Process, nil, disabled, false}, {AliasQueue, nil, disabled, false}, {ModelQueue, nil, disabled, true},
		{Channel, nil, nil, false}, {ClientChannel, nil, nil, false}, {QueueManager, nil, disabled, true}, {Topic, nil, disabled, true},
		{Catalogue, nil, disabled, true}, {SyncFile, nil, disabled, true}, {ClientChannelTable, nil, nil, false},
	} {
		if got := Recoverable(engine.Ref{Kind: test.kind, Name: "A"}, test.object, test.manager); got != test.want {
			t.Errorf("Recoverable(%s, %v, %v) = %t, want %t", test.kind, test.object, test.manager, got, test.want)
		}
	}
}

func TestMatchName(t *testing.T) {
	for _, test := range []struct {
		pattern, name string
		want          bool
	}{{"*", "A", true}, {"A*", "A", true}, {"A.*", "A", false}, {"A", "A", true}, {"A", "AB", false}, {"", "A", false}} {
		if MatchName(test.pattern, test.name) != test.want {
			t.Errorf("MatchName(%q, %q) = %t, want %t", test.pattern, test.name, !test.want, test.want)
		}
	}
}
