package zosdriver

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// fakeSystem answers every command with the same reply, and records the last command.
type fakeSystem struct {
	io.Closer
	body string
	err  error
	sent string
}

func (c *fakeSystem) Submit(_ context.Context, command sdk.Command) (mq.Response, error) {
	c.sent = command.Text
	return mq.Response{Body: []byte(c.body)}, c.err
}

// The system's reply determines whether a command counts as done, failed or unknown. The
// replies come from the queue manager (CSQ messages), from the IDCAMS utility that
// deletes data sets (IDC), and from the storage manager that migrates them (ARC).
func TestOutcomeFromReply(t *testing.T) {
	id := recovery.SegmentID{QueueManager: "QM01", Name: "MQ.QM01.ARC1.A0000001"}
	const (
		backup         = "BACKUP CFSTRUCT(APP1) CMDSCOPE(QM01)"
		remove         = "DELETE 'MQ.QM01.ARC1.A0000001' NONVSAM NOPURGE"
		removeMigrated = "DELETE 'MQ.QM01.ARC1.A0000001' NOPURGE"
		migrate        = "HMIGRATE 'MQ.QM01.ARC1.A0000001' WAIT"
		deleted        = "IDC0550I ENTRY (A) MQ.QM01.ARC1.A0000001 DELETED\n"
		completed      = "IDC0001I FUNCTION COMPLETED, HIGHEST CONDITION CODE WAS "
	)
	volumes := map[string]string{"migrated": "MIGRAT", "migrated without a message": "MIGRAT", "still on its volume": "MQA000"} // in the catalog afterwards
	for _, test := range []struct {
		name, command, reply string
		err                  error
		want                 sdk.State
		wantMessageID        string
	}{
		{"accepted", backup, "CSQN205I COUNT=       2, RETURN=00000000, REASON=00000000\nCSQ9022I +QM01 CSQELRBK ' BACKUP CFSTRUCT' NORMAL COMPLETION\n", nil, sdk.Done, ""},
		{"rejected", backup, "CSQN205I COUNT=       3, RETURN=00000008, REASON=00000008\nCSQM125I +QM01 CSQELRBK CFSTRUCT(APP1) WAS NOT FOUND\nCSQ9023E +QM01 CSQELRBK ' BACKUP CFSTRUCT' ABNORMAL COMPLETION\n", nil, sdk.Failed, "CSQM125I"},
		{"only routed", backup, "CSQN205I COUNT= 2, RETURN=00000000, REASON=00000004\nCSQ9022I +QM01 CSQNDISP ' BACKUP CFSTRUCT' NORMAL COMPLETION\n", nil, sdk.Unknown, ""},
		{"no completion", backup, "CSQE105I +QM01 CSQELRBK BACKUP task initiated\n", nil, sdk.Unknown, ""},
		{"deletion with a warning", remove, completed + "4\n", nil, sdk.Failed, "IDC0001I"},
		{"empty MQSC reply", backup, "", nil, sdk.Unknown, ""},
		{"not sent", backup, "", connect.ErrNotSent, sdk.Failed, ""},
		{"connection lost", backup, "", io.ErrUnexpectedEOF, sdk.Unknown, ""},
		{"deleted", remove, deleted + completed + "0\n", nil, sdk.Done, ""},
		{"deleted without recall", removeMigrated, deleted + completed + "0\n", nil, sdk.Done, ""},
		{"deletion rejected before the expiry date", remove, "IDC3009I ** VSAM CATALOG RETURN CODE IS 84 - REASON CODE IS IGG0CLEH-0\n" + completed + "8\n", nil, sdk.Failed, "IDC3009I"},
		{"truncated IDCAMS reply", remove, deleted, nil, sdk.Unknown, ""},
		{"migrated", migrate, "ARC1000I MQ.QM01.ARC1.A0000001 MIGRATE PROCESSING ENDED\n", nil, sdk.Done, ""},
		{"migration failed", migrate, "ARC1001I MQ.QM01.ARC1.A0000001 MIGRATE FAILED, RC=0002, REAS=0000\n", nil, sdk.Failed, "ARC1001I"},
		{"migrated without a message", migrate, "", nil, sdk.Done, ""},
		{"still on its volume", migrate, "ARC1000I MQ.QM01.ARC1.A0000001 MIGRATE PROCESSING ENDED\n", nil, sdk.Failed, ""},
		{"another is listed", migrate, "", nil, sdk.Unknown, ""},
		{"empty IDCAMS reply", remove, "", nil, sdk.Unknown, ""},
		{"catalog unreadable", migrate, "ARC1000I MQ.QM01.ARC1.A0000001 MIGRATE PROCESSING ENDED\n", nil, sdk.Unknown, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			system := &fakeSystem{body: test.reply, err: test.err}
			w := writer{Submitter: system, openReader: func(context.Context) (connect.Reader, error) {
				if test.name == "another is listed" {
					return fakeCatalog{"MQ.OTHER", "MIGRAT"}, nil
				}
				return fakeCatalog{id.Name, volumes[test.name]}, nil
			}}
			var state sdk.State
			var err error
			switch {
			case test.command == backup:
				_, state, err = w.Do(t.Context(), sdk.Command{Language: mq.MQSC, QueueManager: "QM01", Text: backup})
			case strings.HasPrefix(test.command, "DELETE"):
				_, state, err = w.Remove(t.Context(), connect.Removal{Segment: id, Migrated: test.command == removeMigrated})
			default:
				err = w.Migrate(t.Context(), []recovery.SegmentID{id})[0].Err
				state = connect.Outcome(err)
			}
			message := new(connect.MessageError)
			errors.As(err, &message)
			if state != test.want || (err == nil) != (state == sdk.Done) || message.ID != test.wantMessageID || system.sent != test.command {
				t.Errorf("sent %q: %s, %v; want %s with message %q", system.sent, state, err, test.want, test.wantMessageID)
			}
		})
	}
}

// fakeCatalog lists one archive log on a volume, or fails if there is no volume.
type fakeCatalog struct{ name, volume string }

func (fakeCatalog) Close() error { return nil }

func (c fakeCatalog) Query(context.Context, mq.Query) (mq.Response, error) {
	if c.volume == "" {
		return mq.Response{}, io.ErrUnexpectedEOF
	}
	return mq.Response{Body: []byte("NONVSAM ------- " + c.name + "\n     VOLUMES\n       VOLSER------------" + c.volume +
		"\nIDC0001I FUNCTION COMPLETED, HIGHEST CONDITION CODE WAS 0\n")}, nil
}
