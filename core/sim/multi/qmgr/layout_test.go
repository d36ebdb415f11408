package qmgr

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// DirectoryFor replaces "." and "/" in a queue manager name, and adds a numeric suffix if
// the directory name is taken. See the IBM topic "IBM MQ file names".
func TestDirectoryNames(t *testing.T) {
	for _, test := range []struct {
		name  string
		taken []string
		want  string
	}{
		{"QM1", nil, "QM1"},
		{"QM.ROH", nil, "QM!ROH"},
		{"A/B.C_%", nil, "A&B!C_%"},
		{"QM1", []string{"QM1"}, "QM1.000"},
		{"QM1", []string{"QM1", "QM1.000"}, "QM1.001"},
	} {
		got, err := DirectoryFor(test.name, func(dir string) bool { return slices.Contains(test.taken, dir) })
		if err != nil || got != test.want {
			t.Errorf("DirectoryFor(%q) = %q, %v; want %q", test.name, got, err, test.want)
		}
	}
	if _, err := DirectoryFor("QM1", func(string) bool { return true }); !errors.Is(err, ErrExists) {
		t.Errorf("got error %v, want ErrExists", err)
	}
}

func TestQueueManagerNames(t *testing.T) {
	for name, wantValid := range map[string]bool{
		"QM1": true, "a.b/c_d%9": true, strings.Repeat("Q", 48): true,
		"": false, strings.Repeat("Q", 49): false, "QM 1": false, "QM!": false, "Ü": false, "QM-1": false,
	} {
		if err := checkName(name); (err == nil) != wantValid {
			t.Errorf("checkName(%q) = %v, want valid = %v", name, err, wantValid)
		}
	}
}

// Create picks new directories if the default ones are taken, but rejects a data directory
// that is given explicitly and already holds a queue manager.
func TestCreateDirectoryCollision(t *testing.T) {
	fx := newDiskFixture(t, Spec{Name: "QM1", Log: smallLog(extents.Circular, extents.Manual)})
	second, err := Create(fx.ctx, fx.site, Spec{Name: "QM1", Log: smallLog(extents.Linear, extents.Manual)})
	fx.must(err) // duplicate names are detected by the caller, using mqs.ini
	if got := second.DataDir() + " " + second.LogDir(); got != "var/mqm/qmgrs/QM1.000 var/mqm/log/QM1.000" {
		t.Errorf("data and log directories = %s, want both to end in QM1.000", got)
	}
	_, err = Create(fx.ctx, fx.site, Spec{Name: "QM1", DataDir: "var/mqm/qmgrs/QM1", Log: smallLog(extents.Linear, extents.Manual)})
	fx.wantError(err, ErrExists)
	_, err = Create(fx.ctx, fx.site, Spec{Name: "NOT GOOD", Log: smallLog(extents.Linear, extents.Manual)})
	fx.wantError(err, ErrInvalidName)
	other, err := Create(fx.ctx, fx.site, Spec{Name: "QM2", DataDir: "data/two", LogDir: "logs/two", Log: smallLog(extents.Linear, extents.Manual)})
	fx.must(err)
	_, err = other.Start(fx.ctx)
	fx.must(err)
	if other.LogPath() != fx.root+"/logs/two/active/" || other.DataPath() != fx.root+"/data/two" {
		t.Errorf("unexpected LogPath %v, DataPath %v", other.LogPath(), other.DataPath())
	}
	fx.must(other.End(fx.ctx, EndOptions{}))
}

// Each object has its file where a real queue manager has it. See the IBM topic
// "Directory structure on AIX and Linux systems".
func TestFileLayout(t *testing.T) {
	for ref, want := range map[engine.Ref]string{
		{Kind: objects.Queue, Name: "QL.A"}:            "queues/QL!A/q",
		{Kind: objects.Queue, Name: "A/B"}:             "queues/A&B/q",
		{Kind: objects.Process, Name: "P.1"}:           "procdef/P!1",
		{Kind: objects.Namelist, Name: "N"}:            "namelist/N",
		{Kind: objects.Channel, Name: "TO.B"}:          "channel/TO!B",
		{Kind: objects.ClientChannel, Name: "C"}:       "clntconn/C",
		{Kind: objects.QueueManager, Name: "QM.1"}:     "qmanager/QMANAGER",
		{Kind: objects.Catalogue, Name: "QMQMOBJCAT"}:  "qmanager/QMQMOBJCAT",
		{Kind: objects.SyncFile, Name: "AMQRSYNA.DAT"}: "channel/AMQRSYNA.DAT",
		{Kind: objects.Service, Name: "S"}:             "services/S",
		{Kind: objects.Topic, Name: "T"}:               "topic/T",
		{Kind: objects.AliasQueue, Name: "QL.A"}:       "queues/QL!A/alias-queue",
	} {
		if got := (fileLayout{}).Object(ref); got != want {
			t.Errorf("%s: object file = %s, want %s", ref, got, want)
		}
	}
	dirs := strings.Join(fileLayout{}.Dirs(), " ") + " "
	for _, c := range objects.Classes() {
		dir, _, _ := strings.Cut((fileLayout{}).Object(engine.Ref{Kind: c.Kind, Name: "X"}), "/")
		if !strings.Contains(dirs, dir+" ") {
			t.Errorf("no directory %s for %s in %s", dir, c.Kind, dirs)
		}
	}
}
