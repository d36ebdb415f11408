package sim

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	ibmiqmgr "github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	multiqmgr "github.com/mqhk/mqhk/core/sim/multi/qmgr"
	simzos "github.com/mqhk/mqhk/core/sim/zos"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/policies"
)

// made is what the flags of sim init ask for.
type made struct {
	name, platform, system string
	configure              bool
	zone, start            string // of a new estate
	noSync                 bool
	ofEstate               bool // a flag was given that only a new estate takes
	ibmi                   madeIBMi
	multi                  madeMulti
	zos                    zosFlags
}

// maker is what makes queue managers of a platform.
type maker interface {
	// flags adds the flags that are for the platform alone.
	flags(*pflag.FlagSet)
	// spec turns their texts into what the estate takes.
	spec(name, system string) (sim.Spec, error)
	// mistake tells whether an error is one of what was asked for.
	mistake(error) bool
}

// makers gives those of all platforms.
func (m *made) makers() map[mq.Platform]maker {
	return map[mq.Platform]maker{mq.IBMi: &m.ibmi, mq.Multiplatforms: &m.multi, mq.ZOS: &m.zos}
}

func (s *simulated) initCommand() *cobra.Command {
	var m made
	cmd := &cobra.Command{
		Use:   "init QUEUE-MANAGER",
		Short: "Make a queue manager and start it, in a new estate or one that is there",
		Long: `Init makes a queue manager with its journal or its log and starts it. The estate
is made if it is not there; its zone and its clock are those of its first queue
manager. Each queue manager has a system of its own unless --system names one.
With --platform zos and --members, the name is that of a queue-sharing group.`,
		Example: `  mqhk sim init ORDERS --zone Europe/Berlin --threshold 4MiB
  mqhk sim init PAYMENTS --first-receiver AMQA099998
  mqhk sim init QM1 --platform multiplatforms --log linear --pages 64 --configure
  mqhk sim init QSG1 --platform zos --members QM01,QM02 --backup-member QMBK --configure`,
		Args: cobra.ExactArgs(1),
	}
	flags := cmd.Flags()
	flags.StringVar(&m.platform, "platform", string(mq.IBMi), "`PLATFORM` of the queue manager: ibmi, multiplatforms or zos")
	flags.StringVar(&m.system, "system", "", "`NAME` of the system (default a new one)")
	flags.BoolVar(&m.configure, "configure", false, "write its connection to the configuration directory too (--config, default ./mqhk.d)")
	flags.StringVar(&m.zone, "zone", "UTC", "time zone `AREA/CITY` of a new estate")
	flags.StringVar(&m.start, "start", "2026-01-05T06:00:00", "`TIME` at which the clock of a new estate begins, in its zone")
	flags.BoolVar(&m.noSync, "no-sync", false, "force nothing to disk in a new estate: for rehearsals only")
	only := map[mq.Platform][]string{} // flags of one platform
	for platform, maker := range m.makers() {
		own := pflag.NewFlagSet("", pflag.ContinueOnError)
		maker.flags(own)
		own.VisitAll(func(f *pflag.Flag) {
			only[platform] = append(only[platform], f.Name)
			f.Usage = string(platform) + ": " + f.Usage
			flags.AddFlag(f)
		})
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		m.name = args[0]
		m.ofEstate = slices.ContainsFunc([]string{"zone", "start", "no-sync"}, cmd.Flags().Changed)
		for platform, names := range only {
			if i := slices.IndexFunc(names, cmd.Flags().Changed); i >= 0 && m.platform != string(platform) {
				return cliutil.Usagef("--%s is for --platform %s", names[i], platform)
			}
		}
		return s.init(cmd.Context(), m)
	}
	return cmd
}

func (s *simulated) init(ctx context.Context, m made) error {
	maker, known := m.makers()[mq.Platform(m.platform)]
	if !known {
		return cliutil.Usagef("--platform %q: ibmi, multiplatforms and zos can be simulated", m.platform)
	}
	spec, err := maker.spec(m.name, m.system)
	if err != nil {
		return err
	}
	var file string
	if m.configure {
		if file, err = s.blockFile(m.name); err != nil {
			return err
		}
	}
	estate, err := s.openOrMake(ctx, m)
	if err != nil {
		return simError(err)
	}
	zone := estate.Now().Location().String()
	added := estate.Add(ctx, spec)
	if errors.Is(added, fs.ErrExist) || maker.mistake(added) {
		added = cliutil.Usage(added)
	}
	if err := errors.Join(added, estate.Close(ctx)); err != nil {
		return simError(err)
	}
	block := m.block(absolute(s.dir), zone)
	if file == "" {
		return s.Print(fmt.Sprintf("%s is started in %s.\n\n%s", m.name, s.dir, block))
	}
	if err := writeBlock(file, block); err != nil {
		return err
	}
	return s.Print(fmt.Sprintf("%s is started in %s. Its connection is in %s.\n", m.name, s.dir, file))
}

// block writes how the queue manager is reached.
func (m *made) block(estate, zone string) string {
	var b strings.Builder
	if m.zos.IsGroup() {
		b.WriteString(m.zos.groupHeader(zone))
	} else {
		fmt.Fprintf(&b, "queue_manager %q {\n  platform = %q\n  zone     = %q\n\n", m.name, m.platform, zone)
	}
	fmt.Fprintf(&b, "  connection \"sim\" {\n    estate = %q\n  }\n}\n", estate)
	return b.String()
}

// blockFile gives the file of a queue manager's own block in the configuration
// directory. One that is there already is an error: it stays as it is.
func (s *simulated) blockFile(queueManager string) (string, error) {
	dir := s.ConfigPath
	if dir == "" {
		dir = "mqhk.d"
	}
	path := filepath.Join(dir, mqini.MangledName(queueManager)+".hcl")
	if _, err := os.Lstat(path); err == nil {
		return "", cliutil.Usagef("--configure: %s is there already", path)
	}
	return path, nil
}

// writeBlock writes the file of a queue manager's block, which is not there.
func writeBlock(path, block string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return cliutil.Failed(fmt.Errorf("writing the connection: %w", err))
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err == nil {
		_, err = f.WriteString(block)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return cliutil.Failed(fmt.Errorf("writing the connection: %w", err))
	}
	return nil
}

// madeIBMi is what the flags for IBM i ask for.
type madeIBMi struct {
	sim.IBMi
	threshold, asp, letter, names string
}

func (m *madeIBMi) flags(flags *pflag.FlagSet) {
	flags.StringVar(&m.Library, "library", "", "`LIBRARY` of the queue manager (default QM and its name)")
	flags.StringVar(&m.letter, "letter", "A", "`LETTER` of the journal: AMQAJRN")
	flags.StringVar(&m.threshold, "threshold", "100000KiB", "`SIZE` at which a receiver is changed, from 64KiB")
	flags.StringVar(&m.FirstReceiver, "first-receiver", "", "`NAME` of the first receiver (default AMQA000000)")
	flags.StringVar(&m.SizeOption, "size-option", "", "`OPTION` that bounds sequence numbers: MAXOPT1, MAXOPT2 or MAXOPT3")
	flags.StringVar(&m.names, "names", "five", "digits of a receiver's name that count: `five` (9.x) or six (V6)")
	flags.StringVar(&m.asp, "asp", "", "`SIZE` of a new system's ASP (default without a limit)")
	flags.BoolVar(&m.OldMessages, "old-messages", false, "AMQ7460 and AMQ7462 name a time and no receiver, as V5.2 did")
}

func (m *madeIBMi) spec(name, system string) (sim.Spec, error) {
	m.Name, m.System = name, system
	size, err := policies.ParseSize(m.threshold)
	if err != nil {
		return nil, cliutil.Usagef("--threshold: %v", err)
	}
	m.Threshold = size / 1024
	if m.asp != "" {
		if m.Settings.Capacity, err = policies.ParseSize(m.asp); err != nil {
			return nil, cliutil.Usagef("--asp: %v", err)
		}
	}
	if len(m.letter) != 1 || m.letter[0] < 'A' || m.letter[0] > 'Z' {
		return nil, cliutil.Usagef("--letter %q is no letter from A to Z", m.letter)
	}
	m.Letter = m.letter[0]
	switch m.names {
	case "five":
	case "six":
		m.Settings.SixDigits = true
	default:
		return nil, cliutil.Usagef("--names %q is neither five nor six", m.names)
	}
	return m.IBMi, nil
}

func (m *madeIBMi) mistake(err error) bool {
	return errors.Is(err, ibmiqmgr.ErrName) || errors.As(err, new(*os400.Error))
}

// madeMulti is what the flags for Multiplatforms ask for.
type madeMulti struct {
	sim.Multi
	log, management, fileSystem, first string
}

func (m *madeMulti) flags(flags *pflag.FlagSet) {
	flags.StringVar(&m.log, "log", "linear", "`KIND` of the log: linear or circular")
	flags.StringVar(&m.management, "management", "", "LogManagement of a linear log: `manual`, automatic or archive (default manual)")
	flags.IntVar(&m.Log.Primary, "primaries", 0, "`NUMBER` of primary log files (default that of the release)")
	flags.IntVar(&m.Log.Secondary, "secondaries", 0, "`NUMBER` of secondary log files (default that of the release)")
	flags.IntVar(&m.Log.FilePages, "pages", 0, "`NUMBER` of pages of 4 KB in each log file (default that of the release)")
	flags.StringVar(&m.first, "first-extent", "", "`NAME` of a linear log's first extent (default S0000000.LOG)")
	flags.StringVar(&m.Settings.Release, "release", "9.4.0.0", "`V.R.M.F` of a new system's installation")
	flags.BoolVar(&m.JSON, "json-log", false, "write the error log as JSON beside the text")
	flags.StringVar(&m.fileSystem, "file-system", "", "`SIZE` of a new system's file system (default without a limit)")
}

func (m *madeMulti) spec(name, system string) (sim.Spec, error) {
	m.Name, m.System = name, system
	kinds := map[string]extents.Kind{"linear": extents.Linear, "circular": extents.Circular}
	managements := map[string]extents.Management{"": "", "manual": extents.Manual, "automatic": extents.Automatic, "archive": extents.Archive}
	var known bool
	if m.Log.Kind, known = kinds[strings.ToLower(m.log)]; !known {
		return nil, cliutil.Usagef("--log %q is neither linear nor circular", m.log)
	}
	if m.Log.Management, known = managements[strings.ToLower(m.management)]; !known {
		return nil, cliutil.Usagef("--management %q is none of manual, automatic, archive", m.management)
	}
	if m.Log.Kind == extents.Circular && (m.management != "" || m.first != "") {
		return nil, cliutil.Usagef("--management and --first-extent are of a linear log")
	}
	if m.first != "" {
		kind, number, err := mq.ParseExtent(m.first)
		if err != nil || kind != mq.LogExtent {
			return nil, cliutil.Usagef("--first-extent %q: write it as S0000000.LOG", m.first)
		}
		m.Log.First = number
	}
	if m.fileSystem != "" {
		var err error
		if m.Settings.FileSystem, err = policies.ParseSize(m.fileSystem); err != nil {
			return nil, cliutil.Usagef("--file-system: %v", err)
		}
	}
	return m.Multi, nil
}

func (m *madeMulti) mistake(err error) bool {
	return errors.Is(err, multiqmgr.ErrName) || errors.Is(err, extents.ErrSettings) || errors.Is(err, sim.ErrUsage)
}

// zosFlags holds the z/OS flags of sim init.
type zosFlags struct{ sim.ZOS }

func (z *zosFlags) flags(flags *pflag.FlagSet) {
	size := func(bytes *int64, name, help string) {
		flags.Func(name, help, func(text string) (err error) {
			*bytes, err = policies.ParseSize(text)
			return err
		})
	}
	flags.StringSliceVar(&z.Members, "members", nil, "`NAMES` of the members that run applications (default a stand-alone queue manager)")
	flags.StringVar(&z.BackupMember, "backup-member", "", "`NAME` of a further member, dedicated to structure backups")
	size(&z.LogSize, "log-size", "`SIZE` of each active log data set (default 2MiB)")
	flags.IntVar(&z.ActiveLogs, "active-logs", 0, "`NUMBER` of active log data sets per copy (default 6)")
	flags.IntVar(&z.MaxArchives, "maxarch", 0, "`NUMBER` of archive logs that the BSDS records (default 500)")
	flags.IntVar(&z.Retention, "arcretn", 0, "`DAYS` until an archive log expires (default no expiration date)")
	size(&z.StructureSize, "structure-size", "`SIZE` of each structure (default 64MiB)")
	size(&z.SMDS.BlockSize, "dsblock", "SMDS block `SIZE` of structure APP1 (default 256KiB)")
	size(&z.SMDS.Primary, "smds-primary", "initial `SIZE` of each SMDS (default 20MiB)")
	size(&z.SMDS.Secondary, "smds-secondary", "`SIZE` that an SMDS expansion adds (default 10%)")
	flags.IntVar(&z.SMDS.Volumes, "smds-volumes", 0, "`NUMBER` of volumes per SMDS, with 123 extents each (default 3)")
	flags.BoolVar(&z.SMDS.ConstraintRemoval, "extent-constraint-removal", false, "lift the limit of 255 extents per SMDS (data class DCECR)")
}

func (z *zosFlags) spec(name, system string) (sim.Spec, error) {
	z.Name, z.System = name, system
	if err := z.Validate(); err != nil {
		return nil, cliutil.Usage(err)
	}
	return z.ZOS, nil
}

func (z *zosFlags) mistake(err error) bool {
	return errors.Is(err, simzos.ErrInvalid) || errors.Is(err, sim.ErrUsage)
}

// groupHeader returns the start of the sharing_group block.
func (z *zosFlags) groupHeader(zone string) string {
	const attribute = "  %-20s = %s\n"
	quote := func(values ...string) string { return `"` + strings.Join(values, `", "`) + `"` }
	header := "sharing_group " + quote(z.Name) + " {\n" + fmt.Sprintf(attribute, "members", "["+quote(z.QueueManagers()...)+"]")
	if z.BackupMember != "" {
		header += fmt.Sprintf(attribute, "backup_queue_manager", quote(z.BackupMember))
	}
	return header + fmt.Sprintf(attribute, "zone", quote(zone)) + "\n"
}
