package sizing

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/mqhk/mqhk/internal/humanize"
)

// ErrTooLarge reports a workload that exceeds the largest log of the MQ release.
var ErrTooLarge = errors.New("no log of this release is large enough")

// LogSize is the log configuration that a workload requires. The active log is the part of
// the log that a restart may need; it must fit into the primary and secondary files.
type LogSize struct {
	// LogFilePages, LogPrimaryFiles and LogSecondaryFiles
	FilePages, Primary, Secondary int

	AverageRate        int64         // log bytes per second at the typical rate
	PeakRate           int64         // log bytes per second at the peak rate
	CheckpointInterval time.Duration // checkpoint interval at the peak rate
	RestartSpan        int64         // log bytes that a restart may read
	ActiveLogBytes     int64         // required total size of the active log in bytes
	ExtentsPerDay      float64       // new extents per day at the typical rate
	// Files is the number of files in the log's "active" directory, and FileSystemBytes
	// their total size. For a linear log, both include the extents needed for media
	// recovery.
	Files           int64
	FileSystemBytes int64

	// Steps explains the calculation.
	Steps []Step
}

// Step is one formula of the calculation, as shown to the user.
type Step struct {
	Quantity string `json:"quantity"`
	// the formula in words
	Formula string `json:"formula"`
	// the formula with the numbers filled in
	Numbers string `json:"numbers"`
	Result  string `json:"result"`
	// the rule or IBM topic that the formula comes from
	Rule string `json:"rule"`
}

// preferredMaxPrimary is the most primary files used before the file size is increased.
// IBM recommends a few large files rather than many small ones.
const preferredMaxPrimary = 8

// CalculateLog returns LogFilePages, LogPrimaryFiles and LogSecondaryFiles for a workload.
// Errors wrap [ErrInvalidWorkload] or [ErrTooLarge]. It follows IBM's topic
// "Calculating the size of the log", whose table of approximate record sizes is in
// [Overhead].
//
// Let N be the duration of the longest unit of work in seconds, and B the peak log rate in
// bytes per second. Two rules apply, and the log must satisfy both:
//
//   - A restart reads from the last checkpoint, or from the first record of the oldest unit
//     of work that was active then. The primary files must therefore hold
//     (N + checkpoint interval + 1) x B, plus one checkpoint.
//   - IBM's topic "Calculating the size of the active log" requires 2 x (N + 1) x B for the
//     primary and secondary files together.
//
// Media images are written to the log, so those recorded in that time are added to both
// amounts, although IBM's formula omits them.
//
// Both rules also apply to a linear log. The extents that only media recovery needs do not
// count against its primary and secondary files, but they do take file system space. They
// cover the interval between images, plus [Workload.ExtentRetention].
//
// IBM recommends a few large files, so LogFilePages is doubled from its default until eight
// primary files are enough. There are always more primary than secondary files; otherwise
// the queue manager allocates secondary files before a checkpoint frees the primary ones.
func CalculateLog(load Workload) (LogSize, error) {
	l, err := load.withDefaults()
	if err != nil {
		return LogSize{}, err
	}
	c := &calculation{load: l, overhead: OverheadOf(l.Release)}
	c.computeRates()
	c.computeSpan()
	if err := c.chooseFiles(); err != nil {
		return c.size, err
	}
	c.computeSpace()
	return c.size, nil
}

// calculation holds the state of [CalculateLog].
//
// In the formulas, a "unit" is a unit of work, an "image" is a media image (a copy of a
// queue in the log), and a "segment" is one part of a long message or image, which MQ
// logs in several records.
type calculation struct {
	load       Workload
	overhead   Overhead
	size       LogSize
	imageBytes int64 // bytes of one image of all queues
	// messageRate is the log bytes per second for messages and units of work.
	messageRate float64
}

// addStep appends a [Step] that calculates the quantity called name. The step's Numbers
// are numbersFormat, formatted with args.
func (c *calculation) addStep(name, formula, rule, result, numbersFormat string, args ...any) {
	c.size.Steps = append(c.size.Steps, Step{name, formula, fmt.Sprintf(numbersFormat, args...), result, rule})
}

// These texts are the values of [Step.Rule]. In IBM's formula, N is the duration of the
// longest unit of work in seconds, and B is the peak rate in log bytes per second.
const (
	ruleTable       = `IBM's table of log overheads, "Calculating the size of the log"`
	ruleCheckpoint  = "a checkpoint every 10,000 persistent puts and gets, or every 30 minutes"
	rulePeak        = "the log must sustain the peak rate"
	ruleRestart     = "a restart begins at the last checkpoint, or at the oldest unit of work that was active then"
	ruleActive      = `IBM's "Calculating the size of the active log": 2 x (N + 1) x B`
	ruleImages      = ruleActive + ", plus media images, which the formula omits"
	ruleLargeFiles  = `few large files rather than many small ones, "Calculating the size of the log"`
	ruleMorePrimary = "use more primary than secondary files, or secondary files are allocated before the checkpoint"
	ruleMedia       = "media recovery needs every extent since the image, regardless of the file counts"
	ruleFile        = "an extent file is two pages longer than LogFilePages"
)

// computeRates calculates the average and peak log bytes per second.
func (c *calculation) computeRates() {
	load := c.load
	overhead := c.overhead
	put := overhead.PutBytes(load.MessageLength)
	if load.MessageLength > overhead.MaxSegmentLength {
		c.addStep("a put", "put + length + segments x segment", ruleTable, formatBytes(put),
			"%d + %d + %d x %d", overhead.Put, load.MessageLength, DivideUp(load.MessageLength, overhead.MaxSegmentLength), overhead.PutSegment)
	} else {
		c.addStep("a put", "put + length", ruleTable, formatBytes(put), "%d + %d", overhead.Put, load.MessageLength)
	}
	opsPerUnit := (load.Puts + load.Gets) / (load.CommitsPerSecond + load.Backouts)
	backout := float64(overhead.Backout) + float64(overhead.BackoutEach)*opsPerUnit
	c.messageRate = load.Puts*float64(put) + load.Gets*float64(overhead.Get) + load.CommitsPerSecond*float64(overhead.Commit) + load.Backouts*backout
	c.addStep("messages and units of work", "puts x put + gets x get + commits x commit + backouts x backout", ruleTable, formatRate(c.messageRate),
		"%g x %d + %g x %d + %g x %d + %g x %.0f", load.Puts, put, load.Gets, overhead.Get, load.CommitsPerSecond, overhead.Commit, load.Backouts, backout)
	checkpointBytes := overhead.CheckpointBytes(load.ConcurrentUnits)
	checkpointRate := float64(checkpointBytes) / load.CheckpointInterval.Seconds()
	c.addStep("a checkpoint", "checkpoint + active units x unit, in each interval", ruleCheckpoint, formatRate(checkpointRate),
		"(%d + %d x %d) / %s", overhead.Checkpoint, load.ConcurrentUnits, overhead.ActiveUnit, load.CheckpointInterval.Round(time.Millisecond))
	imageRate := 0.0
	if load.ImageInterval > 0 {
		// A queued message's size is unknown; its put record is an upper bound.
		c.imageBytes = overhead.ImageBytes(load.QueueDepth * (overhead.Put + load.MessageLength))
		imageRate = float64(c.imageBytes) / load.ImageInterval.Seconds()
		c.addStep("an image of all queues", "image + depth x (length + put) + segments x segment, in each interval", ruleTable, formatRate(imageRate),
			"(%d + %d x (%d + %d) + %d x %d) / %s", overhead.Image, load.QueueDepth, load.MessageLength, overhead.Put,
			DivideUp(load.QueueDepth*(overhead.Put+load.MessageLength), overhead.ImagePartLength), overhead.ImagePartOverhead, load.ImageInterval)
	}
	c.size.AverageRate = roundUp(c.messageRate + checkpointRate + imageRate)
	c.size.PeakRate = roundUp(c.messageRate*load.PeakFactor + checkpointRate)
	c.size.CheckpointInterval = load.CheckpointInterval
	c.addStep("B, the peak rate", "burst x messages and units of work + checkpoints", rulePeak, formatRate(float64(c.size.PeakRate)),
		"%g x %.0f + %.0f", load.PeakFactor, c.messageRate, checkpointRate)
}

// computeSpan calculates the restart span, which is the amount of log that a restart may
// read, and the required size of the active log.
func (c *calculation) computeSpan() {
	load := c.load
	longestUnit := load.LongestUnitOfWork.Seconds()
	interval := load.CheckpointInterval.Seconds()
	checkpointBytes := c.overhead.CheckpointBytes(load.ConcurrentUnits)
	// Allow one second for the checkpoint to complete.
	span := c.bytesWritten("restart span", "(N + checkpoint interval + 1) x B + a checkpoint", ruleRestart,
		longestUnit+interval+1, checkpointBytes, "(%g + %g + 1) x %d + %d", longestUnit, roundToThousandths(interval), c.size.PeakRate, checkpointBytes)
	rule := ruleActive
	if c.imageBytes > 0 {
		rule = ruleImages
	}
	active := c.bytesWritten("active log", "2 x (N + 1) x B", rule, 2*(longestUnit+1), 0, "2 x (%g + 1) x %d", longestUnit, c.size.PeakRate)
	c.size.RestartSpan = roundUp(span)
	c.size.ActiveLogBytes = roundUp(max(span, active))
}

// bytesWritten returns the log bytes written in the given number of seconds at the peak
// rate, plus the media images in that time, plus extraBytes. It also records the
// calculation as a step; see addStep for the other parameters.
func (c *calculation) bytesWritten(name, formula, rule string, seconds float64, extraBytes int64, numbersFormat string, args ...any) float64 {
	bytes := seconds*float64(c.size.PeakRate) + float64(extraBytes)
	if c.imageBytes > 0 {
		images := 1 + math.Floor(seconds/c.load.ImageInterval.Seconds())
		bytes += images * float64(c.imageBytes)
		formula += " + images in that time x image"
		numbersFormat += " + %.0f x %d"
		args = append(args, images, c.imageBytes)
	}
	c.addStep(name, formula, rule, formatFloatBytes(bytes), numbersFormat, args...)
	return bytes
}

// chooseFiles chooses the size and number of the log files. Starting at the default, it
// doubles the file size until at most preferredMaxPrimary primary files are needed or the
// size is at its maximum.
func (c *calculation) chooseFiles() error {
	limits := c.load.LogLimits
	// A record cannot span files, so up to one record's size may stay unused in each file.
	largestMessageRecord := c.overhead.PutBytes(min(c.load.MessageLength, c.overhead.MaxSegmentLength))
	largestImageRecord := min(c.imageBytes, c.overhead.ImagePartLength+c.overhead.Image)
	largestRecord := max(largestMessageRecord, largestImageRecord)
	for pages := limits.DefaultPages; ; pages = min(2*pages, limits.MaxPages) {
		usable := int64(pages)*PageSize - largestRecord
		if usable > 0 {
			primary, secondary := c.fileCounts(usable)
			fits := limits.Check(c.load.Linear, primary, secondary, pages) == nil
			if fits && primary <= preferredMaxPrimary || pages == limits.MaxPages && fits {
				c.size.FilePages = pages
				c.size.Primary = primary
				c.size.Secondary = secondary
				c.addFileSteps(pages, usable)
				return nil
			}
		}
		if pages == limits.MaxPages {
			return fmt.Errorf("%w: %s are needed, but the maximum is %d files of %d pages",
				ErrTooLarge, formatBytes(c.size.ActiveLogBytes), limits.MaxSum, limits.MaxPages)
		}
	}
}

// addFileSteps records how the chosen file size and file counts were calculated.
func (c *calculation) addFileSteps(pages int, usable int64) {
	s := &c.size
	limits := c.load.LogLimits
	c.addStep("LogFilePages", fmt.Sprintf("the smallest size, from the default up, that needs at most %d primary files", preferredMaxPrimary), ruleLargeFiles,
		fmt.Sprint(pages), "%s each, of which up to %s at the end may be unused", formatBytes(int64(pages)*PageSize), formatBytes(int64(pages)*PageSize-usable))
	c.addStep("LogPrimaryFiles", "restart span / file + 1, at least the default", ruleRestart, fmt.Sprint(s.Primary),
		"%d / %d + 1, at least %d", s.RestartSpan, usable, limits.DefaultPrimary)
	c.addStep("LogSecondaryFiles", "the rest of the active log, at least half the primary files and at least the default", ruleMorePrimary, fmt.Sprint(s.Secondary),
		"%d / %d + 1 - %d, at least %d and %d", s.ActiveLogBytes, usable, s.Primary, s.Primary/2, limits.DefaultSecondary)
}

// fileCounts returns the number of files needed if each file holds usable bytes. The
// restart span starts and ends in the middle of a file, so it needs one extra file. The
// result always has more primary than secondary files.
func (c *calculation) fileCounts(usable int64) (primary, secondary int) {
	primary = max(c.load.LogLimits.DefaultPrimary, clampInt(DivideUp(c.size.RestartSpan, usable)+1))
	total := clampInt(DivideUp(c.size.ActiveLogBytes, usable) + 1)
	secondary = max(c.load.LogLimits.DefaultSecondary, primary/2, total-primary)
	if secondary >= primary {
		sum := primary + secondary
		primary = sum/2 + 1
		secondary = sum - primary
	}
	return primary, secondary
}

// computeSpace calculates the required file system space.
func (c *calculation) computeSpace() {
	s := &c.size
	fileBytes := int64(s.FilePages+2) * PageSize // see ruleFile
	extentBytes := int64(s.FilePages) * PageSize
	s.ExtentsPerDay = float64(s.AverageRate) * (24 * time.Hour).Seconds() / float64(extentBytes)
	s.Files = int64(s.Primary + s.Secondary)
	if c.load.Linear && c.load.ImageInterval > 0 {
		extentLifetime := c.load.ImageInterval + c.load.ExtentRetention
		mediaExtents := (float64(s.AverageRate)*extentLifetime.Seconds() + float64(c.imageBytes)) / float64(extentBytes)
		retainedExtents := roundUp(math.Ceil(mediaExtents)) + 1
		s.Files = max(s.Files, retainedExtents+int64(s.Secondary))
		c.addStep("extents for media recovery", "(average x (time between images + keep) + an image) / extent + 1", ruleMedia, fmt.Sprint(retainedExtents),
			"(%d x %s + %d) / %d + 1", s.AverageRate, extentLifetime, c.imageBytes, extentBytes)
	}
	s.FileSystemBytes = s.Files * fileBytes
	c.addStep("file system", "files x (LogFilePages + 2) x 4096", ruleFile, formatBytes(s.FileSystemBytes), "%d x (%d + 2) x 4096", s.Files, s.FilePages)
}

// roundUp rounds f up to an integer, ignoring digits beyond the third decimal. It caps
// the result at 2^60 to prevent an overflow.
func roundUp(f float64) int64 { return int64(min(math.Ceil(roundToThousandths(f)), 1<<60)) }

func clampInt(n int64) int { return int(min(n, math.MaxInt32)) }

// roundToThousandths rounds f to three decimals.
func roundToThousandths(f float64) float64 { return math.Round(f*1000) / 1000 }

// formatBytes formats a size exactly and, from 10 KiB, also in binary units.
func formatBytes(n int64) string {
	if n < 10<<10 {
		return fmt.Sprintf("%d bytes", n)
	}
	return fmt.Sprintf("%d bytes (%s)", n, humanize.Bytes(n))
}

func formatFloatBytes(f float64) string { return formatBytes(roundUp(f)) }

func formatRate(f float64) string { return formatFloatBytes(f) + " a second" }
