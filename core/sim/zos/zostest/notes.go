package zostest

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/observe/zos"
)

// NotePageSets adds a note to every member, saying that its page sets were backed up. (A
// note is an operator's record of an event that mqhk cannot observe.) The backup is dated
// at the start of an archive log: the newest if back is 0, the one before it if back is
// 1, and so on.
func NotePageSets(g *zos.Group, back int) { addNotes(g, zos.NotePageSets, back) }

// NoteShipped is like [NotePageSets], but the notes say that a recovery set was shipped
// to another site.
func NoteShipped(g *zos.Group, back int) { addNotes(g, zos.NoteShipped, back) }

func addNotes(g *zos.Group, kind string, back int) {
	for _, m := range g.Members {
		logs := m.BSDS.Archive[0]
		if back >= len(logs) {
			continue
		}
		log := logs[len(logs)-1-back]
		g.Notes = append(g.Notes, zos.Note{
			On: m.Name, ID: strconv.Itoa(len(g.Notes) + 1), Kind: kind, At: log.StartTime.Add(time.Minute).Truncate(time.Second),
			Position: log.Start.String(), Text: fmt.Sprintf("restart=%s lrsn=%s", log.Start, log.StartLRSN),
		})
	}
}

// addHistory adds samples of the used blocks of every data set, as earlier runs
// would have recorded them: hourly for the last two days and daily before that.
// They follow a daily cycle with noise, and the current usage continues it.
func addHistory(g *zos.Group, days int) {
	const hourly = 48
	noise := rand.New(rand.NewPCG(1, 1))
	for hours := days * 24; hours >= 0; hours-- {
		if hours > hourly && hours%24 != 0 {
			continue
		}
		at := g.Observed.Add(-time.Duration(hours) * time.Hour)
		for i := range g.DataSets {
			d := &g.DataSets[i]
			fractionUsed := 0.3 + float64(i%5)/10 + 0.1*math.Sin(2*math.Pi*float64(hours)/24) + noise.Float64()/50
			used := zos.KnownNumber(int64(fractionUsed * float64(d.Usage.Data.Value)))
			if hours == 0 {
				d.Usage.Used, d.Usage.UsedPercent = used, zos.KnownNumber(used.Value*100/d.Usage.Data.Value)
			} else {
				g.History = append(g.History, zos.Sample{At: at, Kind: zos.UsedBlocks, Structure: d.Structure, Owner: d.Owner, Value: used})
			}
		}
	}
}
