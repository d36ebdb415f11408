package space

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/mqhk/mqhk/internal/testutil/testrun" // seeds rapid
)

func segments(count int, needsCopy bool) []Removal {
	return slices.Repeat([]Removal{{Bytes: 16, NeedsCopy: needsCopy}}, count)
}

// Each case changes a disk of 1000 bytes with 500 free, and images that write 50 and free 160.
func TestImageVerdicts(t *testing.T) {
	kept := func(in *Input) {
		in.Images.Removals = nil
		in.Images.KeptBy = "the save job"
	}
	noted := func(in *Input) {
		kept(in)
		in.Images.IsNoted = true
	}
	free := func(bytes int64) func(*Input) { return func(in *Input) { in.Disk.Free = bytes } }
	newLog := func(bytes int64) func(*Input) { return func(in *Input) { in.Images.NewLog = bytes } }
	activeLog := func(log ActiveLog) func(*Input) { return func(in *Input) { in.Images.ActiveLog = &log } }
	notDue := func(in *Input) { in.Images.IsDue = false }
	delayed := func(in *Input) { in.Images.FreesSoon = true }
	failed := func(in *Input) { in.Images.HasFailed = true }
	overdue := func(in *Input) { in.Images.IsOverdue = true }
	newNote := func(in *Input) { in.Images.HasNewNote = true }
	growing := func(in *Input) { in.Disk.Growth = 480 }
	deletes := func(in *Input) { in.Removals = segments(3, false) }
	saveFiles := func(in *Input) { in.Images.Removals = segments(10, true) }
	guessed := func(in *Input) { in.Images.IsMeasured = false }
	writes := func(bytes int64) func(*Input) { return func(in *Input) { in.Images.Bytes = bytes } }
	large := writes(170)
	unlimited := func(in *Input) { in.Disk = Disk{} }

	type changes = []func(*Input)
	for name, test := range map[string]struct {
		changes changes
		want    Verdict
	}{
		"plenty of room":                    {nil, Now},
		"out of the reserve":                {changes{free(50)}, Now},
		"too large":                         {changes{free(49)}, NoRoom},
		"after the deletes":                 {changes{free(10), deletes}, Later},
		"no room for a save file after":     {changes{free(60), saveFiles}, NoRoom},
		"room for a save file after":        {changes{free(70), saveFiles}, Now},
		"not due":                           {changes{notDue}, Useless},
		"not due, but the disk is filling":  {changes{notDue, free(150)}, Now},
		"not due, but it fills by tomorrow": {changes{notDue, growing}, Now},
		"they free less than they write":    {changes{large, free(180)}, Useless},
		"but that is only a guess":          {changes{large, free(180), guessed}, Now},
		"kept":                              {changes{kept}, Now},
		"kept, and the log needs the space": {changes{kept, free(490), growing}, NoRoom},
		"kept, tight and just recorded":     {changes{kept, free(150), newLog(99)}, Useless},
		"kept, and in the reserve":          {changes{kept, free(60)}, NoRoom},
		"but only for a while":              {changes{kept, free(60), delayed}, Now},
		"noted":                             {changes{noted}, Useless},
		"first after a note":                {changes{noted, newNote}, Now},
		"noted for a week":                  {changes{noted, overdue}, Now},
		"noted, tight and cheap":            {changes{noted, free(150), newLog(500)}, Now},
		"noted, and in the reserve":         {changes{noted, overdue, free(90)}, NoRoom},
		"each queue fits the active log":    {changes{activeLog(ActiveLog{Size: 30}), failed, newLog(0)}, Now},
		"a long-running unit of work":       {changes{activeLog(ActiveLog{Size: 30, Unit: "batch"})}, NoLog},
		"a queue exceeds the active log":    {changes{activeLog(ActiveLog{Size: 10})}, Now},
		"but only once":                     {changes{activeLog(ActiveLog{Size: 10}), free(60), failed, newLog(99)}, NoLog},
		"the space is needed only briefly":  {changes{large, growing, overdue}, Now},
		"an old unit of work, even then":    {changes{activeLog(ActiveLog{Size: 90, Unit: "batch", Held: 60}), free(60)}, NoLog},
		"and again after enough new log":    {changes{activeLog(ActiveLog{Size: 10}), failed, newLog(100)}, Now},
		"an unlimited disk":                 {changes{kept, unlimited}, Now},
		"they free what they write":         {changes{writes(160), free(180)}, Useless},
		"they free half of a guess":         {changes{writes(320), free(330), guessed}, Useless},
		"kept, tight and enough new log":    {changes{kept, free(150), newLog(100)}, Now},
		"kept, and just beside the reserve": {changes{kept, free(100)}, Now},
		"kept, and growth leaves a tenth":   {changes{kept, growing}, Now},
		"noted and tight, but not cheap":    {changes{noted, free(150), newLog(499)}, Useless},
		"they need not wait for deletes":    {changes{free(100), deletes}, Now},
	} {
		in := Input{
			Disk: Disk{Size: 1000, Free: 500, WarningPercent: 80, Staging: SaveFileOnDisk},
			Images: &Images{
				Bytes: 50, IsMeasured: true, Content: 40, LargestQueue: 20,
				Removals: segments(10, false), NewLog: 110, IsDue: true,
			},
		}
		for _, change := range test.changes {
			change(&in)
		}
		if got := Decide(in).Images; got.Verdict != test.want || got.IsTaken() != (test.want == Now || test.want == Later) {
			t.Errorf("%s: %+v, want %s", name, got, test.want)
		}
	}
}

// Each step can use what all earlier ones free.
func TestStepsAddUp(t *testing.T) {
	removals := []Removal{{16, false}, {16, true}, {48, true}, {64, true}, {500, false}}
	got := Decide(Input{
		Disk:     Disk{Size: 1000, Free: 20, Staging: SaveFileOnDisk},
		Removals: removals[:4],
		Images:   &Images{Bytes: 164, Removals: removals, IsDue: true},
	})
	want := Decision{
		Delete:      Step{Verdict: Now, Segments: 1, Frees: 16},
		Archive:     Step{Verdict: Now, Segments: 1, Writes: 17, Frees: 16},
		ArchiveRest: Step{Verdict: Later, Segments: 2, Writes: 51, Frees: 112, Reason: "there is room to archive it only after older log is deleted"},
		Images:      Step{Verdict: Later, Segments: 1, Writes: 164, Frees: 500, Reason: "the deletes first free 144 B, and the space is then measured again"},
	}
	if got != want {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

// The site wants 210 bytes free, and the reserve is 105.
func TestIsTight(t *testing.T) {
	type sizes struct{ free, images int64 }
	for test, want := range map[sizes]bool{{210, 105}: false, {209, 0}: true, {210, 106}: true} {
		disk := Disk{Size: 1050, Free: test.free, WarningPercent: 80}
		if got := disk.IsTight(test.images); got != want {
			t.Errorf("%+v: got %t", test, got)
		}
	}
}

func TestAdvice(t *testing.T) {
	for want, got := range map[string]string{
		"move the store":              StoreOnDisk.Alternatives(),
		"another ASP":                 SaveFileOnDisk.Alternatives(),
		"free 5 B, because of a hold": Images{KeptBy: "a hold"}.DescribeGain(5),
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
}

func TestStaging(t *testing.T) {
	removals := slices.Concat(segments(1, false), segments(4, true))
	for disk, want := range map[Disk]string{
		{Size: 1000, Free: 0}:                                                "4 now, 0 ",
		{Size: 1000, Free: 17, Staging: SaveFileOnDisk}:                      "4 now, 0 ",
		{Size: 1000, Free: 1, Staging: SaveFileOnDisk}:                       "0 , 4 later",
		{Size: 1000, Free: 0, Staging: SaveFileOnDisk}:                       "0 , 4 no-room",
		{Size: 1000, Free: 0, Staging: SaveFileElsewhere, StagingFree: 34}:   "4 now, 0 ",
		{Size: 1000, Free: 500, Staging: SaveFileElsewhere, StagingFree: 33}: "0 , 4 no-room",
		{Size: 1000, Free: 70, Staging: StoreOnDisk}:                         "2 now, 2 later",
		{Staging: SaveFileOnDisk}:                                            "4 now, 0 ",
	} {
		d := Decide(Input{Disk: disk, Removals: removals})
		got := fmt.Sprintf("%d %s, %d %s", d.Archive.Segments, d.Archive.Verdict, d.ArchiveRest.Segments, d.ArchiveRest.Verdict)
		if got != want || d.Delete.Segments != 1 {
			t.Errorf("%+v: %d deletes, then %q; want %q", disk, d.Delete.Segments, got, want)
		}
	}
}

// model is a disk on which a save file takes 17/16 of its receiver.
type model struct {
	free     int64
	log      []Removal
	eligible int // without images
}

func (m *model) removeOldest() bool {
	if m.eligible == 0 || m.log[0].NeedsCopy && m.log[0].Bytes*17/16 > m.free {
		return false
	}
	m.free += m.log[0].Bytes
	m.log = m.log[1:]
	m.eligible--
	return true
}

func (m *model) removeAll() {
	for m.removeOldest() {
		continue
	}
}

func (m *model) recordImages(bytes int64) bool {
	m.free -= bytes
	m.eligible = len(m.log)
	return m.free >= 0
}

// Repeated decisions never write more than is free, and reach what trying each order by hand would.
func TestDecisionsAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		removal := rapid.Custom(func(t *rapid.T) Removal {
			return Removal{Bytes: rapid.Int64Range(1, 60).Draw(t, "bytes"), NeedsCopy: rapid.Bool().Draw(t, "copy")}
		})
		m := model{free: rapid.Int64Range(0, 100).Draw(t, "free"), log: rapid.SliceOfN(removal, 0, 10).Draw(t, "log")}
		m.eligible = rapid.IntRange(0, len(m.log)).Draw(t, "eligible")
		size := rapid.Int64Range(1, 150).Draw(t, "images")
		growth := rapid.Int64Range(0, 500).Draw(t, "growth")

		byHand := m
		byHand.removeAll()
		best := byHand.free
		if byHand.recordImages(size) {
			byHand.removeAll()
			best = max(best, byHand.free)
		}

		for isImaged := false; ; {
			in := Input{Disk: Disk{Size: 10000, Free: m.free, Growth: growth, WarningPercent: 80, Staging: SaveFileOnDisk}, Removals: m.log[:m.eligible]}
			if !isImaged {
				in.Images = &Images{Bytes: size, IsMeasured: true, Removals: m.log, IsDue: true}
			}
			d := Decide(in)
			for _, step := range []Step{d.Archive, d.ArchiveRest, d.Images} {
				if step.Verdict == Now && step.Writes > m.free || step.Verdict != Now && step.Verdict != "" && step.Reason == "" {
					t.Fatalf("%+v with %d free", step, m.free)
				}
			}
			removals := d.Delete.Segments + d.Archive.Segments
			for range removals {
				if !m.removeOldest() {
					t.Fatalf("a removal of %+v fails", d)
				}
			}
			if d.Images.Verdict == Now {
				isImaged = m.recordImages(size)
			} else if removals == 0 {
				break
			}
		}
		if m.free != best {
			t.Fatalf("%d bytes are free, but %d by hand", m.free, best)
		}
	})
}
