// Package credentials carries the credentials of a client through CLUSTER MEET. The node uses them to query the other node on the client's
// behalf, and to authenticate the client again in the cluster that it joins.
package credentials

import "context"

// A Login holds the credentials that a client authenticated with. The zero value means no login.
type Login struct{ User, Password string }

type key struct{}

// NewContext returns a context that carries the credentials of the client for which a request is made.
func NewContext(ctx context.Context, c Login) context.Context {
	return context.WithValue(ctx, key{}, c)
}

// FromContext returns the credentials passed to NewContext, or the zero value.
func FromContext(ctx context.Context) Login {
	c, _ := ctx.Value(key{}).(Login)
	return c
}
