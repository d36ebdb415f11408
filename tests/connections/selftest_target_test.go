package connections

import (
	"archive/zip"
	"encoding/pem"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// selftest runs the read-only self-test, checks that the bundle contains neither the target's
// name nor the secrets, and unpacks it into the directory "bundle".
func (s remoteSite) selftest(status int, target string, secrets ...string) string {
	s.t.Helper()
	file := s.t.TempDir() + "/bundle.zip"
	out := s.run(status, "selftest", target, "--output", file)
	bundle, err := zip.OpenReader(file)
	if err != nil {
		s.t.Fatal(err)
	}
	defer bundle.Close()
	if info, _ := os.Stat(file); info.Mode() != 0o600 && runtime.GOOS != "windows" {
		s.t.Errorf("the bundle has mode %s", info.Mode())
	}
	for _, entry := range bundle.File {
		content, _ := fs.ReadFile(bundle, entry.Name)
		harness.WriteFile(s.t, s.path("bundle/"+entry.Name), string(content))
		for _, secret := range append(secrets, target) {
			if i := strings.Index(string(content), secret); i >= 0 {
				s.t.Errorf("%s contains %.80s", entry.Name, content[i:])
			}
		}
	}
	return out
}

func TestSelftestOfTarget(t *testing.T) {
	for _, test := range []struct{ name, init, block string }{
		{"ORDERS", "--threshold 512KiB", "queue_manager \"ORDERS\" {\nplatform = \"ibmi\"\n"},
		{"PAYMENTS", "--platform multiplatforms --pages 64 --primaries 10", "queue_manager \"PAYMENTS\" {\nplatform = \"multiplatforms\"\n"},
		{"QSG1", "--platform zos --members QM01 --backup-member QMBK", "sharing_group \"QSG1\" {\nmembers = [\"QM01\", \"QMBK\"]\nbackup_queue_manager = \"QMBK\"\n"},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := newRemoteSite(t)
			s.sim(append([]string{"init", test.name, "--no-sync"}, strings.Fields(test.init)...)...)
			s.sim("workload", test.name, "office", "--seed", "7")
			s.sim("advance", "1h")
			s.configure(test.block + "zone = \"UTC\"\nconnection \"sim\" {\nestate = \"../estate\"\n}\n}\n")
			if test.name == "QSG1" {
				s.sim("mqsc", "QMBK", "BACKUP CFSTRUCT(*)")
				s.sim("advance", "5m")
			}
			before := harness.SnapshotDir(t, s.path("estate"))
			s.selftest(0, test.name, "QM01", "TestSelftest")
			if diff := cmp.Diff(before, harness.SnapshotDir(t, s.path("estate"))); diff != "" {
				t.Errorf("the estate changed: %s", diff)
			}
			totals := func(args ...string) any {
				return harness.PlanJSON(t, append(append(s.flags(), "--policy", "conservative"), args...)...)["totals"]
			}
			if diff := cmp.Diff(totals(), totals("--transcript", s.path("bundle/target.mqt"))); diff != "" {
				t.Errorf("the plan from the bundle differs: %s", diff)
			}

			recorded := s.run(0, "target", "record")
			s.configure(test.block + "zone = \"UTC\"\nconnection \"transcript\" {\npath = \"../garbled.mqt\"\n}\n}\n")
			seen := map[string]bool{}
			languages := map[string]bool{} // each is garbled at least once
			for _, at := range regexp.MustCompile(`(?m)^>>> (.*?)(?: BASE64)?\n(?:[^>\n].*\n|\n)+`).FindAllStringSubmatchIndex(recorded, -1) {
				query := recorded[at[2]:at[3]]
				if seen[query] || regexp.MustCompile(`^(NOTE|HOLD|STORE|HISTORY|ZEROED) `).MatchString(query) {
					continue
				}
				seen[query] = true
				language, _, _ := strings.Cut(query, " ")
				if languages[language] && len(seen)%testrun.Pick(4, 1) != 0 {
					continue
				}
				languages[language] = true
				for _, garbage := range testrun.Sample(1, "\nBefehl unbekannt\n", " BASE64\nAAHY1NbZxA==\n", "\n7#\"x, ODD(\n") {
					harness.WriteFile(t, s.path("garbled.mqt"), recorded[:at[3]]+garbage+recorded[at[1]:])
					if !strings.Contains(s.selftest(1, test.name, "QM01"), "FAILED  reply to "+query) {
						t.Errorf("%q was accepted as the reply to %s", garbage, query)
					}
				}
			}
			if len(seen) < 8 {
				t.Errorf("only %d replies were garbled", len(seen))
			}
			harness.WriteFile(t, s.path("garbled.mqt"), strings.NewReplacer("ATTACH_TIMESTAMP", "X", "RECLOG(", "X(", "BKUPSRBA", "X").Replace(recorded))
			s.match(s.selftest(1, test.name), `FAILED +(plans from|log and recovery points)`)
		})
	}
}

func TestSelftestHidesNamesInErrors(t *testing.T) {
	s := newRemoteSite(t)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusBadRequest)
		fmt.Fprint(w, `{"error":[{"msgId":"MQWB0001E","message":"carol used hunter-4711 on 10.1.2.3 in /home/dave for queue manager SECRETQM, SHA256:AbCdEfGh pwd=swordfish"}]}`)
	}))
	defer server.Close()
	harness.WriteFile(t, s.path("mqhk.d/ca.pem"), string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	harness.WriteFile(t, s.path("mqhk.d/password"), "hunter-4711")
	s.configure(fmt.Sprintf("queue_manager \"ZQM1\" {\nplatform = \"zos\"\nzone = \"UTC\"\nconnection \"mqweb\" {\n"+
		"url = %q\nuser = \"carol\"\npassword = file(\"password\")\nca_file = \"ca.pem\"\n}\n}\n", server.URL))
	s.match(s.selftest(1, "ZQM1", "carol", "hunter", "-4711", "10.1.2.3", "127.0.0.1", "dave", "SECRETQM", "AbCdEfGh", "swordfish"), `SECRETQM`)
}
