package connections

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/servetest"
)

// Without z/OSMF, mqhk cannot look at the archive logs. That is no alarm, but what mqweb shows still counts.
func TestUnverifiedWithoutZOSMF(t *testing.T) {
	s := newRemoteSite(t)
	estate := servetest.NewEstate(t)
	server := servetest.Start(t, estate)
	login := fmt.Sprintf("url = %q\nuser = %q\npassword = file(%q)\nca_file = %q\n", server.URL, server.User, server.PasswordFile, server.CAFile)
	configure := func(connection, policy string) {
		s.configure(`sharing_group "QSG1" {
members = ["QM01", "QM02", "QMBK"]
backup_queue_manager = "QMBK"
zone = "Europe/Berlin"
connection "mqweb" {
` + login + "}\n" + connection + `}
policy "nightly" {
extends = "conservative"
mode = "apply"
` + policy + "\n}\n")
	}
	s.run(0, "sim", "mqsc", "QMBK", "BACKUP CFSTRUCT(*)", "--estate", estate)
	s.run(0, "sim", "advance", "5m", "--estate", estate)

	for _, window := range []string{"", `recovery_window = "7d"`} {
		configure("", window)
		report := s.run(0, "run", "--fail-on", "warning")
		s.match(report, `QSG1 +ok .* unverified`, `these checks need z/OSMF`)
		if strings.Count(report, "these checks need") != 1 || strings.Contains(report, "BSDS was not read") {
			t.Errorf("want one notice about z/OSMF:\n%s", report)
		}
		s.match(s.run(0, "run", "--format", "json"), `"recoverable": "unverified"`)
		s.match(s.run(0, "status", "--verbose"), `QSG1 +ok .* unverified`, `recoverable +unverified +these checks need z/OSMF`)
	}
	s.match(s.run(0, "status", "--format", "json"), `"recoverable": "unverified"`)

	// The site relies on the task to delete.
	configure("", `task "archive" "archives" { allow = ["delete-archive-logs"] }`)
	s.match(s.run(0, "run"), `QSG1 +WARNING .* unverified`, `can never delete an archive log`)

	// A z/OSMF that does not respond is a check that has failed.
	configure("connection \"zosmf\" {\n"+fmt.Sprintf("url = %q\nuser = %q\npassword = file(%q)\nca_file = %q\n", server.URL+"/elsewhere", server.User, server.PasswordFile, server.CAFile)+
		"bsds = [\"MQ.*.BSDS01\"]\n}\n", "")
	s.match(s.run(0, "run", "--fail-on", "never"), `QSG1 .* unknown`)

	configure("", "")
	s.run(0, "sim", "mqsc", "QM01", "DEFINE CFSTRUCT(APP2) CFLEVEL(3) RECOVER(YES)", "DEFINE QLOCAL(NEW) QSGDISP(SHARED) CFSTRUCT(APP2)", "--estate", estate)
	s.run(0, "sim", "put", "QM01", "NEW", "--estate", estate)
	s.match(s.run(0, "run", "--fail-on", "never"), `QSG1 .* NO`)
	s.match(s.run(3, "status"), `QSG1 +CRITICAL .* NO`)
}
