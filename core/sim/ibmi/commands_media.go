package ibmi

import (
	"context"
	"errors"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/internal/humanize"
)

// This file implements the commands of CL, the control language of IBM i, for media
// recovery. RCDMQMIMG records media images: copies of MQ objects, written to the journal
// (the queue manager's log). RCRMQMOBJ re-creates damaged objects from those images.
// Words such as *ALL are predefined parameter values. Package msgtable has the texts for
// message IDs such as SIM0006.

// mediaObjectTypes are the MQ object types that the OBJTYPE parameter of RCDMQMIMG and
// RCRMQMOBJ accepts, such as *LCLQ for local queues.
var mediaObjectTypes = []string{
	"*ALL", "*Q", "*ALSQ", "*LCLQ", "*MDLQ", "*RMTQ", "*AUTHINFO", "*CTLG", "*MQM", "*NMLIST", "*PRC", "*CHL", "*CLTCN",
	"*LSR", "*SVC", "*SYNCFILE", "*TOPIC",
}

// mediaCommands returns the commands that record media images and recover objects from
// them.
func mediaCommands() []command {
	name := parameter{keyword: "OBJ", kind: kindText, maxLength: maxMQNameLength, required: true, specials: []string{"*ALL"}}
	objectType := parameter{keyword: "OBJTYPE", kind: kindSpecial, required: true, specials: mediaObjectTypes}
	recreateObjectType := objectType
	recreateObjectType.specials = append([]string{"*CLCHLTAB"}, mediaObjectTypes...) // client channel table
	return []command{
		// IBM does not document the default of DSPJRNDTA (display journal data; see
		// recordImages). The simulator assumes *NO, so that a caller that needs the
		// effects of *YES has to ask for them.
		{
			name: "RCDMQMIMG", maxPositional: 3, run: recordImages,
			params: []parameter{name, objectType, managerParam, choiceParam("DSPJRNDTA", "*NO", "*YES")},
		},
		{name: "RCRMQMOBJ", maxPositional: 3, run: recreateObjects, params: []parameter{name, recreateObjectType, managerParam}},
	}
}

// objectSelection returns the objects and options that the parameters of RCDMQMIMG or
// RCRMQMOBJ select. For the link between DSPJRNDTA and a checkpoint, see recordImages.
func (c *call) objectSelection() qmgr.Selection {
	return qmgr.Selection{Name: c.args.text("OBJ"), Type: c.args.text("OBJTYPE"), Checkpoint: c.args.has("DSPJRNDTA", "*YES")}
}

// recordImages implements RCDMQMIMG.
//
// With DSPJRNDTA(*YES), the command displays the recovery points, which are the oldest
// journal entries that a restart and a media recovery need. It does so by copying to the
// job the last messages in which the queue manager reported them (PublishedMessages).
//
// If OBJ and OBJTYPE are both *ALL, DSPJRNDTA(*YES) has a second effect: after recording
// the images, the queue manager takes a checkpoint and reports its recovery points again,
// so the displayed points reflect the new images. In all other cases the command requests
// no checkpoint.
func recordImages(ctx context.Context, c *call) error {
	manager, err := c.runningManager()
	if err != nil {
		return err
	}
	recorded, err := manager.RecordImages(ctx, c.objectSelection())
	var damaged *qmgr.DamagedError
	if err != nil && !errors.As(err, &damaged) {
		return toCommandError(err, manager.Name(), c.args.text("OBJ"))
	}
	if c.args.has("DSPJRNDTA", "*YES") {
		for _, m := range manager.PublishedMessages() {
			c.forward(Info, m)
		}
	}
	if damaged != nil {
		return c.reportDamaged(recorded, damaged.Objects)
	}
	c.complete("SIM0006", humanize.Count(recorded, "object")) // images recorded
	return nil
}

// reportDamaged reports the damaged objects whose images RCDMQMIMG could not record;
// recorded is the number of images that it did record. It sends AMQ8149 (object damaged)
// for each such object and returns the error that ends the command. If the only selected
// object is damaged, AMQ8149 itself is that error.
func (c *call) reportDamaged(recorded int, damaged []engine.Ref) error {
	if recorded == 0 && len(damaged) == 1 {
		return newCommandError("AMQ8149", os400.ID{Name: damaged[0].Name}, damaged[0].Name)
	}
	for _, ref := range damaged {
		c.send(Diagnostic, "AMQ8149", ref.Name)
	}
	return newCommandError("SIM0011", os400.ID{}, humanize.Count(recorded, "object"), len(damaged)) // damaged objects skipped
}

// recreateObjects implements RCRMQMOBJ. Undamaged objects are skipped.
func recreateObjects(ctx context.Context, c *call) error {
	manager, err := c.runningManager()
	if err != nil {
		return err
	}
	n, err := manager.Recreate(ctx, c.objectSelection())
	if err != nil {
		return toCommandError(err, manager.Name(), c.args.text("OBJ"))
	}
	c.complete("SIM0007", humanize.Count(n, "object")) // objects re-created
	return nil
}
