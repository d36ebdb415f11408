package simulator

import (
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/charmap"

	"github.com/mqhk/mqhk/agent/connect/pase"
	"github.com/mqhk/mqhk/agent/connect/ssh"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// These tests compare the replies of the IBM i simulator with those in
// testdata/layout/ibmi, of which some were corrected from real output. Use -update only
// for a deliberate change of layout.

var (
	// ibmiVariable matches times, job numbers, message keys and free space.
	ibmiVariable = lazyregexp.New(`\d\d\.\d\d\.\d\d(\.\d+)?|\d\d:\d\d:\d\d|20260105\d{9}|\b\d{6}/|free \d+`)
	// ibmiVariableColumn matches the columns whose numbers have no fixed width.
	ibmiVariableColumn = lazyregexp.New(`^(SIZE|TOTAL_SIZE_.*|NUMBER_OF_JOURNAL_ENTRIES|.*_SEQUENCE_NUMBER|TOTAL_CAPACITY_AVAILABLE)$`)
	ibmiMessageKey     = lazyregexp.New(`,"?[0-9A-F]{8}"?,`)
	ibmiDigit          = lazyregexp.New(`\d`)
	// ibmiOwnMessage matches a message that exists only in the simulator.
	ibmiOwnMessage = lazyregexp.New(`^SIM\d{4}: .*`)
)

// ibmiLayout returns the lines of replies, with the values masked that do not belong to
// the layout. Messages that then look alike are listed once.
func ibmiLayout(replies string) []string {
	var lines, columns []string
	for line := range strings.SplitSeq(strings.ReplaceAll(replies, "\r\n", "\n"), "\n") {
		previous := strings.Join(lines[max(len(lines)-1, 0):], "")
		switch fields := strings.Split(line, ","); {
		case strings.HasPrefix(line, ">>> "):
			columns = nil
		case strings.HasPrefix(previous, ">>> HISTORY"): // the agent's own records
			continue
		case strings.HasPrefix(previous, ">>> SQL"):
			columns = fields
		case strings.HasSuffix(previous, " BASE64"):
			content, _ := base64.StdEncoding.DecodeString(line) // what is invalid shows as a difference
			line, _ = charmap.CodePage037.NewDecoder().String(string(content))
		case len(fields) == len(columns):
			for i, column := range columns {
				if ibmiVariableColumn.MatchString(column) {
					fields[i] = regexp.MustCompile(`\d+`).ReplaceAllString(fields[i], "N")
				}
			}
			line = strings.Join(fields, ",")
		}
		line = ibmiVariable.ReplaceAllStringFunc(line, func(value string) string { return ibmiDigit.ReplaceAllString(value, "9") })
		line = ibmiOwnMessage.ReplaceAllString(line, "SIM")
		if slices.Contains(columns, "MESSAGE_KEY") {
			line = ibmiMessageKey.ReplaceAllString(line, ",KEY,")
			if start := slices.Index(lines, strings.Join(columns, ",")); start >= 0 && strings.Contains(line, ",KEY,") && slices.Contains(lines[start:], line) {
				continue
			}
		}
		lines = append(lines, line)
	}
	return lines
}

func checkIBMiLayout(t *testing.T, name, replies string) {
	t.Helper()
	file := filepath.Join("testdata", "layout", "ibmi", name+".txt")
	if *harness.Update {
		harness.WriteFile(t, file, replies)
	}
	saved, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(ibmiLayout(string(saved)), ibmiLayout(replies)); diff != "" {
		t.Errorf("%s (-saved +got):\n%s", file, diff)
	}
}

// newLayoutEstate returns an estate with a message and with a saved, an unsaved and an
// attached receiver. QGPL/PART has a copy of the second one from when it was attached.
func newLayoutEstate(t *testing.T) simDir {
	t.Helper()
	testrun.Integration(t)
	estate := simDir(filepath.Join(t.TempDir(), "estate"))
	estate.run(t, "init", "ORDERS", "--zone", "Europe/Berlin", "--threshold", "4MiB", "--asp", "900MiB", "--no-sync")
	estate.run(t, "cl", "ORDERS", changeOrdersReceiver, "CRTUSRPRF USRPRF(MQHK) PASSWORD(*NONE)", "CRTSAVF FILE(QGPL/PART)",
		"SAVOBJ OBJ(AMQA*) LIB(QMORDERS) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(QGPL/PART)")
	estate.commitMessage(t, "ORDERS")
	estate.run(t, "cl", "ORDERS", changeOrdersReceiver)
	estate.commitMessage(t, "ORDERS")
	return estate
}

func TestIBMiReplyLayouts(t *testing.T) {
	original := newLayoutEstate(t)
	const end, start = "ENDMQM MQMNAME(ORDERS)", "STRMQM MQMNAME(ORDERS)"
	for state, commands := range map[string][][]string{
		"running":   nil,
		"ended":     {{"cl", "ORDERS", end}},
		"crashed":   {{"fault", "ORDERS", "crash"}},
		"open_unit": {{"fault", "ORDERS", "open-unit", unusedQueue}, {"cl", "ORDERS", changeOrdersReceiver, recordOrdersImages}},
		"lost":      {{"cl", "ORDERS", end, start}, {"fault", "ORDERS", "lose-receiver", "AMQA000000"}, {"cl", "ORDERS", end, start}},
		"partial": {{"fault", "ORDERS", "crash"}, {"fault", "ORDERS", "lose-receiver", "AMQA000001"}, {"cl", "ORDERS", start},
			{"cl", "ORDERS", "RSTOBJ OBJ(AMQA000001) SAVLIB(QMORDERS) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(QGPL/PART)", start}},
		"damaged": {{"fault", "ORDERS", "damage", unusedQueue}, {"cl", "ORDERS", recordOrdersImages}},
		"inquiry": {{"cl", "ORDERS", "DLTJRNRCV JRNRCV(QMORDERS/AMQA000000)", "DLTJRNRCV JRNRCV(QMORDERS/AMQA000001)"}},
		"remote":  {{"cl", "ORDERS", "ADDMQMJRN MQMNAME(ORDERS) JRN(*DFT) RMTJRNRDB(BACKUP) RMTJRNSTS(*ACTIVE)"}},
	} {
		t.Run(state, func(t *testing.T) {
			estate := original.clone(t)
			for _, command := range commands {
				out, _ := estate.try(command...) // some must fail, as the replies then show
				t.Log(out)
			}
			checkIBMiLayout(t, state, harness.Run(t, "target", "record", "--estate", string(estate)))
		})
	}
}

// The replies to connection "ssh", for a user with all authorities and one with none.
func TestIBMiReplyLayoutsOverSSH(t *testing.T) {
	for _, user := range []string{"QMQM", "MQHK"} {
		t.Run(user, func(t *testing.T) {
			server, bin := harness.ServeIBMi(t, string(newLayoutEstate(t)), user)
			config := t.TempDir()
			harness.WriteFile(t, filepath.Join(config, "site.hcl"), "queue_manager \"ORDERS\" {\nplatform = \"ibmi\"\nzone = \"Europe/Berlin\"\n"+sshtest.Block(server.Endpoint)+"}\n")
			var replies strings.Builder
			harness.Execute([]string{"--config", config, "target", "record"}, &replies, &replies)

			// The queries of "target check", of media images and of a waiting deletion.
			// "target discover" reads only mqs.ini, which is recorded above.
			reader, err := pase.New(new(ssh.Pool).Client(ssh.Settings{Endpoint: server.Endpoint}), 0).Reader(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer reader.Close()
			for _, q := range []mq.Query{
				{Language: mq.SQL, Text: "QSYS2.OBJECT_PRIVILEGES SYSTEM_OBJECT_SCHEMA='QSYS' AND SYSTEM_OBJECT_NAME='DLTJRNRCV' AND OBJECT_TYPE='*CMD'"},
				{Language: mq.SQL, Text: "QSYS2.ASP_INFO ASP_NUMBER='1'"},
				{Language: mq.SQL, Text: "QSYS2.LIBRARY_INFO LIBRARY_NAME='QGPL'"},
				{Language: mq.SQL, Text: "QSYS2.OBJECT_STATISTICS OBJLIB='QMORDERS' OBJNAME='AMQA000000'"},
				{Language: mq.SQL, Text: "QSYS2.ACTIVE_JOB_INFO JOB_STATUS='MSGW'"},
				{Language: mq.MQSC, Text: "DISPLAY QSTATUS(" + unusedQueue + ") TYPE(QUEUE) ALL"},
			} {
				q.QueueManager = "ORDERS"
				response, err := reader.Query(t.Context(), q)
				fmt.Fprintf(&replies, ">>> %s\n%s>>> error: %v\n", q, response.Body, err)
			}

			// The output of PASE's "system" utility, undecoded. Standard input follows " < ".
			const db2 = "CALL PGM(QSYS/QZDFMDB2) PARM('-d' '-i' '-t')"
			commands, err := os.ReadFile(filepath.Join("testdata", "layout", "ibmi", "ssh_"+strings.ToLower(user)+".cl"))
			if err != nil {
				t.Fatal(err)
			}
			for line := range strings.Lines(strings.ReplaceAll(string(commands), "$DB2", db2)) {
				command, input, _ := strings.Cut(line, " < ")
				cmd := exec.Command(filepath.Join(bin, "system"), strings.TrimSpace(command))
				var stderr strings.Builder
				cmd.Stdin, cmd.Stderr = strings.NewReader(input), &stderr
				stdout, err := cmd.Output()
				fmt.Fprintf(&replies, ">>> system %s%s>>> error: %v\n%s", line, stdout, err, &stderr)
			}
			checkIBMiLayout(t, "ssh_"+strings.ToLower(user), replies.String())
		})
	}
}
