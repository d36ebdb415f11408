package collector

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/jobtest"
	_ "github.com/mqhk/mqhk/internal/testutil/testrun" // fixes the random seed of property tests
)

// groupOptions returns the options of a z/OS collector job with every field of Group set.
// The job, written in JCL (job control language), runs read-only queries against a
// queue-sharing group and writes the responses to a transcript.
func groupOptions() Options {
	return Options{
		Zone: "Europe/Berlin", Output: "/u/mqadm/qsg1.mqt",
		Group: Group{
			Name: "QSG1", Members: []string{"QMA1", "QMBK"}, Backup: "QMBK", Structures: []string{"APPSTR1", "CSQSYSAPPL"},
			DataSets: []string{"MQP.QMA1.APPSTR1.SMDS", "MQP.QMBK.APPSTR1.SMDS"},
			BSDS:     map[string]string{"QMA1": "MQP.QMA1.BSDS01", "QMBK": "MQP.QMBK.BSDS01"},
			Archives: map[string][]string{"QMA1": {"MQP.QMA1.ARC1", "MQP.QMA1.ARC2"}, "QMBK": {"MQP.QMBK.ARC1"}},
			Syslog:   map[string]string{"QMA1": "MQP.QMA1.LOG"}, Repository: "MQP.QSG1.STRBACK", Libraries: "MQ940.HLQ",
		},
	}
}

func mustJCL(t *testing.T, o Options) string {
	t.Helper()
	got, err := ZOSJobs(o)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func TestJobGolden(t *testing.T) {
	checkGolden(t, "qsg1.jcl", mustJCL(t, groupOptions()))
	checkGolden(t, "qsg1first.jcl", mustJCL(t, Options{Zone: "Europe/Berlin", Output: "/u/mqadm/first.mqt", QueueManager: "QMA1", Group: Group{Name: "QSG1"}}))
}

// Invalid names, including any that could end a JCL statement, are rejected with a
// specific error. The table's key is a part of the expected error message.
func TestInvalidGroupOptions(t *testing.T) {
	for want, modify := range map[string]func(o *Options){
		`group ""`:                           func(o *Options) { o.Group.Name = "" },
		`group "QSG12"`:                      func(o *Options) { o.Group.Name = "QSG12" },
		`group "qsg1"`:                       func(o *Options) { o.Group.Name = "qsg1" },
		`group "Q'1"`:                        func(o *Options) { o.Group.Name = "Q'1" },
		`queue manager "Q,1"`:                func(o *Options) { o.QueueManager = "Q,1" },
		"the zone is missing":                func(o *Options) { o.Zone = "" },
		"must be Area/City":                  func(o *Options) { o.Zone = "Mars/Base" },
		"the output is missing":              func(o *Options) { o.Output = "" },
		`output "qsg1.mqt"`:                  func(o *Options) { o.Output = "qsg1.mqt" },
		`output "/u/a'b"`:                    func(o *Options) { o.Output = "/u/a'b" },
		`output "/u/a&B"`:                    func(o *Options) { o.Output = "/u/a&B" },
		"2 to 58 letters":                    func(o *Options) { o.Output = "/" + strings.Repeat("a", 58) },
		`backup queue manager "QM,1"`:        func(o *Options) { o.Group.Backup = "QM,1" },
		`member "QMA11"`:                     func(o *Options) { o.Group.Members = append(o.Group.Members, "QMA11") },
		`member "QSG1"`:                      func(o *Options) { o.Group.Members = append(o.Group.Members, "QSG1") },
		`structure "CSQ_ADMIN"`:              func(o *Options) { o.Group.Structures = []string{"CSQ_ADMIN"} },
		`structure "A)B"`:                    func(o *Options) { o.Group.Structures = []string{"A)B"} },
		`message data set "A.'"`:             func(o *Options) { o.Group.DataSets = []string{"A.'"} },
		`BSDS "MQP.QMA1.BSDS01,DISP=OLD"`:    func(o *Options) { o.Group.BSDS["QMA1"] = "MQP.QMA1.BSDS01,DISP=OLD" },
		`BSDS "A..B"`:                        func(o *Options) { o.Group.BSDS["QMA1"] = "A..B" },
		`system log "MQP.\n//X"`:             func(o *Options) { o.Group.Syslog["QMA1"] = "MQP.\n//X" },
		`prefix "MQP.ABCDEFGHI" of the arch`: func(o *Options) { o.Group.Archives["QMA1"] = []string{"MQP.ABCDEFGHI"} },
		"at most 35 characters":              func(o *Options) { o.Group.Archives["QMA1"] = []string{"A2345678.A2345678.A2345678.A2345678X"} },
		"QMA9 is not a listed member":        func(o *Options) { o.Group.BSDS["QMA9"] = "A.B" },
		`libraries "MQ HLQ"`:                 func(o *Options) { o.Group.Libraries = "MQ HLQ" },
		`repository "A B"`:                   func(o *Options) { o.Group.Repository = "A B" },
	} {
		o := groupOptions()
		modify(&o)
		if _, err := ZOSJobs(o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error = %v, want %q", err, want)
		}
	}
}

// largestGroup returns options for the largest possible queue-sharing group, with names
// of maximum length.
func largestGroup() Options {
	const members, structures = 32, 63
	o := Options{Zone: "America/Argentina/ComodRivadavia", Output: "/" + strings.Repeat("a", 57), Group: Group{Name: "QSG1", Libraries: strings.Repeat("A2345678.", 3) + "A2345678"}}
	for i := range members {
		name := fmt.Sprintf("Q%03d", i)
		o.Group.Members = append(o.Group.Members, name)
		long := strings.Repeat("A2345678.", 3)
		o.Group.BSDS = setEntry(o.Group.BSDS, name, long+name+"1234.A2345678")
		o.Group.Archives = setEntry(o.Group.Archives, name, []string{long + name + "ARC1", long + name + "ARC2"})
		o.Group.Syslog = setEntry(o.Group.Syslog, name, long+name+"1234.LOG45678")
	}
	for i := range structures {
		name := fmt.Sprintf("APPLICATIO%02d", i)
		o.Group.Structures = append(o.Group.Structures, name)
		if err := o.Group.AddDataSets(name, fmt.Sprintf("A2345678.A2345678.*.A2345678.SMDS%02d", i)); err != nil {
			panic(err)
		}
	}
	return o
}

// The largest group needs several jobs, each within JCL's limits.
func TestLargestJob(t *testing.T) {
	got := mustJCL(t, largestGroup())
	programs, err := jobtest.Programs(got)
	if err != nil {
		t.Fatal(err)
	}
	jobs := strings.Count(got, " JOB (")
	// Two steps for each query: 12 for the group, 2 per structure, a BSDS per member, one
	// LISTCAT for the data sets, and 2 archive prefixes and a system log per member. In
	// addition, one step creates the file and one per job records the time.
	if want := 2*(12+2*63+32+1+2*32+32) + 1 + jobs; len(programs) != want || jobs < 3 {
		t.Errorf("%d steps in %d jobs, want %d", len(programs), jobs, want)
	}
	if !strings.Contains(got, "in this order") || !strings.Contains(got, "job 3 of 3") {
		t.Error("the comments do not mention that there are several jobs")
	}
}

// Every command is a display, every program is read-only, and only the new output file is
// written.
func TestJobOnlyReads(t *testing.T) {
	for _, o := range []Options{groupOptions(), largestGroup()} {
		var headers []string
		for _, q := range o.Group.queries() {
			headers = append(headers, q.Header)
			// q.Proc names the JCL procedure that runs the query (see jobQuery). Each
			// procedure takes input in one language.
			language := map[string]mq.Language{"ASK": mq.MQSC, "CAT": mq.IDCAMS, "MAP": mq.Job, "COPY": mq.DB2}[q.Proc]
			text := strings.Join(q.Input, "\n")
			// The input of CAT can hold several LISTCAT commands, each ending in ") ALL".
			// They are classified one at a time, after restoring the ending that the
			// split removes.
			for part := range strings.SplitSeq(text, ") ALL\n") {
				if q.Proc == "CAT" && !strings.HasSuffix(part, ") ALL") {
					part += ") ALL"
				}
				if class, _, err := classify.Classify(language, part); class != classify.Display && q.Input != nil {
					t.Errorf("%s has class %v, %v; want a display command", q.Header, class, err)
				}
			}
		}
		if slices.Sort(headers); len(slices.Compact(headers)) != len(o.Group.queries()) {
			t.Error("duplicate query")
		}
		got := mustJCL(t, o)
		programs, err := jobtest.Programs(got)
		if err != nil {
			t.Fatal(err)
		}
		if slices.Sort(programs); !slices.Equal(slices.Compact(programs), []string{"BPXBATCH", "CSQJU004", "CSQUTIL", "IDCAMS", "IEBGENER"}) {
			t.Errorf("the job calls %v, want only the five read-only programs", slices.Compact(programs))
		}
		for line := range strings.Lines(got) {
			if strings.Contains(line, "DSN=") && !strings.Contains(line, "DISP=SHR") {
				t.Errorf("data set is not opened with DISP=SHR: %s", line)
			}
		}
		if strings.Count(got, "PATHOPTS=(OWRONLY,OCREAT,OEXCL)") != 1 || strings.Count(got, "PATHOPTS=") != 1+strings.Count(got, "PATHOPTS=(OWRONLY,OAPPEND)") {
			t.Error("the output must be created exclusively once, and then only appended to")
		}
	}
}

// Any name is either rejected or embedded safely: none adds a step or statement.
func TestNamesCannotInjectJCL(t *testing.T) {
	hostile := rapid.StringOfN(rapid.SampledFrom([]rune("AQ1@#$.-'(),*&/= \n<>%\x00ä_a")), 0, 50, -1)
	name := rapid.OneOf(hostile, rapid.StringMatching(`[A-Z][A-Z0-9@#$]{0,3}`), rapid.StringMatching(`[A-Z][A-Z0-9]{0,7}(\.[A-Z][A-Z0-9-]{0,7}){0,4}`))
	rapid.Check(t, func(t *rapid.T) {
		o := Options{Zone: "UTC", Output: rapid.OneOf(hostile, rapid.Just("/u/a")).Draw(t, "output"), QueueManager: rapid.OneOf(name, rapid.Just("")).Draw(t, "queue manager")}
		o.Group = Group{Name: name.Draw(t, "group"), Members: rapid.SliceOfN(name, 0, 3).Draw(t, "members"), Structures: rapid.SliceOfN(name, 0, 3).Draw(t, "structures"),
			DataSets: rapid.SliceOfN(name, 0, 3).Draw(t, "data sets"), Libraries: rapid.OneOf(name, rapid.Just("")).Draw(t, "libraries")}
		for _, member := range o.Group.Members {
			o.Group.BSDS = setEntry(o.Group.BSDS, member, name.Draw(t, "bsds"))
			o.Group.Archives = setEntry(o.Group.Archives, member, []string{name.Draw(t, "prefix")})
		}
		got, err := ZOSJobs(o)
		if err != nil {
			return
		}
		programs, err := jobtest.Programs(got)
		if err != nil {
			t.Fatal(err)
		}
		checked, _ := o.forZOS()
		// Each query has two steps, and two more create the file and record the time.
		if want := 2*len(checked.Group.queries()) + 2; len(programs) != want {
			t.Fatalf("%d steps, want %d", len(programs), want)
		}
	})
}

// ByMember turns command line arguments into data set names for each member of a group:
// MQP.*.ARC1 gives MQP.QMA1.ARC1 for member QMA1. An argument such as QMBK=OLD.ARC
// overrides the patterns for that member.
func TestByMember(t *testing.T) {
	members := []string{"QMA1", "QMBK"}
	got, err := ByMember(members, []string{"MQP.*.ARC1", "MQP.*.ARC2", "QMBK=OLD.ARC"})
	want := map[string][]string{"QMA1": {"MQP.QMA1.ARC1", "MQP.QMA1.ARC2"}, "QMBK": {"OLD.ARC"}}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Error(err, diff)
	}
	for _, text := range []string{"MQP.ARC1", "MQP.*.*", ""} {
		if _, err := ByMember(members, []string{text}); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
