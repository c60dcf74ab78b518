package rpc

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/ownership"
)

// warningField is in the response to each write that can change a mapped record.
const warningField = "mapping_warning"

// noteMapped keeps a warning for the response if a write has met the records of a mapping.
func (c *Call) noteMapped(result *fsm.Result) {
	if c.Warning == "" {
		c.Warning = ownership.Warning(c.Caller.Organisation, result)
	}
}

// ReplayLift is the replay of a write that lifts restrictions. A retry must not report success while a mapping keeps one of them.
func ReplayLift[Q interface{ GetProjectName() string }](lifted func(*fsm.Project, Q) []fsm.MappedRecord) replayFunc {
	return func(c *Call, id fsm.ID, token string) (proto.Message, error) {
		resp, err := ReplayToken(c, id, token)
		request := c.Request.(Q)
		v, isVisible := c.VisibleProject(request.GetProjectName())
		if err != nil || !isVisible {
			return resp, err
		}
		for _, r := range lifted(v.Project, request) {
			if m := v.Project.Claimant(r); m != nil {
				addWarning(resp, ownership.Warning(c.Caller.Organisation, &fsm.Result{KeptBy: m}))
			}
		}
		return resp, nil
	}
}

// addWarning sets the field of a response, if it has one.
func addWarning(response any, warning string) {
	message, isMessage := response.(proto.Message)
	if !isMessage {
		return
	}
	fields := message.ProtoReflect()
	if field := fields.Descriptor().Fields().ByName(warningField); field != nil {
		fields.Set(field, protoreflect.ValueOfString(warning))
	}
}
