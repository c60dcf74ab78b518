// Package api is how a command reaches a node: the connection and its flags, the project that the
// command is about, lists in pages, and errors with advice.
package api

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"

	"github.com/remit-io/remit/clients/remit/remittls"
	"github.com/remit-io/remit/cluster/fileutil"
	"github.com/remit-io/remit/internal/cli"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"

	historyv1 "github.com/remit-io/remit/proto/history/v1"

	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"

	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

const (
	defaultAddr = "127.0.0.1:7601"

	// maxAnswer is above gRPC's own 4 MiB: a page of roles may hold 100 times
	// 1,000 permissions.
	maxAnswer = 256 << 20

	// After nodeSilence a node is asked whether it is still there. It has nodeTimeout to answer.
	nodeSilence, nodeTimeout = time.Minute, 20 * time.Second
)

// redial is how soon a node is tried again that was away, however long that was. By default gRPC lets two minutes pass.
var redial = grpc.ConnectParams{
	Backoff:           backoff.Config{BaseDelay: time.Second, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 5 * time.Second},
	MinConnectTimeout: 20 * time.Second,
}

// Connection is how the commands reach a node, as their flags say.
type Connection struct {
	Addr     string
	Key      string
	Timeout  time.Duration
	Insecure bool
	// TLS asks for an encrypted connection, and tlsCA for one to a node whose
	// certificate this file's authority signed.
	TLS    bool
	tlsCA  string
	Output cli.Format
	// Patient is a connection for what may take long: its calls have no time limit
	// unless one is given.
	Patient bool
	// AwaitsStart is for a node that may just have been started: the command waits briefly until it listens.
	AwaitsStart bool
	// Everywhere lets changes wait until no node answers without them.
	Everywhere bool
	// Anonymous keeps the token of remit login from the node.
	Anonymous bool
	// UsedOn is the resource on which the command uses roles and groups, if any. Hints name only those whose scope allows that.
	UsedOn string
	// TenantFlag is the flag that would limit the command to one tenant, if it has one that was not given.
	TenantFlag string
	// allowsStale is the value of --allow-stale.
	allowsStale bool
	// advised is the last error that got hints. A command that runs another sees its error again.
	advised   *cli.Failure
	argument  string // the role or group that the command is about, as the user wrote it
	person    *person
	providers map[string]string // what ProviderOf has found, by name
	handshake handshake
	motive    motive
	tell      *cli.Progress
	// mappingWarnings are those of the responses so far.
	mappingWarnings sync.Map
	// Details says that the running command is to list what it would otherwise summarize.
	Details bool
	// timeoutIsSet says that somebody has set Timeout, which then is the limit of waiting, too.
	timeoutIsSet bool
	node         grpc.ClientConnInterface // while a call of Dialled runs
	Scope
}

// AddFlags gives a command about a project, and those below it, the flags of the
// connection.
func (c *Connection) AddFlags(cmd *cobra.Command) {
	c.AddNodeFlags(cmd)
	c.addProjectFlag(cmd)
}

// AddNodeFlags is addFlags for a command that is about no project.
func (c *Connection) AddNodeFlags(cmd *cobra.Command) {
	flags := cmd.PersistentFlags()
	flags.StringVar(&c.Addr, "addr", defaultAddr, "gRPC `address` of any node, or a comma-separated list, of which the first reachable node is used")
	flags.StringVar(&c.Key, "key", "", "API `key`; prefer the environment variable, because other users of this machine can see flags")
	if c.Patient {
		flags.DurationVar(&c.Timeout, "timeout", 0, "time limit for the operation; 0 means no limit")
	} else {
		flags.DurationVar(&c.Timeout, "timeout", 10*time.Second, "time limit for each request")
	}
	flags.BoolVar(&c.TLS, "tls", false, "connect with TLS, and verify the node's certificate against the system's CAs")
	flags.StringVar(&c.tlsCA, "tls-ca", "", "connect with TLS, and verify the node's certificate against the CA in this PEM `file`")
	flags.BoolVar(&c.Insecure, "insecure", false, "allow sending the API key to other machines without TLS")
	cli.OfferEnv(flags, "addr", "key", "timeout", "tls", "tls-ca", "insecure")
	cli.MarkFiles(flags, "tls-ca")
	cli.AddOutputFlag(cmd, &c.Output)
}

// A Call is the body of a user command, with a client for the node.
type Call[Client any] func(cmd *cobra.Command, client Client, args []string) error

// Run makes a call, which is about one project, a command's RunE.
func (c *Connection) Run(call Call[permissionsv1.PermissionsServiceClient]) func(cmd *cobra.Command, args []string) error {
	return c.RunAnyProject(OfProject(c, call))
}

// RunAnyProject is run for a call that takes no project for all of them.
func (c *Connection) RunAnyProject(call Call[permissionsv1.PermissionsServiceClient]) func(cmd *cobra.Command, args []string) error {
	return Dialled(c, permissionsv1.NewPermissionsServiceClient, call)
}

// RunOrganisation makes a call of the organisation service a command's RunE.
func (c *Connection) RunOrganisation(call Call[organisationv1.OrganisationServiceClient]) func(cmd *cobra.Command, args []string) error {
	return Dialled(c, organisationv1.NewOrganisationServiceClient, call)
}

// RunHistory makes a call of the history service a command's RunE.
func (c *Connection) RunHistory(call Call[historyv1.HistoryServiceClient]) func(cmd *cobra.Command, args []string) error {
	return Dialled(c, historyv1.NewHistoryServiceClient, call)
}

// RunCluster makes a call of the cluster service a command's RunE.
func (c *Connection) RunCluster(call Call[clusterv1.ClusterServiceClient]) func(cmd *cobra.Command, args []string) error {
	return Dialled(c, clusterv1.NewClusterServiceClient, call)
}

// Dialled gives a call its client.
func Dialled[Client any](c *Connection, newClient func(grpc.ClientConnInterface) Client, call Call[Client]) func(cmd *cobra.Command, args []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if key := cmd.Flag("key"); key != nil && key.Changed {
			c.Anonymous = true // --key "$UNSET" must not call as whoever has signed in
		}
		conn, err := c.Dial(cmd.Context())
		if err != nil {
			return err
		}
		defer conn.Close()
		defer func(outer grpc.ClientConnInterface) { c.node = outer }(c.node)
		c.node = conn
		if c.tell == nil {
			c.tell = cli.NewProgress(cmd)
		}
		c.Details = cli.WantsDetails(cmd)
		c.timeoutIsSet = cmd.Flags().Changed("timeout")
		if c.Everywhere && !c.timeoutIsSet {
			c.Timeout = max(c.Timeout, everywhereTime)
		}
		if c.AwaitsStart {
			c.awaitStart(cmd.Context(), conn)
		}
		c.settleKey(cmd.Context(), conn)
		if err := c.choose(cmd, conn); err != nil {
			return err
		}
		err = call(cmd, newClient(conn), args)
		c.proposeName(cmd.Context(), conn, err)
		return err
	}
}

// settleKey takes off quotation marks that an env file has put around the key. A root key can have
// them itself, so the node is asked.
func (c *Connection) settleKey(ctx context.Context, node grpc.ClientConnInterface) {
	bare := cli.Unquoted(c.Key)
	if bare == c.Key {
		return
	}
	_, err := organisationv1.NewOrganisationServiceClient(node).WhoAmI(ctx, &organisationv1.WhoAmIRequest{})
	if status.Code(err) == codes.Unauthenticated {
		c.Key = bare
	}
}

// Print prints an answer as JSON or by the function given. If it is a list that was cut,
// it says on stderr, where no pipe sees it, how to go on.
func (c *Connection) Print(cmd *cobra.Command, answer proto.Message, asTable func() error) error {
	if c.Output == cli.AsJSON {
		asTable = func() error { return cli.WriteJSON(cmd.OutOrStdout(), answer) }
	}
	if err := asTable(); err != nil {
		return err
	}
	if page, ok := answer.(interface {
		GetPagination() *paginationv1.PaginationResponse
	}); ok && page.GetPagination().GetNextCursor() != "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "More results are available. To continue, add: --cursor %s\n", page.GetPagination().GetNextCursor())
	}
	return nil
}

// A Method is a unary method of a gRPC client.
type Method[Q, R any] = func(context.Context, Q, ...grpc.CallOption) (R, error)

// Send makes a call, and prints its response as JSON or with the function given.
func Send[Q any, R proto.Message](c *Connection, cmd *cobra.Command, call Method[Q, R], request Q, print func(*cobra.Command, R) error) error {
	response, err := call(cmd.Context(), request)
	if err != nil {
		return err
	}
	return c.Print(cmd, response, func() error { return print(cmd, response) })
}

// Say is Print with one line in place of a table.
func (c *Connection) Say(cmd *cobra.Command, response proto.Message, format string, args ...any) error {
	return c.Print(cmd, response, func() error { return cli.WriteLines(cmd, []string{fmt.Sprintf(format, args...)}) })
}

// Node is the connection of the running call of Dialled, for the clients of other services.
func (c *Connection) Node() grpc.ClientConnInterface { return c.node }

// Access is a client of the access service on that connection.
func (c *Connection) Access() accessv1.AccessServiceClient {
	return accessv1.NewAccessServiceClient(c.node)
}

// Dial returns a connection to the node, or to the first of several that can be reached. It is made with the
// first call.
func (c *Connection) Dial(ctx context.Context, options ...grpc.DialOption) (*grpc.ClientConn, error) {
	nodes, err := Addresses(c.Addr)
	if err != nil {
		return nil, err
	}
	if c.Timeout < 0 || c.Timeout == 0 && !c.Patient {
		return nil, cli.Usagef("--timeout %s: must be greater than 0", c.Timeout)
	}
	if strings.ContainsFunc(c.Key, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return nil, cli.Usagef("the key (--key, REMIT_KEY) contains an invalid character, such as a space or a line break")
	}
	if err := c.motive.check(); err != nil {
		return nil, err
	}
	if c.Key != "" {
		if err := c.MaySend("key", nodes...); err != nil {
			return nil, err
		}
	}
	transport, err := c.transport()
	if err != nil {
		return nil, err
	}
	c.Addr = choose(nodes, transport)
	if err := c.findPerson(ctx); err != nil {
		return nil, err
	}
	return grpc.NewClient(c.Addr, append([]grpc.DialOption{
		grpc.WithTransportCredentials(notingCredentials{transport, &c.handshake}),
		grpc.WithConnectParams(redial),
		// Asks no DNS server how to call the node.
		grpc.WithDisableServiceConfig(),
		// Notices a node that is gone while a call waits for its next answer.
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: nodeSilence, Timeout: nodeTimeout}),
		grpc.WithUserAgent("remit/" + cli.ReadBuild().Version + " rules"), // the previous release keeps reserved grants from a CLI without this word
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxAnswer)),
		grpc.WithUnaryInterceptor(c.intercept),
		grpc.WithStreamInterceptor(c.interceptStream),
	}, options...)...)
}

// encrypted reports whether the connection is to be encrypted.
func (c *Connection) encrypted() bool { return c.TLS || c.tlsCA != "" }

// transport encrypts the connection and checks the node's certificate, if that is asked for.
func (c *Connection) transport() (credentials.TransportCredentials, error) {
	if !c.encrypted() {
		return insecure.NewCredentials(), nil
	}
	if c.tlsCA == "" {
		return credentials.NewTLS(&tls.Config{MinVersion: tls.VersionTLS12}), nil
	}
	transport, err := remittls.Credentials(c.tlsCA, fileutil.ReadPEM)
	if errors.Is(err, remittls.ErrNoCertificate) {
		return nil, cli.Usagef("--tls-ca: %s contains no certificate in PEM format", cli.Name(c.tlsCA))
	} else if err != nil {
		return nil, cli.Usagef("--tls-ca: %v", err)
	}
	return transport, nil
}

// IsLoopback reports whether a host is this machine, as nobody else reaches it.
func IsLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// intercept sends the key and the time limit with a call, makes it again when the node says so, and
// explains its error.
func (c *Connection) intercept(ctx context.Context, method string, request, answer any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	turn, end := c.turn(WithRequestID(ctx))
	defer end()
	var node peer.Peer
	opts = append(opts, grpc.Peer(&node))
	var noToken error
	attempt := func() error {
		limited, cancel, err := c.prepare(turn)
		if noToken = err; err != nil {
			return err
		}
		defer cancel()
		return invoke(limited, method, request, answer, conn, opts...)
	}
	err := attempt()
	if status.Code(err) == codes.Internal {
		if text := notUTF8(request); text != "" {
			return &cli.Failure{
				Message: cli.ShellWord(text) + " is not valid UTF-8",
				Hint:    "switch your terminal to UTF-8, or save the script or list that contains this text as UTF-8",
			}
		}
	}
	for c.waitToRepeat(turn, err) {
		err = attempt()
	}
	switch {
	case err == nil:
		c.noteMappingWarning(answer)
		return nil
	case errors.Is(ctx.Err(), context.Canceled):
		return &cli.Failure{Message: "interrupted", Cause: err}
	case noToken != nil:
		return noToken
	case IsDenied(err) && c.principal == "" && method != organisationv1.OrganisationService_WhoAmI_FullMethodName:
		me, _ := organisationv1.NewOrganisationServiceClient(conn).WhoAmI(ctx, &organisationv1.WhoAmIRequest{})
		c.principal = me.GetPrincipal() // which the advice names
	}
	return c.explain(err, request, node.Addr != nil)
}

// notUTF8 is a text of a request that cannot be sent, such as one from a terminal with another encoding.
func notUTF8(request any) (wrong string) {
	message, ok := request.(proto.Message)
	if !ok {
		return ""
	}
	_ = protorange.Range(message.ProtoReflect(), func(values protopath.Values) error {
		if text, ok := values.Index(-1).Value.Interface().(string); ok && !utf8.ValidString(text) {
			wrong = text
			return protorange.Terminate
		}
		return nil
	})
	return wrong
}

// turn is the context of a call with all its attempts.
func (c *Connection) turn(ctx context.Context) (context.Context, context.CancelFunc) {
	if patience := c.patience(); patience > 0 {
		return context.WithTimeout(ctx, patience)
	}
	return context.WithCancel(ctx)
}

// prepare is the context of one attempt, with the time limit, the key or token, and why the call is made.
func (c *Connection) prepare(ctx context.Context) (context.Context, context.CancelFunc, error) {
	bearer, err := c.bearer(ctx)
	if err != nil {
		return nil, nil, err
	}
	cancel := context.CancelFunc(func() {})
	if c.Timeout > 0 {
		ctx, cancel = context.WithTimeout(ctx, c.Timeout)
	}
	if bearer != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+bearer)
	}
	if c.allowsStale {
		ctx = allowingStale(ctx)
	}
	return metadata.AppendToOutgoingContext(ctx, c.motive.headers()...), cancel, nil
}

// interceptStream is intercept for a call with many answers.
func (c *Connection) interceptStream(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	turn, end := c.turn(ctx)
	answers := &answers{connection: c, asked: ctx, turn: turn, cancel: end}
	answers.open = func() error {
		limited, cancel, err := c.prepare(turn)
		if answers.noToken = err; err != nil {
			return err
		}
		answers.cancel = func() { cancel(); end() }
		answers.ClientStream, err = open(limited, desc, conn, method, append(opts, grpc.Peer(&answers.node))...)
		return err
	}
	if err := answers.open(); err != nil {
		return nil, answers.explain(err)
	}
	return answers, nil
}

// answers are those of one call, whose error is explained.
type answers struct {
	grpc.ClientStream
	connection  *Connection
	asked, turn context.Context // the latter has the time limit of all attempts
	cancel      context.CancelFunc
	open        func() error
	noToken     error // why the call could not be made
	request     any
	begun       bool // whether there was an answer
	node        peer.Peer
}

// SendMsg sends the request.
func (a *answers) SendMsg(request any) error {
	a.request = request
	// With io.EOF the node has ended the call already, and the answer says why.
	if err := a.ClientStream.SendMsg(request); err != nil && !errors.Is(err, io.EOF) {
		return a.explain(err)
	}
	return nil
}

// RecvMsg receives the next answer. If the node takes the call only later, it makes it again.
func (a *answers) RecvMsg(answer any) error {
	err := a.ClientStream.RecvMsg(answer)
	for !a.begun && a.connection.waitToRepeat(a.turn, err) {
		err = a.again(answer)
	}
	a.begun = true
	if err != nil {
		a.cancel()
	}
	if err == nil || errors.Is(err, io.EOF) {
		return err
	}
	return a.explain(err)
}

// again makes the call once more, and receives its first answer.
func (a *answers) again(answer any) error {
	if err := a.open(); err != nil {
		return err
	}
	if err := a.SendMsg(a.request); err != nil {
		return err
	}
	if err := a.CloseSend(); err != nil {
		return err
	}
	return a.ClientStream.RecvMsg(answer)
}

func (a *answers) explain(err error) error {
	a.cancel()
	if a.asked.Err() != nil {
		return &cli.Failure{Message: "interrupted", Cause: err}
	}
	if a.noToken != nil {
		return a.noToken
	}
	return a.connection.explain(err, a.request, a.node.Addr != nil)
}
