package ibmi

import (
	"context"
	"errors"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/internal/humanize"
)

// This file implements the CL commands for media recovery. RCDMQMIMG records media images:
// copies of MQ objects, written to the journal. RCRMQMOBJ re-creates damaged objects from
// those images. See [command] for the layout of the definitions, and package msgtable for
// the texts of the messages.

// mediaTypes are the MQ object types that the OBJTYPE parameter of RCDMQMIMG and
// RCRMQMOBJ accepts.
var mediaTypes = []string{
	"*ALL", "*Q", "*ALSQ", "*LCLQ", "*MDLQ", "*RMTQ", "*AUTHINFO", "*CTLG", "*MQM", "*NMLIST", "*PRC", "*CHL", "*CLTCN",
	"*LSR", "*SVC", "*SYNCFILE", "*TOPIC",
}

// mediaCommands returns the commands that record media images and recover objects from
// them.
func mediaCommands() []command {
	name := parameter{keyword: "OBJ", kind: kindText, high: 48, required: true, specials: []string{"*ALL"}}
	objectType := parameter{keyword: "OBJTYPE", kind: kindSpecial, required: true, specials: mediaTypes}
	recreateObjectType := objectType
	recreateObjectType.specials = append([]string{"*CLCHLTAB"}, mediaTypes...)
	return []command{
		// IBM does not document the default of DSPJRNDTA (display journal data). *NO is
		// the conservative choice, because it does not publish new recovery points.
		{"RCDMQMIMG", 3, []parameter{name, objectType, managerParam, choiceParam("DSPJRNDTA", "*NO", "*YES")}, recordImages},
		{"RCRMQMOBJ", 3, []parameter{name, recreateObjectType, managerParam}, recreateObjects},
	}
}

// selection returns the objects and options that the parameters of RCDMQMIMG or RCRMQMOBJ
// select.
func (c *call) selection() qmgr.Selection {
	return qmgr.Selection{Name: c.args.text("OBJ"), Type: c.args.text("OBJTYPE"), Checkpoint: c.args.has("DSPJRNDTA", "*YES")}
}

// recordImages implements RCDMQMIMG. With DSPJRNDTA(*YES), it also writes the recovery
// points to the job log. A checkpoint follows the images of all objects only if that
// option is given.
func recordImages(ctx context.Context, c *call) error {
	manager, err := c.runningManager()
	if err != nil {
		return err
	}
	recorded, err := manager.RecordImages(ctx, c.selection())
	var damaged *qmgr.DamagedError
	if err != nil && !errors.As(err, &damaged) {
		return mqEscape(err, manager.Name(), c.args.text("OBJ"))
	}
	if c.args.has("DSPJRNDTA", "*YES") {
		for _, m := range manager.PublishedMessages() {
			c.forward(Info, m)
		}
	}
	if damaged != nil {
		return c.reportDamaged(recorded, damaged.Objects)
	}
	c.complete("SIM0006", humanize.Count(recorded, "object"))
	return nil
}

// reportDamaged reports the damaged objects whose images RCDMQMIMG could not record;
// recorded is the number of images that it did record. It sends AMQ8149 (object damaged)
// for each such object and returns the error that ends the command. If the only selected
// object is damaged, AMQ8149 itself is that error.
func (c *call) reportDamaged(recorded int, damaged []engine.Ref) error {
	if recorded == 0 && len(damaged) == 1 {
		return escape("AMQ8149", os400.ID{Name: damaged[0].Name}, damaged[0].Name)
	}
	for _, ref := range damaged {
		c.send(Diagnostic, "AMQ8149", ref.Name)
	}
	return escape("SIM0011", os400.ID{}, humanize.Count(recorded, "object"), len(damaged))
}

// recreateObjects implements RCRMQMOBJ. Undamaged objects are skipped.
func recreateObjects(ctx context.Context, c *call) error {
	manager, err := c.runningManager()
	if err != nil {
		return err
	}
	n, err := manager.Recreate(ctx, c.selection())
	if err != nil {
		return mqEscape(err, manager.Name(), c.args.text("OBJ"))
	}
	c.complete("SIM0007", humanize.Count(n, "object"))
	return nil
}
