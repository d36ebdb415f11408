package runmqsc

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

var testTime = time.Date(2026, 5, 28, 2, 0, 3, 0, time.UTC)

// fakeManager is a Manager whose state a test sets directly.
type fakeManager struct {
	status       qmgr.Status
	connections  []qmgr.Connection
	objects      []engine.Object
	managerAttrs map[string]string   // nil if the queue manager object is damaged
	hiddenDamage map[engine.Ref]bool // damage that Verify will detect
	err          error               // returned by log commands
	calls        []string            // the log commands that were called, as text
}

// newFakeManager returns a queue manager with a linear log and the default objects of its
// release.
func newFakeManager(release string) *fakeManager {
	l, err := mqversion.Parse(release)
	if err != nil {
		panic(err)
	}
	fake := &fakeManager{
		status: qmgr.Status{
			Name: "QM1", State: qmgr.Running, Release: l.String(), Started: time.Date(2026, 5, 20, 8, 0, 0, 0, time.UTC),
			Host: "h1", Installation: "Installation1", InstallationPath: "/opt/mqm", DataPath: "/var/mqm/qmgrs/QM1",
			CurrLog: "S0000130.LOG", RecLog: "S0000112.LOG", MediaLog: "S0000104.LOG", LogPath: "/var/mqm/log/QM1/active/",
			DiskLSN: 589424, LogStart: 4820, LogStartTime: time.Date(2026, 5, 19, 11, 32, 56, 0, time.UTC),
			Log: extents.Status{
				Kind: extents.Linear, Management: extents.Manual, Primary: 3, Secondary: 2, FilePages: 4096, MediaSize: 416, RestartSize: 288, InUse: 31, Utilised: 40,
			},
		},
		managerAttrs: map[string]string{"QMID": "QM1_2026-05-01_08.00.00", "CRDATE": "2026-05-01", "CRTIME": "08.00.00"},
		hiddenDamage: map[engine.Ref]bool{},
	}
	for _, d := range objects.System(l) {
		fake.objects = append(fake.objects, engine.Object{Ref: d.Ref, Attributes: d.Attributes})
	}
	fake.objects = append(fake.objects, engine.Object{Ref: engine.Ref{Kind: objects.SyncFile, Name: "AMQRSYNA.DAT"}})
	return fake
}

func (fake *fakeManager) Name() string                   { return fake.status.Name }
func (fake *fakeManager) Now() time.Time                 { return testTime }
func (fake *fakeManager) Status() qmgr.Status            { return fake.status }
func (fake *fakeManager) Connections() []qmgr.Connection { return fake.connections }
func (fake *fakeManager) Attributes() map[string]string  { return maps.Clone(fake.managerAttrs) }

func (fake *fakeManager) Objects() []engine.Object {
	all := slices.Clone(fake.objects)
	for i := range all {
		all[i].Current = all[i].Depth // no unit of work is open
	}
	return all
}

func (fake *fakeManager) QueueStatus() []qmgr.QueueStatus {
	var all []qmgr.QueueStatus
	for _, o := range fake.objects {
		if o.Ref.Kind == engine.Queue {
			all = append(all, qmgr.QueueStatus{Name: o.Ref.Name, Depth: o.Depth, Current: o.Depth, MaxFile: 2088960, Uncommitted: o.Uncommitted, Damaged: o.Damaged, MediaLog: fake.status.MediaLog})
		}
	}
	return all
}

func (fake *fakeManager) indexOf(ref engine.Ref) int {
	return slices.IndexFunc(fake.objects, func(o engine.Object) bool { return o.Ref == ref })
}

func (fake *fakeManager) Object(ref engine.Ref) (engine.Object, error) {
	if i := fake.indexOf(ref); i >= 0 {
		return fake.Objects()[i], nil
	}
	return engine.Object{}, fmt.Errorf("%s: %w", ref, engine.ErrNoObject)
}

func (fake *fakeManager) Verify(_ context.Context, ref engine.Ref) error {
	if fake.hiddenDamage[ref] {
		fake.objects[fake.indexOf(ref)].Damaged = true
		return engine.ErrDamaged
	}
	return nil
}

func (fake *fakeManager) DefineObject(_ context.Context, ref engine.Ref, attributes map[string]string) error {
	if fake.indexOf(ref) >= 0 {
		return engine.ErrExists
	}
	fake.objects = append(fake.objects, engine.Object{Ref: ref, Attributes: attributes})
	return nil
}

func (fake *fakeManager) AlterObject(_ context.Context, ref engine.Ref, attributes map[string]string) error {
	fake.objects[fake.indexOf(ref)].Attributes = attributes
	return nil
}

func (fake *fakeManager) DeleteObject(_ context.Context, ref engine.Ref, purge bool) error {
	i := fake.indexOf(ref)
	switch {
	case fake.objects[i].Uncommitted > 0:
		return engine.ErrInUse
	case fake.objects[i].Depth > 0 && !purge:
		return engine.ErrNotEmpty
	}
	fake.objects = slices.Delete(fake.objects, i, i+1)
	return nil
}

func (fake *fakeManager) ClearQueue(_ context.Context, name string) error {
	i := fake.indexOf(engine.Ref{Kind: engine.Queue, Name: name})
	switch {
	case i < 0:
		return fmt.Errorf("%s: %w", name, engine.ErrNoObject)
	case fake.objects[i].Damaged:
		return engine.ErrDamaged
	case fake.objects[i].Uncommitted > 0:
		return engine.ErrInUse
	}
	fake.objects[i].Depth = 0
	return nil
}

func (fake *fakeManager) AlterManager(_ context.Context, attributes map[string]string) error {
	fake.managerAttrs = attributes
	return nil
}

func (fake *fakeManager) recordCall(call string) error {
	fake.calls = append(fake.calls, call)
	return fake.err
}

func (fake *fakeManager) SetArchived(extent string) error {
	return fake.recordCall("archived " + extent)
}
func (fake *fakeManager) ArchiveUpTo(extent string) error  { return fake.recordCall("up to " + extent) }
func (fake *fakeManager) AdvanceLog(context.Context) error { return fake.recordCall("advance") }
func (fake *fakeManager) ReduceLog(_ context.Context, amount extents.Reduction) (int, error) {
	return 0, fake.recordCall(fmt.Sprint("reduce ", int(amount)))
}

// define adds an object directly, without MQSC, and returns it for further changes.
func (fake *fakeManager) define(kind engine.Kind, name string, attributes map[string]string) *engine.Object {
	fake.objects = append(fake.objects, engine.Object{Ref: engine.Ref{Kind: kind, Name: name}, Attributes: attributes})
	return &fake.objects[len(fake.objects)-1]
}

// runResult is the outcome of a script.
type runResult struct {
	text     string
	code     int
	response mqsc.Response
}

// run runs a script, given as lines, on m and parses the output.
func run(tb testing.TB, m Manager, script ...string) runResult {
	tb.Helper()
	out, code := Options{}.Run(tb.Context(), m, "QM1", []byte(strings.Join(script, "\n")+"\n"))
	response, err := mqsc.ParseResponse(out)
	if err != nil {
		tb.Fatalf("%v in\n%s", err, out)
	}
	return runResult{string(out), code, response}
}

// messageIDs returns the message IDs, separated by spaces.
func (r runResult) messageIDs() string {
	var ids []string
	for _, m := range r.response.Messages {
		ids = append(ids, m.ID)
	}
	return strings.Join(ids, " ")
}

// attribute returns an attribute of the displayed object with index i. It returns "no
// such object" if there are too few objects, and "not shown" if the object lacks the
// attribute.
func (r runResult) attribute(i int, name string) string {
	if i >= len(r.response.Objects) {
		return "no such object"
	}
	value, shown := r.response.Objects[i].Get(name)
	if !shown {
		return "not shown"
	}
	return value
}

// body returns the output between the echo of a single command and the summary.
func (r runResult) body() string {
	_, rest, _ := strings.Cut(r.text, " : ")
	_, rest, _ = strings.Cut(rest, "\n")
	body, _, _ := strings.Cut(rest, "One MQSC command read.")
	var lines []string
	for line := range strings.Lines(body) {
		lines = append(lines, strings.TrimRight(line, " \n"))
	}
	return strings.Join(lines, "\n")
}
