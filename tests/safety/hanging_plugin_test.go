package safety

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
)

// hangingPlugin is a third-party plugin that plans one command, and can hang at each step of its
// life. testdata/custom_tasks_hang.txtar starts it with the directory of the steps in $STEPS.
type hangingPlugin struct{}

func serveHangingPlugin() {
	hang("start")
	serve.Plugin(hangingPlugin{})
	hang("stop")
}

// hang waits for as long as the file STEP exists, and announces that with the file STEP.reached.
func hang(step string) {
	path := filepath.Join(os.Getenv("STEPS"), step)
	for deadline := time.Now().Add(5 * time.Minute); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) { // no deadline: the loop has its own, and a plugin has no testing.T
		if _, err := os.Stat(path); err != nil {
			return
		}
		_ = os.WriteFile(path+".reached", nil, 0o600) // the test fails without it
	}
}

func (hangingPlugin) Describe() sdk.Description {
	return sdk.Description{Name: "hanging", Version: "1.0.0", Doc: "Hangs.", Languages: []mq.Language{mq.MQSC}, Actions: []sdk.Kind{sdk.KindCommand}}
}

func (hangingPlugin) Check(context.Context, sdk.Request) []sdk.Diagnostic {
	hang("check")
	return nil
}

func (hangingPlugin) Plan(_ context.Context, r sdk.Request, _ sdk.Host) (sdk.Plan, error) {
	hang("plan")
	command := sdk.Command{Language: mq.MQSC, QueueManager: r.Target.Name, Text: "ALTER QMGR DESCR('x')"}
	return sdk.Plan{Actions: []sdk.Action{{ID: "alter", Kind: sdk.KindCommand, QueueManager: r.Target.Name, Command: command, Object: "QMGR", Reason: "A test."}}}, nil
}

func (hangingPlugin) Confirm(context.Context, sdk.Action, sdk.Host) (sdk.Result, error) {
	hang("confirm")
	return sdk.Result{State: sdk.Done}, nil
}
