package engine

import (
	"bytes"
	"context"
	"maps"
)

// SetValue durably stores a value under a key, replacing any previous value. A platform
// uses this key-value store for the state of global transactions that the queue manager
// coordinates.
func (e *Engine) SetValue(ctx context.Context, key string, value []byte) error {
	value = bytes.Clone(value)
	return e.updateDurably(ctx, func() (*record, error) {
		return &record{kind: recSetValue, key: key, value: value}, nil
	}, func(LogPoint) { e.values[key] = value })
}

// DeleteValue durably deletes a stored value. It does nothing if the key does not exist.
func (e *Engine) DeleteValue(ctx context.Context, key string) error {
	return e.updateDurably(ctx, func() (*record, error) {
		if _, ok := e.values[key]; !ok {
			return nil, nil
		}
		return &record{kind: recDeleteValue, key: key}, nil
	}, func(LogPoint) { delete(e.values, key) })
}

// Values returns a copy of the stored values.
func (e *Engine) Values() map[string][]byte {
	e.mu.Lock()
	defer e.mu.Unlock()
	values := maps.Clone(e.values)
	for key, value := range values {
		values[key] = bytes.Clone(value)
	}
	return values
}
