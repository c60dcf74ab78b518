package preview

import "slices"

const EffectSteps = effectSteps

var EffectWithSample = effectWithin

func EffectWithin(before, after *Project, changes []Change, steps int) *Effect {
	return effectWithin(before, after, changes, steps, sampleSteps)
}

// CompareAllOf makes an effect compare all grants of one principal, and nobody else's. It reports whether the changes concern the principal.
func CompareAllOf(e *Effect, principal string) bool {
	isConcerned := slices.Contains(e.principals, principal)
	e.principals, e.places, e.region = []string{principal}, nil, "/"
	if e.rules != nil {
		e.rules.zone = nil
	}
	return isConcerned
}
