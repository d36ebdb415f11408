package recovercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/runbook"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const runbookHelp = `Check the recovery set of a z/OS queue manager or queue-sharing group, and print
the steps and jobs that recover it at an alternative site. mqhk runs none of them.

The input is the target's connection, a transcript, or the output of CSQJU004 for
the most recent archived BSDS of each queue manager (--print). With --print, no
configuration or ledger is used. The runbook starts with what was assumed; the
flags for names replace both assumed values and those that were read.

A value that starts with MEMBER= applies to that queue manager, and any other to
all. In a name, * stands for the queue manager's name.

--format is text, html or json. The exit code is 3 if the recovery set is
unusable. See docs/platforms/alternative-site.md.`

// runbookOptions holds the flags of "mqhk recover runbook".
type runbookOptions struct {
	source                   service.Source
	method, jobs             string
	db2, lostAt              string
	prints, structures       []string
	archives, pageSets, bsds []string
	prefixes                 []string
	site                     runbook.Site
}

func newRunbookCommand(a *cliutil.App) *cobra.Command {
	var o runbookOptions
	cmd := &cobra.Command{
		Use:   "runbook TARGET",
		Short: "Print the steps and jobs that recover a z/OS target at an alternative site",
		Long:  runbookHelp,
		Args:  cobra.ExactArgs(1),
		RunE:  func(cmd *cobra.Command, args []string) error { return o.run(cmd.Context(), a, args[0]) },
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&o.method, "method", string(runbook.Logs), "`METHOD` by which data reaches the site: logs, fast-copy or mirror")
	flags.StringVar(&o.jobs, "jobs", "", "write each job to a file in `DIR`, which must not contain jobs")
	flags.StringVar(&o.source.Transcript, "transcript", "", "read the transcript `FILE` instead of connecting to any system")
	flags.StringVar(&o.source.Estate, "estate", "", "use the simulated queue managers in the estate `DIR`")
	flags.StringArrayVar(&o.prints, "print", nil, "read CSQJU004 output from `[MEMBER=]FILE`; repeatable")
	flags.StringVar(&o.lostAt, "lost-at", "", "`TIME` of the disaster, such as 2026-05-28T02:00:00Z (default the time when the data was read)")
	flags.StringArrayVar(&o.archives, "newest-archive", nil, "newest archive log at the site, as `MEMBER=NAME[,VOLUME[,UNIT]]`; repeat for copy 2")
	flags.StringArrayVar(&o.pageSets, "page-set", nil, "page set and its copy, as `NAME[,COPY]`; repeatable (default copy NAME.COPY)")
	flags.StringArrayVar(&o.bsds, "bsds", nil, "`NAME` of a BSDS in the started task; repeat for the second")
	flags.StringArrayVar(&o.prefixes, "command-prefix", nil, "console command `PREFIX`, such as '!*'; repeatable")
	flags.StringArrayVar(&o.structures, "structure", nil, "recoverable CF structure, as `NAME[,DSGROUP]`; repeatable")
	flags.StringVar(&o.db2, "db2", "", "Db2 data-sharing group and subsystem in QSGDATA, as `GROUP,SUBSYSTEM`")
	flags.StringVar(&o.site.Library, "hlq", "", "`PREFIX` of the SCSQANLE and SCSQAUTH libraries (default MQM)")
	flags.StringVar(&o.site.DB2Library, "db2-hlq", "", "`PREFIX` of the SDSNLOAD library (default DSN)")
	flags.StringVar(&o.site.JobCard, "job-card", "", "`PARAMETERS` of the JOB statements, such as \"(ACCT),'DR',CLASS=A\"")
	flags.StringVar(&o.site.Volume, "volume", "", "`VOLUME` for new data sets (default chosen by SMS)")
	flags.StringVar(&o.site.DataClass, "data-class", "", "SMS data `CLASS` of page sets and SMDS; above 4 GB it must have extended addressability")
	cmd.MarkFlagsMutuallyExclusive("print", "transcript", "estate")
	return cmd
}

func (o *runbookOptions) run(ctx context.Context, a *cliutil.App, target string) error {
	format, err := a.ReportFormat()
	if err != nil || format == report.Markdown || format == report.Script {
		return cliutil.Usagef("--format %s: use text, html or json; --jobs DIR writes the jobs", a.Format)
	}
	if !slices.Contains([]runbook.Method{runbook.Logs, runbook.FastCopy, runbook.Mirror}, runbook.Method(o.method)) {
		return cliutil.Usagef("--method %q: use logs, fast-copy or mirror", o.method)
	}
	book, err := o.build(ctx, a, target)
	if unusable, ok := errors.AsType[*runbook.UnusableError](err); ok {
		return refuse(a, format, target, book.RecoverySet, unusable.Problems)
	}
	if err != nil {
		return err
	}
	if o.jobs != "" {
		files, err := writeJobs(o.jobs, book.Steps)
		if err != nil {
			return cliutil.Failed(fmt.Errorf("writing the jobs: %w", err))
		}
		book.JobFiles = files
	}
	if format != report.HTML {
		return a.PrintResult(book, book.Text)
	}
	page, err := book.HTML()
	if err != nil {
		return cliutil.Failed(err)
	}
	return a.Print(page)
}

func (o *runbookOptions) build(ctx context.Context, a *cliutil.App, target string) (report.Runbook, error) {
	var set platform.RecoverySet
	var err error
	if len(o.prints) > 0 {
		set, err = o.readPrints(strings.ToUpper(target))
	} else {
		set, err = a.Service().RecoverySet(ctx, o.source, target, runbook.Method(o.method))
	}
	if err != nil {
		return report.Runbook{}, err
	}
	if err := o.applyFlags(&set); err != nil {
		return report.Runbook{}, cliutil.Usage(err)
	}
	built, err := runbook.Build(set.Input)
	if err != nil {
		return report.Runbook{RecoverySet: set.Contents}, err
	}
	book := report.Runbook{Runbook: built}
	book.Target = cmp.Or(book.Group, book.Members[0])
	for _, t := range book.Window.Timelines {
		book.RecoverySet = append(book.RecoverySet, fmt.Sprintf("%s: the archive logs up to %s.", t.Member, t.NewestArchive))
	}
	if len(book.RecoverySet) > 0 && len(o.prints) == 0 {
		book.RecoverySet = append(book.RecoverySet, set.Contents...)
		book.RecoverySet = append(book.RecoverySet, "If the site has newer or older archive logs than these, create the runbook again with --print.")
	}
	book.Unchecked = slices.Concat(o.assumptions(set), set.Unchecked, book.Unchecked)
	return book, nil
}

var memberPrefix = lazyregexp.New(`^([A-Z@#$][A-Z0-9@#$]{0,3})=(.+)$`)

// cutMember splits a flag value of the form [MEMBER=]VALUE.
func cutMember(arg string) (member, value string) {
	if match := memberPrefix.FindStringSubmatch(arg); match != nil {
		return match[1], match[2]
	}
	return "", arg
}

// applyFlags replaces the parts of set for which a flag was given.
func (o *runbookOptions) applyFlags(set *platform.RecoverySet) error {
	set.Site = o.site
	if o.lostAt != "" {
		lostAt, err := time.Parse(time.RFC3339, o.lostAt)
		if err != nil {
			return fmt.Errorf("--lost-at %q: use a time with an offset, such as 2026-05-28T02:00:00Z", o.lostAt)
		}
		set.Disaster = lostAt
	}
	if set.Group == "" && (o.db2 != "" || len(o.structures) > 0) {
		return errors.New("--db2 and --structure are only for a queue-sharing group; give its name as the target")
	}
	if o.db2 != "" {
		group, subsystem, _ := strings.Cut(strings.ToUpper(o.db2), ",")
		if subsystem == "" {
			return fmt.Errorf("--db2 %q: give the data-sharing group and the subsystem, such as DSGP,DB2P", o.db2)
		}
		set.DB2Group = group
		set.DB2Subsystem = subsystem
	}
	for _, arg := range o.structures {
		name, dsGroup, _ := strings.Cut(strings.ToUpper(arg), ",")
		i := slices.IndexFunc(set.Structures, func(s runbook.Structure) bool { return s.Name == name })
		if i < 0 {
			set.Structures = append(set.Structures, runbook.Structure{Name: name, Recoverable: true, DSGroup: dsGroup})
		} else if dsGroup != "" {
			set.Structures[i].DSGroup = dsGroup
		}
	}
	for _, arg := range slices.Concat(o.archives, o.pageSets, o.bsds, o.prefixes) {
		name, _ := cutMember(strings.ToUpper(arg))
		if name != "" && !slices.ContainsFunc(set.Members, func(m runbook.Member) bool { return m.Name == name }) {
			return fmt.Errorf("%s: %s is not a queue manager of the recovery set; correct the name or add its print", arg, name)
		}
	}
	for i, m := range set.Members {
		if n := len(valuesFor(m.Name, o.pageSets)); n > 0 && n < len(m.PageSets) {
			return fmt.Errorf("--page-set names %d of the %d page sets of %s; name all of them", n, len(m.PageSets), m.Name)
		}
		o.applyMemberFlags(&set.Members[i])
	}
	return nil
}

// valuesFor returns the values of a repeatable flag that apply to a queue manager.
func valuesFor(member string, args []string) (values []string) {
	for _, arg := range args {
		if name, value := cutMember(strings.ToUpper(arg)); name == "" || name == member {
			values = append(values, strings.ReplaceAll(value, "*", member))
		}
	}
	return values
}

func (o *runbookOptions) applyMemberFlags(m *runbook.Member) {
	m.BSDS = valuesFor(m.Name, o.bsds)
	for _, prefix := range valuesFor(m.Name, o.prefixes) {
		m.Prefix = prefix
	}
	for _, value := range valuesFor(m.Name, o.archives) {
		name, location, _ := strings.Cut(value, ",")
		volume, unit, _ := strings.Cut(location, ",")
		m.NewestArchive = append(m.NewestArchive, runbook.Archive{DataSet: name, Volume: volume, Unit: unit})
	}
	// The flags do not say which observed page set a name belongs to, so each gets the
	// largest size.
	var pages int64
	for _, p := range m.PageSets {
		pages = max(pages, p.Pages)
	}
	for i, value := range valuesFor(m.Name, o.pageSets) {
		name, copyName, _ := strings.Cut(value, ",")
		m.PageSets = append(m.PageSets[:i], runbook.PageSet{DataSet: name, Copy: copyName, Pages: pages})
	}
}

// assumptions names the flags that the runbook lacks.
func (o *runbookOptions) assumptions(set platform.RecoverySet) (lines []string) {
	add := func(condition bool, text string) {
		if condition && !slices.Contains(lines, text) {
			lines = append(lines, text)
		}
	}
	logs := set.Method == runbook.Logs
	for _, m := range set.Members {
		add(logs && len(m.PageSets) == 0, "The page sets are unknown, so no job restores them. Name them with --page-set.")
		add(len(m.PageSets) > 0 && len(valuesFor(m.Name, o.pageSets)) == 0,
			"The page sets are assumed to be named like the BSDS, with PSIDnn as the last qualifier, and their copies to end with .COPY. Otherwise use --page-set.")
	}
	add(set.Group != "" && len(set.Structures) == 0, "No command recovers the structures. Name them with --structure.")
	add(set.Group != "" && set.DB2Group == "", "The Db2 names are unknown, so there is no job for CSQ5PQSG. Give them with --db2.")
	add(o.site.JobCard == "" && (logs || set.DB2Group != ""), "The JOB statements have sample parameters. Give yours with --job-card.")
	add(logs && len(o.prints) > 0, "A print does not show whether the archive logs that it lists still exist.")
	return lines
}

// refuse reports why the recovery set with the given contents is unusable.
func refuse(a *cliutil.App, format report.Format, target string, contents []string, problems []runbook.Problem) error {
	flagFor := map[string]string{"NewestArchive": "--newest-archive %s=NAME[,VOLUME[,UNIT]]", "BSDS": "--bsds %s=NAME"}
	text := "the recovery set of " + target + " is unusable:"
	for i := range problems {
		p := &problems[i]
		if flag, ok := flagFor[p.Field]; ok {
			p.Fix += ", with " + fmt.Sprintf(flag, p.Member)
		}
		text += "\n  " + p.String()
	}
	if len(contents) > 0 {
		text += "\nChecked the newest archive logs and these backups; record others with mqhk note pageset-backup and mqhk note shipped:\n  " + strings.Join(contents, "\n  ")
	}
	if format == report.JSON {
		if err := a.PrintJSON(map[string]any{"target": target, "problems": problems}); err != nil {
			return err
		}
	}
	return cliutil.Exit(cliutil.ExitCritical, errors.New(text))
}

// writeJobs writes each job to a file whose name starts with the number of its step. Jobs of
// two runbooks must not be mixed, because their recovery points may differ.
func writeJobs(dir string, steps []runbook.Step) (map[int]string, error) {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(entries, func(e os.DirEntry) bool { return strings.EqualFold(filepath.Ext(e.Name()), ".jcl") }); i >= 0 {
		return nil, fmt.Errorf("%s already contains %s; use a directory without jobs", dir, entries[i].Name())
	}
	files := map[int]string{}
	for i, step := range steps {
		if step.Job != nil {
			files[i+1] = filepath.Join(dir, fmt.Sprintf("%03d-%s.jcl", i+1, step.Job.Name))
			if err := cliutil.CreateFile(files[i+1], 0o640, strings.NewReader(step.Job.JCL)); err != nil {
				return nil, err
			}
		}
	}
	return files, nil
}
