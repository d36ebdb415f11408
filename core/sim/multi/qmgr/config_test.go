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
	fx := newDiskFixture(t, Spec{Name: "QM.1", JSON: true, ErrorLogSize: 65536, Log: smallLog(extents.Linear, extents.Archive), Resources: resources})
	content, err := fsys.ReadAll(fx.site.Disk, fx.manager.path("qm.ini"))
	fx.must(err)
	f := mqini.Parse(content)
	log := mqini.Log(f)
	if log.Type.Value != mqini.Linear || log.Management.Value != mqini.Archive || log.PrimaryFiles.Value != 3 ||
		log.SecondaryFiles.Value != 2 || log.FilePages.Value != 64 || log.Path.Value != fx.root+"/var/mqm/log/QM!1/" ||
		log.WriteIntegrity.Value != mqini.TripleWrite || len(f.Problems)+len(log.Problems) != 0 {
		t.Errorf("Log stanza = %+v, want the settings given to Create", log)
	}
	if services := mqini.MessageServices(f); len(services) == 0 {
		t.Error("no message services")
	}
	// Attributes are indented by three spaces.
	if !strings.Contains(string(content), "\nLog:\n   LogPrimaryFiles=3\n   LogSecondaryFiles=2\n") {
		t.Errorf("qm.ini lacks the indented Log stanza:\n%s", content)
	}
	// The simulator's own parser must also read back the configuration, except for two
	// settings that are not in qm.ini.
	c, err := fx.manager.site.parseConfig(content)
	fx.must(err)
	c.log.Limits, c.log.Began = fx.manager.currentConfig().log.Limits, fx.manager.currentConfig().log.Began
	if !reflect.DeepEqual(c, *fx.manager.currentConfig()) {
		t.Errorf("got  %+v\nwant %+v", c, *fx.manager.currentConfig())
	}
}

// Before MQ 9.0.2, qm.ini has no LogManagement attribute.
func TestConfigurationOldRelease(t *testing.T) {
	fx := &fixture{tester: t, ctx: t.Context(), clock: newClock(), root: t.TempDir()}
	fx.site = siteAt(fx.root, fx.clock, "8.0.0.4")
	fx.create(Spec{Log: smallLog(extents.Linear, extents.Manual)})
	content, err := fsys.ReadAll(fx.site.Disk, fx.manager.path("qm.ini"))
	fx.must(err)
	if strings.Contains(string(content), "LogManagement") {
		t.Errorf("qm.ini contains LogManagement:\n%s", content)
	}
}

// Changed extent counts take effect at the next start.
func TestExtentCountsChangeAtRestart(t *testing.T) {
	for _, kind := range logKinds {
		fx := startWithMessage(t, kind)
		content, err := fsys.ReadAll(fx.site.Disk, fx.manager.path("qm.ini"))
		fx.must(err)
		changed := strings.Replace(string(content), "LogPrimaryFiles=3", "LogPrimaryFiles=6", 1)
		fx.must(fsys.Replace(fx.site.Disk, fx.manager.path("qm.ini"), []byte(changed)))
		fx.end()
		if got := fx.manager.Status().Log.Primary; got != 0 { // no log status while ended
			t.Errorf("the ended queue manager shows %d primary extents, want 0", got)
		}
		fx.start()
		if got := fx.manager.Status().Log.Primary; got != 6 {
			t.Errorf("%s: %d primary extents after the restart, want 6", kind, got)
		}
		fx.wantQueue("Q", "kept")
	}
}

// Changing LogType or LogFilePages after creation has no effect.
func TestLogTypeAndExtentSizeAreFixed(t *testing.T) {
	for _, kind := range logKinds {
		fx := startWithMessage(t, kind)
		fx.end()
		content, err := fsys.ReadAll(fx.site.Disk, fx.manager.path("qm.ini"))
		fx.must(err)
		other := extents.Circular
		if kind == extents.Circular {
			other = extents.Linear
		}
		changed := strings.Replace(string(content), "LogType="+string(kind), "LogType="+string(other), 1)
		changed = strings.Replace(changed, "LogFilePages=64", "LogFilePages=65535", 1)
		fx.must(fsys.Replace(fx.site.Disk, fx.manager.path("qm.ini"), []byte(changed)))
		fx.reopen()
		fx.start()
		for range 100 { // more than one extent
			fx.put("Q", payload(9_000))
			_, err := fx.manager.Get(fx.ctx, "Q")
			fx.must(err)
		}
		if _, err := fx.manager.Image(fx.ctx, Selection{"queue", "Q"}); (err == nil) != (kind == extents.Linear) {
			t.Errorf("%s: Image returned %v, want success only for a log that was created as linear", kind, err)
		}
		fx.end()
	}
}

// The queue manager does not start if the Log stanza is missing, is incomplete, sets a
// value twice or names a path outside the simulated disk.
func TestInvalidLogStanza(t *testing.T) {
	fx := startWithMessage(t, extents.Linear)
	fx.end()
	for _, content := range []string{
		"", "Log:\n", "Log:\n   LogType=LINEAR\n   LogPath=/x\n",
		"Log:\n   LogType=LINEAR\n   LogType=CIRCULAR\n   LogPrimaryFiles=3\n   LogSecondaryFiles=2\n   LogFilePages=64\n   LogPath=/x\n",
		"Log:\n   LogType=LINEAR\n   LogPrimaryFiles=3\n   LogSecondaryFiles=2\n   LogFilePages=64\n   LogPath=/elsewhere\n",
	} {
		fx.must(fsys.Replace(fx.site.Disk, fx.manager.path("qm.ini"), []byte(content)))
		if _, err := fx.manager.Start(fx.ctx); err == nil {
			t.Errorf("Start succeeded with %q", content)
		}
	}
}

// Any qm.ini that parseConfig accepts has a log directory inside the simulated disk and
// positive log sizes.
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
			t.Errorf("unexpected log settings: %+v", c.log)
		}
	})
}

func TestInvalidConfigurationPreventsStart(t *testing.T) {
	// Each case replaces the first text with the second in qm.ini.
	for name, change := range map[string][2]string{
		"invalid management":     {"LogManagement=Manual", "LogManagement=Nonsense"},
		"invalid count":          {"LogPrimaryFiles=3", "LogPrimaryFiles=many"},
		"duplicate count":        {"LogPrimaryFiles=3", "LogPrimaryFiles=3\n   LogPrimaryFiles=4"},
		"invalid error log size": {"Log:", "QMErrorLog:\n   ErrorLogSize=1\nLog:"},
	} {
		fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
		fx.editINI(func(content string) string { return strings.Replace(content, change[0], change[1], 1) })
		if _, err := fx.manager.Start(fx.ctx); err == nil || !strings.Contains(err.Error(), "qm.ini") {
			t.Errorf("%s: unexpected error: %v", name, err)
		}
		fx.editINI(func(content string) string { return strings.Replace(content, change[1], change[0], 1) })
		fx.start()
	}
}
