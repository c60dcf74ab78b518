// Package changes implements ChangesService: transactions, previews, undo, import and export.
package changes

import (
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/reflect/protoreflect"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/internal/ratelimit"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/undo"
	"github.com/remit-io/remit/server/internal/usage"
)

// A Service makes the changes of the other services, several at a time.
type Service struct {
	*rpc.Writer
	*importService
	reader   *rpc.Reader
	clock    *rpc.Clock
	versions *rpc.Versions
	usage    *usage.Recorder
	Most     time.Duration                        // that changes may take together
	ByField  map[protoreflect.Name]*rpc.Operation // of Change
	undoJobs undoJobs
	// Tests change these.
	UndoPartSize undo.Size
	UndoPlanTime time.Duration
	UndoScansAll bool
}

var _ changesv1.ChangesServiceServer = (*Service)(nil)

// New returns the service. An import calls Apply through self, and stops when draining fails.
func New(p *rpc.Pipeline, self grpc.ClientConnInterface, ending func() error) *Service {
	return &Service{
		Writer: p.Writer, reader: p.Reader, clock: p.Clock, versions: p.Versions, usage: p.Peers.Usage, Most: maxTransactionTime,
		undoJobs: undoJobs{planning: make(chan struct{}, 1)}, UndoPartSize: undo.Size{Grants: MaxChanges, Others: PartChanges},
		UndoPlanTime:  undoJobTime,
		importService: &importService{changesv1.NewChangesServiceClient(self), ending},
	}
}

// Operations declares the methods of the service.
func (s *Service) Operations() rpc.Operations {
	return rpc.Operations{
		"Export":    {Needs: rpc.Project},
		"GetCursor": {Needs: rpc.Project},

		"ListDeployments":  {Needs: rpc.ProjectWork},
		"ListDeclarations": {Needs: rpc.ProjectWork},
		"UpdateDeployment": {Change: rpc.AsChange("update_deployment", s.UpdateDeployment), Replay: rpc.ReplayToken, Weigh: weighDeployment},

		"Apply": {
			Runs: rpc.AsWrite, Replay: rpc.ReplayWith(s.replayApply), Prepare: prepareApply,
			Class: classOfApply, Weigh: s.weighApply, Bulk: true,
			Patterns: rpc.PatternsOf(patternsOfApply), Share: s.shareOfApply,
		},
		"ApplySequence": { // its cursor makes a retry safe
			Runs: rpc.AsWrite, Prepare: prepareSequence, Class: func(any) ratelimit.Class { return ratelimit.Bulk }, Bulk: true,
			Weigh: ofAllChanges(s.weighApply), Share: ofAllChanges(s.shareOfApply), Patterns: ofAllChanges(rpc.PatternsOf(patternsOfApply)),
		},
		"RemovePrincipal": {
			Change: rpc.AsChange("remove_principal", s.RemovePrincipal), Replay: rpc.ReplayWith(replayRemovePrincipal), Removes: rpc.Removing(heldInProject),
		},
		"RemovePrincipalFromResource": {
			Change: rpc.AsChange("remove_principal_from_resource", s.RemovePrincipalFromResource), Replay: rpc.ReplayWith(replayRemovePrincipalFromResource),
			Removes: rpc.Removing(heldInResource),
		},
		"RemoveResource":   {Change: rpc.AsChange("remove_resource", s.RemoveResource), Sweeps: true, Replay: rpc.ReplayWith(replayRemoveResource)},
		"CloseResource":    {Change: rpc.AsChange("close_resource", s.CloseResource), Replay: rpc.ReplayToken},
		"OpenResource":     {Change: rpc.AsChange("open_resource", s.OpenResource), Replay: rpc.ReplayToken, Removes: rpc.Removing(opened)},
		"LinkResource":     {Change: rpc.AsChange("link_resource", s.LinkResource), Replay: rpc.ReplayWith(replayLinkResource)},
		"UnlinkResource":   {Change: rpc.AsChange("unlink_resource", s.UnlinkResource), Replay: rpc.ReplayToken},
		"PutLink":          {Change: rpc.AsChange("put_link", s.PutLink), Replay: rpc.ReplayWith(replayPutLink)},
		"DeleteLink":       {Change: rpc.AsChange("delete_link", s.DeleteLink), Replay: rpc.ReplayToken},
		"SetDisplayName":   {Change: rpc.AsChange("set_display_name", s.SetDisplayName), Replay: rpc.ReplayToken},
		"SetPrincipalName": {Change: rpc.AsChange("set_principal_name", s.SetPrincipalName), Replay: rpc.ReplayToken},
		"SetCursor":        {Change: rpc.AsChange("set_cursor", s.SetCursor), Replay: rpc.ReplayToken},
		"Undo": {
			Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayWith(replayUndo),
			Weigh: func(any) rpc.Weight { return rpc.Weight{Changes: MaxChanges, IsLarge: true} },
		},
		"Undelete":     {Change: rpc.AsChange("undelete", s.Undelete), Replay: rpc.ReplayToken},
		"Import":       {Runs: rpc.InParts},
		"MoveResource": {Change: rpc.AsChange("move_resource", s.MoveResource), Replay: rpc.ReplayWith(replayMoveResource)},
	}
}
