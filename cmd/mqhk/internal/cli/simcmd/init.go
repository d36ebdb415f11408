package simcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmisim"
	"github.com/mqhk/mqhk/core/sim/multisim"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/policies"
)

// initOptions holds the flags of sim init.
type initOptions struct {
	name, platform, system string
	configure              bool
	zone, start            string // for a new estate
	noSync                 bool
	hasEstateFlags         bool // one of --zone, --start and --no-sync was given
	ibmi                   ibmiFlags
	multi                  multiFlags
	zos                    zosFlags
}

// platformFlags holds the flags of sim init for one platform.
type platformFlags interface {
	// register adds the flags to a flag set.
	register(*pflag.FlagSet)
	// spec validates the flags and returns the specification of the queue manager.
	spec(name, system string) (sim.Spec, error)
	// isUsageError reports whether an error was caused by invalid flag values.
	isUsageError(error) bool
}

func (o *initOptions) byPlatform() map[mq.Platform]platformFlags {
	return map[mq.Platform]platformFlags{mq.IBMi: &o.ibmi, mq.Multiplatforms: &o.multi, mq.ZOS: &o.zos}
}

func (a *app) initCommand() *cobra.Command {
	var opts initOptions
	cmd := &cobra.Command{
		Use:   "init QUEUE-MANAGER",
		Short: "Create and start a simulated queue manager",
		Long: `Create a queue manager with its journal or log and start it. If the estate
does not exist, it is created with the given time zone and start time. Each queue
manager gets its own system unless --system names one.
With --platform zos and --members, the name is that of a queue-sharing group.`,
		Example: `  mqhk sim init ORDERS --zone Europe/Berlin --threshold 4MiB
  mqhk sim init QM1 --platform multiplatforms --log linear --pages 64 --configure
  mqhk sim init QSG1 --platform zos --members QM01,QM02 --backup-member QMBK --configure`,
		Args: cobra.ExactArgs(1),
	}
	flags := cmd.Flags()
	flags.StringVar(&opts.platform, "platform", string(mq.IBMi), "`PLATFORM` of the queue manager: ibmi, multiplatforms or zos")
	flags.StringVar(&opts.system, "system", "", "`NAME` of the system (default a new one)")
	flags.BoolVar(&opts.configure, "configure", false, "also write its connection block to the configuration directory (--config, default ./mqhk.d)")
	flags.StringVar(&opts.zone, "zone", "UTC", "time zone `AREA/CITY` of a new estate")
	flags.StringVar(&opts.start, "start", "2026-01-05T06:00:00", "start `TIME` of a new estate, in its time zone")
	flags.BoolVar(&opts.noSync, "no-sync", false, "do not sync a new estate to disk (faster, but not safe against power failure)")
	// Each platform registers its flags in a set of its own, so that a flag for the wrong
	// platform can be rejected.
	platformOf := map[string]string{}
	for platform, options := range opts.byPlatform() {
		set := pflag.NewFlagSet("", pflag.ContinueOnError)
		options.register(set)
		set.VisitAll(func(f *pflag.Flag) {
			platformOf[f.Name] = string(platform)
			f.Usage = string(platform) + ": " + f.Usage
			flags.AddFlag(f)
		})
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		opts.name = args[0]
		opts.hasEstateFlags = slices.ContainsFunc([]string{"zone", "start", "no-sync"}, cmd.Flags().Changed)
		for name, platform := range platformOf {
			if flags.Changed(name) && opts.platform != platform {
				return cliutil.Usagef("--%s requires --platform %s", name, platform)
			}
		}
		return a.runInit(cmd.Context(), opts)
	}
	return cmd
}

func (a *app) runInit(ctx context.Context, opts initOptions) error {
	flags, ok := opts.byPlatform()[mq.Platform(opts.platform)]
	if !ok {
		return cliutil.Usagef("invalid --platform %q: use ibmi, multiplatforms or zos", opts.platform)
	}
	spec, err := flags.spec(opts.name, opts.system)
	if err != nil {
		return err
	}
	configFile := filepath.Join(a.ConfigDir(), mqini.MangledName(opts.name)+".hcl")
	if _, err := os.Lstat(configFile); err == nil && opts.configure {
		return cliutil.Usagef("--configure: %s already exists", configFile)
	}
	estate, err := a.openOrCreateEstate(ctx, opts)
	if err != nil {
		return withExitCode(err)
	}
	zone := estate.Now().Location().String()
	addErr := estate.Add(ctx, spec)
	if errors.Is(addErr, fs.ErrExist) || flags.isUsageError(addErr) {
		addErr = cliutil.Usage(addErr)
	}
	if err := errors.Join(addErr, estate.Close(ctx)); err != nil {
		return withExitCode(err)
	}
	block := opts.configBlock(absPath(a.dir), zone)
	if !opts.configure {
		return a.Print(fmt.Sprintf("Started %s in %s.\n\n%s", opts.name, a.dir, block))
	}
	err = os.MkdirAll(filepath.Dir(configFile), 0o700)
	if err == nil {
		err = cliutil.CreateFile(configFile, 0o600, strings.NewReader(block))
	}
	if err != nil {
		return cliutil.Failed(fmt.Errorf("writing the connection: %w", err))
	}
	return a.Print(fmt.Sprintf("Started %s in %s. Its connection is in %s.\n", opts.name, a.dir, configFile))
}

// configBlock returns the HCL block that connects to the queue manager.
func (o *initOptions) configBlock(estate, zone string) string {
	header := fmt.Sprintf("queue_manager %q {\n  platform = %q\n  zone     = %q\n", o.name, o.platform, zone)
	if label := policies.LabelFor(o.name); label != o.name {
		header = fmt.Sprintf("queue_manager %q {\n  name     = %q\n  platform = %q\n  zone     = %q\n", label, o.name, o.platform, zone)
	}
	if o.zos.IsGroup() {
		members := `["` + strings.Join(o.zos.QueueManagers(), `", "`) + `"]`
		header = fmt.Sprintf("sharing_group %q {\n  members              = %s\n", o.name, members)
		if o.zos.BackupMember != "" {
			header += fmt.Sprintf("  backup_queue_manager = %q\n", o.zos.BackupMember)
		}
		header += fmt.Sprintf("  zone                 = %q\n", zone)
	}
	return fmt.Sprintf("%s\n  connection \"sim\" {\n    estate = %q\n  }\n}\n", header, estate)
}

// ibmiFlags holds the IBM i flags of sim init. The string fields are flag values that
// spec parses into the embedded specification.
type ibmiFlags struct {
	sim.IBMi
	threshold string // size at which the journal starts a new receiver
	asp       string // size of the auxiliary storage pool, IBM i's disk space
}

func (f *ibmiFlags) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.Library, "library", "", "`LIBRARY` of the queue manager (default QM and its name)")
	flags.StringVar(&f.threshold, "threshold", "100000KiB", "receiver threshold `SIZE`, at least 64KiB")
	flags.StringVar(&f.asp, "asp", "", "`SIZE` of a new system's ASP (default unlimited)")
}

func (f *ibmiFlags) spec(name, system string) (sim.Spec, error) {
	f.Name = name
	f.System = system
	size, err := policies.ParseSize(f.threshold)
	if err != nil {
		return nil, cliutil.Usagef("--threshold: %v", err)
	}
	f.Threshold = size / 1024
	if f.asp != "" {
		capacity, err := policies.ParseSize(f.asp)
		if err != nil {
			return nil, cliutil.Usagef("--asp: %v", err)
		}
		f.Capacity = capacity
	}
	return f.IBMi, nil
}

func (f *ibmiFlags) isUsageError(err error) bool {
	return errors.As(err, new(*ibmisim.Error))
}

// multiFlags holds the Multiplatforms flags of sim init. The string fields are flag
// values that spec parses into the embedded specification.
type multiFlags struct {
	sim.Multi
	logKind, management, fileSystem string
}

func (f *multiFlags) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.logKind, "log", "linear", "`KIND` of the log: linear or circular")
	flags.StringVar(&f.management, "management", "", "LogManagement `MODE` of a linear log: manual, automatic or archive (default manual)")
	flags.IntVar(&f.Log.Primary, "primaries", 0, "`NUMBER` of primary log files (default that of the release)")
	flags.IntVar(&f.Log.Secondary, "secondaries", 0, "`NUMBER` of secondary log files (default that of the release)")
	flags.IntVar(&f.Log.FilePages, "pages", 0, "`NUMBER` of 4 KB pages in each log file (default that of the release)")
	flags.StringVar(&f.Settings.Release, "release", "9.4.0.0", "`V.R.M.F` of a new system's installation")
	flags.BoolVar(&f.JSON, "json-log", false, "also write the error log as JSON")
	flags.StringVar(&f.fileSystem, "file-system", "", "`SIZE` of a new system's file system (default unlimited)")
}

func (f *multiFlags) spec(name, system string) (sim.Spec, error) {
	f.Name = name
	f.System = system
	kinds := map[string]mqini.LogType{"linear": mqini.Linear, "circular": mqini.Circular}
	managements := map[string]mqini.LogManagement{"": "", "manual": mqini.Manual, "automatic": mqini.Automatic, "archive": mqini.Archive}
	kind, ok := kinds[strings.ToLower(f.logKind)]
	if !ok {
		return nil, cliutil.Usagef("invalid --log %q: use linear or circular", f.logKind)
	}
	f.Log.Type = kind
	management, ok := managements[strings.ToLower(f.management)]
	if !ok {
		return nil, cliutil.Usagef("invalid --management %q: use manual, automatic or archive", f.management)
	}
	f.Log.Management = management
	if f.Log.Type == mqini.Circular && f.management != "" {
		return nil, cliutil.Usagef("--management requires a linear log")
	}
	if f.fileSystem != "" {
		size, err := policies.ParseSize(f.fileSystem)
		if err != nil {
			return nil, cliutil.Usagef("--file-system: %v", err)
		}
		f.Settings.FileSystem = size
	}
	return f.Multi, nil
}

func (f *multiFlags) isUsageError(err error) bool {
	return errors.Is(err, multisim.ErrInvalidName) || errors.Is(err, multisim.ErrSettings) || errors.Is(err, sim.ErrUsage)
}

// zosFlags holds the z/OS flags of sim init. In their help, SMDS is a shared message data
// set, which stores large messages, and BSDS is the bootstrap data set, which lists a
// queue manager's logs.
type zosFlags struct{ sim.ZOS }

func (z *zosFlags) register(flags *pflag.FlagSet) {
	addSizeFlag := func(bytes *int64, name, help string) {
		flags.Func(name, help, func(text string) (err error) {
			*bytes, err = policies.ParseSize(text)
			return err
		})
	}
	flags.StringSliceVar(&z.Members, "members", nil, "`NAMES` of the members that run applications (default a stand-alone queue manager)")
	flags.StringVar(&z.BackupMember, "backup-member", "", "`NAME` of a further member, dedicated to structure backups")
	addSizeFlag(&z.LogSize, "log-size", "`SIZE` of each active log data set (default 2MiB)")
	flags.IntVar(&z.ActiveLogs, "active-logs", 0, "`NUMBER` of active log data sets per copy (default 6)")
	flags.IntVar(&z.MaxArchives, "maxarch", 0, "`NUMBER` of archive logs that the BSDS records (default 500)")
	flags.IntVar(&z.PageSetBackups, "page-set-backups", 0, "`NUMBER` of nightly page set backups to keep; sim advance --agent takes them (default none)")
	addSizeFlag(&z.StructureSize, "structure-size", "`SIZE` of each structure (default 64MiB)")
	addSizeFlag(&z.SCMSize, "scm-size", "`SIZE` of the storage class memory (SCMMAXSIZE) of each application structure (default none)")
	addSizeFlag(&z.SMDS.BlockSize, "dsblock", "SMDS block `SIZE` of structure APP1 (default 256KiB)")
	addSizeFlag(&z.SMDS.Primary, "smds-primary", "initial `SIZE` of each SMDS (default 20MiB)")
	addSizeFlag(&z.SMDS.Secondary, "smds-secondary", "`SIZE` that an SMDS expansion adds (default 10%)")
}

func (z *zosFlags) spec(name, system string) (sim.Spec, error) {
	z.Name = name
	z.System = system
	if err := z.Validate(); err != nil {
		return nil, cliutil.Usage(err)
	}
	return z.ZOS, nil
}

func (z *zosFlags) isUsageError(err error) bool {
	return errors.Is(err, zossim.ErrInvalid) || errors.Is(err, sim.ErrUsage)
}

// openOrCreateEstate opens the estate, or creates it with the time zone and start time in
// opts.
func (a *app) openOrCreateEstate(ctx context.Context, opts initOptions) (*sim.Estate, error) {
	estate, err := sim.Open(ctx, a.dir)
	if err == nil && opts.hasEstateFlags {
		return nil, errors.Join(cliutil.Usagef("estate %s already exists; --zone, --start and --no-sync apply only to a new estate", a.dir), estate.Close(ctx))
	}
	if !errors.Is(err, sim.ErrNoEstate) {
		return estate, err
	}
	zone, err := time.LoadLocation(opts.zone)
	if err != nil {
		return nil, cliutil.Usagef("--zone: %v", err)
	}
	start, err := ParseLocalTime(opts.start, zone)
	if err != nil {
		return nil, cliutil.Usagef("--start: %v", err)
	}
	estate, err = sim.Create(ctx, a.dir, sim.Settings{Zone: opts.zone, Start: start, NoSync: opts.noSync})
	if errors.Is(err, fs.ErrExist) {
		return nil, cliutil.Usage(err)
	}
	return estate, err
}
