package fsm

// These queries find every entry that a test for conflicts can object to, so that the test does not have to read the others.

// addTo adds the changes whose footprint can meet this one.
func (f footprint) addTo(q *HistoryQuery) *HistoryQuery {
	changes := func(what any) {
		switch what := what.(type) {
		case string:
			if q.Principal(what); IsGroup(what) {
				q.Group(what)
			}
		case closedURI:
			q.On(string(what))
		case namedURI:
			q.On(string(what))
		case ID:
			q.Record(what)
		}
	}
	for what := range f.named {
		changes(what)
	}
	for what := range f.changed {
		changes(what)
		if id, isID := what.(ID); isID {
			q.Uses(id)
		} else if name, isName := what.(string); isName && IsGroup(name) {
			q.Members(name)
		}
	}
	return q
}

// addTo adds the changes and causes that conflictWith can object to. What a scoped role or group gives depends only on changes near
// its scope, on unscoped records, and on links.
func (d *dependencies) addTo(q *HistoryQuery) {
	q.Unscoped(TypeRole, TypePermission, TypePrincipal, TypePushedUser)
	d.addLinksTo(q)
	if !d.after.UsesScopes() {
		q.Scoped(TypeRole)
	}
	for _, patterns := range []map[string]bool{d.targets, d.resources} {
		for pattern := range patterns {
			q.Near(pattern).CausesNear(pattern)
		}
	}
	for principal := range d.gainers {
		if q.CausesOf(principal); IsGroup(principal) {
			q.Members(principal)
		}
	}
	for group := range d.joined {
		if scope := d.after.ScopeOfPrincipal(group); scope != "" {
			q.Principal(group).Near(scope)
		} else { // it can have grants anywhere
			q.Principal(group).Unscoped(TypeResource).Scoped(TypeRole)
		}
	}
	for name := range d.names {
		if scope := d.after.ScopeOf(name.name); scope != "" {
			q.Near(scope)
		}
	}
	for id := range d.roles {
		q.Record(id)
	}
	for id := range d.widened {
		if r := d.roles[id]; r == nil || d.after.ScopeOf(r.Name) == "" {
			q.Everything()
		}
		q.Unscoped(TypeMembership, TypePushedMembership)
	}
}
