package fsm

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
)

// commandFormat is the first byte of every command.
const commandFormat = 1

// An Envelope says who sent a command, when and from where, and which rights the call requires.
type Envelope struct {
	Request  ID            `msgpack:"request"` // stays the same when the command is sent again
	Key      ID            `msgpack:"key"`     // the zero ID for the cluster itself
	Caller   string        `msgpack:"actor"`   // principal of the key
	Peer     string        `msgpack:"peer"`
	Time     int64         `msgpack:"time"` // of the sender's clock, in Unix milliseconds
	Requires []Requirement `msgpack:"requires"`
	// Content is a hash of the request as the client sent it. It tells a repetition from another
	// request that uses the same id. From level 2 on.
	Content uint64 `msgpack:"content,omitempty"`
	// Reason and OnBehalfOf are what the caller says of the change: why, and for which person. From
	// level 5 on.
	Reason     string `msgpack:"reason,omitempty"`
	OnBehalfOf string `msgpack:"on_behalf_of,omitempty"`
	// Until is when what the command gives ends by itself, in Unix milliseconds. What it takes away ends then, and not at once. From
	// level 11 on.
	Until int64 `msgpack:"until,omitempty"`
	// Operation is what the caller calls all commands that belong together, such as those of an import. From level 12 on.
	Operation string `msgpack:"operation,omitempty"`
	// Person is who sent the command, if somebody was signed in. Key stands for this person then. From level 16 on.
	Person *Person `msgpack:"person,omitempty"`
	// Undo says which entries of the history the command undoes, if it does. From level 17 on.
	Undo *Undo `msgpack:"undo,omitempty"`
	// Redundant keeps the command out of the history if it changes nothing: no undo could conflict with it. From level 24 on.
	Redundant bool `msgpack:"redundant,omitempty"`
	// ActsIn is the organisation in which a cluster key acts as an owner. From level 34 on.
	ActsIn *ID `msgpack:"acts_in,omitempty"`
	// Unchanged is Require.Unchanged for a command that cannot be a part of a transaction. From level 34 on.
	Unchanged *Since `msgpack:"unchanged,omitempty"`
}

// A Requirement is a management permission on several URIs: Prefix with each of Suffixes.
type Requirement struct {
	Permission string   `msgpack:"permission"`
	Prefix     string   `msgpack:"prefix"`
	Suffixes   []string `msgpack:"suffixes"`
}

// A Body says what a command does. Each kind has its own type.
type Body interface{ apply(b *batch) Result }

// Init is the first command of a cluster.
type Init struct {
	Cluster ID       `msgpack:"cluster"`
	Epoch   ID       `msgpack:"epoch"`
	Secret  [32]byte `msgpack:"secret"`
	// Level is that of the new cluster. It defaults to 1.
	Level uint32 `msgpack:"level,omitempty"`
	// RateLimits are those of the new cluster; without them, it has none. From level 6 on.
	RateLimits *RateLimits `msgpack:"rate_limits,omitempty"`
	// The first organisation. Its first key is the first operator.
	CreateOrganisation
}

// PutPermission creates a permission. If the name exists, it updates the description of that
// permission instead and ignores ID.
type PutPermission struct {
	Scope
	ID          ID     `msgpack:"id"`
	Name        string `msgpack:"name"`
	Description string `msgpack:"description"`
	Sensitive   *bool  `msgpack:"sensitive,omitempty"` // nil leaves it as it is; from level 5 on
}

// UpdatePermission replaces the description and, unless Name is empty, the name.
type UpdatePermission PutPermission

// DeletePermission deletes a permission. It also disappears from all roles and grants at once.
type DeletePermission struct {
	Scope
	ID ID `msgpack:"id"`
}

// PutRole creates a role. If the name exists, it replaces the description and permissions of that
// role instead and ignores ID.
type PutRole struct {
	Scope
	ID          ID     `msgpack:"id"`
	Name        string `msgpack:"name"`
	Description string `msgpack:"description"`
	Permissions []ID   `msgpack:"permissions"`
	// Includes are the roles that the role includes. nil leaves them as they are. From level 7 on.
	Includes *IncludedRoles `msgpack:"includes,omitempty"`
	// TenantGrantable is the role's. nil leaves it as it is. From level 34 on.
	TenantGrantable *bool `msgpack:"tenant_grantable,omitempty"`
}

// UpdateRole replaces description and permissions and, unless Name is empty, the name.
type UpdateRole PutRole

// DeleteRole deletes a role. It also disappears from all grants at once.
type DeleteRole struct {
	Scope
	ID ID `msgpack:"id"`
}

// PutGrant adds permissions and roles to a grant, which it creates if there is none.
type PutGrant struct {
	Scope
	Principal   string `msgpack:"principal"`
	URI         string `msgpack:"uri"`
	Permissions []ID   `msgpack:"permissions"`
	Roles       []ID   `msgpack:"roles"`
}

// Revoke removes permissions and roles from a grant.
type Revoke PutGrant

// Sweep cleans up after deletions in a project, in steps of limited size.
type Sweep struct {
	Scope
	Limit int `msgpack:"limit"` // how many permissions and roles to look at
	// All ends deletions that the history still has, too, since the memory is needed.
	All bool `msgpack:"all,omitempty"`
}

// CreateOrganisation creates an organisation with two projects, one of them built in, and an API
// key that owns it.
type CreateOrganisation struct {
	Organisation ID       `msgpack:"organisation"`
	Name         string   `msgpack:"name"`
	BuiltIn      ID       `msgpack:"built_in"` // id of the built-in project
	Project      ID       `msgpack:"project"`
	ProjectName  string   `msgpack:"project_name"`
	Key          ID       `msgpack:"key"`
	KeyName      string   `msgpack:"key_name"`
	KeyHash      [32]byte `msgpack:"key_hash"`
}

// UpdateOrganisation renames an organisation.
type UpdateOrganisation struct {
	Organisation ID     `msgpack:"organisation"`
	Name         string `msgpack:"name"`
}

func (c *UpdateOrganisation) within() Scope { return Scope{Organisation: c.Organisation} }

// DeleteOrganisation deletes an organisation and everything in it.
type DeleteOrganisation struct {
	Organisation ID `msgpack:"organisation"`
}

// CreateProject creates a project, with the id in Scope.
type CreateProject struct {
	Scope
	Name string `msgpack:"name"`
}

// DeleteProject deletes a project and everything in it, its API keys, and the management rights on
// it.
type DeleteProject struct{ Scope }

// CreateKey creates an API key of a project. It may grant the key a built-in role on the
// organisation.
type CreateKey struct {
	Scope
	ID       ID       `msgpack:"id"`
	Name     string   `msgpack:"name"`
	Hash     [32]byte `msgpack:"hash"`
	Role     ID       `msgpack:"role"` // none if it is the zero ID
	Operator bool     `msgpack:"operator"`
	// Actor is who acts with the key. From level 15 on.
	Actor string `msgpack:"actor,omitempty"`
	// Confinable makes the key a tenant's once it gets an admin role on a subtree. From level 34 on.
	Confinable bool `msgpack:"confinable,omitempty"`
}

// InvalidateKey makes an API key invalid for good.
type InvalidateKey struct {
	Scope
	ID ID `msgpack:"id"`
}

// SweepKeys cleans up the API keys of deleted projects, in steps of limited size.
type SweepKeys struct {
	Limit int `msgpack:"limit"` // how many keys to look at, and grants to remove
}

// A Command is one entry of the replicated log.
type Command struct {
	Envelope Envelope
	Body     Body
}

// encoded is a command as a msgpack map. It is not an array, so that later versions can add fields.
type encoded struct {
	Envelope *Envelope `msgpack:"envelope"`
	Body     any       `msgpack:"body"`
}

// decoded is the same map before the type of the body is known.
type decoded struct {
	Envelope Envelope           `msgpack:"envelope"`
	Body     msgpack.RawMessage `msgpack:"body"`
}

// Encode returns the command as the log keeps it: [format][kind][msgpack map][CRC-32C]. The same
// command always gives the same bytes, at most MaxCommandBytes. A flipped bit could turn a grant
// into another one, and the log has no checksums of its own.
func (c *Command) Encode() ([]byte, error) {
	kind := kindOf(c.Body)
	if err := knownLevel(c.Body); err != nil {
		return nil, fmt.Errorf("encode a command of kind %d: %w", kind, err)
	}
	data, err := c.appendTo(append(make([]byte, 0, 640), commandFormat, byte(kind)))
	if err != nil {
		return nil, fmt.Errorf("encode a command of kind %d: %w", kind, err)
	}
	if n := len(data) + checksumBytes; n > MaxCommandBytes {
		return nil, base.CommandTooLarge.With(n, MaxCommandBytes)
	}
	return seal(data), nil
}

// appendTo appends the envelope and the body to data.
func (c *Command) appendTo(data []byte) ([]byte, error) {
	data, fast := c.appendFast(data)
	if fast {
		return data, nil
	}
	b := bytes.NewBuffer(data)
	err := msgpack.NewEncoder(b).Encode(&encoded{&c.Envelope, c.Body})
	return b.Bytes(), err
}

const checksumBytes = 4

// seal appends the checksum.
func seal(command []byte) []byte {
	return binary.BigEndian.AppendUint32(command, crc32.Checksum(command, base.Castagnoli))
}

// DecodeCommand reads what Encode wrote. It fails with ErrUpgrade for a format, kind, field or
// level that this version does not know.
func DecodeCommand(data []byte) (*Command, error) {
	if len(data) < 2+checksumBytes {
		return nil, fmt.Errorf("a command of %d bytes is truncated", len(data))
	}
	if data[0] != commandFormat {
		return nil, fmt.Errorf("unknown command format %d: %w", data[0], ErrUpgrade)
	}
	data, sum := data[:len(data)-checksumBytes], binary.BigEndian.Uint32(data[len(data)-checksumBytes:])
	if found := crc32.Checksum(data, base.Castagnoli); found != sum {
		return nil, fmt.Errorf("a command of kind %d is corrupt: its checksum is %08x, but the log has %08x", data[1], found, sum)
	}
	kind := Kind(data[1])
	if c, ok := readFast(kind, data[2:]); ok {
		return c, nil
	}
	c, err := readCommand(kind, data[2:])
	if err != nil {
		return nil, fmt.Errorf("decode a command of kind %d: %w", kind, err)
	}
	return c, nil
}

// readCommand reads the envelope and the body of any command.
func readCommand(kind Kind, data []byte) (*Command, error) {
	body, ok := newBody(kind)
	if !ok {
		return nil, fmt.Errorf("unknown kind: %w", ErrUpgrade)
	}
	var parts decoded
	if err := codec.Decode(data, &parts); err != nil {
		return nil, err
	}
	if err := codec.Decode(parts.Body, body); err != nil {
		return nil, err
	}
	if err := knownLevel(body); err != nil {
		return nil, err
	}
	return &Command{parts.Envelope, body}, nil
}

// scopeOf returns what a command changes, if that is within one organisation.
func scopeOf(body Body) (Scope, bool) {
	if c, ok := body.(interface{ within() Scope }); ok {
		return c.within(), true
	}
	return base.EmbeddedScope(body)
}
