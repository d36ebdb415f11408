package rehearse

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/simcmd"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/policies"
)

const (
	day = 24 * time.Hour
	// maxSegmentsPerDay limits the log rate of --like, and with it the duration of a rehearsal.
	maxSegmentsPerDay = 24
	// failureInterval is the number of nights between failures. It is not a multiple of the
	// weekly media images and backups, so the failures find these at every age.
	failureInterval = 5
)

// startTime is the Monday on which every rehearsal starts. Night n is the nth period of 24 hours
// from this time.
var startTime = time.Date(2026, time.January, 5, 6, 0, 0, 0, time.UTC)

// scenario is what all trials of a rehearsal have in common.
type scenario struct {
	Platform       mq.Platform `json:"platform"`
	Nights         int         `json:"nights"`
	Seed           uint64      `json:"seed"`
	SegmentBytes   int64       `json:"segment_bytes"`
	LogBytesPerDay int64       `json:"log_bytes_per_day"` // the rate for which the workload is sized
	Like           *scale      `json:"like,omitempty"`
}

// scale relates a scenario to the real target of --like.
type scale struct {
	Target         string  `json:"target"`
	SegmentBytes   int64   `json:"segment_bytes"`
	LogBytesPerDay int64   `json:"log_bytes_per_day"`
	ObservedHours  float64 `json:"observed_hours"` // the period over which the rate was measured
	SizeFactor     float64 `json:"size_factor"`    // real segment size divided by the simulated one
	RateFactor     float64 `json:"rate_factor"`    // real log rate divided by the simulated one

	Images *observe.ImageSchedule `json:"images,omitempty"` // nil if unknown
	tasks  []policies.Task        // the site's own for the target
}

func newScenario(ctx context.Context, user *service.Service, opts options) (*scenario, error) {
	s := &scenario{Platform: mq.Platform(opts.platform), Nights: opts.nights, Seed: opts.seed}
	if opts.like != "" || opts.transcript != "" {
		rate, err := user.LogRate(ctx, service.Source{Transcript: opts.transcript}, opts.like)
		if err == nil {
			s.scaleDown(rate)
		}
		return s, err
	}
	model, ok := models[s.Platform]
	if !ok {
		return nil, cliutil.Usagef("invalid --platform %q: use ibmi, multiplatforms or zos", opts.platform)
	}
	s.SegmentBytes = model.segmentBytes
	s.LogBytesPerDay = model.segmentBytes * model.segmentsPerDay
	return s, nil
}

// scaleDown makes the scenario fill as many segments per day as a real target, within limits.
func (s *scenario) scaleDown(rate service.LogRate) {
	const page, minSegment, maxSegment = 4 << 10, 256 << 10, 1 << 20 // IBM MQ allows no smaller extent
	s.Platform = rate.Target.Platform
	s.SegmentBytes = min(models[s.Platform].segmentBytes, maxSegment, max(rate.SegmentBytes/page*page, minSegment))
	segmentsPerDay := min(float64(rate.BytesPerDay)/float64(rate.SegmentBytes), maxSegmentsPerDay)
	s.LogBytesPerDay = max(int64(segmentsPerDay*float64(s.SegmentBytes)), 1)
	s.Like = &scale{
		Target: rate.Target.Name, SegmentBytes: rate.SegmentBytes, LogBytesPerDay: rate.BytesPerDay, ObservedHours: rate.Period.Hours(),
		SizeFactor: float64(rate.SegmentBytes) / float64(s.SegmentBytes), RateFactor: float64(rate.BytesPerDay) / float64(s.LogBytesPerDay),
		Images: rate.Images, tasks: rate.Tasks,
	}
}

// imageInterval returns the time between the automatic media images of the target of --like,
// or 0. IMGLOGLN counts as the time in which the target writes that much.
func (s *scenario) imageInterval() time.Duration {
	if s.Like == nil || s.Like.Images == nil {
		return 0
	}
	perDay := 0.0
	if minutes := s.Like.Images.Minutes; minutes > 0 {
		perDay = day.Minutes() / float64(minutes)
	}
	if megabytes := s.Like.Images.Megabytes; megabytes > 0 {
		perDay = max(perDay, float64(s.Like.LogBytesPerDay)/float64(megabytes<<20))
	}
	if perDay*maxNights < 1 {
		return 0
	}
	// More than one image for each segment would free nothing more.
	return time.Duration(float64(day) / min(perDay, maxSegmentsPerDay)).Round(time.Minute)
}

// createEstate creates the simulated system and starts its workload.
func (s *scenario) createEstate(ctx context.Context, e *sim.Estate) error {
	model := models[s.Platform]
	if err := model.create(ctx, e, s.SegmentBytes); err != nil {
		return err
	}
	if interval := s.imageInterval(); interval > 0 {
		alter := fmt.Appendf(nil, "ALTER QMGR IMGSCHED(AUTO) IMGINTVL(%.0f)\n", interval.Minutes())
		if err := simcmd.CheckCommand(e.Control(ctx, targetName, []string{"runmqsc", targetName}, alter)); err != nil {
			return err
		}
	}
	profile, err := workload.BundledProfile("deep")
	if err != nil {
		return err
	}
	messages := float64(s.LogBytesPerDay) / model.logPerMessage
	profile.Messages = workload.Messages{Persistent: messages}
	profile.Weekend = 1
	profile.CatchUp = true
	profile.Sizes = workload.Distribution{Min: 60, Typical: 200, Max: 2000}
	profile.Queues[0].MinDepth = 1 + int(messages*model.backlogDays)
	return e.SetWorkload(targetName, profile, s.Seed)
}

// scheduledFailure is a failure and its time.
type scheduledFailure struct {
	simcmd.Failure
	night int
	at    time.Time
}

// failures returns the failures of the scenario. The platform's kinds take turns, and begin
// after the second night, in which the first segments are deleted.
func (s *scenario) failures() []scheduledFailure {
	kinds := models[s.Platform].failures
	random := rand.New(rand.NewPCG(s.Seed, 0))
	interval := min((s.Nights-2)/len(kinds), failureInterval)
	var all []scheduledFailure
	for night := 2 + interval; night <= s.Nights; night += interval {
		at := startTime.Add(time.Duration(night-1)*day + time.Duration(random.IntN(24*60))*time.Minute + 30*time.Second)
		all = append(all, scheduledFailure{kinds[len(all)%len(kinds)], night, at})
	}
	return all
}
