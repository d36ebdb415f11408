package qmgr

import (
	"reflect"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/internal/fsys"
)

// qm.ini has the same stanzas as a real one, and mqhk's parser reads back the values
// given to Create.
func TestConfiguration(t *testing.T) {
	resources := []Resource{{Name: "BANK", SwitchFile: "bank.so", OpenString: "o", CloseString: "c"}}
	s := newDiskFixture(t, Spec{Name: "QM.1", JSON: true, ErrorLogSize: 65536, Log: smallLog(extents.Linear, extents.Archive), Resources: resources})
	content, err := fsys.ReadAll(s.site.Disk, s.m.path("qm.ini"))
	s.must(err)
	f := mqini.Parse(content)
	log := mqini.Log(f)
	if log.Type.Value != mqini.Linear || log.Management.Value != mqini.Archive || log.PrimaryFiles.Value != 3 ||
		log.SecondaryFiles.Value != 2 || log.FilePages.Value != 64 || log.Path.Value != s.root+"/var/mqm/log/QM!1/" ||
		log.WriteIntegrity.Value != mqini.TripleWrite || len(f.Problems)+len(log.Problems) != 0 {
		t.Errorf("%+v", log)
	}
	if services := mqini.MessageServices(f); len(services) == 0 {
		t.Error("no message services")
	}
	// Attributes are indented by three spaces.
	if !strings.Contains(string(content), "\nLog:\n   LogPrimaryFiles=3\n   LogSecondaryFiles=2\n") {
		t.Errorf("%s", content)
	}
	c, err := s.m.site.parseConfig(content)
	s.must(err)
	c.log.Limits, c.log.Began = s.m.conf().log.Limits, s.m.conf().log.Began
	if !reflect.DeepEqual(c, *s.m.conf()) {
		t.Errorf("got  %+v\nwant %+v", c, *s.m.conf())
	}
}

// Before 9.0.2 there is no LogManagement.
func TestConfigurationOldRelease(t *testing.T) {
	s := &fixture{tester: t, ctx: t.Context(), clock: newClock(), root: t.TempDir()}
	s.site = siteAt(s.root, s.clock, "8.0.0.4")
	s.create(Spec{Log: smallLog(extents.Linear, extents.Manual)})
	content, err := fsys.ReadAll(s.site.Disk, s.m.path("qm.ini"))
	s.must(err)
	if strings.Contains(string(content), "LogManagement") {
		t.Errorf("%s", content)
	}
}

// Changed extent counts take effect at the next start.
func TestExtentCountsChangeAtRestart(t *testing.T) {
	for _, kind := range logKinds {
		s := startWithMessage(t, kind)
		content, err := fsys.ReadAll(s.site.Disk, s.m.path("qm.ini"))
		s.must(err)
		changed := strings.Replace(string(content), "LogPrimaryFiles=3", "LogPrimaryFiles=6", 1)
		s.must(fsys.Replace(s.site.Disk, s.m.path("qm.ini"), []byte(changed)))
		s.end()
		if got := s.m.Status().Log.Primary; got != 0 { // no log status while ended
			t.Error(got)
		}
		s.start()
		if got := s.m.Status().Log.Primary; got != 6 {
			t.Error(kind, got)
		}
		s.wantQueue("Q", "kept")
	}
}

// Changing LogType or LogFilePages after creation has no effect.
func TestLogTypeAndExtentSizeAreFixed(t *testing.T) {
	for _, kind := range logKinds {
		s := startWithMessage(t, kind)
		s.end()
		content, err := fsys.ReadAll(s.site.Disk, s.m.path("qm.ini"))
		s.must(err)
		other := extents.Circular
		if kind == extents.Circular {
			other = extents.Linear
		}
		changed := strings.Replace(string(content), "LogType="+string(kind), "LogType="+string(other), 1)
		changed = strings.Replace(changed, "LogFilePages=64", "LogFilePages=65535", 1)
		s.must(fsys.Replace(s.site.Disk, s.m.path("qm.ini"), []byte(changed)))
		s.reopen()
		s.start()
		for range 100 { // more than one extent
			s.put("Q", payload(9_000))
			_, err := s.m.Get(s.ctx, "Q")
			s.must(err)
		}
		if _, err := s.m.Image(s.ctx, Selection{"queue", "Q"}); (err == nil) != (kind == extents.Linear) {
			t.Error(kind, err)
		}
		s.end()
	}
}

func TestInvalidLogStanza(t *testing.T) {
	s := startWithMessage(t, extents.Linear)
	s.end()
	for _, content := range []string{
		"", "Log:\n", "Log:\n   LogType=LINEAR\n   LogPath=/x\n",
		"Log:\n   LogType=LINEAR\n   LogType=CIRCULAR\n   LogPrimaryFiles=3\n   LogSecondaryFiles=2\n   LogFilePages=64\n   LogPath=/x\n",
		"Log:\n   LogType=LINEAR\n   LogPrimaryFiles=3\n   LogSecondaryFiles=2\n   LogFilePages=64\n   LogPath=/elsewhere\n",
	} {
		s.must(fsys.Replace(s.site.Disk, s.m.path("qm.ini"), []byte(content)))
		if _, err := s.m.Start(s.ctx); err == nil {
			t.Errorf("Start succeeded with %q", content)
		}
	}
}

func FuzzConfiguration(f *testing.F) {
	f.Add([]byte("Log:\n   LogType=LINEAR\n   LogPrimaryFiles=3\n   LogSecondaryFiles=2\n   LogFilePages=64\n   LogPath=/r/var/mqm/log/Q/\nQMErrorLog:\n   ErrorLogSize=65536\n"))
	f.Add([]byte("XAResourceManager:\n   Name=A\n"))
	site := Site{Root: "/r"}
	f.Fuzz(func(t *testing.T, content []byte) {
		c, err := site.parseConfig(content)
		if err != nil {
			return
		}
		if c.logDir == "" || strings.HasPrefix(c.logDir, "/") || strings.Contains("/"+c.logDir+"/", "/../") {
			t.Errorf("invalid log directory %q", c.logDir)
		}
		if c.log.Primary <= 0 || c.log.Secondary <= 0 || c.log.FilePages <= 0 {
			t.Errorf("%+v", c.log)
		}
	})
}

func FuzzState(f *testing.F) {
	f.Add([]byte(`{"Format":1,"State":"Running","Suspended":true,"Owner":{"User":1,"Known":true},"Applications":{"3":"APP"}}`))
	f.Add([]byte(`{"Format":1,"State":"Ended normally"}`))
	f.Fuzz(func(t *testing.T, content []byte) {
		state, err := parseState(content)
		if err == nil && (state.Format != stateFormat || state.Suspended && state.State != Running) {
			t.Errorf("%+v", state)
		}
	})
}

func TestParseStateInvalid(t *testing.T) {
	for _, content := range []string{"", "{", `{"Format":2,"State":"Running"}`, `{"Format":1,"State":"Dancing"}`, `{"Format":1,"State":"Ended normally","Suspended":true}`} {
		if state, err := parseState([]byte(content)); err == nil {
			t.Errorf("parseState(%q) = %+v, want an error", content, state)
		}
	}
}

func TestInvalidConfigurationPreventsStart(t *testing.T) {
	for name, change := range map[string][2]string{
		"management":       {"LogManagement=Manual", "LogManagement=Nonsense"},
		"a count":          {"LogPrimaryFiles=3", "invalid count"},
		"two counts":       {"LogPrimaryFiles=3", "duplicate count"},
		"size of messages": {"Log:", "error log size"},
	} {
		s := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
		s.editINI(func(content string) string { return strings.Replace(content, change[0], change[1], 1) })
		if _, err := s.m.Start(s.ctx); err == nil || !strings.Contains(err.Error(), "qm.ini") {
			t.Errorf("%s: %v", name, err)
		}
		s.editINI(func(content string) string { return strings.Replace(content, change[1], change[0], 1) })
		s.start()
	}
}
