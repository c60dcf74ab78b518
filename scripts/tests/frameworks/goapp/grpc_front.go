package main

import (
	"cmp"
	"fmt"
	"net/http"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

var methodsByRoute = map[string]string{
	"GET /ws/{ws}/guarded/{id}":  "Guarded",
	"GET /ws/{ws}/hidden/{id}":   "Hidden",
	"GET /ws/{ws}/public/{id}":   "Public",
	"GET /ws/{ws}/pages/{id}":    "Show",
	"GET /ws/{ws}/pages":         "List",
	"GET /jobs/{user}/{ws}/{id}": "Job",
	"GET /health":                "Health",
}

var statusesByCode = map[codes.Code]int{
	codes.InvalidArgument:  http.StatusBadRequest,
	codes.Unauthenticated:  http.StatusUnauthorized,
	codes.PermissionDenied: http.StatusForbidden,
	codes.NotFound:         http.StatusNotFound,
	codes.Unavailable:      http.StatusServiceUnavailable,
}

// httpFront lets the scenarios call the gRPC server. On the wire, a stream with one response is the same as a unary call.
func httpFront(address string) (http.Handler, error) {
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	for route, name := range methodsByRoute {
		mux.HandleFunc(route, func(w http.ResponseWriter, r *http.Request) {
			ctx := metadata.AppendToOutgoingContext(r.Context(), "user", r.Header.Get("X-User"), "job-user", r.PathValue("user"))
			body := new(wrapperspb.StringValue)
			err := conn.Invoke(ctx, "/Pages/"+name, &pageRequest{Owner: r.PathValue("ws"), ResourceName: r.PathValue("id")}, body)
			if err != nil {
				http.Error(w, err.Error(), cmp.Or(statusesByCode[status.Code(err)], http.StatusInternalServerError))
				return
			}
			fmt.Fprint(w, body.Value)
		})
	}
	return mux, nil
}
