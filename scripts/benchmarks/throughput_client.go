package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// A grpcClient writes gRPC calls as HTTP/2 frames, and verifies only the size of each response.
type grpcClient struct {
	addr, key    string
	method       string
	requests     [][]byte // encoded messages, which are sent in turn
	responseSize int
}

// streamsAtATime is how many calls each connection has in flight.
const streamsAtATime = 32

func (c grpcClient) load(connections, checksPerCall int) rawLoad {
	return rawLoad{c.addr, connections, checksPerCall, c.call}
}

// call makes calls on one connection until a time, and returns how many were answered.
func (c grpcClient) call(conn net.Conn, _ int, until time.Time) (answered int, err error) {
	var out, headers bytes.Buffer
	in := bufio.NewReaderSize(conn, 64<<10)
	framer, encoder := http2.NewFramer(&out, in), hpack.NewEncoder(&headers)
	out.WriteString(http2.ClientPreface)
	err = errors.Join(
		framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1<<31 - 1}),
		framer.WriteWindowUpdate(0, 1<<31-1-65535),
	)
	sent := 0
	send := func() error {
		headers.Reset()
		for _, field := range [][2]string{
			{":method", "POST"}, {":scheme", "http"}, {":path", c.method}, {":authority", c.addr},
			{"content-type", "application/grpc"}, {"te", "trailers"}, {"authorization", "Bearer " + c.key},
		} {
			if err := encoder.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]}); err != nil {
				return err
			}
		}
		message := c.requests[sent%len(c.requests)]
		stream := uint32(2*sent + 1)
		sent++
		return errors.Join(
			framer.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: headers.Bytes(), EndHeaders: true}),
			framer.WriteData(stream, true, append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)),
		)
	}
	for range streamsAtATime {
		err = errors.Join(err, send())
	}
	for err == nil {
		if out.Len() > 0 {
			if _, err = conn.Write(out.Bytes()); err != nil {
				break
			}
			out.Reset()
		}
		var ended int
		if ended, err = c.read(framer, in); err != nil {
			break
		}
		answered += ended
		if time.Now().After(until) {
			return answered, nil
		}
		for range ended {
			err = errors.Join(err, send())
		}
	}
	return answered, err
}

// read reads what has arrived, at least one end of a call, and returns how many calls have ended.
func (c grpcClient) read(framer *http2.Framer, in *bufio.Reader) (ended int, err error) {
	for ended == 0 || in.Buffered() > 0 {
		frame, err := framer.ReadFrame()
		if err != nil {
			return ended, err
		}
		switch f := frame.(type) {
		case *http2.DataFrame:
			if got := len(f.Data()) - 5; got != c.responseSize {
				return ended, fmt.Errorf("a response of %s has %d bytes, want %d", c.method, got, c.responseSize)
			}
		case *http2.HeadersFrame:
			if f.StreamEnded() {
				ended++
			}
		case *http2.SettingsFrame:
			if !f.IsAck() {
				err = framer.WriteSettingsAck()
			}
		case *http2.PingFrame:
			if !f.IsAck() {
				err = framer.WritePing(true, f.Data)
			}
		case *http2.RSTStreamFrame, *http2.GoAwayFrame:
			err = fmt.Errorf("the server ended a call of %s: %v", c.method, frame)
		}
		if err != nil {
			return ended, err
		}
	}
	return ended, nil
}
