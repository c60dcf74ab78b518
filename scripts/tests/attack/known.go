package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// lingering is how long attackers hold what they have.
const lingering = 10 * time.Second

// floodKnown is flood on connections that have each shown a key.
func (on *siege) floodKnown(ctx context.Context, hostile *tenant, connections, each int, attack func(c *rawConn) error) error {
	request, err := hostile.encodedCheck()
	if err != nil {
		return err
	}
	err = on.flood(ctx, connections, each, pace{}, func(c *rawConn) error {
		if c.last == 0 {
			if err := errors.Join(c.call(checkMethod, request, hostile.authorization()), c.out.Flush(), harness.Sleep(ctx, 20*time.Millisecond)); err != nil {
				return err
			}
		}
		return attack(c)
	})
	return errors.Join(err, harness.Sleep(ctx, lingering))
}

// attackHealthBesideKey sends what needs no key on connections that have shown one.
func attackHealthBesideKey(ctx context.Context, s *scene) error {
	connections := s.size(40, 10)
	s.sent = fmt.Sprintf("health checks of 4 MiB that do not end, 60 on each of %d connections that have shown a key", connections)
	return s.besiegeWithKey(ctx, s.node(), func(ctx context.Context, on *siege, hostile *tenant) error {
		part := make([]byte, 16<<10)
		return on.floodKnown(ctx, hostile, connections, 60, func(c *rawConn) error {
			stream, err := c.open(healthMethod, false)
			err = errors.Join(err, c.announce(stream, 4<<20))
			for sent := 0; err == nil && sent < 4<<20-len(part); sent += len(part) {
				err = c.framer.WriteData(stream, false, part)
			}
			return errors.Join(err, c.out.Flush())
		})
	})
}

// attackWatchBesideKey does so with streams that never end, and large headers.
func attackWatchBesideKey(ctx context.Context, s *scene) error {
	connections := s.size(1000, 100)
	s.sent = fmt.Sprintf("health watches with 13 KiB of headers, 99 on each of %d connections that have shown a key", connections)
	return s.besiegeWithKey(ctx, s.node(), func(ctx context.Context, on *siege, hostile *tenant) error {
		return on.floodKnown(ctx, hostile, connections, 99, func(c *rawConn) error {
			return c.call(watchMethod, nil, largeHeader, largeHeader, largeHeader, largeHeader)
		})
	})
}

// attackWritten does not take the answers to writes, which have to be told.
func attackWritten(ctx context.Context, s *scene) error {
	connections := s.size(30, 10)
	s.sent = fmt.Sprintf("updates of a role of 1000 described permissions, 99 on each of %d connections, answers not taken", connections)
	return s.besiegeWithKey(ctx, s.node(), func(ctx context.Context, on *siege, hostile *tenant) error {
		author, err := on.node.tenant(ctx, "author")
		if err != nil {
			return err
		}
		defer author.Close()
		names := make([]string, 1000)
		err = harness.Each(ctx, 64, len(names), func(ctx context.Context, i int) error {
			names[i] = fmt.Sprint("p", i)
			_, err := author.Permissions().CreatePermission(ctx, &permissionsv1.CreatePermissionRequest{
				ProjectName: project, Name: names[i], Description: strings.Repeat("d", 1024),
			})
			return err
		})
		if err != nil {
			return err
		}
		request, err := proto.Marshal(&permissionsv1.CreateRoleRequest{ProjectName: project, Name: "r", Permissions: names})
		if err != nil {
			return err
		}
		return on.floodKnown(ctx, hostile, connections, 99, func(c *rawConn) error {
			err := c.call(permissionsv1.PermissionsService_CreateRole_FullMethodName, request, author.authorization())
			return errors.Join(err, c.out.Flush(), harness.Sleep(ctx, 3*time.Millisecond))
		})
	})
}

// attackLongURIs asks about what no grant can be on, by a key with many wildcards.
func attackLongURIs(ctx context.Context, s *scene) error {
	const callers, grants = 8, 990
	s.sent = fmt.Sprintf("%d callers at once who ask about a URI of 3.9 MiB, by a key with %d grants with wildcards", callers, grants)
	return s.disturb(ctx, s.node(), checks, callers, "long-uris", func(hostile *tenant) error {
		admin := hostile.In("remit")
		id, secret, err := admin.CreateKey(ctx, "wild")
		if err != nil {
			return err
		}
		hostile.Key = secret
		return harness.Each(ctx, 64, grants, func(ctx context.Context, i int) error {
			uri := "/organisation/" + hostile.id + "/project/" + project + "/resource" + pattern(i, 10) + "/z"
			_, err := admin.Assign(ctx, "key:"+id, uri, []string{"usage.get"}, nil)
			return err
		})
	})
}

// attackJSON has the node read large bodies.
func attackJSON(ctx context.Context, s *scene) error {
	const callers = 15
	s.sent = fmt.Sprintf("%d callers at once who send checks of 4 MiB of JSON", callers)
	return s.disturb(ctx, s.node(), checks, callers, "json", nil)
}

// attackJSONAnswers has the node write large ones.
func attackJSONAnswers(ctx context.Context, s *scene) error {
	const callers = 15
	s.sent = fmt.Sprintf("%d callers at once who list roles of %d permissions as JSON", callers, rolePermissions)
	return s.disturb(ctx, s.node(), checks, callers, "json-answers", func(hostile *tenant) error { return hostile.createRoles(ctx, 10) })
}
