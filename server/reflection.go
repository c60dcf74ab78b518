package server

import (
	"google.golang.org/grpc"
	"google.golang.org/grpc/reflection"
	reflectionv1 "google.golang.org/grpc/reflection/grpc_reflection_v1"
	reflectionv1alpha "google.golang.org/grpc/reflection/grpc_reflection_v1alpha"

	"github.com/remit-io/remit/proto/registry"
)

// RegisterReflection is reflection.Register for remit's own registry of descriptors.
func RegisterReflection(s *grpc.Server) {
	options := reflection.ServerOptions{Services: s, DescriptorResolver: registry.Files}
	reflectionv1.RegisterServerReflectionServer(s, reflection.NewServerV1(options))
	reflectionv1alpha.RegisterServerReflectionServer(s, reflection.NewServer(options))
}
