package sim

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/mqhk/mqhk/core/sim"
	simzos "github.com/mqhk/mqhk/core/sim/zos"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/policies"
)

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
