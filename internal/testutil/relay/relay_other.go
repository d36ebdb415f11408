//go:build !linux

package relay

import (
	"context"
	"errors"
)

func (*Relay) start(context.Context) error { return errors.ErrUnsupported }
