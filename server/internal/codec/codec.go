// Package codec reads and writes the messages of clients, within bounds on their size and on the number of their values.
package codec

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"io"
	"runtime"
	"unicode/utf8"

	"google.golang.org/grpc/encoding"
	encodingproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/internal/problem"
)

const (
	// MaxValues bounds the values of a request: read, each takes some 16 bytes, even if
	// it is empty and took two to send. No call names as many.
	MaxValues = 20_000
	// maxNestedValues is ten for each change of the largest transaction.
	maxNestedValues = 100_000
	// Messages of up to FewBytes cannot have more.
	FewBytes = 2 * MaxValues
)

// Codec reads and writes the messages of clients. It leaves a core for small ones.
func Codec() encoding.CodecV2 {
	return messages{encoding.GetCodecV2(encodingproto.Name), make(chan struct{}, max(runtime.GOMAXPROCS(0)-1, 1))}
}

type messages struct {
	encoding.CodecV2
	large chan struct{} // holds one for each large message that is being read
}

// Marshal writes a response. Once a held one is sent its memory is given back.
func (c messages) Marshal(message any) (mem.BufferSlice, error) {
	held, ok := message.(*Held)
	if !ok {
		return c.CodecV2.Marshal(message)
	}
	// The fallback for listeners that do not report closed connections.
	runtime.AddCleanup(&held.Data[0], func(release func()) { release() }, held.Release)
	return mem.BufferSlice{mem.NewBuffer(&held.Data, sent(held.Release))}, nil
}

// sent is called when a buffer is done with. It is no pool to take one from.
type sent func()

// Get returns a new buffer.
func (sent) Get(length int) *[]byte { b := make([]byte, length); return &b }

// Put takes a buffer back.
func (s sent) Put(*[]byte) { s() }

// A Received message keeps what is wrong with it: gRPC would answer that by itself, without a
// reason.
type Received struct {
	Message  any
	most     int // bytes that it may have once it is decompressed
	admit    Admit
	err      error
	rejected error // by admit
}

// Admit waits until a large message of some size may be decoded, which ends with done. The whole message has arrived by then.
type Admit func(bytes int) (done func(), err error)

// Receive reads a message by a function of gRPC's.
func Receive(decode func(any) error, message any, most int) error {
	return ReceiveAdmitted(decode, message, most, nil)
}

// ReceiveAdmitted is Receive with an optional Admit.
func ReceiveAdmitted(decode func(any) error, message any, most int, admit Admit) error {
	r := &Received{Message: message, most: most, admit: admit}
	if err := decode(r); err != nil {
		return err
	}
	if r.rejected != nil {
		return r.rejected
	}
	if r.err != nil {
		return problem.RequestWrong.With(r.err)
	}
	return nil
}

// Unmarshal reads a message.
func (c messages) Unmarshal(data mem.BufferSlice, message any) error {
	if r, ok := message.(*Received); ok {
		r.err = c.read(data, r)
		return nil
	}
	return c.read(data, &Received{Message: message, most: FewBytes})
}

// read reads a message, if it does not have too many values.
func (c messages) read(data mem.BufferSlice, r *Received) error {
	message := r.Message
	if isGzip(data) {
		text, err := c.decompress(data[0].ReadOnlyData(), r.most)
		if err != nil {
			return err
		}
		data = mem.BufferSlice{mem.SliceBuffer(text)}
	}
	if data.Len() <= FewBytes {
		return c.decode(data, message)
	}
	if r.admit != nil {
		var done func()
		if done, r.rejected = r.admit(data.Len()); r.rejected != nil {
			return r.rejected
		}
		defer done()
	} else {
		c.large <- struct{}{}
		defer func() { <-c.large }()
	}
	whole := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer whole.Free()
	limit, kind := MaxValues, protoreflect.MessageDescriptor(nil)
	switch message.(type) {
	case *changesv1.ApplyRequest, *changesv1.ApplySequenceRequest, *changesv1.ImportRequest: // whose changes and rows have them
		limit, kind = maxNestedValues, message.(proto.Message).ProtoReflect().Descriptor()
	}
	if countValues(whole.ReadOnlyData(), kind, limit) > limit {
		return fmt.Errorf("the request has too many values (the limit is %d): split the request", limit)
	}
	return c.decode(mem.BufferSlice{whole}, message)
}

// countValues counts the values of a message and, if its kind is given, those of the messages in it. It stops above a limit.
func countValues(text []byte, kind protoreflect.MessageDescriptor, limit int) (values int) {
	for len(text) > 0 && values <= limit {
		number, wire, n := protowire.ConsumeField(text)
		if n < 0 {
			break // the codec says what is wrong
		}
		values++
		if kind != nil && wire == protowire.BytesType {
			if field := kind.Fields().ByNumber(number); field != nil && field.Message() != nil {
				inner, _ := protowire.ConsumeBytes(text[protowire.SizeTag(number):n])
				values += countValues(inner, field.Message(), limit-values)
			}
		}
		text = text[n:]
	}
	return values
}

// Packed hands messages that clients have compressed to the codec as they are. gRPC itself would decompress just as much for a
// caller without a key.
type Packed struct{}

// Type is the compression that it is for.
func (Packed) Type() string { return "gzip" }

// Do reads a compressed message.
func (Packed) Do(r io.Reader) ([]byte, error) { return io.ReadAll(r) }

// isGzip reports whether a message is gzip. No other message begins with these bytes, since no field has type 7.
func isGzip(data mem.BufferSlice) bool {
	return len(data) == 1 && bytes.HasPrefix(data[0].ReadOnlyData(), []byte{0x1f, 0x8b})
}

// decompress reads a gzip. Its last bytes say how long the text is, so nothing is read of one that is too long.
func (c messages) decompress(packed []byte, most int) ([]byte, error) {
	unpacker, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	size := binary.LittleEndian.Uint32(packed[len(packed)-4:])
	if int64(size) > int64(most) {
		return nil, fmt.Errorf("its decompressed size of %d bytes exceeds the limit of %d", size, most)
	}
	if size > FewBytes {
		c.large <- struct{}{}
		defer func() { <-c.large }()
	}
	text := make([]byte, size)
	if _, err := io.ReadFull(unpacker, text); err != nil {
		return nil, err
	}
	if n, err := unpacker.Read(make([]byte, 1)); n > 0 || err != io.EOF { // which checks the sum, too
		return nil, fmt.Errorf("it is not gzip data that decompresses to %d bytes", size)
	}
	return text, nil
}

// decode reads a message whose size was validated.
func (c messages) decode(data mem.BufferSlice, message any) error {
	if batch, ok := message.(*accessv1.BatchCheckRequest); ok && readBatch(data, batch) {
		return nil
	}
	return c.CodecV2.Unmarshal(data, message)
}

// readBatch reads a batch of checks with an allocation for all of them, where the codec has four for each. That
// takes a fifth off the whole call. It returns false, and has read nothing, if there is anything else than it knows.
func readBatch(data mem.BufferSlice, into *accessv1.BatchCheckRequest) bool {
	text := string(data.Materialize())
	count, names := 0, 0
	if !eachField(text, func(field protowire.Number, _ string) bool {
		switch field {
		case 1:
			names++
		case 2:
			count++
		default:
			return false
		}
		return names <= 1 // what a second one replaces would be held for nothing
	}) {
		return false
	}
	questions, checks, project := make([]accessv1.Question, count), make([]*accessv1.Question, 0, count), ""
	if !eachField(text, func(field protowire.Number, value string) bool {
		if field == 1 {
			project = value
			return utf8.ValidString(value)
		}
		q := &questions[len(checks)]
		checks = append(checks, q)
		return eachField(value, func(field protowire.Number, value string) bool {
			switch field {
			case 1:
				q.PrincipalId = value
			case 2:
				q.Permission = value
			case 3:
				q.ResourceUri = value
			default:
				return false
			}
			return utf8.ValidString(value)
		})
	}) {
		return false
	}
	into.ProjectName, into.Checks = project, checks
	return true
}

// eachField calls yield for each field of a message. It returns false if yield does, and if a field is no text or message.
func eachField(message string, yield func(field protowire.Number, value string) bool) bool {
	for message != "" {
		tag, size, rest := message[0], 0, message[1:]
		for shift := 0; ; shift += 7 {
			if rest == "" || shift > 21 {
				return false
			}
			b := rest[0]
			size, rest = size|int(b&0x7f)<<shift, rest[1:]
			if b < 0x80 {
				break
			}
		}
		if tag >= 0x80 || protowire.Type(tag&7) != protowire.BytesType || size > len(rest) || !yield(protowire.Number(tag>>3), rest[:size]) {
			return false
		}
		message = rest[size:]
	}
	return true
}

// A Held is a large response, encoded, whose memory is given back once it is sent. gRPC
// takes the call for done before.
type Held struct {
	Data    []byte
	Release func()
}
