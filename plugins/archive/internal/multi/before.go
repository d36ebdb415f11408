package multi

import (
	"fmt"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// imageBaseline records the log's state at the time media images were planned. It is
// stored in the action's Items, so that Confirm can tell what has changed since.
type imageBaseline struct {
	media   string // MEDIALOG
	current string // CURRLOG
	zone    string // time zone of the target; empty if unknown
}

// Keys of the action's items.
const (
	itemMedia   = "media"
	itemCurrent = "current"
	itemZone    = "zone"
)

func (b imageBaseline) items() []string {
	return recoverypoint.EncodeItems(itemMedia, b.media, itemCurrent, b.current, itemZone, b.zone)
}

// parseBaseline is the inverse of [imageBaseline.items]. Unknown keys are ignored; a
// missing key is an error.
func parseBaseline(items []string) (imageBaseline, error) {
	values := recoverypoint.DecodeItems(items)
	b := imageBaseline{media: values[itemMedia], current: values[itemCurrent], zone: values[itemZone]}
	for key, name := range map[string]string{itemMedia: b.media, itemCurrent: b.current} {
		if _, ok := extentNumber(name); !ok {
			return imageBaseline{}, fmt.Errorf("parsing the log state recorded in the action: %s: %q is not a log extent", key, name)
		}
	}
	return b, nil
}

func extentNumber(name string) (int, bool) {
	kind, number, err := mq.ParseExtent(name)
	return number, err == nil && kind == mq.LogExtent
}

// precedes reports whether extent a precedes b. It is false if either name is invalid.
func precedes(a, b string) bool {
	from, okFrom := extentNumber(a)
	to, okTo := extentNumber(b)
	return okFrom && okTo && mq.ExtentDistance(from, to) > 0
}

func (b imageBaseline) target(queueManager string) mq.Target {
	return mq.Target{Name: queueManager, Platform: mq.Multiplatforms, Zone: b.zone}
}
