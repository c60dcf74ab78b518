// Package lines turns rows of imports and exports into lines that have one role or permission each, and back.
package lines

import (
	"encoding/json"
	"errors"
	"io"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/moment"
)

// ErrAge means that an end is no time, but how long something lasts. That would be another time whenever the line is read.
var ErrAge = errors.New("is a duration, not an expiry time")

// LinkRows returns the links and display names of an export as the rows that import them.
func LinkRows(all *changesv1.Definitions) (rows []*changesv1.Row) {
	for _, link := range all.GetLinks() {
		rows = append(rows, &changesv1.Row{ResourceUri: link.ResourceUri, ParentUri: &link.ParentUri})
	}
	for _, link := range all.GetLimitedLinks() {
		rows = append(rows, &changesv1.Row{
			ResourceUri: link.ResourceUri, LimitedParentUri: &link.ParentUri, HoldersOf: link.HoldersOf, UpTo: link.UpTo, Until: link.Until,
		})
	}
	for _, r := range all.GetDisplayNames() {
		rows = append(rows, &changesv1.Row{ResourceUri: r.ResourceUri, DisplayName: &r.DisplayName})
	}
	return rows
}

// Of returns a row as lines.
func Of(row *changesv1.Row) (all []*changesv1.Line) {
	if row.GetLimitedParentUri() != "" {
		return []*changesv1.Line{{
			Resource: row.ResourceUri, LimitedParent: row.LimitedParentUri, HoldersOf: row.HoldersOf, UpTo: row.UpTo, Until: untilOf(row),
		}}
	}
	if row.GetParentUri() != "" || row.GetDisplayName() != "" {
		return []*changesv1.Line{{Principal: row.PrincipalId, Resource: row.ResourceUri, Parent: row.ParentUri, DisplayName: row.DisplayName}}
	}
	add := func(role, permission string) {
		line := &changesv1.Line{Principal: row.PrincipalId, Everyone: row.Everyone, Role: role, Permission: permission, Resource: row.ResourceUri, Group: row.Group}
		line.StoppedOn = row.StoppedOn
		line.Until = untilOf(row)
		all = append(all, line)
	}
	if row.Group != "" || row.GetStoppedOn() != "" && len(row.Permissions) == 0 {
		add("", "")
	}
	for _, role := range row.Roles {
		add(role, "")
	}
	for _, permission := range row.Permissions {
		add("", permission)
	}
	return all
}

// untilOf returns the expiry of a row as a line has it.
func untilOf(row *changesv1.Row) string {
	if row.Until == nil {
		return ""
	}
	return row.Until.AsTime().Format(time.RFC3339Nano)
}

// Row returns a line as a row.
func Row(line *changesv1.Line, now time.Time) (*changesv1.Row, error) {
	row := &changesv1.Row{PrincipalId: line.Principal, Everyone: line.Everyone, ResourceUri: line.Resource, Group: line.Group}
	row.ParentUri, row.DisplayName, row.StoppedOn = line.Parent, line.DisplayName, line.StoppedOn
	row.LimitedParentUri, row.HoldersOf, row.UpTo = line.LimitedParent, line.HoldersOf, line.UpTo
	if line.Role != "" {
		row.Roles = []string{line.Role}
	}
	if line.Permission != "" {
		row.Permissions = []string{line.Permission}
	}
	if line.Until == "" || moment.IsNever(line.Until) {
		return row, nil
	}
	if moment.IsAge(line.Until) {
		return nil, ErrAge
	}
	end, err := moment.ParseEnd(line.Until, now, time.UTC)
	row.Until = timestamppb.New(end)
	return row, err
}

// A Writer writes rows as JSON lines.
type Writer struct{ json *json.Encoder }

// NewWriter returns one.
func NewWriter(w io.Writer) Writer {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	return Writer{encoder}
}

// Write writes a row.
func (w Writer) Write(row *changesv1.Row) error {
	for _, line := range Of(row) {
		if err := w.json.Encode(line); err != nil {
			return err
		}
	}
	return nil
}
