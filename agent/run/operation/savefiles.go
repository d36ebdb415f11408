package operation

import (
	"context"
	"errors"
	"slices"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// RecordSaveFile records the save file through which a receiver is about to be copied, so that the
// next apply deletes it however this process ends. It does nothing for other segments. Pass the
// result of the copy to finish, which is never nil.
func (e Env) RecordSaveFile(ctx context.Context, target mq.Target, id recovery.SegmentID, storeName string) (finish func(error), err error) {
	file := record.SaveFile{Library: e.Stores[storeName].Library, Receiver: id}
	if file.Library == "" || id.Library == "" || e.Ledger == nil {
		return func(error) {}, nil
	}
	isNew := false
	err = e.Ledger.UpdateWatch(ctx, target.Name, func(watch *record.Watch) {
		isNew = !slices.Contains(watch.SaveFiles, file)
		if isNew {
			watch.SaveFiles = append(watch.SaveFiles, file)
		}
	})
	if err != nil {
		return func(error) {}, err
	}
	return func(copyErr error) {
		if copyErr == nil || isNew && errors.Is(copyErr, connect.ErrNoSaveFile) {
			e.ForgetSaveFile(ctx, target, file)
		}
	}, nil
}

// ForgetSaveFile records that a save file does not exist.
func (e Env) ForgetSaveFile(ctx context.Context, target mq.Target, file record.SaveFile) {
	err := e.Ledger.UpdateWatch(context.WithoutCancel(ctx), target.Name, func(watch *record.Watch) {
		watch.SaveFiles = slices.DeleteFunc(watch.SaveFiles, func(other record.SaveFile) bool { return other == file })
	})
	if err != nil {
		e.Log.Warn("the next apply will look for a save file that is gone", "target", target.Name, "err", err)
	}
}
