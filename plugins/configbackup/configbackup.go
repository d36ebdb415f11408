// Package configbackup implements the plugin that saves a queue manager's configuration when
// it has changed: the output of dmpmqcfg (the dump), the authority records, qm.ini and mqs.ini.
package configbackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/format/qmconfig"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// Name is the plugin's name in policies.
const Name = "configbackup"

// maxChanges limits the report. An upgrade of MQ can add an attribute to every queue.
const maxChanges = 100

// Plugin is the configbackup plugin. The zero value is ready to use.
type Plugin struct{ Version string }

// Describe implements [sdk.Plugin].
func (p Plugin) Describe() sdk.Description {
	return sdk.Description{
		Name:      Name,
		Version:   p.Version,
		Doc:       "Saves object definitions, authority records, qm.ini and mqs.ini when they have changed, and reports the changes.",
		Platforms: []mq.Platform{mq.Multiplatforms},
		Languages: []mq.Language{mq.MQSC, mq.CTL, mq.File, mq.Store},
		Actions:   []sdk.Kind{sdk.KindSaveDocument},
		BacksUp:   true,
		Schema: schema.Schema{Fields: []schema.Field{
			{Name: "versions", Kind: schema.Int, Default: int64(30), Min: 1, Max: 10000, Doc: "Number of versions to keep."},
		}},
	}
}

// Plan implements [sdk.Plugin].
func (Plugin) Plan(ctx context.Context, request sdk.Request, host sdk.Host) (sdk.Plan, error) {
	b := &backup{host: host, target: request.Target, content: map[string][]byte{}}
	host.Progress("reading the configuration of " + b.target.Name)
	switch state, _ := multi.ReadHost(ctx, host, b.target); state {
	case multi.HostElsewhere:
		b.summarize("skipped", "this host does not have the active instance")
	case multi.HostEnded:
		b.report(finding.ForTarget(b.target.Name, finding.BackupIncomplete, "the configuration is not saved while the queue manager is stopped"))
		b.summarize("skipped", "the queue manager is stopped")
	default:
		b.planSave(ctx, request)
	}
	return b.plan, ctx.Err()
}

// backup holds the state of one plan.
type backup struct {
	host    sdk.Host
	target  mq.Target
	files   []sdk.File
	content map[string][]byte // of files, by name
	plan    sdk.Plan
}

func (b *backup) planSave(ctx context.Context, request sdk.Request) {
	current, err := b.readCurrent(ctx)
	if err != nil {
		b.report(finding.ForTarget(b.target.Name, finding.BackupIncomplete, "the configuration was not saved: %v", err))
		b.summarize("incomplete", "not saved; earlier versions remain")
		return
	}
	clear(b.content) // makes room for the last version
	size := humanize.Count(len(current), "object")
	reason := "first backup"
	switch previous, err := b.readPrevious(ctx, request.Store); {
	case err != nil:
		f := finding.ForTarget(b.target.Name, finding.StoreUnreadable, "changes to the configuration are unknown, because its last version cannot be read: %v", err)
		b.report(f.WithRemedy("If that version is lost or damaged, `mqhk run --apply --target {target}` saves a new one. " +
			"Otherwise correct the cause that the message names, and run `mqhk run --target {target}`."))
		reason = "last version unreadable"
		b.summarize("new", size+"; the last version cannot be read")
	case previous == nil:
		b.summarize("new", "first backup of "+size)
	default:
		changes := qmconfig.Compare(previous, current)
		if len(changes) == 0 {
			b.summarize("unchanged", size+", as in the last backup")
			return
		}
		reason = humanize.Count(len(changes), "object") + " changed"
		summary := reason + " since the last backup"
		if len(changes) > maxChanges {
			changes = changes[:maxChanges]
			summary = fmt.Sprintf("%s; %d are listed", summary, maxChanges)
		}
		b.summarize("changed", summary)
		for _, c := range changes {
			b.plan.Objects = append(b.plan.Objects, sdk.Object{Kind: sdk.ObjectChange, Name: c.Object, Verdict: c.Verdict, Reason: c.Summary()})
		}
	}
	b.plan.Actions = []sdk.Action{{
		ID: "save-configuration", QueueManager: b.target.ManagerName(), Kind: sdk.KindSaveDocument, Object: qmconfig.Document,
		Files: b.files, Keep: sdk.Keep{Versions: int(request.Config.Int("versions"))}, Reason: reason,
	}}
}

func (b *backup) summarize(verdict, reason string) {
	b.plan.Objects = append(b.plan.Objects, sdk.Object{Kind: sdk.ObjectConfiguration, Name: b.target.Name, Verdict: verdict, Reason: reason})
}

func (b *backup) report(f finding.Finding) {
	b.plan.Findings = append(b.plan.Findings, f.NonBlocking().WithSeverity(finding.Warning))
}

// readCurrent reads the files of the document from the target.
func (b *backup) readCurrent(ctx context.Context) (qmconfig.Configuration, error) {
	name := b.target.ManagerName()
	if err := b.read(ctx, qmconfig.MQSIni, mq.File, "/var/mqm/mqs.ini"); err != nil { // the connection knows where it really is
		return nil, err
	}
	manager, err := mqini.FindManager(mqini.Parse(b.content[qmconfig.MQSIni]), name)
	dir, found := manager.DataDir()
	if err != nil || !found {
		return nil, fmt.Errorf("mqs.ini does not give the data directory of %s", name)
	}
	if err := b.read(ctx, qmconfig.QMIni, mq.File, mq.JoinPath(dir, qmconfig.QMIni)); err != nil {
		return nil, err
	}
	// Without -a, a replay is wrong if a default object was changed.
	if err := b.read(ctx, qmconfig.DumpFile, mq.CTL, "dmpmqcfg -m "+name+" -a"); err != nil {
		return nil, err
	}
	authorityErr := b.read(ctx, qmconfig.AuthorityFile, mq.CTL, "dmpmqcfg -m "+name+" -o setmqaut")
	current, err := qmconfig.Parse(name, b.content)
	// The counts of a dump cannot show that a queue is missing.
	problems, listed := observe.CheckQueues(ctx, b.host, b.target)
	missing := slices.DeleteFunc(listed, func(queue string) bool { return current["QLOCAL("+queue+")"] != nil })
	if len(problems) == 0 && len(missing) > 0 && err == nil {
		problems = observe.CheckListedQueues(ctx, b.host, b.target, missing...)
	}
	if finding.Has(problems, finding.ObjectDamaged) {
		return nil, fmt.Errorf("%s is damaged, so its definition cannot be read", cmp.Or(problems[0].Object, "a local queue"))
	}
	if err != nil {
		return nil, err
	}
	if authorityErr == nil {
		authorityErr = current.CheckAuthorities(name, b.content[qmconfig.AuthorityFile])
	}
	if authorityErr != nil { // the dump has the same records, so it is still saved
		b.files = slices.DeleteFunc(b.files, func(f sdk.File) bool { return f.Name == qmconfig.AuthorityFile })
		b.report(finding.ForTarget(b.target.Name, finding.BackupIncomplete, "%s, the output of dmpmqcfg -o setmqaut, cannot be saved: %v",
			qmconfig.AuthorityFile, authorityErr).About(qmconfig.AuthorityFile))
	}
	return current, nil
}

func (b *backup) read(ctx context.Context, file string, language mq.Language, text string) error {
	query := mq.Query{Language: language, QueueManager: b.target.ManagerName(), Text: text}
	response, err := b.host.Query(ctx, query)
	if failed, ok := errors.AsType[*mq.QueryError](err); ok {
		return fmt.Errorf("%s: %s", text, qmconfig.MaskMessage(mq.FirstMessage(failed.Body)))
	}
	if language == mq.File && errors.As(err, new(*mq.NoResponseError)) {
		return fmt.Errorf("%s was not found", file)
	}
	b.files = append(b.files, sdk.File{Name: file, Query: query})
	b.content[file] = response.Body
	return err
}

// readPrevious returns the newest saved configuration, or nil if there is none.
func (b *backup) readPrevious(ctx context.Context, store string) (qmconfig.Configuration, error) {
	files, err := observe.ReadDocument(ctx, b.host, b.target, store, qmconfig.Document)
	if failed, ok := errors.AsType[*mq.QueryError](err); ok {
		return nil, errors.New(mq.FirstLine(failed.Body))
	}
	if err != nil || len(files) == 0 {
		return nil, err
	}
	return qmconfig.Parse(b.target.ManagerName(), files)
}
