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
