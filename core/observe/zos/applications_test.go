package zos_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/transcript"
)

// connectionsResponse is a DISPLAY CONN response with connections of the queue manager,
// its channel initiator and some applications.
const connectionsResponse = `CSQM201I !QMBK CSQMDRTC DIS CONN DETAILS 417
CONN(C3E2D8D4C2D24040)
EXTCONN(E3C2D8D4C2D24040)
TYPE(CONN)
APPLTYPE(SYSTEM)
APPLTAG(QMBKMSTR)
CHANNEL( )
END CONN DETAILS
CSQM201I !QMBK CSQMDRTC DIS CONN DETAILS 418
CONN(C3E2D8D4C2D24041) TYPE(CONN) APPLTYPE(CHINIT) APPLTAG(QMBKCHIN) CHANNEL( )
END CONN DETAILS
CSQM201I !QMBK CSQMDRTC DIS CONN DETAILS 419
CONN(C3E2D8D4C2D24042) TYPE(CONN) APPLTYPE(CHINIT) APPLTAG(QMBKCHIN) CHANNEL(APP.SVRCONN)
END CONN DETAILS
CSQM201I !QMBK CSQMDRTC DIS CONN DETAILS 420
CONN(C3E2D8D4C2D24043) TYPE(CONN) APPLTYPE(BATCH) APPLTAG(PAYROLL) CHANNEL( )
END CONN DETAILS
CSQM201I !QMBK CSQMDRTC DIS CONN DETAILS 421
CONN(C3E2D8D4C2D24044) TYPE(CONN) APPLTYPE(BATCH) APPLTAG(PAYROLL) CHANNEL( )
END CONN DETAILS
CSQ9022I !QMBK CSQMDRTC ' DIS CONN' NORMAL COMPLETION
`

const noConnectionsResponse = "CSQM297I !QMBK CSQMDRTC NO CONN FOUND MATCHING REQUEST CRITERIA\nCSQ9022I !QMBK CSQMDRTC ' DIS CONN' NORMAL COMPLETION\n"

// readWithBackupMember reads the applications connected to backup, the member that is
// configured to take structure backups. It also returns the DISPLAY CONN queries that
// were sent.
func readWithBackupMember(t *testing.T, text, backup string) (zos.Group, []string) {
	t.Helper()
	parsed, err := transcript.Parse("group.mqt", strings.NewReader(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	target := parsed.Targets()[0]
	target.Backup = backup
	querier := &connRecorder{Querier: parsed.Player()}
	g, err := zos.Read(t.Context(), querier, target, zos.Applications)
	if err != nil {
		t.Fatal(err)
	}
	return g, querier.queries
}

// connRecorder is a querier that records the DISPLAY CONN queries passing through it.
type connRecorder struct {
	mq.Querier
	queries []string
}

func (r *connRecorder) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if strings.Contains(q.Text, "CONN") {
		r.queries = append(r.queries, q.QueueManager+": "+q.Text)
	}
	return r.Querier.Query(ctx, q)
}

// Only the member that takes structure backups is asked for its connections. The
// connections of the queue manager itself and of its channel initiator do not count as
// applications. A missing response means that the applications are unknown, not that
// there are none.
func TestApplications(t *testing.T) {
	applications := []zos.Application{{Type: "BATCH", Name: "PAYROLL", Count: 2}, {Type: "CHINIT", Name: "QMBKCHIN", Channel: "APP.SVRCONN", Count: 1}}
	const header = ">>> MQSC QSG1: DISPLAY CONN\n"
	// routed wraps body in the messages that appear when QMA1 routes the command to QMBK.
	routed := func(body string) string {
		return "CSQN137I !QMA1 CSQNDISP 'DISPLAY CONN' accepted for CMDSCOPE(QMBK), sent to 1\nCSQN121I !QMA1 CSQNRQST 'DISPLAY CONN' command responses from QMBK\n" + body +
			"CSQN122I !QMA1 CSQNRQST 'DISPLAY CONN' command for CMDSCOPE(QMBK) normal completion\n"
	}
	tests := map[string]struct {
		text  string // transcript blocks
		known bool   // expected value of Member.ApplicationsKnown
		want  []zos.Application
	}{
		"applications are connected":               {header + routed(connectionsResponse), true, applications},
		"the member is queried directly":           {">>> MQSC QMBK: DISPLAY CONN\n" + connectionsResponse, true, applications},
		"no connections":                           {header + routed(noConnectionsResponse), true, nil},
		"only the queue manager's own connections": {header + routed(connectionsResponse[:strings.Index(connectionsResponse, "CSQM201I !QMBK CSQMDRTC DIS CONN DETAILS 419")]), true, nil},
		"no response":                              {"", false, nil},
		"member inactive":                          {header + "CSQN132E !QMA1 CSQNDISP CMDSCOPE ERROR, QUEUE MANAGER QMBK INACTIVE\nCSQ9023E !QMA1 CSQNDISP ' DISPLAY CONN' ABNORMAL COMPLETION\n", false, nil},
		"command failed":                           {header + routed("CSQM090E !QMBK CSQMDRTC FAILURE REASON CODE X'00D44001'\nCSQ9023E !QMBK CSQMDRTC ' DIS CONN' ABNORMAL COMPLETION\n"), false, nil},
		"the reply is from another member":         {header + strings.ReplaceAll(connectionsResponse, "!QMBK", "!QMA1"), false, nil},
		"an old release reports no APPLTYPE":       {header + routed("CSQM201I !QMBK CSQMDRTC DIS CONN DETAILS\nCONN(C3E2D8D4C2D24042)\nAPPLTAG(CICSP01)\nEND CONN DETAILS\n"), true, []zos.Application{{Name: "CICSP01", Count: 1}}},
		"truncated output":                         {header + routed("CSQM201I !QMBK CSQMDRTC DIS CONN DETAILS\nCONN(C3E2D8D4C2D24040)\nAPPLTYPE(SYSTEM)\nEND CONN DETAILS\nCSQM298I !QMBK CSQMDRTC TOTAL MESSAGE LENGTH ALLOWED FOR CONSOLE EXCEEDED\n"), false, nil},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			g, queries := readWithBackupMember(t, string(groupTranscript(test.text)), "QMBK")
			m, _ := g.Member("QMBK")
			if m.ApplicationsKnown != test.known {
				t.Errorf("ApplicationsKnown = %v, want %v", m.ApplicationsKnown, test.known)
			}
			if diff := cmp.Diff(test.want, m.Applications); diff != "" {
				t.Error(diff)
			}
			const query = "DISPLAY CONN(*) WHERE(APPLTYPE NE SYSTEM) TYPE(CONN) APPLTYPE APPLTAG CHANNEL"
			if len(queries) == 0 || queries[0] != "QSG1: "+query+" CMDSCOPE(QMBK)" || slices.Contains(queries, "QMA1: "+query) {
				t.Errorf("queries = %q, want the first routed to QMBK and none sent to QMA1", queries)
			}
			for _, f := range g.Findings {
				if strings.Contains(f.Message, "DISPLAY CONN") {
					t.Errorf("unexpected finding for optional data: %+v", f)
				}
			}
		})
	}
	// No query is sent if the backup member is not configured or is not in the group.
	for _, backup := range []string{"", "QMX9"} {
		if _, queries := readWithBackupMember(t, string(groupTranscript(header+connectionsResponse)), backup); len(queries) > 0 {
			t.Errorf("backup member %q: unexpected queries %q", backup, queries)
		}
	}
}
