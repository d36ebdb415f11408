package cli

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/capacity"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/policies"
)

// sizeSchema identifies the JSON format of mqhk size log.
const sizeSchema = "mqhk.size/v1"

// sizeOptions holds the flags of mqhk size log.
type sizeOptions struct {
	workload  sizing.Workload    // set directly by most flags, and completed by parse
	length    string             // the unparsed value of --length
	logType   string             // the unparsed value of --type
	durations map[string]*string // the unparsed values of the duration flags, keyed by flag name
}

func (a *app) sizeCommand() *cobra.Command {
	cmd := cliutil.Group("size", "Calculate recommended sizes")
	cmd.AddCommand(a.sizeLogCommand(), capacity.NewStructureCommand(a.App), capacity.NewSMDSCommand(a.App))
	return cmd
}

func (a *app) sizeLogCommand() *cobra.Command {
	opts := sizeOptions{durations: map[string]*string{}}
	cmd := &cobra.Command{
		Use:   "log",
		Short: "Calculate the size and number of log files for a workload",
		Long: `Calculate the LogFilePages, LogPrimaryFiles and LogSecondaryFiles that a queue
manager on Multiplatforms needs for a workload, its log write rate and the
required file system size. Each formula is shown with its values and its source.
No system is queried. The results are approximate, as IBM's figures are.

Give the rates of a typical busy hour, and count only persistent messages. To
find long units of work, use DISPLAY CONN(*) TYPE(CONN) ALL. For --depth, give
the greatest depth, not the usual one.

The exit status is 1 if the largest log that the release allows is too small.
The longest unit of work must then be shortened.`,
		Example: `  mqhk size log --puts 50 --length 2KiB --longest 5m --burst 3
  mqhk size log --puts 50 --length 2KiB --longest 5m --type linear --depth 10000 --images 1h --keep 2h`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !cmd.Flags().Changed("gets") {
				opts.workload.Gets = opts.workload.Puts
			}
			return a.sizeLog(&opts)
		},
	}
	flags := cmd.Flags()
	flags.Float64Var(&opts.workload.Puts, "puts", 0, "`NUMBER` of puts per second (required)")
	flags.Float64Var(&opts.workload.Gets, "gets", 0, "`NUMBER` of gets per second (default the same as --puts)")
	flags.StringVar(&opts.length, "length", "1KiB", "average `SIZE` of a message")
	flags.Float64Var(&opts.workload.CommitsPerSecond, "units", 0, "`NUMBER` of units of work committed per second (default one for each put and get)")
	flags.Float64Var(&opts.workload.Backouts, "backouts", 0, "`NUMBER` of units of work backed out per second")
	flags.Float64Var(&opts.workload.PeakFactor, "burst", 1, "peak rate, as a `MULTIPLE` of the typical rate")
	flags.Int64Var(&opts.workload.ConcurrentUnits, "active", 0, "`NUMBER` of concurrent units of work (default the number per second, plus one)")
	flags.Int64Var(&opts.workload.QueueDepth, "depth", 0, "`NUMBER` of messages on the queues when images are taken")
	for name, usage := range map[string]string{
		"longest":    "`DURATION` of the longest unit of work (required)",
		"checkpoint": "`DURATION` between checkpoints (default the queue manager's default)",
		"images":     "`DURATION` between media images of all queues (required for a linear log)",
		"keep":       "`DURATION` to keep extents that only an older media image needs",
	} {
		opts.durations[name] = flags.String(name, "", usage)
	}
	flags.StringVar(&opts.logType, "type", "circular", "log `TYPE`: circular or linear")
	flags.StringVar(&opts.workload.Release, "release", "", "queue manager version, as `V.R.M` (default the latest)")
	flags.BoolVar(&opts.workload.Windows, "windows", false, "the queue manager runs on Windows")
	return cmd
}

// sizeResult is the output of "mqhk size log". The figures are described at
// [sizing.LogSize].
type sizeResult struct {
	Schema            string `json:"schema"`
	LogType           string `json:"log_type"`
	LogFilePages      int    `json:"log_file_pages"`
	LogPrimaryFiles   int    `json:"log_primary_files"`
	LogSecondaryFiles int    `json:"log_secondary_files"`

	AverageBytesPerSecond int64         `json:"average_bytes_per_second"`
	PeakBytesPerSecond    int64         `json:"peak_bytes_per_second"`
	CheckpointSeconds     float64       `json:"checkpoint_seconds"`
	RestartSpanBytes      int64         `json:"restart_span_bytes"`
	ActiveLogBytes        int64         `json:"active_log_bytes"`
	ExtentsPerDay         float64       `json:"extents_per_day"`
	Files                 int64         `json:"files"`
	FileSystemBytes       int64         `json:"file_system_bytes"`
	Steps                 []sizing.Step `json:"steps"`
}

func (a *app) sizeLog(opts *sizeOptions) error {
	if err := opts.parse(); err != nil {
		return err
	}
	size, err := sizing.CalculateLog(opts.workload)
	switch {
	case errors.Is(err, sizing.ErrTooLarge):
		return cliutil.Failed(err)
	case err != nil:
		return cliutil.Usagef("%w", err)
	}
	result := sizeResult{
		Schema: sizeSchema, LogType: opts.logType, LogFilePages: size.FilePages, LogPrimaryFiles: size.Primary, LogSecondaryFiles: size.Secondary,
		AverageBytesPerSecond: size.AverageRate, PeakBytesPerSecond: size.PeakRate, CheckpointSeconds: size.CheckpointInterval.Seconds(), RestartSpanBytes: size.RestartSpan, ActiveLogBytes: size.ActiveLogBytes,
		ExtentsPerDay: size.ExtentsPerDay, Files: size.Files, FileSystemBytes: size.FileSystemBytes, Steps: size.Steps,
	}
	return a.PrintResult(result, func() string { return formatSize(result) })
}

// parse validates the flags and fills in the fields of s.workload that are given as text.
func (s *sizeOptions) parse() error {
	length, err := policies.ParseSize(s.length)
	if err != nil {
		return cliutil.Usagef("--length: %w", err)
	}
	s.workload.MessageLength = length
	for name, d := range map[string]*time.Duration{
		"longest": &s.workload.LongestUnitOfWork, "checkpoint": &s.workload.CheckpointInterval, "images": &s.workload.ImageInterval, "keep": &s.workload.ExtentRetention,
	} {
		if text := *s.durations[name]; text != "" {
			duration, err := policies.ParseDuration(text)
			if err != nil {
				return cliutil.Usagef("--%s: %w", name, err)
			}
			*d = duration
		}
	}
	switch s.logType {
	case "circular":
	case "linear":
		s.workload.Linear = true
	default:
		return cliutil.Usagef("invalid --type %q: use circular or linear", s.logType)
	}
	if s.workload.Puts == 0 && s.workload.Gets == 0 {
		return cliutil.Usagef("--puts is required: the number of puts per second")
	}
	if *s.durations["longest"] == "" {
		return cliutil.Usagef("--longest is required: the duration of the longest unit of " +
			"work (N in the formulas), which determines the log size")
	}
	if s.workload.Linear && s.workload.ImageInterval == 0 {
		return cliutil.Usagef("--images is required for a linear log: the interval between media images of all " +
			"queues. Without images, no extent can be deleted and the log grows without limit")
	}
	if !s.workload.Linear && (s.workload.QueueDepth != 0 || s.workload.ImageInterval != 0 || s.workload.ExtentRetention != 0) {
		return cliutil.Usagef("--depth, --images and --keep require --type linear: a circular log has no media images")
	}
	return nil
}

// formatSize formats the recommended settings, followed by the calculation.
func formatSize(r sizeResult) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Log:\n   LogPrimaryFiles=%d\n   LogSecondaryFiles=%d\n   LogFilePages=%d\n   LogType=%s\n\n",
		r.LogPrimaryFiles, r.LogSecondaryFiles, r.LogFilePages, strings.ToUpper(r.LogType))
	logTypeOption := "-lc"
	if r.LogType == "linear" {
		logTypeOption = "-ll"
	}
	fmt.Fprintf(&b, "Equivalent crtmqm options: %s -lf %d -lp %d -ls %d\nLogFilePages cannot be "+
		"changed later; changes to the file counts take effect at a restart.\n\n",
		logTypeOption, r.LogFilePages, r.LogPrimaryFiles, r.LogSecondaryFiles)
	fmt.Fprintf(&b, "Required file system space: %s for %s in active/.\n", humanize.Bytes(r.FileSystemBytes), humanize.Count(r.Files, "file"))
	fmt.Fprintf(&b, "Average log rate: %.1f extents per day, %s per second.\n\nCalculation\n", r.ExtentsPerDay, humanize.Bytes(r.AverageBytesPerSecond))
	for _, s := range r.Steps {
		fmt.Fprintf(&b, "  %s: %s\n      %s\n    = %s\n    source: %s\n", s.Quantity, s.Result, s.Formula, s.Numbers, s.Rule)
	}
	b.WriteString("IBM documents all overheads as approximate.\n")
	return b.String()
}
