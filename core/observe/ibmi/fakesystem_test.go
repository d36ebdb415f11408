package ibmi

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// fakeSystem is an [mq.Querier] that imitates an IBM i system with canned responses. Its
// maps are keyed by the short names that queryKey returns.
type fakeSystem struct {
	at             time.Time // the current time, reported with every response; zero if unknown
	responses      map[string]string
	errors         map[string]string // bodies of failed queries
	err            error             // if set, returned for every query
	userSpaceReads int               // number of times AMQJRNINF was read
}

// queryKey returns a short name for a query. "user space" is AMQJRNINF, the data object
// in which MQ reports a recovery point: the oldest journal entry that a recovery needs.
func queryKey(q mq.Query) string {
	for _, entry := range []struct{ prefix, key string }{
		{"SQL QM1: QSYS2.JOURNAL_INFO ", "journal"},
		{"SQL QM1: QSYS2.JOURNAL_RECEIVER_INFO ", "receivers"},
		{"SQL QM1: QSYS2.REMOTE_JOURNAL_INFO ", "remote"},
		{"SQL QM1: QSYS2.MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='LIBA' MESSAGE_QUEUE_NAME='QMQMMSG'", "messages"},
		{"SQL QM1: QSYS2.MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='QSYS' MESSAGE_QUEUE_NAME='QSYSOPR'", "operator"},
		{"SQL QM1: QSYS2.MESSAGE_QUEUE_INFO ", "journal queue"},
		{"FILE QM1: " + mqsIni, "ini"},
		{"USRSPC QM1: LIBA/AMQJRNINF", "user space"},
		{"MQSC QM1: DISPLAY QMSTATUS ALL", "status"},
		{"STORE QM1: manifests", "store"},
		{"HOLD QM1: holds", "holds"},
		{"HISTORY QM1: segments", "history"},
	} {
		if strings.HasPrefix(q.String(), entry.prefix) {
			return entry.key
		}
	}
	return q.String()
}

// Query returns the canned response. AMQJRNINF is read twice, before and after the
// receivers are listed. To change it in between, a test adds the key "user space, second
// reading".
func (s *fakeSystem) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if err := ctx.Err(); err != nil {
		return mq.Response{}, err
	}
	if s.err != nil {
		return mq.Response{}, s.err
	}
	key := queryKey(q)
	if key == "user space" {
		if s.userSpaceReads++; s.userSpaceReads == 2 {
			if _, ok := s.responses["user space, second reading"]; ok || s.errors["user space, second reading"] != "" {
				key = "user space, second reading"
			}
		}
	}
	if body, failed := s.errors[key]; failed {
		return mq.Response{}, &mq.QueryError{Query: q, Body: []byte(body)}
	}
	body, ok := s.responses[key]
	// A missing response for the agent's own data (store, holds, history) counts as
	// empty.
	if !ok && !q.Language.ServedByAgent() {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	return mq.Response{Body: []byte(body), At: s.at}, nil
}

// with returns a copy of s with one response replaced.
func (s *fakeSystem) with(key, body string) *fakeSystem {
	c := &fakeSystem{at: s.at, responses: maps.Clone(s.responses), errors: maps.Clone(s.errors)}
	c.responses[key] = body
	return c
}

// without returns a copy of s with one response removed.
func (s *fakeSystem) without(key string) *fakeSystem {
	c := s.with(key, "")
	delete(c.responses, key)
	return c
}

// failing returns a copy of s in which one query fails.
func (s *fakeSystem) failing(key, body string) *fakeSystem {
	c := s.without(key)
	if c.errors == nil {
		c.errors = map[string]string{}
	}
	c.errors[key] = body
	return c
}

// edited returns a copy of s with old replaced in one response, which must contain it.
func (s *fakeSystem) edited(t *testing.T, key, old, replacement string) *fakeSystem {
	t.Helper()
	if !strings.Contains(s.responses[key], old) {
		t.Fatalf("%q is not in response %s", old, key)
	}
	return s.with(key, strings.ReplaceAll(s.responses[key], old, replacement))
}

var testTarget = mq.Target{Name: "QM1", Platform: mq.IBMi}

// read runs ReadJournal on s.
func (s *fakeSystem) read(t *testing.T) JournalState { return s.readAs(t, testTarget) }

func (s *fakeSystem) readAs(t *testing.T, target mq.Target) JournalState {
	t.Helper()
	state, err := ReadJournal(t.Context(), s, target)
	if err != nil {
		t.Fatal(err)
	}
	return state
}

// findingCodes returns the inventory's finding codes in order, separated by spaces. It
// omits not-checked, which TestSkippedChecksAreReported covers.
func findingCodes(state JournalState) string {
	var codes []string
	for _, f := range state.Inventory.Findings {
		if f.Code != finding.NotChecked {
			codes = append(codes, string(f.Code))
		}
	}
	return strings.Join(codes, " ")
}

// formatTimeline lists the last three characters of each receiver name, oldest first, as
// in "[005] 006 007". Brackets mark a receiver that is not on the system, and "[***]" one
// whose name is unknown.
func formatTimeline(state JournalState) string {
	var list []string
	for _, s := range state.Inventory.Segments {
		short := s.ID.Name[max(0, len(s.ID.Name)-3):]
		if s.State == recovery.Absent {
			short = "[" + short + "]"
		}
		list = append(list, short)
	}
	return strings.Join(list, " ")
}

// formatPoints lists the recovery points and holds, each with its kind and the last three
// digits of the oldest receiver that it needs. Each source of recovery points is listed
// separately, so a kind can appear twice. For fullSystem, the parts are:
//
//	published 008            the user space AMQJRNINF, which has the older of the two points
//	restart 009, media 008   the messages AMQ7460 and AMQ7462
//	restart 009, media 008   DISPLAY QMSTATUS
//
// Holds come last, as in "hold 007".
func formatPoints(state JournalState) string {
	var list []string
	for _, required := range state.Inventory.Required {
		i := slices.IndexFunc(state.Inventory.Segments, func(s recovery.Segment) bool { return s.From == required.From })
		name := "nothing"
		if i >= 0 {
			name = state.Inventory.Segments[i].ID.Name
		}
		list = append(list, required.Kind.String()+" "+name[max(0, len(name)-3):])
	}
	return strings.Join(list, ", ")
}

// deletions returns the segments that a strategy deletes.
func deletions(state JournalState, strategy recovery.Strategy) map[recovery.SegmentID]recovery.VerdictKind {
	rule := recovery.RetentionRule{Strategy: strategy, Unsaved: recovery.SaveUnsaved}
	found := make(map[recovery.SegmentID]recovery.VerdictKind)
	manager := recovery.Decide([]recovery.Inventory{state.Inventory}, rule).Managers[0]
	for i, v := range manager.Verdicts {
		if v.Kind.Deletes() {
			found[manager.Inventory.Segments[i].ID] = v.Kind
		}
	}
	return found
}

// formatDeletions lists the last three digits and the verdict of each deleted receiver.
func (s *fakeSystem) formatDeletions(t *testing.T, strategy recovery.Strategy) string {
	t.Helper()
	var list []string
	for id, kind := range deletions(s.read(t), strategy) {
		list = append(list, id.Name[len(id.Name)-3:]+" "+kind.String())
	}
	slices.Sort(list)
	return strings.Join(list, ", ")
}

func hasCode(state JournalState, code finding.Code) bool {
	return slices.ContainsFunc(state.Inventory.Findings, func(f finding.Finding) bool { return f.Code == code })
}

// fullSystem returns a system that responds to every query. It has the receivers
// AMQA000006 to 000010, of which 000010 is attached, and the store has copies of 000004
// to 000006. The restart point is in 000009 and the media recovery point in 000008. The
// journal is replicated to a remote journal. The current time is 2026-05-28 02:00 local
// time, which is 00:00 UTC.
func fullSystem() *fakeSystem {
	return &fakeSystem{
		at: time.Date(2026, 5, 28, 2, 0, 0, 0, time.FixedZone("", 2*60*60)),
		responses: map[string]string{
			"ini": "AllQueueManagers:\n   DefaultPrefix=/QIBM/UserData/mqm\n\n" +
				"QueueManager:\n   Name=QM2\n   Library=LIBB\n\nQueueManager:\n  Name = QM1\n   Prefix=/QIBM/UserData/mqm\n   Library  =  LIBA  \n   Directory=QM1\n",
			"journal": "JOURNAL_NAME,JOURNAL_LIBRARY,JOURNAL_TYPE,ATTACHED_JOURNAL_RECEIVER_NAME,ATTACHED_JOURNAL_RECEIVER_LIBRARY,MESSAGE_QUEUE,MESSAGE_QUEUE_LIBRARY,DELETE_RECEIVER_OPTION,RECEIVER_MAXIMUM_SIZE,NUMBER_JOURNAL_RECEIVERS,NUMBER_REMOTE_JOURNALS\n" +
				"AMQBJRN,LIBA,*REMOTE,AMQB000003,LIBA,QSYSOPR,QSYS,NO,MAXOPT2,1,0\n" +
				"AMQAJRN,LIBA,*LOCAL,AMQA000010,LIBA,QSYSOPR,QSYS,NO,MAXOPT2,5,1\n",
			"user space": "AMQA000008LIBA      20260527140535123\n",
			"messages": "MESSAGE_QUEUE_LIBRARY,MESSAGE_QUEUE_NAME,MESSAGE_ID,MESSAGE_TIMESTAMP,MESSAGE_TEXT,MESSAGE_TOKENS\n" +
				"LIBA,QMQMMSG,AMQ7460,2026-05-27-12.30.00.100000,journal information,AMQA000007LIBA      20260527123000000\n" +
				"LIBA,QMQMMSG,AMQ7462,2026-05-27-12.30.00.200000,journal information,AMQA000006LIBA      20260527110000000\n" +
				"LIBA,QMQMMSG,AMQ7460,2026-05-27-17.30.00.100000,journal information,AMQA000009LIBA      20260527160000500\n" +
				"LIBA,QMQMMSG,AMQ7462,2026-05-27-17.30.00.200000,journal information,AMQA000008LIBA      20260527140535123\n",
			"status": "QMNAME(QM1)  STATUS(RUNNING)  CURRLOG(AMQA000010)  RECLOG(AMQA000009)  MEDIALOG(AMQA000008)\n",
			"receivers": "JOURNAL_RECEIVER_LIBRARY,JOURNAL_RECEIVER_NAME,JOURNAL_LIBRARY,JOURNAL_NAME,STATUS,SIZE,FIRST_SEQUENCE_NUMBER,LAST_SEQUENCE_NUMBER,ATTACH_TIMESTAMP,DETACH_TIMESTAMP,PREVIOUS_JOURNAL_RECEIVER,PREVIOUS_JOURNAL_RECEIVER_LIBRARY,NEXT_JOURNAL_RECEIVER,NEXT_JOURNAL_RECEIVER_LIBRARY\n" +
				"LIBA,AMQA000006,LIBA,AMQAJRN,SAVED,100412,1,500,2026-05-27-10.15.00.000000,2026-05-27-12.20.00.000000,AMQA000005,LIBA,AMQA000007,LIBA\n" +
				"LIBA,AMQA000007,LIBA,AMQAJRN,SAVED,100412,501,900,2026-05-27-12.20.00.000000,2026-05-27-13.59.00.000000,AMQA000006,LIBA,AMQA000008,LIBA\n" +
				"LIBA,AMQB000003,LIBA,AMQBJRN,ATTACHED,100412,1,900,2026-05-27-12.20.00.000000,,,,,\n" +
				"LIBA,AMQA000008,LIBA,AMQAJRN,SAVED,100412,901,1200,2026-05-27-13.59.00.000000,2026-05-27-15.00.00.000000,AMQA000007,LIBA,AMQA000009,LIBA\n" +
				"LIBA,AMQA000009,LIBA,AMQAJRN,ONLINE,100412,1201,2000,2026-05-27-15.00.00.000000,2026-05-27-17.12.00.000000,AMQA000008,LIBA,AMQA000010,LIBA\n" +
				"LIBA,AMQA000010,LIBA,AMQAJRN,ATTACHED,1000,2001,2400,2026-05-27-17.12.00.000000,,AMQA000009,LIBA,,\n",
			"remote": "SOURCE_JOURNAL_LIBRARY,SOURCE_JOURNAL,REMOTE_DATABASE_NAME,REMOTE_JOURNAL_STATE,ESTIMATED_TIME_BEHIND\nLIBA,AMQAJRN,RDB2,*ACTIVE,0\n",
			"operator": "MESSAGE_QUEUE_LIBRARY,MESSAGE_QUEUE_NAME,MESSAGE_ID,MESSAGE_TIMESTAMP,MESSAGE_TEXT\n" +
				"QSYS,QSYSOPR,CPI70E3,2026-05-20-01.00.00.000000,journal AMQAJRN in LIBA\n",
			"store": "STORE,QUEUE_MANAGER,LIBRARY,SEGMENT,OPENED,CLOSED,FIRST,LAST,BYTES,SHA256,VERIFIED\n" +
				"vault,QM1,LIBA,AMQA000004,2026-05-27-05.00.00.000000,2026-05-27-08.00.00.000000,1,2,102821888,6f1e,YES\n" +
				"vault,QM1,LIBA,AMQA000005,2026-05-27-08.00.00.000000,2026-05-27-10.15.00.000000,1,2,102821888,6f1e,YES\n" +
				"vault,QM1,LIBA,AMQA000006,2026-05-27-10.15.00.000000,2026-05-27-12.20.00.000000,1,500,102821888,6f1e,YES\n",
			"history": "AT,KIND,LIBRARY,SEGMENT,POSITION\n2026-05-27T20:00:00Z,unneeded,LIBA,AMQA000006,\n2026-05-27T20:00:00Z,restart,LIBA,AMQA000009,x\n",
		},
	}
}

// minimalSystem returns the journal of fullSystem with the least data that still allows
// deletion. The receivers have numeric status codes (1 attached, 2 online, 3 saved) and
// do not name their previous and next receiver. The only recovery point has a time but no
// receiver name. The current time is unknown.
func minimalSystem() *fakeSystem {
	return &fakeSystem{responses: map[string]string{
		"ini":        fullSystem().responses["ini"],
		"journal":    "JOURNAL_NAME,JOURNAL_LIBRARY,NUMBER_JOURNAL_RECEIVERS,NUMBER_REMOTE_JOURNALS\nAMQAJRN,LIBA,5,0\n",
		"user space": "          LIBA      20260527140535123\n",
		"receivers": "JOURNAL_RECEIVER_LIBRARY,JOURNAL_RECEIVER_NAME,ATTACH_TIMESTAMP,DETACH_TIMESTAMP,STATUS\n" +
			"LIBA,AMQA000006,1260527101500,1260527122000,3\n" +
			"LIBA,AMQA000007,1260527122000,1260527135900,2\n" +
			"LIBA,AMQA000008,1260527135900,1260527150000,3\n" +
			"LIBA,AMQA000009,1260527150000,1260527171200,2\n" +
			"LIBA,AMQA000010,1260527171200,,1\n",
	}}
}

// archivedSystem returns a journal that has long been pruned with the fast-startup
// strategy: the media recovery point is in receiver 000005, which is only in the store,
// so MQ reports its name as asterisks. Receiver 000007 is on hold.
func archivedSystem() *fakeSystem {
	s := fullSystem()
	s.responses["user space"] = "**********LIBA      20260527090000000\n"
	s.responses["messages"] = "MESSAGE_ID,MESSAGE_TIMESTAMP,MESSAGE_TOKENS\n" +
		"AMQ7460,2026-05-27-17.30.00.100000,AMQA000009LIBA      20260527160000500\n" +
		"AMQ7462,2026-05-27-17.30.00.200000,**********LIBA      20260527090000000\n"
	s.responses["status"] = "QMNAME(QM1)  STATUS(RUNNING)\n"
	s.responses["holds"] = "ID,SINCE,UNTIL,LIBRARY,SEGMENT,REASON\n7,2026-05-27T08:00:00Z,2026-06-01T00:00:00Z,LIBA,AMQA000007,case 4711\n"
	return s
}

// TestHealthySystems checks the inventories and deletions for the unmodified fixtures.
// The tests in corruption_test.go damage these fixtures.
func TestHealthySystems(t *testing.T) {
	tests := []struct {
		name     string
		system   *fakeSystem
		strategy recovery.Strategy
		deletes  string // see formatDeletions
		findings string // see findingCodes
		timeline string // see formatTimeline
		points   string // see formatPoints
	}{
		{"full", fullSystem(), recovery.Conservative, "006 delete, 007 delete", "", "006 007 008 009 010",
			"published 008, restart 009, media 008, restart 009, media 008"},
		{"full", fullSystem(), recovery.FastStartup, "006 delete, 007 delete, 008 archive+delete", "", "006 007 008 009 010",
			"published 008, restart 009, media 008, restart 009, media 008"},
		{"full", fullSystem(), recovery.Aggressive, "006 delete, 007 delete, 008 archive+delete, 009 archive+delete", "", "006 007 008 009 010",
			"published 008, restart 009, media 008, restart 009, media 008"},
		{"minimal", minimalSystem(), recovery.Conservative, "006 delete, 007 archive+delete", "recovery-point-uncertain", "006 007 008 009 010", "published 008"},
		{"minimal", minimalSystem(), recovery.FastStartup, "", "recovery-point-uncertain", "006 007 008 009 010", "published 008"},
		{"minimal", minimalSystem(), recovery.Aggressive, "006 delete, 007 archive+delete, 008 archive+delete, 009 archive+delete", "recovery-point-uncertain", "006 007 008 009 010", "published 008"},
		{"archived", archivedSystem(), recovery.Conservative, "", "", "[005] 006 007 008 009 010", "published 005, restart 009, media 005, hold 007"},
		{"archived", archivedSystem(), recovery.FastStartup, "006 delete", "", "[005] 006 007 008 009 010", "published 005, restart 009, media 005, hold 007"},
		{"archived", archivedSystem(), recovery.Aggressive, "006 delete", "", "[005] 006 007 008 009 010", "published 005, restart 009, media 005, hold 007"},
	}
	for _, test := range tests {
		t.Run(test.name+"/"+test.strategy.String(), func(t *testing.T) {
			state := test.system.read(t)
			if got := formatTimeline(state); got != test.timeline {
				t.Errorf("timeline %s, want %s", got, test.timeline)
			}
			if got := formatPoints(state); got != test.points {
				t.Errorf("points %s, want %s", got, test.points)
			}
			if got := findingCodes(state); got != test.findings {
				t.Errorf("findings %q, want %q: %v", got, test.findings, state.Inventory.Findings)
			}
			test.system.userSpaceReads = 0 // reset the fake system for a second read
			if got := test.system.formatDeletions(t, test.strategy); got != test.deletes {
				t.Errorf("deletes %s, want %s", got, test.deletes)
			}
		})
	}
}
