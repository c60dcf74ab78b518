// Package tracing sends a span of each call to an OpenTelemetry collector. A span has no name that a caller can choose. Spans follow the
// semantic conventions for gRPC servers, in the version of the imported semconv package.
package tracing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"
	rpccode "google.golang.org/genproto/googleapis/rpc/code"
	grpccodes "google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
)

const (
	// closeTimeout is how long a node that ends waits for the collector.
	closeTimeout = time.Second
	// complainEvery is how often the log says at most that the collector does not take spans.
	complainEvery = time.Minute
)

// traceContext is how callers and other nodes name the span that a call is a part of: W3C Trace Context.
var traceContext = propagation.TraceContext{}

// reasonKey is the attribute for remit's error reason. The conventions reserve error.type for failures of the server.
const reasonKey = attribute.Key("remit.error.reason")

// statusNames maps Go's names of status codes to those of the gRPC specification, such as Canceled to CANCELLED.
var statusNames = func() map[string]string {
	names := map[string]string{}
	for number, name := range rpccode.Code_name {
		names[grpccodes.Code(number).String()] = name
	}
	return names
}()

// A Config says where spans go, and who sends them.
type Config struct {
	// Endpoint is the URL of a collector that takes OTLP over gRPC.
	Endpoint string
	// Node and Version name the node in its spans.
	Node, Version string
	Logger        *slog.Logger
}

// ValidateEndpoint says what is wrong with the URL of a collector.
func ValidateEndpoint(endpoint string) error {
	if strings.Contains(endpoint, "@") { // logs keep errors, so this one does not show the URL
		return errors.New("must not contain a username or password: set the collector's credentials in OTEL_EXPORTER_OTLP_HEADERS")
	}
	u, err := url.Parse(endpoint)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || !isPort(u.Port()):
		return fmt.Errorf("%q is not a valid collector URL: expected one such as http://localhost:4317", endpoint)
	case u.RawQuery != "" || u.Fragment != "" || u.Path != "" && u.Path != "/":
		return fmt.Errorf("%q must not have a path, query or fragment: remit exports OTLP over gRPC", endpoint)
	}
	return nil
}

// isPort reports whether a URL can have the port. Without one, it has that of its scheme.
func isPort(text string) bool {
	port, err := strconv.ParseUint(text, 10, 16)
	return text == "" || err == nil && port > 0
}

// withPort makes the default port of an http URL explicit: gRPC would use 443 for either scheme.
func withPort(endpoint string) string {
	u, err := url.Parse(endpoint)
	if err != nil || u.Scheme != "http" || u.Port() != "" {
		return endpoint
	}
	u.Host = net.JoinHostPort(u.Hostname(), "80")
	return u.String()
}

// A Tracer makes spans of calls.
type Tracer struct {
	provider *sdktrace.TracerProvider
	tracer   trace.Tracer
}

// Open returns a tracer. It does not wait for the collector. The environment variables of OpenTelemetry, such as
// OTEL_TRACES_SAMPLER, say which calls get a span, and more about the connection.
func Open(cfg Config) (*Tracer, error) {
	exporter, err := otlptracegrpc.New(context.Background(), otlptracegrpc.WithEndpointURL(withPort(cfg.Endpoint)))
	if err != nil {
		return nil, fmt.Errorf("cannot export traces to %s: %w", cfg.Endpoint, err)
	}
	about, err := resource.New(context.Background(),
		resource.WithAttributes(semconv.ServiceName("remit"), semconv.ServiceVersion(cfg.Version), semconv.ServiceInstanceID(cfg.Node)),
		resource.WithTelemetrySDK(), resource.WithFromEnv())
	if err != nil {
		return nil, fmt.Errorf("OTEL_RESOURCE_ATTRIBUTES: %w", err)
	}
	complain := &complaints{log: cfg.Logger}
	otel.SetErrorHandler(complain) // it would write to standard error otherwise, in a form of its own
	provider := sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter), sdktrace.WithResource(about))
	tracer := provider.Tracer("github.com/remit-io/remit", trace.WithInstrumentationVersion(cfg.Version), trace.WithSchemaURL(semconv.SchemaURL))
	return &Tracer{provider, tracer}, nil
}

// complaints puts what the exporter says into the log of the node, a line now and then.
type complaints struct {
	log  *slog.Logger
	last atomic.Int64
}

func (c *complaints) Handle(err error) {
	now, last := time.Now().UnixNano(), c.last.Load()
	if now-last > int64(complainEvery) && c.last.CompareAndSwap(last, now) {
		c.log.Warn("cannot export traces; spans are dropped", "reason", err)
	}
}

// Begin begins the span of a call. The context that it returns has it.
func (t *Tracer) Begin(ctx context.Context, method string) context.Context {
	if md, ok := metadata.FromIncomingContext(ctx); ok {
		ctx = traceContext.Extract(ctx, carrier(md))
	}
	ctx, _ = t.tracer.Start(ctx, method, trace.WithSpanKind(trace.SpanKindServer),
		trace.WithAttributes(semconv.RPCSystemNameGRPC, semconv.RPCMethod(method)))
	return ctx
}

// End ends the span of a call. code is a gRPC status code as Go names it, and reason is empty if the call did not fail.
func (t *Tracer) End(ctx context.Context, code, reason string, fault bool) {
	span := trace.SpanFromContext(ctx)
	defer span.End()
	if !span.IsRecording() {
		return
	}
	status := cmp.Or(statusNames[code], "UNKNOWN")
	span.SetAttributes(semconv.RPCResponseStatusCode(status))
	if reason != "" {
		span.SetAttributes(reasonKey.String(reason))
	}
	if fault { // of the node, and not of the caller
		span.SetAttributes(semconv.ErrorTypeKey.String(status))
		span.SetStatus(codes.Error, "")
	}
}

// Carry puts the span into the metadata of a call that another node gets.
func (t *Tracer) Carry(ctx context.Context, md metadata.MD) { traceContext.Inject(ctx, carrier(md)) }

// Close sends what is left.
func (t *Tracer) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	if err := t.provider.Shutdown(ctx); err != nil {
		otel.Handle(err)
	}
}

// carrier lets the propagator read and write metadata.
type carrier metadata.MD

// Get combines repeated headers, as W3C Trace Context requires for tracestate. A repeated traceparent becomes invalid.
func (c carrier) Get(name string) string { return strings.Join(metadata.MD(c).Get(name), ",") }

func (c carrier) Set(name, value string) { metadata.MD(c).Set(name, value) }

func (c carrier) Keys() []string { return slices.Collect(maps.Keys(c)) }
