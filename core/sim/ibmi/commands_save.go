package ibmi

import (
	"context"
	"errors"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/internal/humanize"
)

// This file implements the CL (control language) commands that save objects (SAVOBJ) and
// restore them (RSTOBJ). See package msgtable for message IDs such as CPF3771.

// maxObjectNames is the number of names that SAVOBJ and RSTOBJ accept.
const maxObjectNames = 300

// saveCommands returns the commands that save journals (logs) and their receivers (log
// files) to save files and restore them. A save file (SAVF) is a disk file that holds
// saved objects, like a tar archive.
func saveCommands() []command {
	file := parameter{keyword: "FILE", kind: kindObject, required: true}
	savf := parameter{keyword: "SAVF", kind: kindObject}
	dev := parameter{keyword: "DEV", kind: kindName, maxValues: 4, required: true, specials: []string{"*SAVF"}}
	objects := parameter{keyword: "OBJ", kind: kindGeneric, maxValues: maxObjectNames, required: true, specials: []string{"*ALL"}}
	types := parameter{keyword: "OBJTYPE", kind: kindSpecial, specials: []string{"*ALL", "*JRNRCV", "*JRN"}, defaultValue: "*ALL", maxValues: 2}
	ignoredBySave := []string{"VOL", "SEQNBR", "EXPDATE", "ENDOPT", "PRECHK", "SAVACT", "DTACPR", "COMPACT", "TGTRLS", "ASPDEV"}
	return []command{
		{name: "CRTSAVF", maxPositional: 1, run: createSaveFile, params: append([]parameter{file}, ignoredParams("TEXT", "AUT", "MAXRCDS", "ASP")...)},
		{name: "DLTF", maxPositional: 1, run: deleteSaveFile, params: []parameter{file}},
		{name: "SAVOBJ", maxPositional: 3, run: saveObjects, params: append([]parameter{
			objects, {keyword: "LIB", kind: kindName, required: true}, dev, types, savf,
			choiceParam("STG", "*KEEP", "*FREE"), choiceParam("CLEAR", "*NONE", "*ALL", "*AFTER", "*REPLACE"),
			choiceParam("UPDHST", "*YES", "*NO"), choiceParam("OUTPUT", "*NONE"),
		}, ignoredParams(ignoredBySave...)...)},
		{name: "RSTOBJ", maxPositional: 3, run: restoreObjects, params: append([]parameter{
			objects, {keyword: "SAVLIB", kind: kindName, required: true}, dev, types, savf,
			{keyword: "RSTLIB", kind: kindName, specials: []string{"*SAVLIB"}, defaultValue: "*SAVLIB"}, choiceParam("OUTPUT", "*NONE"),
		}, ignoredParams("VOL", "SEQNBR", "ENDOPT", "OPTION", "MBROPT", "ALWOBJDIF", "RSTASP", "RSTASPDEV")...)},
	}
}

func createSaveFile(_ context.Context, c *call) error {
	id := c.args.object("FILE", defaultLib)
	err := c.sys.CreateSaveFile(id)
	if escape := new(os400.Error); errors.As(err, &escape) && escape.ID == "CPF7010" { // the object exists
		c.send(Diagnostic, "CPF5813", id.Name, id.Library)
		return newCommandError("CPF7302", id, id.Name, id.Library)
	}
	if err != nil {
		return err
	}
	c.complete("CPC7301", id)
	return c.setOwner("FILE", id)
}

// deleteSaveFile implements DLTF. Save files are the only files simulated.
func deleteSaveFile(_ context.Context, c *call) error {
	id := c.args.object("FILE", defaultLib)
	if err := c.sys.DeleteSaveFile(id); err != nil {
		return err
	}
	c.complete("CPC2191", id, "FILE")
	return c.sys.ClearGrants(os400.Object{ID: id, Type: "FILE"})
}

// saveFile returns the save file of SAVOBJ or RSTOBJ. Tapes and other devices are not
// simulated.
func (c *call) saveFile() (os400.ID, error) {
	for _, device := range c.args.texts("DEV") {
		if device != "*SAVF" {
			return os400.ID{}, newCommandError("CPF9814", os400.ID{Name: device}, device) // device not found
		}
	}
	if !c.args.isSet("SAVF") {
		return os400.ID{}, newCommandError("CPF3812", os400.ID{}) // SAVF is required
	}
	return c.args.object("SAVF", defaultLib), nil
}

// selectedTypes returns the object types that the OBJTYPE parameter selects: journals
// (*JRN), journal receivers (*JRNRCV) or both.
func (c *call) selectedTypes() os400.ObjectTypes {
	all := c.args.has("OBJTYPE", "*ALL")
	return os400.ObjectTypes{Receivers: all || c.args.has("OBJTYPE", "*JRNRCV"), Journals: all || c.args.has("OBJTYPE", "*JRN")}
}

// saveObjects implements SAVOBJ. If the user may save only some of the objects, it saves
// those and then fails with CPF3771.
func saveObjects(_ context.Context, c *call) error {
	file, err := c.saveFile()
	if err != nil {
		return err
	}
	library := c.args.text("LIB")
	names, denied, err := c.authorizeSave(library, c.args.texts("OBJ"))
	if err != nil {
		return err
	}
	n, err := c.sys.SaveObjects(library, names, c.selectedTypes(), file, os400.SaveOptions{
		Free: c.args.has("STG", "*FREE"), Clear: !c.args.has("CLEAR", "*NONE"), NoHistory: c.args.has("UPDHST", "*NO"),
	})
	if err == nil && len(denied) > 0 {
		err = newCommandError("CPF3771", os400.ID{}, humanize.Count(n, "object"), library, len(denied), strings.Join(denied, ", "))
	}
	return c.completeWithCount("CPC3722", n, err)
}

// restoreObjects implements RSTOBJ. Objects are restored to the library that they were
// saved from (SAVLIB), unless RSTLIB names another.
func restoreObjects(_ context.Context, c *call) error {
	file, err := c.saveFile()
	if err != nil {
		return err
	}
	from := c.args.text("SAVLIB")
	to := from
	if library := c.args.text("RSTLIB"); library != "*SAVLIB" {
		to = library
	}
	n, err := c.sys.RestoreObjects(c.args.texts("OBJ"), c.selectedTypes(), from, file, to)
	return c.completeWithCount("CPC3703", n, err)
}

// completeWithCount ends a command that processed n objects. If err is nil, it sends the
// completion message id with that number. Otherwise it only returns err, because the
// error message already says how many objects were processed.
func (c *call) completeWithCount(id string, n int, err error) error {
	if err == nil {
		c.complete(id, humanize.Count(n, "object"))
	}
	return err
}
