package rest

import (
	"context"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/registry"
)

// withEnd makes a method of a generated client's function, for a change that can end by itself. Its request has one field more,
// until. gRPC has that in changes alone. So with an end, this is a call of the changes service, where the change has the given name.
func withEnd[Q, A proto.Message](conn grpc.ClientConnInterface, call func(context.Context, Q, ...grpc.CallOption) (A, error), change protoreflect.Name) method {
	var none Q
	wider := sync.OnceValue(func() protoreflect.MessageType { return withUntil(none.ProtoReflect().Descriptor()) }) // slow, so not at the start
	return func(ctx context.Context, fill func(proto.Message) error, opts ...grpc.CallOption) (proto.Message, error) {
		filled := wider().New()
		until := filled.Descriptor().Fields().ByName("until")
		if err := fill(filled.Interface()); err != nil {
			return nil, err
		}
		ends, end := filled.Has(until), filled.Get(until).String()
		filled.Clear(until)
		request := none.ProtoReflect().New().Interface().(Q)
		if err := convert(filled.Interface(), request); err != nil {
			return nil, err
		}
		if !ends {
			return call(ctx, request, opts...)
		}
		answer, err := changesv1.NewChangesServiceClient(conn).Apply(ctx, alone(request.ProtoReflect(), change, end), opts...)
		if err != nil {
			return nil, err
		}
		result := answer.Results[0].ProtoReflect()
		return result.Get(result.Descriptor().Fields().ByName(change)).Message().Interface(), nil
	}
}

// withUntil returns the type of a request that has the field until, too.
func withUntil(request protoreflect.MessageDescriptor) protoreflect.MessageType {
	file := protodesc.ToFileDescriptorProto(request.ParentFile())
	message := file.MessageType[request.Index()]
	message.Field = append(message.Field, &descriptorpb.FieldDescriptorProto{
		Name: proto.String("until"), JsonName: proto.String("until"), Number: proto.Int32(1000),
		Label: descriptorpb.FieldDescriptorProto_LABEL_OPTIONAL.Enum(), Type: descriptorpb.FieldDescriptorProto_TYPE_STRING.Enum(),
		// An empty end is a mistake, and not none. That is how proto3 tells them apart.
		Proto3Optional: proto.Bool(true), OneofIndex: proto.Int32(int32(len(message.OneofDecl))),
	})
	message.OneofDecl = append(message.OneofDecl, &descriptorpb.OneofDescriptorProto{Name: proto.String("_until")})
	wider, err := protodesc.NewFile(file, registry.Files)
	if err != nil {
		panic(err) // at the first call, and so in its test
	}
	return dynamicpb.NewMessageType(wider.Messages().Get(request.Index()))
}

// convert copies a message to one of another type that has the same fields.
func convert(from, to proto.Message) error {
	data, err := proto.Marshal(from)
	if err != nil {
		return err
	}
	return proto.Unmarshal(data, to)
}

// alone returns a request as the only change of a call. Why it is made, and for whom, is said by the call.
func alone(request protoreflect.Message, change protoreflect.Name, until string) *changesv1.ApplyRequest {
	only, call := &changesv1.Change{Until: &until}, &changesv1.ApplyRequest{}
	for _, name := range [...]protoreflect.Name{"project_name", "reason", "on_behalf_of"} {
		if field := request.Descriptor().Fields().ByName(name); field != nil {
			call.ProtoReflect().Set(call.ProtoReflect().Descriptor().Fields().ByName(name), request.Get(field))
			request.Clear(field)
		}
	}
	only.ProtoReflect().Set(only.ProtoReflect().Descriptor().Fields().ByName(change), protoreflect.ValueOfMessage(request))
	call.Changes = []*changesv1.Change{only}
	return call
}
