package changes

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/wait"
	"github.com/remit-io/remit/server/seed"
)

const (
	// maxImportTime is how long an import may take. That is enough for more rows than fit into a cluster.
	maxImportTime = time.Hour
	// maxPartBytes is how large the rows of one part may be. As changes they are larger, and have to fit into a request.
	maxPartBytes = rpc.MaxRequestBytes * 3 / 4
	// importPatience is how long an import waits for a cluster that cannot write, while it elects a leader.
	importPatience = time.Minute
	importRetry    = 200 * time.Millisecond
)

// carried is what the parts of an import have of its metadata.
var carried = []string{rpc.MetadataAuthorization, rpc.MetadataReason, rpc.MetadataOnBehalfOf, "traceparent", "tracestate"}

// An importService makes changes of rows. It writes nothing by itself: each part is a call of Apply, like any other.
type importService struct {
	apply    changesv1.ChangesServiceClient
	draining func() error // why the node takes no more calls; nil if it does
}

// Import makes changes of a stream of rows.
func (s *importService) Import(stream grpc.ClientStreamingServer[changesv1.ImportRequest, changesv1.ImportResponse]) error {
	i := &rowImport{importService: s, began: time.Now(), most: MaxChanges, next: 1, knows: true}
	md := metadata.MD{}
	for _, name := range carried {
		md.Append(name, metadata.ValueFromIncomingContext(stream.Context(), name)...)
	}
	ctx := metadata.NewOutgoingContext(stream.Context(), md)
	for {
		request, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = i.begin(request)
		}
		if err != nil {
			return i.stopped(0, err)
		}
		if request.FirstRow != 0 {
			i.next = request.FirstRow
		}
		for _, row := range request.Rows {
			if err := i.add(ctx, row); err != nil {
				return err
			}
		}
	}
	for len(i.rows) > 0 {
		if err := i.makePart(ctx); err != nil {
			return err
		}
	}
	response := &changesv1.ImportResponse{Rows: i.done, Operation: i.call.GetOperation(), Token: i.token}
	if i.knows {
		response.Changed = proto.Int32(i.changed)
	}
	return stream.SendAndClose(response)
}

// A rowImport is an import on its way.
type rowImport struct {
	*importService
	began time.Time
	call  *changesv1.ApplyRequest // what all parts have in common; nil before the first message

	rows         []numberedRow // that are not made yet
	names, bytes int           // of them
	most         int           // rows in a part
	next         int32         // number of the next row

	done, changed int32
	knows         bool // whether changed is right
	token         string
}

// A numberedRow has the number by which errors name it.
type numberedRow struct {
	*changesv1.Row
	number int32
}

// begin takes from the first message what holds for all.
func (i *rowImport) begin(request *changesv1.ImportRequest) error {
	if i.call != nil {
		if request.ProjectName != "" && request.ProjectName != i.call.ProjectName || request.Operation+request.Reason+request.OnBehalfOf != "" {
			return problem.ImportMixed.With()
		}
		return nil
	}
	i.call = &changesv1.ApplyRequest{
		ProjectName: request.ProjectName, Reason: request.Reason, OnBehalfOf: request.OnBehalfOf, Operation: request.Operation,
	}
	if i.call.Operation == "" {
		id := seed.NewID()
		i.call.Operation = "import " + hex.EncodeToString(id[:8])
	}
	return nil
}

// add takes one more row, and makes those before it if there is no room.
func (i *rowImport) add(ctx context.Context, row *changesv1.Row) error {
	number := i.next
	i.next++
	if err := validateRow(row); err != nil {
		return i.stopped(number, err)
	}
	names, bytes := max(len(row.Permissions)+len(row.Roles), 1), proto.Size(row)
	for len(i.rows) > 0 && (i.names+names > maxChangeNames || i.bytes+bytes > maxPartBytes) {
		if err := i.makePart(ctx); err != nil {
			return err
		}
	}
	i.rows, i.names, i.bytes = append(i.rows, numberedRow{row, number}), i.names+names, i.bytes+bytes
	if len(i.rows) < i.most {
		return nil
	}
	return i.makePart(ctx)
}

// makePart makes the first rows, as many as one call can.
func (i *rowImport) makePart(ctx context.Context) error {
	part := i.rows[:min(len(i.rows), i.most)]
	changes, of := changesOf(part, nil)
	if len(changes) > MaxChanges && len(part) > 1 { // a link with a display name is two changes
		i.most = len(part) / 2
		return i.makePart(ctx)
	}
	response, err := i.make(ctx, changes)
	if wrong := changeIn(err, of); len(wrong) > 1 { // made one by one, they say which of them it is
		changes, of = changesOf(part, wrong)
		response, err = i.make(ctx, changes)
	}
	if isTooLarge(err) && len(part) > 1 {
		i.most = len(part) / 2
		return i.makePart(ctx)
	}
	if err != nil {
		number := int32(0)
		if wrong := changeIn(err, of); len(wrong) > 0 {
			number = part[wrong[0]].number
		}
		return i.stopped(number, err)
	}
	i.count(response, of)
	i.done, i.token = i.done+int32(len(part)), response.Token
	i.rows, i.names, i.bytes = append(i.rows[:0], i.rows[len(part):]...), 0, 0
	for _, row := range i.rows {
		i.names, i.bytes = i.names+max(len(row.Permissions)+len(row.Roles), 1), i.bytes+proto.Size(row.Row)
	}
	return nil
}

// make makes changes by a call like any other. If the key has used up its rate limit, it waits for as long as that says, and if the
// cluster cannot write, for a while.
func (i *rowImport) make(ctx context.Context, changes []*changesv1.Change) (*changesv1.ApplyResponse, error) {
	request := &changesv1.ApplyRequest{
		ProjectName: i.call.ProjectName, Changes: changes, Reason: i.call.Reason, OnBehalfOf: i.call.OnBehalfOf, Operation: i.call.Operation,
	}
	id := seed.NewID() // so that a call whose response was lost is not made twice
	ctx = metadata.AppendToOutgoingContext(ctx, rpc.MetadataRequestID, hex.EncodeToString(id[:]))
	for failing := (time.Time{}); ; {
		if err := i.draining(); err != nil {
			return nil, err
		}
		if time.Since(i.began) > maxImportTime {
			return nil, problem.ImportTooLong.With(maxImportTime)
		}
		calling, cancel := context.WithCancel(ctx) // which gives back the memory of the response
		response, err := i.apply.Apply(calling, request)
		cancel()
		pause := importRetry
		switch {
		case problem.RateLimited.Is(err):
			seconds, _ := strconv.Atoi(reason.Metadata(err)["retry_after"])
			pause = max(time.Duration(seconds)*time.Second, pause)
		case status.Code(err) != codes.Unavailable:
			return response, err
		case failing.IsZero():
			failing = time.Now()
		case time.Since(failing) > importPatience:
			return nil, err
		}
		if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < pause || !wait.Sleep(ctx, pause) {
			return nil, err
		}
	}
}

// isTooLarge reports whether fewer changes may do: a call is also bounded by its bytes, and by the time that it takes.
func isTooLarge(err error) bool {
	return slices.Contains([]string{"REQUEST_TOO_LARGE", "REQUEST_TOO_LARGE.COMMAND", "REQUEST_TOO_LARGE.HISTORY"}, reason.Of(err))
}

// count counts the rows that changed something.
func (i *rowImport) count(response *changesv1.ApplyResponse, of [][]int) {
	if len(response.Results) != len(of) { // they were too large for a response, or the call was repeated
		i.knows = false
		return
	}
	last := -1
	countRow := func(row int, changed *bool) {
		i.knows = i.knows && changed != nil
		if changed != nil && *changed && row != last { // a row can be several changes
			i.changed++
			last = row
		}
	}
	for n, result := range response.Results {
		switch r := result.Result.(type) {
		case *changesv1.Result_AddMembers:
			i.knows = i.knows && r.AddMembers.Added != nil
			i.changed += r.AddMembers.GetAdded()
		case *changesv1.Result_Grant:
			countRow(of[n][0], r.Grant.Changed)
		case *changesv1.Result_StopOnResource:
			countRow(of[n][0], r.StopOnResource.Changed)
		case *changesv1.Result_LinkResource:
			countRow(of[n][0], r.LinkResource.Changed)
		case *changesv1.Result_PutLink:
			countRow(of[n][0], r.PutLink.Changed)
		case *changesv1.Result_SetDisplayName:
			countRow(of[n][0], r.SetDisplayName.Changed)
		case *changesv1.Result_SetPrincipalName:
			countRow(of[n][0], r.SetPrincipalName.Changed)
		}
	}
}

// changeIn returns the rows of the change that an error is about.
func changeIn(err error, of [][]int) []int {
	if err == nil {
		return nil
	}
	number, _ := strconv.Atoi(reason.Metadata(err)[fsm.PartNumber])
	if len(of) == 1 && slices.Contains([]codes.Code{codes.InvalidArgument, codes.NotFound, codes.FailedPrecondition, codes.PermissionDenied}, status.Code(err)) {
		number = 1 // which the error of a single change does not say
	}
	if number < 1 || number > len(of) || reason.Of(err) == "PROJECT_NOT_FOUND" {
		return nil
	}
	return of[number-1]
}

// stopped describes why an import ends, at which row if that is known, and how far it came.
func (i *rowImport) stopped(row int32, err error) error {
	failed := rpc.StatusOf(err)
	message, values := rpc.MessageOf(failed), reason.Metadata(failed)
	if values == nil {
		values = map[string]string{}
	}
	message = strings.TrimPrefix(message, "change "+values[fsm.PartNumber]+": ") // which means nothing to the caller
	if row != 0 {
		message = fmt.Sprintf("row %d: %s", row, message)
		values["row"] = fmt.Sprint(row)
	}
	delete(values, fsm.PartNumber)
	values["done"] = fmt.Sprint(i.done)
	if i.call != nil {
		values["operation"] = i.call.Operation
	}
	return reason.Error(status.Code(failed), reason.Of(failed), fmt.Sprintf("%s; %d rows were imported", message, i.done), values)
}
