package reconcile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/client/catalogue"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
)

// A row is one result of a query.
type row struct {
	planner.Record
	until planner.Expiry
	label string
	lists map[string][]string // by column
	// path is the resource or scope as it is written, which also tells the tenant of an invalid row.
	path string
}

func isArray(c pgconn.FieldDescription, types *pgtype.Map) bool {
	t, isBuiltIn := types.TypeForOID(c.DataTypeOID)
	return isBuiltIn && strings.HasPrefix(t.Name, "_")
}

func parseRow(kind planner.Kind, columns []pgconn.FieldDescription, values [][]byte, types *pgtype.Map) (r row, err error) {
	texts := map[string]string{}
	r.lists = map[string][]string{}
	for i, c := range columns {
		switch text := string(values[i]); {
		case values[i] == nil:
		case slices.Contains(labels, c.Name):
			r.label = text
		case isArray(c, types):
			var elements []*string
			err = cmp.Or(err, types.Scan(pgtype.TextArrayOID, pgtype.TextFormatCode, values[i], &elements))
			for _, element := range elements {
				if element != nil { // array_agg of an outer join has NULLs
					r.lists[c.Name] = append(r.lists[c.Name], *element)
				}
			}
		case slices.Contains(lists, c.Name):
			r.lists[c.Name] = []string{text}
		case text == "":
			err = cmp.Or(err, fmt.Errorf("%s is empty", c.Name))
		case c.Name != "everyone" || text == "t":
			texts[c.Name] = text
		}
	}
	r.Record = planner.Record{
		Kind: kind, IsRole: kind == planner.Grant && texts["role"] != "", Principal: texts["principal"], Resource: texts["resource"],
		Name: cmp.Or(texts["group"], texts["role"], texts["permission"], texts["parent"]),
	}
	if r.path = r.Resource; r.path == "" {
		_, r.path, _ = strings.Cut(cmp.Or(texts["group"], texts["role"]), "@/")
	}
	if err = cmp.Or(err, checkValues(kind, texts)); err != nil {
		return r, err
	}
	if err = r.canonicalize(); err == nil {
		r.until, err = ParseExpiry(texts["until"])
	}
	return r, err
}

func checkValues(kind planner.Kind, texts map[string]string) error {
	for _, names := range required[kind] {
		switch {
		case slices.Contains(lists, names[0]) || slices.Contains(labels, names[0]):
		case len(names) == 1 && texts[names[0]] == "":
			return fmt.Errorf("%s is NULL", names[0])
		case len(names) == 2 && (texts[names[0]] == "") == (texts[names[1]] == ""):
			return fmt.Errorf("exactly one of %s and %s must be set, and the other NULL", names[0], names[1])
		}
	}
	return nil
}

// Canonical validates what needs no other record. A grant or a stop without a principal is for everyone.
func Canonical(record planner.Record) (planner.Record, error) {
	r := row{Record: record}
	err := r.canonicalize()
	return r.Record, err
}

// canonicalize also validates what needs no other record.
func (r *row) canonicalize() (err error) {
	switch r.Kind {
	case planner.Grant:
		if r.Resource, err = index.ParsePattern(r.Resource); err != nil || r.Principal == "" {
			r.Principal = fsm.Everyone // checkValues has made sure that the row says so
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
		return cmp.Or(parseBelowRoot(&r.Resource, root), parseBelowRoot(&r.Name, root))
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
