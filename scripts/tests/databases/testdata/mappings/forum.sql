-- Lists in columns, roles in tables, bans that expire, and keys with NULLs, padding or any case. Roles 1 and 2 have no tenant.
CREATE EXTENSION IF NOT EXISTS citext;
CREATE EXTENSION IF NOT EXISTS ltree;
CREATE TABLE users (email citext PRIMARY KEY, id int UNIQUE NOT NULL, ulid char(26), login text, banned boolean NOT NULL, ban_expires timestamptz);
CREATE TABLE bans (id serial PRIMARY KEY, ws int NOT NULL, user_id int NOT NULL, expires date);
CREATE TABLE roles (id int PRIMARY KEY, ws int, name text NOT NULL, permissions jsonb, parents int[]);
CREATE TABLE levels (ws int, id int, mask int, region text, PRIMARY KEY (ws, id));
CREATE TABLE members (ws int, user_ulid varchar(26), role_names text, PRIMARY KEY (ws, user_ulid));
CREATE TABLE boards (ws int, id int, path ltree NOT NULL, flag bigint, viewers int[], blocked int[], editors jsonb, acl json, PRIMARY KEY (ws, id));
CREATE TABLE subscriptions (ws int, user_id int, mask smallint, PRIMARY KEY (ws, user_id));
CREATE TABLE invites (ws int, board_id int, email text);
CREATE TABLE guests (ws int, board_id int, kind text, user_id int);
CREATE INDEX ON guests (ws, board_id, kind, user_id);
CREATE VIEW crowd AS SELECT nullif(n % 4, 0) AS ws, nullif(n % 3, 0) AS board_id, (ARRAY['', 'x', NULL])[1 + n % 5 % 3] AS kind,
    CASE WHEN n % 7 > 0 THEN 1000 + n % 660 END AS user_id FROM generate_series(1, 700) n; -- more keys than a page has, some of them twice
INSERT INTO users SELECT 'User' || n || '@example.com', n, 'U' || n, 'Login' || n, false FROM generate_series(1, 3) n;
INSERT INTO roles VALUES (1, NULL, 'n1', '["re*"]', NULL), (2, NULL, 'n2', '["write", "fax"]', '{1}');
INSERT INTO members SELECT ws, 'U' || ws, 'n1,n2' FROM generate_series(1, 3) ws;
INSERT INTO boards SELECT ws, n, (ARRAY['a', 'a.a', 'a.a.b'])[n]::ltree, 1 << n FROM generate_series(1, 3) ws, generate_series(1, 3) n;
INSERT INTO guests SELECT * FROM crowd;

-- expected
WITH named_roles AS (SELECT *, 'role:' || id || coalesce('@/ws/' || ws, '') AS full_name FROM roles)
SELECT 'stop', 'user:' || id, '', '', 0 FROM users WHERE banned AND coalesce(ban_expires > now(), true)
UNION SELECT 'stop', 'user:' || user_id, '/ws/' || ws, '', 0 FROM bans WHERE coalesce(expires > now(), true)
UNION SELECT 'role', known, '', full_name, 0 FROM named_roles, jsonb_array_elements_text(nullif(permissions, 'null')) written, unnest('{read,write}'::text[]) known
    WHERE known LIKE replace(written, '*', '%')
UNION SELECT 'role', p.full_name, '', r.full_name, 0 FROM named_roles r JOIN named_roles p ON p.id = ANY (r.parents) AND p.ws IS NULL
UNION SELECT 'role', 'read', '', 'level:' || id || '@/ws/' || ws, 0 FROM levels WHERE mask & 1 > 0 OR mask & 24 = 24
UNION SELECT 'role', 'write', '', 'level:' || id || '@/ws/' || ws, 0 FROM levels WHERE mask & 2 > 0 OR mask & 24 = 24
UNION SELECT 'role', 'region = ' || region, '', 'level:' || id || '@/ws/' || ws, 0 FROM levels WHERE region IS NOT NULL
UNION SELECT 'grant', 'user:' || id, '/ws/' || ws || '/level', 'level:' || id || '@/ws/' || ws, 0 FROM levels
UNION SELECT 'grant', 'user:' || u.id, '/ws/' || m.ws || '/root', full_name, 0 FROM members m JOIN users u ON rtrim(ulid) = rtrim(user_ulid)
    JOIN named_roles r ON ',' || role_names || ',' LIKE '%,' || name || ',%' AND coalesce(r.ws, m.ws) = m.ws
UNION SELECT kind, who, '/ws/' || ws || coalesce('/board/' || board, '/lobby'), name, 0 FROM (
    SELECT 'link', '', ws, c.id, '/ws/' || ws || '/board/' || p.id FROM boards c JOIN boards p USING (ws) WHERE c.path::text LIKE p.path::text || '._'
    UNION SELECT 'grant', 'user:' || unnest(viewers), ws, id, 'viewer' FROM boards
    UNION SELECT 'grant', 'user:' || nullif(editor, ''), ws, id, 'editor' FROM boards, jsonb_array_elements_text(nullif(editors, 'null')) editor
    UNION SELECT 'grant', 'user:' || key, ws, id, value FROM boards, json_each_text(acl -> 'users') WHERE value IS NOT NULL
    UNION SELECT 'stop', 'user:' || unnest(blocked), ws, id, '' FROM boards
    UNION SELECT 'grant', 'user:' || user_id, ws, id, 'viewer' FROM subscriptions JOIN boards USING (ws) WHERE mask & flag > 0
    UNION SELECT 'grant', 'user:' || coalesce(e.id, l.id), ws, board_id, 'viewer' FROM invites i
        LEFT JOIN users e ON upper(e.email::text) = upper(i.email) LEFT JOIN users l ON upper(l.login) = upper(i.email) WHERE board_id IS NOT NULL
    UNION SELECT 'grant', 'user:' || user_id, ws, board_id, CASE kind WHEN '' THEN 'editor' ELSE 'viewer' END FROM guests
) on_boards (kind, who, ws, board, name) WHERE ws IS NOT NULL AND who IS NOT NULL

-- writes
INSERT INTO users VALUES ('user:a@EXAMPLE.com', :a, 'U:b', 'LOGIN:c', false) ON CONFLICT (email) DO UPDATE SET email = excluded.email, ulid = 'U:b'
UPDATE users SET email = (ARRAY['User', 'USER', 'Other'])[:t] || ':b@example.com', login = (ARRAY['login:b', 'LOGIN:b', '', NULL])[:c] WHERE id = :a
UPDATE users SET banned = :t < 3, ban_expires = (ARRAY['2001-06-01', '2001-06-01', '2101-06-01', NULL])[:b]::date WHERE id = :a
DELETE FROM users WHERE id = :a AND :t = 1
INSERT INTO bans (ws, user_id, expires) VALUES (:t, :a, (ARRAY['2001-06-01', '2101-06-01', 'infinity', NULL])[:b]::date)
UPDATE bans SET expires = (ARRAY['2001-06-01', '2002-06-01', '2102-06-01'])[:u]::date WHERE ws = :t
DELETE FROM bans WHERE user_id = :a
INSERT INTO roles VALUES (:a, CASE WHEN :a > 2 THEN :t END, 'n:b', '["read"]', '{}') ON CONFLICT (id) DO UPDATE SET ws = excluded.ws, name = 'n:b'
UPDATE roles SET permissions = (ARRAY['["*r*"]', '["re*", "fax"]', '["refund", "write", null, ""]', '["read", "fax.*"]', 'null', '[]'])[:t + :b - 1]::jsonb WHERE id = :a
UPDATE roles SET parents = ARRAY(SELECT n FROM unnest(ARRAY[:t, :u]) n WHERE n < id) WHERE id = :a
DELETE FROM roles WHERE id = :a
INSERT INTO levels VALUES (:t, :a, :b + 8 * :u, (ARRAY['North America', 'South America', 'x or region = North America'])[:c]) ON CONFLICT (ws, id) DO UPDATE SET mask = excluded.mask, region = excluded.region
UPDATE levels SET mask = nullif(:a + :b - 2, 6) WHERE ws = :t
DELETE FROM levels WHERE id = :a
INSERT INTO members VALUES (:t, 'U:a' || repeat(' ', :u / 3), (ARRAY['n:b', 'n:b,n:c', 'n:c,,n1,n:c'])[:u]) ON CONFLICT (ws, user_ulid) DO UPDATE SET role_names = excluded.role_names
UPDATE members SET role_names = (ARRAY['', NULL, 'n:b, n:c'])[:u] WHERE ws = :t AND user_ulid = 'U:a'
INSERT INTO boards VALUES (:t, :a, (ARRAY['a', 'a.a', 'a.a.b', 'b'])[:b]::ltree, 1 << :c) ON CONFLICT (ws, id) DO UPDATE SET path = excluded.path, flag = excluded.flag
UPDATE boards SET viewers = (ARRAY[:b, NULL, :c, :b])[:u : :c], blocked = CASE :u WHEN 1 THEN ARRAY[:b, :c] WHEN 2 THEN '{}' END WHERE ws = :t AND id = :a
UPDATE boards SET editors = (ARRAY['[:b, ":c"]', '[null, "", :b]', 'null'])[:u]::jsonb WHERE ws = :t AND id = :a
UPDATE boards SET acl = (ARRAY['{"users": {":b": "editor", "9": null}, "teams": {":c": "editor"}}', '{"users": {":c": "viewer"}}', '{"users": {}}'])[:u]::json WHERE ws = :t AND id = :a
DELETE FROM boards WHERE ws = :t AND id = :a
INSERT INTO subscriptions VALUES (:t, :a, nullif(:b * :c * 2, 12) - 8 * (:u / 3)) ON CONFLICT (ws, user_id) DO UPDATE SET mask = excluded.mask
INSERT INTO invites SELECT :t, nullif(:a, 4), (ARRAY['uSER:b@example.COM', 'lOGIN:b', '', NULL])[:c] FROM generate_series(1, :u)
DELETE FROM invites WHERE ctid = (SELECT min(ctid) FROM invites WHERE ws = :t)
INSERT INTO guests SELECT :t, nullif(:a, 4), (ARRAY['', 'x', NULL])[:u], :b FROM generate_series(1, 1 + :c % 2)
UPDATE guests SET kind = CASE WHEN kind IS NULL THEN '' END, board_id = nullif(:b, 4) WHERE user_id = :a AND ws = :t
DELETE FROM guests WHERE ctid = (SELECT min(ctid) FROM guests WHERE user_id = :a)

-- bulk
UPDATE guests SET kind = CASE WHEN kind IS NULL THEN '' WHEN kind = '' THEN 'x' END
DELETE FROM guests WHERE user_id >= 1000 OR user_id IS NULL OR user_id = :a; INSERT INTO guests SELECT * FROM crowd WHERE board_id IS DISTINCT FROM :b
UPDATE boards SET viewers = ARRAY(SELECT generate_series(1000, 1000 + 100 * :b)) || :c WHERE ws = :t AND id = :a

-- migrations
ALTER TABLE guests ALTER board_id TYPE int USING nullif((coalesce(board_id, 0) + 1) % 3, 0)
ALTER TABLE guests DISABLE TRIGGER USER; UPDATE guests SET kind = CASE WHEN kind IS NULL THEN '' END; ALTER TABLE guests ENABLE TRIGGER USER
TRUNCATE invites, bans
ALTER TABLE users ALTER ulid TYPE char(26) USING 'U' || (id + :a) % 4 + 1
ALTER TABLE users ALTER email TYPE citext USING upper(email), ALTER ban_expires TYPE timestamptz USING '2001-06-01'
ALTER TABLE boards ALTER viewers TYPE bigint[] USING ARRAY[:a, :b]
ALTER TABLE roles ALTER permissions TYPE jsonb USING '["*r*e"]'
ALTER TABLE subscriptions ALTER mask TYPE int USING mask # 6
