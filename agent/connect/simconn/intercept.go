package simconn

import "context"

// Interceptor is called with the text of each query or command before it reaches a simulated system, so
// that a test can inject a fault there. If it returns an error, the command is not run, and fails with
// that error. It may be called concurrently.
type Interceptor func(command string) error

type interceptorKey struct{}

// WithInterceptor returns a context under which all commands pass through intercept.
func WithInterceptor(ctx context.Context, intercept Interceptor) context.Context {
	return context.WithValue(ctx, interceptorKey{}, intercept)
}

func intercept(ctx context.Context, command string) error {
	if intercept, ok := ctx.Value(interceptorKey{}).(Interceptor); ok {
		return intercept(command)
	}
	return nil
}
