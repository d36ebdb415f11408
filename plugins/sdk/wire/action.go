package wire

import (
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// EncodeAction encodes an action. The message refers to its strings by index into a
// string table (see string_table.go), which is returned with it.
func EncodeAction(a sdk.Action) (strings []string, action *Action) {
	var table tableWriter
	table.reset()
	action = encodeAction(&table, &a)
	return table.strings, action
}

// DecodeAction is the inverse of [EncodeAction]. It fails if a string reference is out of
// range.
func DecodeAction(strings []string, a *Action) (sdk.Action, error) {
	table := tableReader{strings: strings}
	action := decodeAction(&table, a)
	if table.err != nil {
		return sdk.Action{}, fmt.Errorf("action: %w", table.err)
	}
	return action, nil
}

func encodeAction(t *tableWriter, a *sdk.Action) *Action {
	return &Action{
		Id:                  t.ref(a.ID),
		QueueManager:        t.ref(a.QueueManager),
		Kind:                t.ref(string(a.Kind)),
		CommandLanguage:     t.ref(string(a.Command.Language)),
		CommandQueueManager: t.ref(a.Command.QueueManager),
		CommandText:         t.ref(a.Command.Text),
		Object:              t.ref(a.Object),
		Items:               t.refList(a.Items),
		SegmentQueueManager: t.ref(a.Segment.QueueManager),
		SegmentLibrary:      t.ref(a.Segment.Library),
		SegmentName:         t.ref(a.Segment.Name),
		Fingerprint:         t.ref(a.Fingerprint),
		Store:               t.ref(a.Store),
		DependsOn:           t.refList(a.DependsOn),
		TimeoutNanos:        int64(a.Timeout),
		Reason:              t.ref(a.Reason),
	}
}

func decodeAction(t *tableReader, a *Action) sdk.Action {
	return sdk.Action{
		ID:           t.text(a.GetId()),
		QueueManager: t.text(a.GetQueueManager()),
		Kind:         sdk.Kind(t.text(a.GetKind())),
		Command: sdk.Command{
			Language:     mq.Language(t.text(a.GetCommandLanguage())),
			QueueManager: t.text(a.GetCommandQueueManager()),
			Text:         t.text(a.GetCommandText()),
		},
		Object: t.text(a.GetObject()),
		Items:  t.textList(a.GetItems()),
		Segment: recovery.SegmentID{
			QueueManager: t.text(a.GetSegmentQueueManager()),
			Library:      t.text(a.GetSegmentLibrary()),
			Name:         t.text(a.GetSegmentName()),
		},
		Fingerprint: t.text(a.GetFingerprint()),
		Store:       t.text(a.GetStore()),
		DependsOn:   t.textList(a.GetDependsOn()),
		Timeout:     time.Duration(a.GetTimeoutNanos()),
		Reason:      t.text(a.GetReason()),
	}
}
