package capacity

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/internal/humanize"
)

type smdsOptions struct {
	peak
	blockSize, buffers, secondary int64
}

// smdsResult is the output of "mqhk size smds". It embeds the figures for the chosen
// DSBLOCK.
type smdsResult struct {
	Schema string `json:"schema"`
	blockChoice
	RecommendedBlockBytes int64         `json:"recommended_block_bytes"`
	SecondaryBytes        int64         `json:"secondary_bytes"`
	Choices               []blockChoice `json:"choices"`
	Growth                []growthStep  `json:"growth"`
}

// blockChoice holds the space that the messages need with one DSBLOCK.
type blockChoice struct {
	BlockBytes       int64 `json:"block_bytes"`
	BlocksPerMessage int64 `json:"blocks_per_message"`
	UsedBytes        int64 `json:"used_bytes"`
	UnsharedBytes    int64 `json:"unshared_bytes"` // if no two messages share a block
	PrimaryBytes     int64 `json:"primary_bytes"`
	BufferBytes      int64 `json:"buffer_bytes"`
}

// growthStep is the size of a data set with a number of extents.
type growthStep struct {
	Extents int64 `json:"extents"`
	Bytes   int64 `json:"bytes"`
}

const maxExtentsWithRemoval = idcams.MaxExtentsPerVolume * sizing.MaxVolumes

// NewSMDSCommand returns the command mqhk size smds.
func NewSMDSCommand(a *cliutil.App) *cobra.Command {
	var opts smdsOptions
	cmd := &cobra.Command{
		Use:   "smds",
		Short: "Estimate a shared message data set and its buffers",
		Long: `Recommend a DSBLOCK and a primary allocation with room for a peak of messages
without expanding. Also show the memory for the buffers, and how far the data
set can grow.

Each member stores the messages that it puts in its own data set. Give the
peak for one member, including the work that it takes over when another fails.

The exit status is 1 if the messages do not fit in one data set.`,
		Example: `  mqhk size smds --messages 20000 --length 100KiB
  mqhk size smds --messages 500 --length 4MiB --buffers 9999 --secondary 500MiB`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			result, err := opts.calculate()
			if err != nil {
				return err
			}
			return a.PrintText(result, func(out *cliutil.Text) { opts.write(out, result) })
		},
	}
	opts.register(cmd, "`NUMBER` of offloaded messages that one member has put, at the peak (required)")
	addSizeFlag(cmd, &opts.blockSize, "dsblock", "block `SIZE` (default the recommended one)")
	cmd.Flags().Int64Var(&opts.buffers, "buffers", 100, "`NUMBER` of buffers (DSBUFS)")
	addSizeFlag(cmd, &opts.secondary, "secondary", "`SIZE` that an expansion adds (default 10%)")
	return cmd
}

func (o *smdsOptions) calculate() (smdsResult, error) {
	r := smdsResult{Schema: "mqhk.size.smds/v1", RecommendedBlockBytes: sizing.RecommendedBlockSize(o.length)}
	if err := o.validate(); err != nil {
		return r, err
	}
	if err := checkRange("buffers", o.buffers, 1, sizing.MaxBuffers); err != nil {
		return r, err
	}
	if err := checkRange("secondary", o.secondary, 0, sizing.MaxExtendedSize); err != nil {
		return r, err
	}
	blockSize := cmp.Or(o.blockSize, r.RecommendedBlockBytes)
	if !sizing.ValidBlockSize(blockSize) {
		return r, cliutil.Usagef("invalid --dsblock %d: use a power of two from 8KiB to 1MiB", blockSize)
	}
	r.blockChoice = o.choice(blockSize)
	r.SecondaryBytes = sizing.RoundUp(o.secondary, sizing.Cylinder)
	if r.PrimaryBytes > sizing.MaxExtendedSize {
		return r, cliutil.Failed(fmt.Errorf("the messages need %s, but a data set has room for at most %s; divide them among several structures or members",
			humanize.Bytes(r.PrimaryBytes), humanize.Bytes(sizing.MaxExtendedSize)))
	}
	for size := int64(sizing.MinBlockSize); size <= sizing.MaxBlockSize; size *= 2 {
		r.Choices = append(r.Choices, o.choice(size))
	}
	growth := sizing.Growth{Unit: sizing.Cylinder, Secondary: r.SecondaryBytes}
	for _, extents := range []int64{2, 10, 100, idcams.MaxExtents, maxExtentsWithRemoval} {
		r.Growth = append(r.Growth, growthStep{extents, growth.SizeAfter(r.PrimaryBytes, extents-1, sizing.MaxExtendedSize)})
	}
	return r, nil
}

func (o *smdsOptions) choice(blockSize int64) blockChoice {
	used := sizing.UsedBlocks(o.messages, o.length, o.queues, blockSize)
	perMessage := sizing.DivideUp(sizing.StoredSize(o.length), blockSize)
	return blockChoice{
		BlockBytes: blockSize, BlocksPerMessage: perMessage, UsedBytes: used * blockSize, UnsharedBytes: o.messages * perMessage * blockSize,
		PrimaryBytes: sizing.PrimarySize(used, blockSize), BufferBytes: o.buffers * blockSize,
	}
}

// formatBlockSize formats a value of DSBLOCK as MQSC does.
func formatBlockSize(size int64) string {
	if size == 1<<20 {
		return "1M"
	}
	return fmt.Sprint(size>>10, "K")
}

func (o *smdsOptions) write(out *cliutil.Text, r smdsResult) {
	out.Printf("Structure: DSBLOCK(%s) DSBUFS(%d)\n  DSBLOCK cannot be changed once a data set has been opened.\n", formatBlockSize(r.BlockBytes), o.buffers)
	out.Printf("  The buffers take %s of memory in each member.\n", humanize.Bytes(r.BufferBytes))
	if r.BufferBytes > 1<<30 {
		out.Statusf(cliutil.Warning("  WARNING"), " Check real and auxiliary storage with your z/OS systems programmer first.\n")
	}
	out.Printf("\nData set: CYLINDERS(%d %d), %s\n  The messages take %s each and %s in all, below the %d%% at which it expands.\n",
		r.PrimaryBytes/sizing.Cylinder, r.SecondaryBytes/sizing.Cylinder, humanize.Bytes(r.PrimaryBytes), humanize.Bytes(sizing.StoredSize(o.length)), humanize.Bytes(r.UsedBytes), sizing.ExpandPercent)
	out.Printf("  Above %s, it needs a data class with extended addressability.\n\n", humanize.Bytes(sizing.MaxSize))

	var choices cliutil.Table
	choices.Row("DSBLOCK", "BLOCKS/MESSAGE", "USED", "UNSHARED", "PRIMARY", "BUFFERS", "")
	for _, c := range r.Choices {
		note := ""
		if c.BlockBytes == r.RecommendedBlockBytes {
			note = "recommended"
		}
		choices.Row(formatBlockSize(c.BlockBytes), c.BlocksPerMessage, humanize.Bytes(c.UsedBytes), humanize.Bytes(c.UnsharedBytes), humanize.Bytes(c.PrimaryBytes), humanize.Bytes(c.BufferBytes), note)
	}
	out.Table(&choices)
	out.Printf("Each block of a message takes one I/O. Messages on the same queue share blocks;\nUNSHARED is the space if they do not, as when gets leave single messages behind.\n")

	increment := "10% of its size"
	if r.SecondaryBytes > 0 {
		increment = humanize.Bytes(r.SecondaryBytes)
	}
	out.Printf("\nGrowth by %s, if each expansion takes one extent:\n", increment)
	notes := map[int64]string{idcams.MaxExtents: "the usual limit", maxExtentsWithRemoval: "the limit with extent constraint removal, on 59 volumes"}
	growth := cliutil.Table{Indent: "  "}
	for _, step := range r.Growth {
		size := humanize.Bytes(step.Bytes)
		if step.Bytes == sizing.MaxExtendedSize {
			size += " (maximum size)"
		}
		growth.Row(humanize.Count(step.Extents, "extent"), size, notes[step.Extents])
	}
	out.Table(&growth)
	out.Printf("\nThese are estimates. Compare them with DISPLAY USAGE TYPE(SMDS) under load.\n")
}
