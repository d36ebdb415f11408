package notify

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/internal/procgroup"
	"github.com/mqhk/mqhk/policies"
)

func sendCommand(ctx context.Context, config policies.Channel, m Message) error {
	body, err := json.Marshal(m)
	if err != nil {
		return err
	}
	stderr := connect.LimitedBuffer{Limit: maxExcerpt / 2}
	cmd := exec.CommandContext(ctx, config.Command[0], config.Command[1:]...)
	cmd.Stdin = bytes.NewReader(append(body, '\n'))
	cmd.Stderr = &stderr
	cmd.Env = procgroup.Environ(config.Env)
	cmd.WaitDelay = time.Second // for a child process that keeps a pipe open
	procgroup.KillOnCancel(cmd)
	err = cmd.Run()
	switch {
	case err == nil || errors.Is(err, exec.ErrWaitDelay):
		return nil
	case errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission):
		return fmt.Errorf(`%w; correct "command"`, err)
	}
	output := strings.TrimSpace(string(stderr.Bytes()))
	return fmt.Errorf(`%s: %w: %s; check "command"`, config.Command[0], err, cmp.Or(output, "no error output"))
}
