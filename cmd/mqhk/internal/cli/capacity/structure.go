// Package capacity implements the commands for the capacity of a queue-sharing group:
// "mqhk size structure", "mqhk size smds" and "mqhk stats smds". They query no system.
package capacity

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/policies"
)

// peak describes the most messages that must be held at one time.
type peak struct{ messages, length, queues int64 }

func (p *peak) register(cmd *cobra.Command, messagesUsage string) {
	cmd.Flags().Int64Var(&p.messages, "messages", 0, messagesUsage)
	addSizeFlag(cmd, &p.length, "length", "average `SIZE` of a message (required with --messages)")
	cmd.Flags().Int64Var(&p.queues, "queues", 1, "`NUMBER` of shared queues")
}

func (p *peak) validate() error {
	if p.messages == 0 || p.length == 0 {
		return cliutil.Usagef("give both --messages and --length: the number of messages at the peak and their average size")
	}
	if err := checkRange("messages", p.messages, 1, 1e9); err != nil {
		return err
	}
	if err := checkRange("length", p.length, 1, sizing.MaxMessageSize); err != nil {
		return err
	}
	return checkRange("queues", p.queues, 1, 1e6)
}

func addSizeFlag(cmd *cobra.Command, bytes *int64, name, usage string) {
	cmd.Flags().Func(name, usage, func(text string) (err error) {
		*bytes, err = policies.ParseSize(text)
		return err
	})
}

func checkRange(flag string, value, low, high int64) error {
	if value < low || value > high {
		return cliutil.Usagef("invalid --%s %d: use %d to %d", flag, value, low, high)
	}
	return nil
}

type structureOptions struct {
	peak
	members, level int64
	group, offload string
}

// structureResult is the output of "mqhk size structure".
type structureResult struct {
	Schema           string           `json:"schema"`
	Members          int64            `json:"members"`
	AdminEntries     int64            `json:"admin_entries"`
	AdminNeededBytes int64            `json:"admin_needed_bytes"` // from IBM's table
	AdminBytes       int64            `json:"admin_bytes"`        // at least the minimum
	Application      *applicationSize `json:"application,omitempty"`
	CFRM             string           `json:"cfrm"`
}

// applicationSize describes the application structures. Messages, Elements and Bytes are
// for each of them, and the other figures for all together.
type applicationSize struct {
	Structures            int64  `json:"structures"`
	Messages              int64  `json:"messages"`
	ElementsPerMessage    int64  `json:"elements_per_message"`
	Bytes                 int64  `json:"bytes"`
	Offload               string `json:"offload,omitempty"` // smds or db2, if the messages are too large for a structure
	BackupBytes           int64  `json:"backup_bytes"`
	DB2SegmentsPerMessage int64  `json:"db2_segments_per_message,omitempty"`
	DB2Rows               int64  `json:"db2_rows,omitempty"`
}

// NewStructureCommand returns the command mqhk size structure.
func NewStructureCommand(a *cliutil.App) *cobra.Command {
	var opts structureOptions
	cmd := &cobra.Command{
		Use:   "structure",
		Short: "Estimate the coupling facility structures of a queue-sharing group",
		Long: `Estimate the administration structure from the number of members. With
--messages, also estimate the application structures, their backup in the log
and their rows in Db2. The result includes statements for the CFRM policy.

The real sizes depend on the coupling facility level. Confirm them with IBM's
CFSizer.

The exit status is 1 if the messages do not fit in one queue-sharing group.`,
		Example: `  mqhk size structure --members 4 --messages 100000 --length 2KiB
  mqhk size structure --messages 5000 --length 600KiB --cflevel 4`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			result, err := opts.calculate()
			if err != nil {
				return err
			}
			return a.PrintText(result, func(out *cliutil.Text) { opts.write(out, result) })
		},
	}
	opts.register(cmd, "`NUMBER` of messages on the shared queues at the peak")
	cmd.Flags().Int64Var(&opts.members, "members", 2, "`NUMBER` of queue managers in the group")
	cmd.Flags().Int64Var(&opts.level, "cflevel", 5, "MQ `CFLEVEL` of the application structures: 3, 4 or 5")
	cmd.Flags().StringVar(&opts.offload, "offload", "", "`STORAGE` for messages over 63 KB: smds or db2 (default smds; db2 at CFLEVEL 4)")
	cmd.Flags().StringVar(&opts.group, "group", "QSG1", "`NAME` of the group, for the CFRM statements")
	return cmd
}

var groupName = lazyregexp.New(`^[A-Z$#@][A-Z0-9$#@]{0,3}$`)

func (o *structureOptions) calculate() (structureResult, error) {
	if err := checkRange("members", o.members, 1, sizing.MaxMembers); err != nil {
		return structureResult{}, err
	}
	if err := checkRange("cflevel", o.level, 3, 5); err != nil {
		return structureResult{}, err
	}
	switch {
	case !groupName.MatchString(o.group):
		return structureResult{}, cliutil.Usagef("invalid --group %q: use 1 to 4 uppercase letters and digits, starting with a letter", o.group)
	case o.offload != "" && o.offload != "db2" && (o.offload != "smds" || o.level < 5):
		return structureResult{}, cliutil.Usagef("invalid --offload %q: use db2, or smds with --cflevel 5", o.offload)
	}
	r := structureResult{
		Schema:           "mqhk.size.structure/v1",
		Members:          o.members,
		AdminEntries:     o.members * sizing.AdminEntriesPerMember,
		AdminNeededBytes: sizing.AdminSize(o.members),
	}
	r.AdminBytes = max(r.AdminNeededBytes, sizing.MinAdminSize)
	r.CFRM = o.cfrmStatement("CSQ_ADMIN", r.AdminBytes)
	if o.peak == (peak{queues: 1}) { // no flag describes messages
		return r, nil
	}
	application, err := o.calculateApplication()
	if err != nil {
		return r, err
	}
	r.Application = application
	for i := range r.Application.Structures {
		r.CFRM += o.cfrmStatement(fmt.Sprint("APP", i+1), r.Application.Bytes)
	}
	return r, nil
}

func (o *structureOptions) calculateApplication() (*applicationSize, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	s := &applicationSize{
		Structures:         max(sizing.DivideUp(o.queues, sizing.MaxQueuesPerStructure), sizing.DivideUp(o.messages, sizing.MaxMessagesPerStructure)),
		ElementsPerMessage: sizing.Elements(o.length), BackupBytes: sizing.BackupSize(o.messages, o.length),
	}
	switch {
	case s.Structures > sizing.MaxStructures:
		return nil, cliutil.Failed(fmt.Errorf("the queues and messages need %d application structures, but a group can have %d; divide them among several groups", s.Structures, sizing.MaxStructures))
	case s.Structures > o.queues:
		return nil, cliutil.Failed(fmt.Errorf("the messages need %d structures of at most %s messages, but a queue cannot span structures; use --queues %[1]d or more", s.Structures, humanize.Comma(sizing.MaxMessagesPerStructure)))
	case o.length <= sizing.MaxCFMessageSize:
	case o.level == 3:
		return nil, cliutil.Usagef("--cflevel 3 does not support messages over 63 KB; use 4 or 5")
	case o.level == 4:
		s.ElementsPerMessage = sizing.Elements(sizing.Level4OffloadedSize)
		s.Offload = "db2"
	default:
		s.ElementsPerMessage = sizing.OffloadedElements
		s.Offload = cmp.Or(o.offload, "smds")
	}
	if s.Offload == "db2" {
		s.DB2SegmentsPerMessage = sizing.DB2Segments(o.length)
		s.DB2Rows = o.messages * s.DB2SegmentsPerMessage
	}
	s.Messages = sizing.DivideUp(o.messages, s.Structures)
	s.Bytes = sizing.RoundUp(sizing.StructureSize(s.Messages, s.ElementsPerMessage), 1<<20)
	return s, nil
}

// cfrmStatement defines a structure that can grow to twice its initial size.
func (o *structureOptions) cfrmStatement(name string, bytes int64) string {
	prefix := o.group + strings.Repeat("@", 4-len(o.group))
	mb := sizing.DivideUp(bytes, 1<<20)
	return fmt.Sprintf("  STRUCTURE NAME(%s%s)\n    INITSIZE(%dM) SIZE(%dM)\n    ALLOWAUTOALT(YES) FULLTHRESHOLD(85)\n    PREFLIST(CF01,CF02)\n",
		prefix, name, mb, 2*mb)
}

func (o *structureOptions) write(out *cliutil.Text, r structureResult) {
	out.Printf("Administration structure: %s\n  For %s: %s list entries and %d KB (MQ V6 planning table). The minimum is 10 MB.\n",
		humanize.Bytes(r.AdminBytes), humanize.Count(r.Members, "member"), humanize.Comma(r.AdminEntries), r.AdminNeededBytes>>10)
	if s := r.Application; s != nil {
		out.Printf("\nApplication structures: %d of %s\n  Each has room for %s messages of 1 entry and %d elements, at %d elements per entry.\n",
			s.Structures, humanize.Bytes(s.Bytes), humanize.Comma(s.Messages), s.ElementsPerMessage, sizing.ElementsPerEntry)
		switch {
		case s.Offload == "smds":
			out.Printf("  The bodies are in shared message data sets; size these with mqhk size smds.\n")
		case s.Offload == "db2" && o.level == 4:
			out.Printf("  The bodies are in Db2, and each message counts as 4 KB.\n")
		case s.Offload == "" && o.level == 5 && o.offload != "db2":
			out.Printf("  With the default rules, offloading to SMDS starts when a structure is 70%% full.\n")
		}
		out.Printf("  Limits: %d queues and %s messages per structure, %d structures per group.\n",
			sizing.MaxQueuesPerStructure, humanize.Comma(sizing.MaxMessagesPerStructure), sizing.MaxStructures)
		if s.DB2Rows > 0 {
			out.Printf("\nDb2: %s of up to 511 KB per message\n  %s rows (%s) in CSQ.ADMIN_B_MESSAGES, and %s in its LOB table spaces.\n",
				humanize.Count(s.DB2SegmentsPerMessage, "segment"), humanize.Comma(s.DB2Rows), humanize.Bytes(s.DB2Rows*sizing.DB2RowSize), humanize.Bytes(o.messages*o.length))
		}
		out.Printf("\nBackup: %s\n  BACKUP CFSTRUCT writes this to the active log at the peak, if all messages are persistent.\n", humanize.Bytes(s.BackupBytes))
	}
	out.Printf("\nCFRM policy (put your coupling facilities in PREFLIST):\n%s\n", r.CFRM)
	out.Printf("These are estimates, and newer coupling facility levels need more storage.\nConfirm the sizes with IBM's CFSizer: https://www.ibm.com/support/pages/cfsizer\n")
}
