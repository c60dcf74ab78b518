package changes

import (
	"context"
	"errors"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// transaction makes one change of what several handlers write.
type transaction struct {
	state  *fsm.State // after the parts so far
	dryRun *fsm.Trial
	parts  []*part
	// grants are the changes before the parts, if they are one command. Only a cursor can follow them.
	grants  *bulkGrants
	since   []sinceCondition // when nothing may have changed that matters to the parts
	more    bool             // one of the parts is a removal that has to be called again
	isAlone bool             // it was written as its only command
	// isApplied says that it stands in the log, so the handlers only respond.
	isApplied bool
	// implied are the moves that the parts of an undo amount to.
	implied []*fsm.MoveResource
	// unchanged, if there is one, is the condition that nobody changes what the parts are about until they are made.
	unchanged *fsm.Require
	// took is how long their dry run took, and most how long it may take: other writes wait as long on every node.
	took, most time.Duration
	deleted    deletedRecords // of the entry that an Undelete read last
}

// maxTransactionTime is more than ten thousand grants take on a busy node.
const maxTransactionTime = 3 * time.Second

// A part is one change of several. Its handler runs twice. First Writer.Write only makes a dry run, and fails with errDryRun. Once
// all changes stand in the log, the handler runs again. Then Writer.Write returns what came of the change, and the handler responds
// and counts what was done.
type part struct {
	*transaction
	call    *rpc.Call
	command *fsm.Command
	result  *fsm.Result // once it is made, like token
	token   string
	// removed and hasMore are those of its result, or until then those of its dry run.
	removed int
	hasMore bool
}

var errDryRun = errors.New("the change has only had its dry run and is not applied yet")

func (p *part) run(ctx context.Context) (proto.Message, error) {
	return p.call.Op.Change.Run(rpc.WithCall(ctx, p.call), p.call.Request.(proto.Message))
}

// Write adds a change after the earlier ones. After any error but errDryRun, the dry run is as before.
func (p *part) Write(c *rpc.Call, body fsm.Body) (*fsm.Result, string, error) {
	if p.result != nil {
		return p.result, p.token, nil
	}
	if err := c.MayRevokeOwnKey(body); err != nil {
		return nil, "", err
	}
	command := &fsm.Command{Envelope: fsm.Envelope{Peer: c.Origin.Peer, Time: time.Now().UnixMilli(), Requires: c.Requires, Until: c.Until}, Body: body}
	c.Caller.Sign(&command.Envelope)
	started := time.Now()
	result, err := p.dryRun.Add(command)
	if err != nil {
		return nil, "", err
	}
	if p.took += time.Since(started); p.took > p.most {
		return nil, "", problem.ChangesTooSlow.With(p.took.Round(time.Millisecond))
	}
	p.more = p.more || result.More
	p.removed = result.Removed
	p.hasMore = result.More
	p.command = &fsm.Command{Envelope: fsm.Envelope{Requires: c.Requires, Until: c.Until}, Body: body}
	if changesNames(body) && len(result.Changes) > 0 {
		p.state = p.dryRun.Next()
	}
	return nil, "", errDryRun
}

// changesNames reports whether a change can alter what names mean to later ones, or what the caller may do. Grants, memberships and
// resources cannot, but for admin permissions.
func changesNames(body fsm.Body) bool {
	switch b := body.(type) {
	case *fsm.PutGrant:
		return fsm.IsKeyPrincipal(b.Principal)
	case *fsm.Revoke:
		return fsm.IsKeyPrincipal(b.Principal)
	case *fsm.AddMembers, *fsm.RemoveMembers, *fsm.CloseResource, *fsm.LinkResource, *fsm.UnlinkResource, *fsm.PutLink, *fsm.DeleteLink,
		*fsm.SetDisplayName, *fsm.SetPrincipalName, *fsm.Require, *fsm.SignReview:
		return false
	}
	return true
}

// contents returns what the transaction consists of.
func (t *transaction) contents() (all []*fsm.Command) {
	if t.grants != nil {
		all = append(all, &fsm.Command{Envelope: fsm.Envelope{Requires: t.grants.requires}, Body: t.grants.ChangeGrants})
	}
	if all = append(all, convert.All(t.parts, func(p *part) *fsm.Command { return p.command })...); t.unchanged != nil {
		all = append(all, &fsm.Command{Body: t.unchanged})
	}
	return all
}

// body returns what a call writes: one command as if it had come alone, several as a transaction.
func (t *transaction) body(c *rpc.Call) fsm.Body {
	all := t.contents()
	if c.DryRun, t.isAlone = t.dryRun, len(all) == 1 && t.unchanged == nil; t.isAlone {
		c.Requires, c.Until = all[0].Envelope.Requires, all[0].Envelope.Until
		return all[0].Body
	}
	return &fsm.Transaction{Parts: all}
}

// applied gives each command its result.
func (t *transaction) applied(result *fsm.Result, token string) {
	results := result.Parts
	if t.isAlone {
		results = []fsm.Result{*result}
	}
	if t.grants != nil {
		t.grants.result, results = &results[0], results[1:]
	}
	t.isApplied = true
	t.more = false
	for i, p := range t.parts {
		p.token, p.result = token, &results[i]
		p.removed = p.result.Removed
		p.hasMore = p.result.More
		t.more = t.more || p.hasMore
	}
}
