-- A table for each way in which a change can concern a user. Documents 1 to 4 form a tree, and 5 and 6 mirror those of any tenant.
-- User 100 can edit all of them, so that only its actor decides a check.
CREATE TYPE share_role AS ENUM ('viewer', 'editor');
CREATE TABLE workspaces (ws int PRIMARY KEY);
CREATE TABLE users (id int PRIMARY KEY, login text, disabled boolean NOT NULL);
CREATE TABLE guests (ws int, login text, PRIMARY KEY (ws, login));
CREATE TABLE members (ws int, user_id int, suspended boolean NOT NULL, PRIMARY KEY (ws, user_id)) PARTITION BY LIST (ws);
CREATE TABLE members_all PARTITION OF members DEFAULT;
CREATE TABLE admins (ws int, doc int, user_id int, PRIMARY KEY (ws, doc, user_id));
CREATE TABLE shares (ws int, doc int, user_id int, role share_role DEFAULT 'editor', id serial, PRIMARY KEY (ws, id)) PARTITION BY LIST (ws);
CREATE TABLE shares_1 PARTITION OF shares FOR VALUES IN (1);
CREATE TABLE shares_2 PARTITION OF shares FOR VALUES IN (2);
CREATE TABLE shares_3 PARTITION OF shares FOR VALUES IN (3);
CREATE TABLE bans (user_id int PRIMARY KEY);
CREATE TABLE reviews (ws int, doc int, author_id int, reviewer_id int, id serial PRIMARY KEY);
CREATE TABLE topics (id int PRIMARY KEY, ws int NOT NULL, doc int NOT NULL);
CREATE TABLE watchers (topic_id int, user_id int, PRIMARY KEY (topic_id, user_id));
CREATE TABLE seats (id int PRIMARY KEY, ws int NOT NULL, user_id int NOT NULL);
CREATE TABLE assignees (seat_id int, doc int, hours int DEFAULT 1, PRIMARY KEY (seat_id, doc));
CREATE TABLE blocks (seat_id int, doc int, PRIMARY KEY (seat_id, doc));
CREATE TABLE disputes (id int PRIMARY KEY, ws int NOT NULL, doc int NOT NULL);
CREATE TABLE recusals (dispute_id int, user_id int, PRIMARY KEY (dispute_id, user_id));
CREATE TABLE crew (seat_id int PRIMARY KEY);
CREATE TABLE crew_docs (ws int, doc int, PRIMARY KEY (ws, doc));
CREATE TABLE docs (ws int, id int, path text NOT NULL, PRIMARY KEY (ws, id), UNIQUE (ws, path));
CREATE TABLE secrets (ws int, doc int, PRIMARY KEY (ws, doc));
CREATE TABLE mirrors (ws int, id int, source_ws int NOT NULL, doc int NOT NULL CHECK (doc < id), PRIMARY KEY (ws, id));
CREATE TABLE ticks (id int PRIMARY KEY, count int NOT NULL);
CREATE VIEW crowd AS SELECT generate_series(1000, 1259) AS n; -- enough for a bulk change
INSERT INTO workspaces VALUES (1), (2), (3);
INSERT INTO admins SELECT ws, generate_series(1, 6), 100 FROM workspaces;
INSERT INTO ticks VALUES (1, 0);

-- expected
SELECT 'stop', 'user:' || login, '', '', 0 FROM users WHERE disabled AND login <> ''
UNION SELECT 'stop', 'user:' || user_id, '/ws/' || ws, '', 0 FROM members WHERE suspended
UNION SELECT 'group', '', '', 'group:crew@/ws/' || ws, 0 FROM workspaces
UNION SELECT 'member', 'user:' || user_id, '', 'group:crew@/ws/' || ws, 0 FROM crew JOIN seats ON id = seat_id
UNION SELECT 'name', '', '/ticks', count::text, 0 FROM ticks
UNION SELECT kind, who, '/ws/' || ws || '/doc/' || doc, name, 0 FROM (
    SELECT 'grant', 'user:' || user_id, ws, 1, 'viewer' FROM members
    UNION SELECT 'grant', 'user:' || user_id, ws, doc, 'editor' FROM admins
    UNION SELECT 'grant', 'user:' || user_id, ws, doc, role::text FROM shares WHERE user_id NOT IN (TABLE bans)
    UNION SELECT 'grant', 'user:' || author_id, ws, doc, 'editor' FROM reviews
    UNION SELECT 'grant', 'user:' || reviewer_id, ws, doc, 'viewer' FROM reviews
    UNION SELECT 'grant', 'user:' || user_id, ws, doc, 'viewer' FROM watchers JOIN topics ON id = topic_id
    UNION SELECT 'grant', 'user:' || user_id, ws, doc, 'editor' FROM assignees JOIN seats ON id = seat_id WHERE hours > 0
    UNION SELECT 'stop', 'user:' || user_id, ws, doc, '' FROM blocks JOIN seats ON id = seat_id
    UNION SELECT 'stop', 'user:' || user_id, ws, doc, '' FROM recusals JOIN disputes ON id = dispute_id
    UNION SELECT 'grant', 'group:crew@/ws/' || ws, ws, doc, 'viewer' FROM crew_docs
    UNION SELECT 'link', '', ws, c.id, '/ws/' || ws || '/doc/' || p.id FROM docs c JOIN docs p USING (ws) WHERE p.path = left(c.path, -1)
    UNION SELECT 'close', '', ws, doc, '' FROM secrets
    UNION SELECT 'link', '', ws, id, '/ws/' || source_ws || '/doc/' || doc FROM mirrors
) on_docs (kind, who, ws, doc, name)

-- writes
INSERT INTO users VALUES (:a, ':a', :b = 1) ON CONFLICT (id) DO UPDATE SET disabled = excluded.disabled
INSERT INTO members VALUES (:t, :a, :b = 1) ON CONFLICT (ws, user_id) DO UPDATE SET suspended = excluded.suspended
DELETE FROM members WHERE user_id = :a
INSERT INTO shares VALUES (:t, :c, :a, 'viewer'), (:u, :c, :b, 'editor')
UPDATE shares SET user_id = :b, ws = :u WHERE user_id = :a
DELETE FROM shares WHERE doc = :c
DELETE FROM bans; INSERT INTO bans VALUES (:a)
INSERT INTO reviews VALUES (:t, :c, :a, :b)
DELETE FROM reviews WHERE ws = :t
INSERT INTO topics VALUES (:u, :t, :c) ON CONFLICT (id) DO UPDATE SET ws = :t, doc = :c
INSERT INTO watchers VALUES (:u, :a) ON CONFLICT DO NOTHING
DELETE FROM watchers WHERE topic_id = :u
INSERT INTO seats VALUES (:a, :t, :b) ON CONFLICT (id) DO UPDATE SET ws = :t, user_id = :b
DELETE FROM seats WHERE id = :a AND ws = :t
INSERT INTO assignees VALUES (:a, :c), (:b, :t) ON CONFLICT DO NOTHING
UPDATE assignees SET hours = 1 - hours WHERE seat_id = :a
DELETE FROM assignees WHERE doc = :c
DELETE FROM blocks WHERE seat_id <> :b; INSERT INTO blocks VALUES (:a, :c) ON CONFLICT DO NOTHING
INSERT INTO disputes VALUES (:u, :t, :c) ON CONFLICT (id) DO UPDATE SET ws = :t, doc = :c
DELETE FROM recusals WHERE user_id <> :b; INSERT INTO recusals VALUES (:u, :a) ON CONFLICT DO NOTHING
DELETE FROM crew WHERE seat_id = :b; INSERT INTO crew VALUES (:a) ON CONFLICT DO NOTHING
DELETE FROM crew_docs WHERE ws = :u; INSERT INTO crew_docs VALUES (:t, :c) ON CONFLICT DO NOTHING
INSERT INTO docs VALUES (:t, 1, 'a'), (:t, 2, 'aa'), (:t, 3, 'aaa'), (:t, 4, 'ab') ON CONFLICT DO NOTHING
UPDATE docs SET path = translate(left(path, 1), 'ab', 'ba') || substr(path, 2) WHERE ws = :t
DELETE FROM docs WHERE ws = :t AND id = :c
DELETE FROM secrets; INSERT INTO secrets VALUES (:t, :c + 1)
INSERT INTO mirrors VALUES (:t, 5 + :a % 2, :u, :c + :a % 2) ON CONFLICT (ws, id) DO UPDATE SET source_ws = :u, doc = excluded.doc
DELETE FROM mirrors WHERE ws = :t

-- bulk
INSERT INTO assignees SELECT n, 1 FROM crowd; DELETE FROM assignees WHERE seat_id >= 1000
INSERT INTO watchers SELECT n, n FROM crowd; DELETE FROM watchers WHERE topic_id >= 1000

-- migrations
TRUNCATE assignees
TRUNCATE seats
TRUNCATE bans, blocks
TRUNCATE shares_:t
ALTER TABLE seats ALTER user_id TYPE int USING user_id % 4 + 1
ALTER TABLE topics ALTER ws TYPE int USING ws % 3 + 1
CLUSTER blocks USING blocks_pkey
