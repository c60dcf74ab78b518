package project

import (
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/delta"
	"github.com/remit-io/remit/fsm/internal/eval"
)

// addLink replaces the links between two resources by one without limits, or by none.
func (u *ReplicaUpdate) addLink(f *delta.Fields) error {
	link, err := CanonicalLink(f[0], f[1])
	if err != nil {
		return err
	}
	for _, old := range u.project.links.Between(link.Child, link.Parent) {
		u.linked[old] = false
	}
	if f[2] == "" {
		return nil
	}
	return u.putLink(link)
}

func (u *ReplicaUpdate) addLimitedLink(f *delta.Fields) error {
	link, err := CanonicalLink(strings.Clone(f[0]), strings.Clone(f[1]))
	if err != nil {
		return err
	}
	limits, ok := eval.ParseLimits(f[2])
	if !ok || limits.IsZero() {
		return errMalformed
	}
	link.Limits = limits
	return u.putLink(link)
}

func (u *ReplicaUpdate) putLink(link Link) error {
	if u.before != nil {
		u.linked[link] = true
	} else if !u.links.Add(link) {
		return errMalformed
	}
	return nil
}

func (u *ReplicaUpdate) finishLinks() {
	if u.before == nil {
		u.project.links = u.links.Links()
		return
	}
	if len(u.linked) == 0 {
		return
	}
	var removed, added []Link
	for _, link := range slices.SortedFunc(maps.Keys(u.linked), Link.Compare) {
		if u.linked[link] {
			added = append(added, link)
		} else {
			removed = append(removed, link)
		}
	}
	u.project.links = u.project.links.Change(removed, added)
}
