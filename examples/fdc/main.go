// Mqhk-plugin-fdc is an example of a plugin that works on files. It keeps the newest FDC
// files of a host and deletes the others, after saving them if the task has a store.
package main

import (
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
)

func main() { serve.Plugin(plugin{}) }

type plugin struct{}

func (plugin) Describe() sdk.Description {
	return sdk.Description{
		Name: "fdc", Version: "1.0.0", Doc: "Deletes all but the newest FDC files.",
		Platforms: []mq.Platform{mq.Multiplatforms, mq.IBMi},
		Languages: []mq.Language{mq.LogDir},
		Actions:   []sdk.Kind{sdk.KindDeleteFile, sdk.KindSaveDocument},
		Schema: schema.Schema{Fields: []schema.Field{
			{Name: "keep_newest", Kind: schema.Int, Default: int64(10), Max: 100_000, Doc: "Files to keep in each directory."},
		}},
	}
}

func (plugin) Plan(ctx context.Context, request sdk.Request, host sdk.Host) (plan sdk.Plan, _ error) {
	keep := int(request.Config.Int("keep_newest"))
	for _, dir := range request.Directories {
		files, err := sdk.ListFiles(ctx, host, request.Target, dir.Path)
		if err != nil {
			return sdk.Plan{}, err
		}
		files = slices.DeleteFunc(files, func(f sdk.File) bool { return path.Ext(f.Name) != ".FDC" })
		slices.SortStableFunc(files, func(a, b sdk.File) int { return a.Modified.Compare(b.Modified) })

		// The host checks each file again, and does the work on the target.
		for old := range slices.Chunk(files[:max(0, len(files)-keep)], sdk.MaxDocumentFiles) {
			remove := sdk.Action{
				ID: fmt.Sprint("delete-", len(plan.Actions)), Kind: sdk.KindDeleteFile, QueueManager: request.Target.Name,
				Directory: dir.Path, Files: old, Reason: fmt.Sprintf("not among the newest %d", keep),
			}
			if request.Store != "" {
				save := remove
				save.ID = fmt.Sprint("save-", len(plan.Actions))
				save.Kind = sdk.KindSaveDocument
				save.Object = "fdc"
				save.Keep.Versions = 100
				plan.Actions = append(plan.Actions, save)
				remove.DependsOn = []string{save.ID}
			}
			plan.Actions = append(plan.Actions, remove)
		}
	}
	return plan, nil
}
