package smdsexpand

import (
	"fmt"

	"github.com/mqhk/mqhk/internal/humanize"

	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// demand is the space a data set will need, according to the forecast or the expect
// setting.
type demand struct {
	bytes      int64
	source     string
	expansions int64 // needed to get below the expansion threshold; -1 if unknown or impossible
	fits       bool  // the data set can certainly grow that far
}

// expectedDemand returns the demand on a data set. It returns false if the data set need
// not grow or the data is missing.
func (s *dataSetState) expectedDemand(c config) (demand, bool) {
	d := demand{bytes: totalSize(s.outlook.upperBound(), s.blockSize.Value).Value, source: "the forecast peaks at " + humanize.Count(s.outlook.upperBound(), "block")}
	if !s.outlook.hasForecast || !s.blockSize.Known {
		d = demand{}
	}
	if c.expect > d.bytes {
		d = demand{bytes: c.expect, source: "it is expected to hold " + recoverypoint.BytesRoundedUp(c.expect)}
	}
	if d.bytes <= 0 || d.bytes > maxPlausibleSize || !s.size.Known || s.size.Value <= 0 {
		return demand{}, false
	}
	wanted := sizeToHold(d.bytes)
	if s.size.Value >= wanted {
		return demand{}, false
	}
	d.expansions, d.fits = -1, s.expansionBlocker() == ""
	if !s.hasGrowth || !s.headroom.known {
		return d, true
	}
	d.fits = d.fits && s.headroom.guaranteedSize(c.limits, s.growth, s.size.Value) >= wanted
	if wanted <= c.limits.maxBytesExtended {
		d.expansions = s.growth.expansionsToExceed(s.size.Value, wanted-1)
	}
	return d, true
}

func (d demand) String() string {
	if d.expansions < 0 {
		return d.source
	}
	return fmt.Sprintf("%s, which requires %s", d.source, humanize.Count(d.expansions, "expansion"))
}
