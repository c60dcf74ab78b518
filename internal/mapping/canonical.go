package mapping

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/catalogue"
	"github.com/remit-io/remit/internal/planner"
)

// Canonical validates what needs no other record. A grant or a stop without a principal is for everyone.
func Canonical(record planner.Record) (planner.Record, error) {
	err := canonicalize(&record)
	return record, err
}

func canonicalize(r *planner.Record) (err error) {
	switch r.Kind {
	case planner.Grant:
		r.Resource, err = index.ParsePattern(r.Resource)
		if err != nil || r.Principal == "" {
			r.Principal = fsm.Everyone // the caller has made sure that the row says so
			return err
		}
		return cmp.Or(checkPrincipal(r.Principal), catalogue.CheckPrincipalOn(r.Principal, r.Resource))
	case planner.Membership:
		return cmp.Or(checkGroup(r.Name), checkPrincipal(r.Principal), catalogue.CheckMember(r.Principal, r.Name))
	case planner.Group:
		return checkGroup(r.Name)
	case planner.Role:
		if err := fsm.ValidateRoleName(r.Name, fsm.MaxLevel); err != nil {
			return errors.New(err.Message)
		}
		if api.ScopeInName(r.Name) == "" {
			return fmt.Errorf("invalid scoped role %q: expected a name such as reviewer@/ws/1; define other roles in a policy file", r.Name)
		}
		return nil
	case planner.Stopped:
		if fsm.IsGroup(r.Principal) {
			return fmt.Errorf("%.256q cannot be stopped: stop its members", r.Principal)
		}
		return checkPrincipal(r.Principal)
	case planner.PrincipalName:
		if fsm.IsGroup(r.Principal) || fsm.IsKeyPrincipal(r.Principal) {
			return fmt.Errorf("%.256q cannot have a display name", r.Principal)
		}
		return checkPrincipal(r.Principal)
	case planner.StoppedOn:
		if r.Principal == fsm.Everyone { // as a name, which must not pass for the column everyone
			return checkPrincipal(r.Principal)
		}
		r.Principal = cmp.Or(r.Principal, fsm.Everyone)
		r.Resource, err = catalogue.CheckStop(r.Principal, r.Resource)
		return err
	case planner.Link:
		const root = "the root resource / cannot be part of a link"
		return cmp.Or(parseBelowRoot(&r.Resource, root), parseBelowRoot(&r.Name, root), checkLimits(*r))
	case planner.Closed:
		return parseBelowRoot(&r.Resource, "the root resource / cannot be closed")
	default:
		r.Resource, err = index.ParseURI(r.Resource)
		return err
	}
}

func parseBelowRoot(uri *string, ifRoot string) (err error) {
	if *uri, err = index.ParseURI(*uri); err == nil && *uri == "/" {
		return errors.New(ifRoot)
	}
	return err
}

func checkPrincipal(name string) error {
	if fsm.IsGroup(name) {
		return checkGroup(name)
	}
	if err := fsm.ValidatePrincipal(name, fsm.MaxLevel); err != nil {
		return errors.New(err.Message)
	}
	return nil
}

func checkGroup(name string) error {
	if err := fsm.ValidateGroup(name, fsm.MaxLevel); err != nil {
		return errors.New(err.Message)
	}
	if strings.Contains(name, "@/") && (api.ScopeInName(name) == "" || api.LocalName(name) == fsm.GroupPrefix) {
		return fmt.Errorf("invalid scoped group %q: expected a name such as group:eng@/ws/1", name)
	}
	return nil
}
