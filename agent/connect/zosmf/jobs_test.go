package zosmf

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// z/OSMF returns the carriage control character as the first column of each record. The
// layouts are those of DFSMS Access Method Services Commands, "Interpreting LISTCAT Output
// Listings", and of ICH408I in Security Server RACF Messages and Codes.
const (
	pageHeading = "1IDCAMS  SYSTEM SERVICES                                           TIME: 04:00:01        05/28/26     PAGE      1\n"
	idcamsTail  = "0IDC0001I FUNCTION COMPLETED, HIGHEST CONDITION CODE WAS 0\n0\n0IDC0002I IDCAMS PROCESSING COMPLETE. MAXIMUM CONDITION CODE WAS 0\n"
	listing     = pageHeading + "0\n  LISTCAT LEVEL(MQ.ARC1) ALL\n" + pageHeading +
		"-                             LISTING FROM CATALOG -- UCAT.MQ\n0NONVSAM ------- MQ.ARC1.A0000001\n      HISTORY\n" + pageHeading +
		"0       DATASET-OWNER-----(NULL)     CREATION--------2026.140\n0NONVSAM ------- MQ.ARC1.A0000002\n" + idcamsTail
	deleted    = pageHeading + "0\n  DELETE 'MQ.ARC1.A0000001' NONVSAM NOPURGE\n0IDC0550I ENTRY (A) MQ.ARC1.A0000001 DELETED\n" + idcamsTail
	racfJobLog = ` 04.00.01 JOB00042  $HASP373 MQHKABCD STARTED - INIT 1    - CLASS A        - SYS SYSA
 04.00.01 JOB00042  ICH408I USER(MQHK    ) GROUP(MQADM   ) NAME(HOUSEKEEPING        )  417
    417               MQ.ARC1.A0000001 CL(DATASET ) VOL(MQA001)
    417               INSUFFICIENT ACCESS AUTHORITY
    417               FROM MQ.** (G)
    417               ACCESS INTENT(ALTER  )  ACCESS ALLOWED(READ   )
 04.00.01 JOB00042  $HASP395 MQHKABCD ENDED - RC=0008
`
	racfText = "ICH408I USER(MQHK ) GROUP(MQADM ) NAME(HOUSEKEEPING ) MQ.ARC1.A0000001 CL(DATASET ) VOL(MQA001) " +
		"INSUFFICIENT ACCESS AUTHORITY FROM MQ.** (G) ACCESS INTENT(ALTER ) ACCESS ALLOWED(READ ); ask"
)

var (
	listcat        = mq.Query{Language: mq.IDCAMS, QueueManager: "QMA1", Text: "LISTCAT LEVEL(MQ.ARC1) ALL"}
	logMap         = mq.Query{Language: mq.Job, QueueManager: "QMA1", Text: "CSQJU004"}
	deleteCommand  = sdk.Command{Language: mq.IDCAMS, QueueManager: "QMA1", Text: "DELETE 'MQ.ARC1.A0000001' NONVSAM NOPURGE"}
	migrateCommand = sdk.Command{Language: mq.TSO, QueueManager: "QMA1", Text: "HMIGRATE 'MQ.ARC1.A0000001' WAIT"}
)

func sysprint(text string) map[string]string { return map[string]string{"SYSPRINT": text} }

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) || strings.Contains(err.Error(), testPassword) {
		t.Errorf("got error %v, want one with %q", err, text)
	}
}

func TestQueryReadsOutputAndPurges(t *testing.T) {
	polls := 0
	jes := &fakeJES{code: "CC 0004", spool: map[string]string{"JESMSGLG": "log\n", "SYSPRINT": listing}}
	jes.fault = func(kind string, w http.ResponseWriter) bool { polls++; return polls < 4 && cut("status")(kind, w) }
	r := &reader{Transport: newTransport(t, jes)}
	response, err := r.Query(t.Context(), listcat)
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := idcams.Parse(response.Body)
	if err != nil || len(parsed.NonVSAM) != 2 || parsed.NonVSAM[0].Creation.YearDay() != 140 {
		t.Errorf("got %+v, %v", parsed, err)
	}
	if got, want := strings.Join(jes.requests, " "), "submit status status status files records purge"; got != want {
		t.Errorf("got requests %q, want %q", got, want)
	}
}

func TestFailedQueryKeepsItsJob(t *testing.T) {
	for name, test := range map[string]struct {
		jes   *fakeJES
		query mq.Query
		want  string
	}{
		"records missing":    {&fakeJES{code: "CC 0000", spool: sysprint(listing), lostLines: 1}, listcat, "but z/OSMF sent"},
		"no closing message": {&fakeJES{code: "CC 0000", spool: sysprint(strings.TrimSuffix(listing, idcamsTail))}, listcat, "IDC0002I"},
		"response cut":       {&fakeJES{code: "CC 0000", spool: sysprint("\n"), fault: cut("records")}, listcat, "incomplete"},
		"output not held":    {&fakeJES{code: "CC 0000"}, listcat, "MSGCLASS"},
		"code 12":            {&fakeJES{code: "CC 0012", spool: sysprint(listing)}, listcat, "CC 0012"},
		"entry not listed":   {&fakeJES{code: "CC 0004", spool: sysprint("0IDC3018I SECURITY VERIFICATION FAILED\n" + listing)}, listcat, "IDC3018I SECURITY"},
		"no authority":       {&fakeJES{code: "ABEND S913", spool: map[string]string{"JESMSGLG": racfJobLog}}, logMap, racfText},
		"not submitted":      {&fakeJES{code: "SEC ERROR"}, logMap, "JESJOBS"},
		"no library": {
			&fakeJES{code: "JCL ERROR", spool: map[string]string{"JESYSMSG": " IEFA107I MQHKABCD RUN STEPLIB - DATA SET MQ940.SCSQANLE NOT FOUND\n"}},
			logMap, `MQ940.SCSQANLE NOT FOUND; check "hlq"`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := &reader{Transport: newTransport(t, test.jes)}
			response, err := r.Query(t.Context(), test.query)
			wantError(t, err, test.want)
			wantError(t, err, "(JOB00042)")
			if len(response.Body) > 0 || test.jes.count("purge") > 0 {
				t.Errorf("got output %q and requests %v", response.Body, test.jes.requests)
			}
		})
	}
}

func TestReaderSubmitsNothingThatModifies(t *testing.T) {
	jes := &fakeJES{code: "CC 0000"}
	r := &reader{Transport: newTransport(t, jes)}
	for _, q := range []mq.Query{
		{Language: mq.IDCAMS, Text: deleteCommand.Text},
		{Language: mq.IDCAMS, Text: "LISTCAT ALL\n" + deleteCommand.Text},
		{Language: mq.IDCAMS, Text: "LISTCAT OUTFILE(X)"},
		{Language: mq.TSO, Text: migrateCommand.Text},
		{Language: mq.Job, QueueManager: "QMA1", Text: "IEFBR14"},
		{Language: mq.DB2, Text: "CSQ.ADMIN_B_STRBACKUP"},
	} {
		if _, err := r.Query(t.Context(), q); err == nil || jes.count("submit") > 0 {
			t.Fatalf("%s was submitted", q)
		}
	}
}

func TestSubmit(t *testing.T) {
	migration := func(message string) map[string]string {
		return map[string]string{"SYSTSPRT": "1READY\n  " + migrateCommand.Text + "\n " + message + "\n READY\n END\n"}
	}
	const mayRun, ended = "may run", "ended"
	for name, test := range map[string]struct {
		jes     *fakeJES
		command sdk.Command
		state   sdk.State
		job     string // what the TimeoutError says; empty if there is none
		want    string // in the error, or else the output
	}{
		"deleted":          {&fakeJES{code: "CC 0000", spool: sysprint(deleted)}, deleteCommand, sdk.Done, "", "IDC0550I ENTRY (A) MQ.ARC1.A0000001 DELETED\nIDC0001I"},
		"purge fails":      {&fakeJES{code: "CC 0000", spool: sysprint(deleted), fault: cut("purge")}, deleteCommand, sdk.Done, "", "IDC0550I"},
		"migrated":         {&fakeJES{code: "CC 0000", spool: migration("ARC1000I MQ.ARC1.A0000001 MIGRATE PROCESSING ENDED")}, migrateCommand, sdk.Done, "", "ARC1000I MQ"},
		"not migrated":     {&fakeJES{code: "CC 0000", spool: migration("ARC1001I MQ.ARC1.A0000001 MIGRATE FAILED, RC=0045, REAS=0006")}, migrateCommand, sdk.Failed, "", "RC=0045"},
		"no authority":     {&fakeJES{code: "CC 0008", spool: map[string]string{"JESMSGLG": racfJobLog}}, deleteCommand, sdk.Failed, "", racfText},
		"forbidden":        {&fakeJES{fault: respond("submit", 403, "")}, deleteCommand, sdk.Failed, "", "IZUUSER"},
		"abend":            {&fakeJES{code: "ABEND S222"}, deleteCommand, sdk.Unknown, "", "(JOB00042): ended with ABEND S222"},
		"output cut":       {&fakeJES{code: "CC 0000", spool: sysprint(deleted), fault: cut("records")}, deleteCommand, sdk.Unknown, "", "incomplete"},
		"submit cut":       {&fakeJES{cancelCode: "CANCELED", fault: cut("submit")}, deleteCommand, sdk.Unknown, ended, "has ended with CANCELED"},
		"submit cut, ran":  {&fakeJES{code: "CC 0000", fault: cut("submit")}, deleteCommand, sdk.Unknown, ended, "has ended with CC 0000"},
		"submit, list cut": {&fakeJES{cancelCode: "CANCELED", fault: cut("submit list")}, deleteCommand, sdk.Unknown, mayRun, "job MQHK"},
		"gateway timeout":  {&fakeJES{cancelCode: "CANCELED", fault: respond("submit", 504, "<html>")}, deleteCommand, sdk.Unknown, ended, "HTTP 504"},
		"status cut":       {&fakeJES{cancelCode: "CANCELED", fault: cut("status")}, deleteCommand, sdk.Unknown, mayRun, "cancel it yourself"},
		"password expires": {&fakeJES{fault: respond("status", 401, "")}, deleteCommand, sdk.Unknown, mayRun, "cancel it yourself"},
	} {
		t.Run(name, func(t *testing.T) {
			response, err := submitter{newTransport(t, test.jes)}.Submit(t.Context(), test.command)
			job := ""
			if timeout := new(connect.TimeoutError); errors.As(err, &timeout) {
				job = map[bool]string{true: ended, false: mayRun}[timeout.JobEnded]
			}
			if state := connect.Outcome(err); state != test.state || job != test.job {
				t.Errorf("got %v, %q, want %v, %q: %v", state, job, test.state, test.job, err)
			}
			if test.state != sdk.Done {
				wantError(t, err, test.want)
			} else if !strings.HasPrefix(string(response.Body), test.want) {
				t.Errorf("got output %q", response.Body)
			}
			if test.jes.count("submit") != 1 || (test.jes.count("purge") == 1) != (test.state == sdk.Done) {
				t.Errorf("got requests %v", test.jes.requests)
			}
		})
	}
}

func TestQueuedDeleteIsCanceled(t *testing.T) {
	// A job that starts just before the cancel ends with S222.
	for cancelCode, wantEnded := range map[string]bool{"CANCELED": true, "ABEND S222": false, "": false} {
		ctx, cancel := context.WithCancel(t.Context())
		jes := &fakeJES{cancelCode: cancelCode, fault: func(kind string, _ http.ResponseWriter) bool {
			if kind == "status" {
				cancel()
			}
			return false
		}}
		_, err := submitter{newTransport(t, jes)}.Submit(ctx, deleteCommand)
		cancel()
		if timeout := new(connect.TimeoutError); !errors.As(err, &timeout) || timeout.JobEnded != wantEnded || jes.count("cancel") == 0 {
			t.Errorf("%q: got %+v after %v", cancelCode, err, jes.requests)
		}
	}
}

func TestJobThatNeverStarts(t *testing.T) {
	jes := &fakeJES{}
	r := &reader{Transport: newTransport(t, jes)}
	r.startTimeout = 0
	for range 2 {
		_, err := r.Query(t.Context(), listcat)
		wantError(t, err, "(JOB00042): it did not start (Job class is held)")
	}
	if jes.count("submit") != 1 || jes.count("purge") != 1 {
		t.Errorf("got requests %v", jes.requests)
	}
}

func TestWrongPasswordIsSentOnce(t *testing.T) {
	jes := &fakeJES{fault: respond("submit", http.StatusUnauthorized, "")}
	transport := newTransport(t, jes)
	r := &reader{Transport: transport}
	for _, q := range []mq.Query{listcat, logMap, {Language: mq.Syslog, QueueManager: "QMA1"}} {
		if _, err := r.Query(t.Context(), q); !errors.Is(err, connect.ErrAuthentication) {
			t.Errorf("%s: got %v", q, err)
		}
	}
	_, err := submitter{transport}.Submit(t.Context(), deleteCommand)
	wantError(t, err, `"password"`)
	if connect.Outcome(err) != sdk.Failed || len(jes.requests) != 1 {
		t.Errorf("got %v after %v", err, jes.requests)
	}
}

// A job that an earlier process left queued is found by its name.
func TestCancelJobs(t *testing.T) {
	for name, test := range map[string]struct {
		jes     *fakeJES
		cancels int
		want    string
	}{
		"queued":   {&fakeJES{cancelCode: "CANCELED"}, 1, ""},
		"ended":    {&fakeJES{code: "CC 0000"}, 0, ""},
		"refused":  {&fakeJES{}, 1, "(JOB00042) has status INPUT"},
		"running":  {&fakeJES{fault: respond("list", 200, `[{"jobname":"MQHK0AAA","jobid":"JOB00042","status":"ACTIVE"}]`)}, 0, "(JOB00042) has status ACTIVE"},
		"list cut": {&fakeJES{fault: cut("list")}, 0, "cannot list the jobs MQHK"},
	} {
		t.Run(name, func(t *testing.T) {
			// Submit a job only to get its name.
			first := &fakeJES{fault: respond("submit", 400, "{}")}
			_, _ = submitter{newTransport(t, first)}.Submit(t.Context(), deleteCommand)
			first.mu.Lock()
			test.jes.name = first.name
			first.mu.Unlock()
			err := connect.CancelJobs(t.Context(), submitter{newTransport(t, test.jes)})
			if test.want != "" {
				wantError(t, err, test.want)
			} else if err != nil {
				t.Error(err)
			}
			if n := test.jes.count("cancel"); n != test.cancels {
				t.Errorf("%d requests to cancel, want %d", n, test.cancels)
			}
		})
	}
}
