package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// sending is how long an attacker tries to send on a connection that the node does not
// read.
const sending = 10 * time.Second

// A rawConn speaks HTTP/2 to the gRPC port without the manners of a gRPC client.
type rawConn struct {
	net.Conn
	out    *bufio.Writer
	framer *http2.Framer
	fields *hpack.Encoder
	block  bytes.Buffer // where fields writes to
	last   uint32       // stream
	ended  atomic.Bool  // by the node
}

// dialHTTP2 connects to a node. Of each answer it takes so many bytes.
func dialHTTP2(ctx context.Context, addr string, window uint32) (*rawConn, error) {
	conn, err := dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	c := &rawConn{Conn: conn, out: bufio.NewWriterSize(conn, 64<<10)}
	c.framer = http2.NewFramer(c.out, nil)
	c.fields = hpack.NewEncoder(&c.block)
	_, err = io.WriteString(c.out, http2.ClientPreface)
	if err == nil {
		err = c.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: window})
	}
	if err == nil {
		err = c.out.Flush()
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	go func() {
		_, _ = io.Copy(io.Discard, conn)
		c.ended.Store(true)
	}()
	return c, nil
}

// open begins a call.
func (c *rawConn) open(method string, end bool, fields ...hpack.HeaderField) (stream uint32, err error) {
	if c.last == 0 {
		c.last = 1
	} else {
		c.last += 2
	}
	c.block.Reset()
	for _, f := range append([]hpack.HeaderField{
		{Name: ":method", Value: "POST"}, {Name: ":scheme", Value: "http"}, {Name: ":path", Value: method}, {Name: ":authority", Value: "remit"},
		{Name: "content-type", Value: "application/grpc"}, {Name: "te", Value: "trailers"},
	}, fields...) {
		if err := c.fields.WriteField(f); err != nil {
			return 0, err
		}
	}
	const frame = 16 << 10
	block := c.block.Next(frame)
	err = c.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: c.last, BlockFragment: block, EndStream: end, EndHeaders: c.block.Len() == 0})
	for err == nil && c.block.Len() > 0 {
		block = c.block.Next(frame)
		err = c.framer.WriteContinuation(c.last, c.block.Len() == 0, block)
	}
	return c.last, err
}

// announce sends the head of a message: how many bytes it has.
func (c *rawConn) announce(stream uint32, size int) error {
	return c.framer.WriteData(stream, false, binary.BigEndian.AppendUint32([]byte{0}, uint32(size)))
}

// message sends a whole message, and says whether it is the last one.
func (c *rawConn) message(stream uint32, message []byte, end bool) error {
	return c.framer.WriteData(stream, end, append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...))
}

// call opens a stream, and sends its only message.
func (c *rawConn) call(method string, message []byte, fields ...hpack.HeaderField) error {
	stream, err := c.open(method, false, fields...)
	return errors.Join(err, c.message(stream, message, true))
}

// attacker is where attackers call from: so they take no port from the honest callers.
var attacker = &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}

func dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := (&net.Dialer{LocalAddr: attacker}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	return conn, conn.SetWriteDeadline(time.Now().Add(sending))
}
