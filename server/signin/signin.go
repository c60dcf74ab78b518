// Package signin finds out who a token of an identity provider stands for.
package signin

import (
	"iter"

	"github.com/remit-io/remit/fsm"
)

// Providers are those of a cluster, as a state has them.
type Providers interface {
	ProviderOf(issuer, audience string) (*fsm.Provider, bool)
	ProvidersNamed(name string) iter.Seq[*fsm.Provider]
	FindProvider(organisation fsm.ID, nameOrPrincipal string) (*fsm.Provider, bool)
}

// A Refusal says why a token is not taken. That is for operators and owners, and never for who has shown it.
type Refusal struct {
	// Provider is whose token it claims to be. It is nil if there is no such provider, which a newer state may have.
	Provider *fsm.Provider
	// Unreachable says that the provider's keys could not be fetched. The token may be good.
	Unreachable bool
	// AddressDenied says that this is because the node does not allow the provider's address. Who has shown the token hears that much.
	AddressDenied bool
	Cause         string
}

func (r *Refusal) Error() string { return r.Cause }
