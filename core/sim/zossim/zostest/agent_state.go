package zostest

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// NotePageSets adds a note to every member, saying that its page sets, which hold its
// private queues, were backed up. (A note is an operator's record of an event that mqhk
// cannot observe.) The backup is dated at the start of an archive log: the newest if
// logsBack is 0, the one before it if logsBack is 1, and so on. A member with too few
// archive logs gets no note.
func NotePageSets(g *zos.Group, logsBack int) { addNotes(g, agentstate.PageSetBackup, logsBack) }

// NoteShipped is like [NotePageSets], but the notes say that the backups needed for
// disaster recovery were sent to another site.
func NoteShipped(g *zos.Group, logsBack int) { addNotes(g, agentstate.Shipped, logsBack) }

func addNotes(g *zos.Group, kind string, logsBack int) {
	for _, m := range g.Members {
		// copy 1 of the archive logs
		logs := m.BSDS.Archive[0]
		if logsBack >= len(logs) {
			continue
		}
		log := logs[len(logs)-1-logsBack]
		g.Notes = append(g.Notes, agentstate.Note{
			On: m.Name, ID: strconv.Itoa(len(g.Notes) + 1), Kind: kind, At: log.StartTime.Add(time.Minute).Truncate(time.Second),
			Position: log.Start.String(), Text: fmt.Sprintf("restart=%s lrsn=%s", log.Start, log.StartLRSN),
		})
	}
}

// addUsageHistory adds samples of the number of used blocks in every shared message data
// set, as earlier runs would have recorded them: hourly for the last two days and daily
// before that. The samples follow a daily cycle with noise. The current usage is set to
// the next value of that cycle.
func addUsageHistory(g *zos.Group, days int) {
	const hoursSampledHourly = 48
	noise := rand.New(rand.NewPCG(1, 1))
	for hours := days * 24; hours >= 0; hours-- {
		if hours > hoursSampledHourly && hours%24 != 0 {
			continue
		}
		at := g.Observed.Add(-time.Duration(hours) * time.Hour)
		for i := range g.DataSets {
			d := &g.DataSets[i]
			// The base level is 30% to 70%, depending on the data set. The daily cycle
			// adds up to ±10%, and noise up to 2%.
			fractionUsed := 0.3 + float64(i%5)/10 + 0.1*math.Sin(2*math.Pi*float64(hours)/24) + noise.Float64()/50
			used := zos.KnownNumber(int64(fractionUsed * float64(d.Usage.Data.Value)))
			if hours == 0 {
				d.Usage.Used = used
				d.Usage.UsedPercent = zos.KnownNumber(used.Value * 100 / d.Usage.Data.Value)
			} else {
				g.History = append(g.History, zos.Sample{At: at, Kind: zos.UsedBlocks, Structure: d.Structure, Owner: d.Owner, Value: used})
			}
		}
	}
}
