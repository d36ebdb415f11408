package multi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// ReadLogSpace returns the size and free space of the log's file system, without listing
// the log. The error wraps [errors.ErrUnsupported] if the connection cannot show the file
// system, or if the instance on another host has it.
func ReadLogSpace(ctx context.Context, querier mq.Querier, target mq.Target) (disk.Space, error) {
	r := &logReader{Observer: observe.NewObserver(ctx, querier, target)}
	r.Inventory = &r.facts.Inventory
	r.status = r.readStatus(statusQuery, logStatusQuery)
	r.facts.Log.Directory = r.findActiveDir()
	err := r.readFileSystem()
	if err == nil {
		return r.facts.Log.Space, nil
	}
	r.checkRunning()
	switch isUnanswered := errors.As(err, new(*mq.NoResponseError)); {
	case r.facts.Log.Host == HostElsewhere, isUnanswered && r.status.kind != statusFailed:
		err = errors.ErrUnsupported
	case isUnanswered:
		err = errors.New(r.FailureReasons(statusQuery, logStatusQuery))
	}
	return disk.Space{}, fmt.Errorf("reading the free space of %s: %w", r.facts.Log.Directory, err)
}

func (r *logReader) findActiveDir() string {
	if r.status.logPath() == "" && r.settings.path == "" {
		r.readSettings()
	}
	path, _ := r.logDirectory()
	return mqini.ActiveDir(path)
}

// ReadDisks measures each role on the queue manager's host.
func ReadDisks(ctx context.Context, querier mq.Querier, target mq.Target) disk.List {
	r := &logReader{Observer: observe.NewObserver(ctx, querier, target)}
	r.Inventory = &r.facts.Inventory
	r.status = r.readStatus(statusQuery, logStatusQuery)
	if r.status.kind != statusOK {
		r.checkRunning()
	}
	return r.readDisks()
}

func (r *logReader) readDisks() disk.List {
	diagnostics := disk.List{{Roles: []disk.Role{disk.Errors}}, {Roles: []disk.Role{disk.Trace}}}
	isReplica := hasAnyPrefix(r.dspmqState, []string{"replica", "recovery group"})
	if r.facts.Log.Host == HostElsewhere && !isReplica { // the active instance has the other disks
		return r.measure(diagnostics)
	}
	own := disk.List{{Roles: []disk.Role{disk.Log}, Name: r.findActiveDir(), Replica: isReplica}}
	own = append(own, disk.Disk{Roles: []disk.Role{disk.Data}, Name: r.findQueueDir()})
	disks := r.measure(slices.Concat(own, diagnostics))

	log := &disks[0]
	if space, ok := r.status.space("LOG"); ok && log.Error != "" {
		log.Space = space
		log.Error = ""
	}
	disks[1] = r.status.dataDisk(disks[1], *log)
	disks[1].Partial = !isReplica && !r.status.isComplete() && !r.status.hasAny("DATFSUSE", "QMFSUSE", "LOGFSUSE")
	if isActive := r.isRunning || r.status.isComplete(); !isActive && log.Access == disk.ReadOnly { // that may be intended
		log.Access = ""
	}
	return disks
}

func (r *logReader) findQueueDir() string {
	reported, _ := r.status.attribute("DATPATH")
	dir := cmp.Or(mq.CleanPath(reported), r.settings.dataDir)
	if dir == "" {
		dir, _ = r.findDataDir() // a wrong guess fails to be measured
	}
	return cmp.Or(dir, dataRoot+mqini.MangledName(r.Target.Name))
}

// reservedPercent is how much MQ's figure may exceed that of df, which omits reserved blocks.
const reservedPercent = 5

// dataDisk returns the measurement of the queue manager's directory, unless that has failed, or MQ
// knows of a fuller file system with queue files.
func (s status) dataDisk(measured, log disk.Disk) disk.Disk {
	logSize, logUsed := s.fileSystem("LOG")
	var reported disk.Disk
	isOnLogDisk := false
	for _, prefix := range []string{"QM", "DAT"} {
		size, used := s.fileSystem(prefix)
		space, ok := s.space(prefix)
		if ok && size == logSize && used == logUsed {
			isOnLogDisk = true
		} else if ok && space.Percent() >= reported.Percent() {
			reported = disk.New(disk.Data, measured.Name, space, nil)
		}
	}
	switch {
	case reported.Size > 0 && (measured.Error != "" || reported.Percent() > measured.Percent()+reservedPercent):
		return reported
	case isOnLogDisk && measured.Error != "":
		return log.As(disk.Data)
	}
	return measured
}

// measure completes disks, which each have a role and, unless the connection knows it, a directory.
func (r *logReader) measure(disks disk.List) disk.List {
	var paths []string
	for _, d := range disks {
		paths = append(paths, cmp.Or(d.Name, d.RoleNames()))
	}
	q := mq.Query{Language: mq.Space, QueueManager: r.Target.Name, Text: strings.Join(paths, mq.SpaceSeparator)}
	response, err := r.Querier.Query(r.Context, q)
	results := observe.ParseDisks(response.Body)
	var retried disk.List
	firstDiagnostic := slices.IndexFunc(disks, isDiagnostic)
	if firstDiagnostic > 0 && errors.As(err, new(*mq.TimeoutError)) { // their hung mount must not hide the log
		retried = r.measure(disks[:firstDiagnostic])
	}
	for i, d := range disks {
		var result disk.Disk
		switch {
		case i < len(retried):
			result = retried[i]
		case err != nil && !errors.As(err, new(*mq.NoResponseError)):
			result.Error = err.Error()
		case len(results) == len(disks):
			result = results[i]
		case d.Has(disk.Data): // older transcripts have one query for each path
			result = observe.OptionalDisk(ReadPathSpace(r.Context, r.Querier, r.Target, mq.JoinPath(d.Name, "qm.ini")))
		default:
			result = observe.OptionalDisk(ReadPathSpace(r.Context, r.Querier, r.Target, paths[i]))
		}
		if result.Error == mq.NoDirectory && isDiagnostic(d) {
			continue
		}
		disks[i].Name = cmp.Or(d.Name, result.Name)
		disks[i].Space = result.Space
		disks[i].FileSystem = result.FileSystem
		disks[i].Inodes = result.Inodes
		disks[i].Access = result.Access
		disks[i].Error = result.Error
	}
	return disks
}

func isDiagnostic(d disk.Disk) bool { return d.Has(disk.Errors) || d.Has(disk.Trace) }
