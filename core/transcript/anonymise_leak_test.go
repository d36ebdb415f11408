package transcript

import (
	"encoding/csv"
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"unicode"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// embeddings are formats that place a secret (a name that Anonymise must hide), %s, in
// free text.
var embeddings = []string{
	"%s", "(%s)", "[%s]", "'%s'", "`%s`", "<%s>", "{%s}", "%s,", "%s.", "%s:", "%s!", "*%s*", "#%s", "%s's", "-%s-", "\u201e%s\u201c",
	"%s-prod", "prod-%s", "%s_prod", "prod_%s", "mq1.%s.de", "%s.de", "operator@%s.de", "%s@example.org", "tcp://db.%s.de:1414",
	"https://%s:8443/a?user=%s&x=1", "jdbc:db2://h/%s", "ldap://[2001:db8::77]/%s", "/home/%s/x", `C:\Users\%s`, `\\%s\share`, "%s/AMQAJRN",
	"/QSYS.LIB/%s.LIB", "AMQA000037%s", "AMQA000037%s  20260520090014327", "S0000001.LOG/%s", "%s:1414", "KEY=%s", "X(%s)", "%s(RUNNING)",
	"%s\t%s", "%s%%", "$%s", "~%s", "SYSTEM.%s.X", "*%s", "AMQ9999:%s", "1%s", "%s|%s", "%s;%s", "from %s until 2026-05-28 02.00.00",
}

// inWordEmbeddings place a secret inside a longer word. Anonymise finds only names of at
// least minEmbeddedLength characters there.
var inWordEmbeddings = []string{"x%s", "%s2", "x%sy", "X%sX9", "AMQ%s", "%sAPP", "db7%s.acme", "%s%s", "\u00fc%s\u00fc"}

// secrets holds randomly generated names that must not appear in an anonymised
// transcript. The field short has fewer than minEmbeddedLength characters.
type secrets struct{ manager, library, user, host, application, queue, short string }

func (s secrets) list() []string {
	return []string{s.manager, s.library, s.user, s.host, s.application, s.queue, s.short}
}

// drawSecrets generates random names. It skips the test if Anonymise would rightly keep
// one of them.
func drawSecrets(t *rapid.T) secrets {
	word := func(name string) string { return rapid.StringMatching(`[A-Z][A-Z0-9]{5,7}`).Draw(t, name) }
	s := secrets{
		manager: word("manager"), library: word("library"), user: word("user"), application: word("application"),
		host: word("host") + ".x1." + word("domain"), queue: word("queue") + "." + word("kind"),
		short: rapid.StringMatching(`[B-WZ][0-9][A-Z][B-WZ]`).Draw(t, "short"),
	}
	for _, name := range s.list() {
		// Anonymise keeps a name that consists only of X and dots, and the names
		// described in the message below.
		if strings.Trim(name, "X.") == "" || vocabulary[name] || numberTimeOrMessageID.MatchString(name) || newPseudonymTable(nil).isExempt(name) || segmentNameLength([]rune("AMQ"+name)) > 0 {
			t.Skip("name is an MQ keyword or message ID, or forms a receiver name after AMQ")
		}
	}
	return s
}

// randomCase randomises the letter case of secret.
func randomCase(t *rapid.T, secret string) string {
	caseBits := rapid.Uint64().Draw(t, "case")
	return strings.Map(func(r rune) rune {
		caseBits = caseBits>>1 | caseBits<<63
		if caseBits&1 == 0 {
			return unicode.ToLower(r)
		}
		return r
	}, secret)
}

// drawText generates free text that contains secrets.
func drawText(t *rapid.T, s secrets) string {
	var out []string
	for range rapid.IntRange(1, 4).Draw(t, "words") {
		secret := rapid.SampledFrom(s.list()).Draw(t, "secret")
		forms := embeddings
		if len(secret) >= minEmbeddedLength {
			forms = append(append([]string{}, forms...), inWordEmbeddings...)
		}
		form := rapid.SampledFrom(forms).Draw(t, "form")
		// Replace each %s separately, so that each gets its own letter case. NUL stands
		// in for %s, which a replacement could otherwise form again.
		filled := strings.ReplaceAll(form, "%s", "\x00")
		for strings.Contains(filled, "\x00") {
			filled = strings.Replace(filled, "\x00", randomCase(t, secret), 1)
		}
		out = append(out, filled)
	}
	return strings.Join(out, rapid.SampledFrom([]string{" ", ", ", " in "}).Draw(t, "between"))
}

// csvRow formats cells as one line of CSV.
func csvRow(cells ...string) string {
	var out strings.Builder
	w := csv.NewWriter(&out)
	_ = w.Write(cells)
	w.Flush()
	return out.String()
}

// leakyTranscript returns a transcript that declares each secret once as a name and
// embeds secrets in all free text.
func leakyTranscript(t *rapid.T, s secrets) string {
	freeText := func() string { return drawText(t, s) }
	var out strings.Builder
	writeLine := func(format string, args ...any) { fmt.Fprintf(&out, format+"\n", args...) }
	writeLine(">>> QMGR %s ibmi", s.manager)
	writeLine(">>> SQL %s: QSYS2.JOURNAL_INFO JOURNAL_LIBRARY='%s'", s.manager, s.library)
	out.WriteString("JOURNAL_NAME,JOURNAL_LIBRARY,JOURNAL_TEXT,OWNER,SITE\n" + csvRow("AMQAJRN", s.library, freeText(), s.short, freeText()))
	writeLine(">>> SQL %s: QSYS2.MESSAGE_QUEUE_INFO", s.manager)
	out.WriteString("MESSAGE_ID,MESSAGE_TEXT,MESSAGE_TOKENS,FROM_USER,FROM_JOB,FROM_PROGRAM,MESSAGE_KEY,STATUS,SIZE\n" +
		csvRow("AMQ7460", freeText(), freeText(), s.user, "123456/"+s.user+"/"+s.application, s.application, freeText(), freeText(), freeText()))
	writeLine(">>> MQSC %s: DISPLAY CONN(*) ALL", s.manager)
	writeLine("%s\nAMQ8276I: Display Connection details.", freeText())
	writeLine("   CONN(6F4A1568220E0021) CONNAME(%s(1414)) APPLTAG(%s) DESCR('%s')", randomCase(t, s.host), s.application, strings.ReplaceAll(freeText(), "'", "."))
	writeLine("   STATUS(%s) QUEUE(%s) TYPE(%s) PROGRAM(%s)", randomCase(t, s.queue), s.queue, randomCase(t, s.short), randomCase(t, s.user))
	writeLine(">>> MQSC %s: DISPLAY QSTATUS('%s') WHERE(APPLTAG EQ %s)\n%s", s.manager, s.queue, randomCase(t, s.application), freeText())
	writeLine(">>> FILE %s: /QIBM/UserData/mqm/%s/mqs.ini\n# %s\nSite=%s\nQueueManager:\n   Name=%s\n%s=1\n%s",
		s.manager, randomCase(t, s.manager), freeText(), freeText(), s.manager, randomCase(t, s.manager), freeText())
	writeLine(`>>> FILE %s: AMQERR01.json%s{"host":"%s","message":"%s","%s":"x"}`, s.manager, "\n", s.host, strings.ReplaceAll(freeText(), `\`, "/"), s.manager)
	writeLine(">>> ERROR CL %s: DSPOBJD OBJ(%s/%s)\n%s", s.manager, s.library, randomCase(t, s.application), freeText())
	writeLine(">>> SYSLOG %s\n%s", s.manager, freeText())
	writeLine(">>> LOGDIR %s: /var/%s/active\nS0000100.LOG 16785408 2026-05-28T02:00:00Z %s 0660", s.manager, s.user, s.user)
	writeLine(">>> USRSPC %s: %s/AMQJRNINF BASE64\n%s", s.manager, s.library,
		strings.TrimSpace(string(encodeBase64(encodeEBCDIC(fmt.Sprintf("AMQA000037%-10.10s20260520090014327", s.library))))))
	writeLine(">>> FILE %s: /etc/x BASE64\n%s", s.manager, strings.TrimSpace(string(encodeBase64([]byte(freeText()+"\n"+freeText())))))
	writeLine(">>> HOLD %s: holds", s.manager)
	out.WriteString("ID,SINCE,UNTIL,LIBRARY,SEGMENT,REASON\n" + csvRow(freeText(), "", "", s.library, s.library+"/AMQA000037", freeText()) + csvRow(s.user, "", "", "", freeText(), freeText()))
	writeLine(">>> NOTE %s: notes", s.manager)
	out.WriteString("ID,AT,KIND,LIBRARY,SEGMENT,POSITION,TEXT\n" + csvRow(s.user+"-17", "", freeText(), s.library, randomCase(t, s.short), freeText(), freeText()))
	writeLine(">>> STORE %s: manifests", s.manager)
	out.WriteString("STORE,QUEUE_MANAGER,SHA256\n" + csvRow(s.application, s.manager, freeText()))
	return out.String()
}

// After anonymising, none of the generated names occurs anywhere in the transcript, in
// any letter case. Short names are checked only as whole words, since they can occur by
// chance inside longer words.
func TestAnonymiseLeaksNothing(t *testing.T) {
	testrun.Checks(t, 40, 300)
	rapid.Check(t, func(t *rapid.T) {
		s := drawSecrets(t)
		text := leakyTranscript(t, s)
		transcript, err := parseText(strings.ReplaceAll(text, "\n\\", "\n\\\\"), nil) // a backslash at the start of a body line must be doubled
		if err != nil {
			t.Fatalf("parsing failed: %v\n%s", err, text)
		}
		got, err := Anonymise(transcript, []byte("a key for tests"))
		if err != nil {
			t.Fatalf("anonymising failed: %v\n%s", err, text)
		}
		all := strings.ToUpper(allText(t, got))
		for _, secret := range s.list() {
			pattern := regexp.QuoteMeta(secret)
			if len(secret) < minEmbeddedLength {
				pattern = `(^|[^\pL\pN])` + pattern + `($|[^\pL\pN])`
			}
			if at := regexp.MustCompile(pattern).FindStringIndex(all); at != nil {
				t.Fatalf("%s leaked: ...%s...\nfrom\n%s", secret, all[max(0, at[0]-60):min(len(all), at[1]+60)], text)
			}
		}
	})
}

// allText returns the written transcript plus every body decoded from BASE64 and EBCDIC.
func allText(t interface{ Fatal(...any) }, transcript *Transcript) string {
	var out strings.Builder
	out.WriteString(canonicalText(t, transcript))
	for _, e := range transcript.entries {
		if b, ok := e.(*block); ok {
			out.Write(b.body)
			for _, c := range b.body {
				out.WriteByte(max(fromEBCDIC(c), ' '))
			}
		}
	}
	return out.String()
}

// installation holds the randomly generated names of an MQ for Multiplatforms
// installation.
type installation struct {
	// queue manager name, its directory name, the top-level data directory, the log path
	manager, dir, data, log        string
	user, group, host, application string
	queue, channel, file           string
}

// secrets returns the names that must not leak.
func (s installation) secrets() []string {
	return []string{s.manager, s.dir, s.data, s.user, s.group, s.host, s.application, s.queue, s.channel, s.file}
}

func drawInstallation(t *rapid.T) installation {
	word := func(name string) string { return rapid.StringMatching(`[a-z][a-z0-9]{5,7}`).Draw(t, name) }
	s := installation{
		manager: rapid.StringMatching(`[A-Z][A-Z0-9]{5,7}([./_%][A-Z]{5}){0,2}`).Draw(t, "manager"),
		data:    word("data"), user: word("user"), group: word("group"), host: word("host") + ".example.org",
		application: word("application"), queue: strings.ToUpper(word("queue")) + ".IN", channel: "TO." + strings.ToUpper(word("channel")), file: word("file"),
	}
	// MQ derives the directory name from the queue manager name.
	s.dir = strings.NewReplacer(".", "!", "/", "&").Replace(s.manager) + rapid.SampledFrom([]string{"", ".000"}).Draw(t, "ending")
	s.log = "/" + s.data + "/log/" + s.dir + "/active"
	for _, name := range s.secrets() {
		folded := strings.ToUpper(name)
		// A name may occur twice among the names, because dir can contain manager.
		if vocabulary[folded] || numberTimeOrMessageID.MatchString(folded) || attributeNames[folded] || standardPathParts[folded] || newPseudonymTable(nil).isExempt(folded) || strings.Count(strings.ToUpper(strings.Join(s.secrets(), " ")), folded) > 2 {
			t.Skip("name is an MQ keyword or part of another name")
		}
	}
	return s
}

// transcript returns a transcript of the installation, with each name wherever MQ's
// commands and files print it.
func (s installation) transcript(t *rapid.T) string {
	var out strings.Builder
	// writeBlock writes a query and its response. It inserts the queue manager name after
	// the query's first word: "CTL id" becomes ">>> CTL QM1: id".
	writeBlock := func(query, format string, args ...any) {
		fmt.Fprintf(&out, ">>> %s\n%s\n", strings.Replace(query, " ", " "+s.manager+": ", 1), strings.TrimSuffix(fmt.Sprintf(format, args...), "\n"))
	}
	// The log directory has the extents 100 to 130. These two are the oldest extents
	// needed for media recovery and for restart.
	media := rapid.IntRange(100, 131).Draw(t, "media")
	restart := rapid.IntRange(100, 131).Draw(t, "restart")
	status := fmt.Sprintf(`5724-H72 (C) Copyright IBM Corp. 1994, 2024.
Starting MQSC for queue manager %[1]s.


     1 : DISPLAY QMSTATUS ALL
AMQ8705I: Display Queue Manager Status Details.
   QMNAME(%[1]s)   STATUS(RUNNING)   CHINIT(RUNNING)   CMDSERV(RUNNING)   CONNS(7)   STANDBY(NOPERMIT)
   CURRLOG(S0000130.LOG)   RECLOG(S%07[2]d.LOG)   MEDIALOG(S%07[3]d.LOG)   ARCHLOG( )
   HOSTNAME(%[4]s)   INSTNAME(Installation1)   INSTDESC(of %[5]s)   INSTPATH(/opt/mqm)
   LOGPATH(%[6]s/)
   LOGTYPE(LINEAR)   LOGPRIM(3)   LOGSEC(2)   LOGSTRDA(2026-01-01)   LOGSTRTI(10.00.00)   LOGSTRL(<0:0:0:4820>)   LOGUTIL(12)
   STARTDA(2026-05-01)   STARTTI(04.00.00)   DISKLSN(<0:0:9:1024>)
One MQSC command read.
`, s.manager, restart, media, s.host, s.user, s.log)
	fmt.Fprintf(&out, ">>> QMGR %s multiplatforms\n>>> CLOCK %[1]s 2026-05-28T02:00:00+02:00\n", s.manager)
	writeBlock("FILE /var/mqm/mqs.ini", "# by %s\nQueueManager:\n   Name=%s\n   Prefix=/var/mqm\n   Directory=%s\n   DataPath=/%s/qmgrs/%[3]s\n   InstallationName=Installation1\n",
		s.user, s.manager, s.dir, s.data)
	writeBlock("CTL dspmqinf "+s.manager, "QueueManager:\n   Name=%s\n   Directory=%s\n", s.manager, s.dir)
	writeBlock("CTL dspmq -m "+s.manager+" -o status -x", "QMNAME(%s)   STATUS(Running)\n    INSTANCE(%s) MODE(Active)\n", s.manager, s.host)
	writeBlock("CTL id", "uid=1001(%[1]s) gid=100(%[2]s) groups=100(%[2]s),999(mqm)\n", s.user, s.group)
	writeBlock("FILE /"+s.data+"/qmgrs/"+s.dir+"/qm.ini",
		"# of %s\nLog:\n   LogType=LINEAR\n   LogManagement=Manual\n   LogPath=%s/\n   LogPrimaryFiles=3\n   LogSecondaryFiles=2\n   LogWriteIntegrity=TripleWrite\n"+
			"DiagnosticMessages:\n   Name=%s\n   Service=File\n   Format=json\n   Severities=I,W,E\n   FilePath=/%s/%[1]s\nQMErrorLog:\n   ExcludeMessage=7467\n",
		s.user, strings.TrimSuffix(s.log, "/active"), s.application, s.data)
	writeBlock("MQSC DISPLAY QMSTATUS ALL", "%s", status)
	files := ""
	for n := 100; n < 131; n++ {
		files += fmt.Sprintf("S%07d.LOG 16785408 2026-05-27T20:00:00.5Z %s:%s -rw-rw----\n", n, s.user, s.group)
	}
	writeBlock("LOGDIR "+s.log, "%sR0000099.LOG 16785408 2026-05-27T20:00:00Z mqm:mqm -rw-rw----\n%q 12 2026-05-27T20:00:00Z %q -rw-------\n",
		files, s.file+" of "+s.user, s.user+" x:"+s.group)
	writeBlock("LOGDIR "+strings.TrimSuffix(s.log, "/active"), "active 4096 2026-05-27T20:00:00Z %s:%s drwxrws---\namqhlctl.lfh 4096 - - -\n%s 1\n", s.user, s.group, s.file)
	writeBlock("MQSC DISPLAY QMSTATUS ALL", "%s", status)
	writeBlock("MQSC DISPLAY QMGR QMID", "AMQ8408I: Display Queue Manager details.\n   QMNAME(%[1]s)   QMID(%[1]s_2026-01-01_10.00.00)\n", s.manager)
	writeBlock("SPACE "+s.log, "size 1000000\nfree 500000\n")
	writeBlock("MQSC DISPLAY CONN(*) ALL", `AMQ8276I: Display Connection details.
   CONN(6F4A1568220E0021)   EXTCONN(%s)   TYPE(CONN)   PID(4711)   TID(7)   APPLDESC(WebSphere MQ Channel)
   APPLTAG(%s)   APPLTYPE(USER)   CHANNEL(%s)   CONNAME(%s)   USERID(%s)   UOWLOG(S0000112.LOG)   UOWSTDA(2026-05-27)   UOWSTTI(13.00.00)   UOWSTATE(ACTIVE)
   OBJNAME(%s)   OBJTYPE(QUEUE)
`, strings.ToUpper(hex.EncodeToString([]byte("AMQC"+s.manager))), s.application, s.channel, s.host, s.user, s.queue)
	writeBlock("MQSC DISPLAY QSTATUS(*) TYPE(QUEUE) ALL", "AMQ8450I: Display queue status details.\n   QUEUE(%s)   TYPE(QUEUE)   CURDEPTH(7)   MEDIALOG(S%07d.LOG)\n", s.queue, media)
	writeBlock("FILE /"+s.data+"/qmgrs/"+s.dir+"/errors/AMQERR01.LOG", `----- amqzmuc0.c : 1 ----------------------------------------------------------
05/27/2026 11:31:51 PM - Process(14223.1) User(%s) Program(amqzmuc0)
                    Host(%s) Installation(Installation1)
                    VRMF(9.3.0.15) QMgr(%s)
                    Time(2026-05-27T21:31:51.943Z)
                    CommentInsert1(%[3]s)
                    CommentInsert2(S0000112.LOG)

AMQ7467I: The oldest log file required to start queue manager %[3]s is
S0000112.LOG.

EXPLANATION:
Channel %s of %s.
`, s.user, s.host, s.manager, s.channel, s.queue)
	writeBlock("FILE /"+s.data+"/qmgrs/"+s.dir+"/errors/AMQERR01.json",
		`{"ibm_messageId":"AMQ9999E","host":%q,"ibm_userName":%q,"ibm_serverName":%q,"ibm_commentInsert1":%q,"message":"AMQ9999E: Channel '%s' to host '%[1]s' ended for %[2]s."}`,
		s.host, s.user, s.manager, s.channel, s.channel)
	writeBlock("HOLD holds", "ID,SINCE,UNTIL,LIBRARY,SEGMENT,REASON\n7,2026-05-27T08:00:00Z,,,S0000110.LOG,of %s\n", s.user)
	return out.String()
}

// After anonymising, none of the generated names occurs in any letter case or in
// hexadecimal. Extent names and MQ keywords are kept.
func TestAnonymiseMultiplatformsLeaksNothing(t *testing.T) {
	testrun.Checks(t, 40, 300)
	rapid.Check(t, func(t *rapid.T) {
		s := drawInstallation(t)
		text := s.transcript(t)
		original, err := parseText(text, nil)
		if err != nil {
			t.Fatalf("parsing failed: %v\n%s", err, text)
		}
		got := strings.ToUpper(canonicalText(t, mustAnonymise(t, original)))
		for _, secret := range s.secrets() {
			for _, form := range []string{strings.ToUpper(secret), strings.ToUpper(hex.EncodeToString([]byte(secret)))} {
				if at := strings.Index(got, form); at >= 0 {
					t.Fatalf("%s leaked: ...%s...\nfrom\n%s", secret, got[max(0, at-60):min(len(got), at+60)], text)
				}
			}
		}
		for _, kept := range []string{"S0000100.LOG", "R0000099.LOG", "UOWLOG(S0000112.LOG)", "MODE(ACTIVE)", "LOGMANAGEMENT=MANUAL", "SERVICE=FILE", "999(MQM)", "-RW-RW----", "AMQHLCTL.LFH 4096 - - -"} {
			if !strings.Contains(got, kept) {
				t.Fatalf("%s was not kept in\n%s", kept, got)
			}
		}
	})
}

// The anonymised transcript yields the same plan as the original, apart from names and
// the reason of the hold (see holdReason in plan_test.go).
func TestAnonymisePreservesMultiplatformsPlan(t *testing.T) {
	testrun.Checks(t, 20, 300)
	rapid.Check(t, func(t *rapid.T) {
		original, err := parseText(drawInstallation(t).transcript(t), nil)
		if err != nil {
			t.Fatal(err)
		}
		anonymised, names, err := anonymise(original, []byte("a key for tests"))
		if err != nil {
			t.Fatal(err)
		}
		want, got := names.replaceKnownNames(holdReason.ReplaceAllString(extentPlan(t, original), "")), holdReason.ReplaceAllString(extentPlan(t, anonymised), "")
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("%s\n%s", diff, canonicalText(t, anonymised))
		}
	})
}

// extentPlan reads the log extents from transcript, decides which are eligible for
// deletion, and returns both results as text for comparison.
func extentPlan(t *rapid.T, transcript *Transcript) string {
	got, err := multi.ReadExtents(t.Context(), transcript.Player(), transcript.Targets()[0])
	if err != nil {
		t.Fatal(err)
	}
	if len(got.Inventory.Segments) == 0 || len(got.Inventory.Required) == 0 {
		t.Fatalf("nothing to plan: %+v", got.Inventory.Findings)
	}
	decision := recovery.Decide([]recovery.Inventory{got.Inventory}, recovery.RetentionRule{Strategy: recovery.Conservative})
	return fmt.Sprintf("%+v\n%+v\n%+v\n%+v", got.Inventory, got.Log, got.Extents, decision)
}

// The sentences of a message are kept, so a name in one is found only if it is given.
func TestAnonymiseGivenNames(t *testing.T) {
	parsed, err := Parse("test", strings.NewReader(">>> QMGR QM01 zos\n>>> SYSLOG QM01\nIRR010I USERID HOUSEKPR IS ASSIGNED TO THIS JOB.\n>>> ERROR JOB QM01: CSQJU004\nneeds connection zosmf\n"), nil)
	if err != nil {
		t.Fatal(err)
	}
	anonymised, err := Anonymise(parsed, []byte("key"), "housekpr", "zosmf", "")
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	if _, err := anonymised.WriteTo(&text); err != nil || strings.Contains(text.String(), "HOUSEKPR") || !strings.Contains(text.String(), "needs connection zosmf") {
		t.Errorf("got %v and:\n%s", err, &text)
	}
}
