-- Tenants with teams, custom roles, expiries and a partitioned table. A share can outlive its role.
CREATE TABLE members (ws int, user_id int, role text NOT NULL, suspended boolean NOT NULL DEFAULT false, seen int, PRIMARY KEY (ws, user_id));
CREATE TABLE teams (ws int, id int, PRIMARY KEY (ws, id));
CREATE TABLE team_members (ws int, team_id int, user_id int, PRIMARY KEY (ws, team_id, user_id), FOREIGN KEY (ws, team_id) REFERENCES teams ON DELETE CASCADE);
CREATE TABLE roles (ws int, id int, permissions text[], PRIMARY KEY (ws, id));
CREATE TABLE folders (ws int, id int, parent_id int CHECK (parent_id < id), private boolean DEFAULT false, name text, PRIMARY KEY (ws, id));
CREATE TABLE shares (ws int, id serial, folder_id int, user_id int, team_id int, role_id int, until timestamptz, PRIMARY KEY (ws, id),
    FOREIGN KEY (ws, team_id) REFERENCES teams ON DELETE CASCADE) PARTITION BY LIST (ws);
CREATE TABLE shares_1 PARTITION OF shares FOR VALUES IN (1);
CREATE TABLE shares_2 PARTITION OF shares FOR VALUES IN (2, 3);

-- expected
SELECT 'grant', 'user:' || user_id, '/ws/' || ws || '/root', role::text, 0 FROM members WHERE role IN ('viewer', 'editor')
UNION SELECT 'stop', 'user:' || user_id, '/ws/' || ws, '', 0 FROM members WHERE suspended
UNION SELECT 'group', '', '', 'group:' || id || '@/ws/' || ws, 0 FROM teams
UNION SELECT 'member', 'user:' || user_id, '', 'group:' || team_id || '@/ws/' || ws, 0 FROM team_members
UNION SELECT 'role', unnest(permissions), '', 'role:' || id || '@/ws/' || ws, 0 FROM roles
UNION SELECT 'link', '', '/ws/' || ws || '/folder/' || id, '/ws/' || ws || coalesce('/folder/' || parent_id, '/root'), 0 FROM folders WHERE NOT private
UNION SELECT 'name', '', '/ws/' || ws || '/folder/' || id, name, 0 FROM folders WHERE name <> ''
UNION SELECT 'grant', coalesce('user:' || user_id, 'group:' || team_id || '@/ws/' || ws), '/ws/' || ws || '/folder/' || folder_id,
    coalesce('role:' || role_id || '@/ws/' || ws, 'viewer'), CASE WHEN bool_or(until IS NULL) THEN 0 ELSE extract(year FROM max(until))::int END
FROM shares WHERE (until IS NULL OR until > now()) AND (role_id IS NULL OR (ws, role_id) IN (SELECT ws, id FROM roles)) GROUP BY 2, 3, 4

-- writes
INSERT INTO members VALUES (:t, :a, (ARRAY['viewer', 'editor', 'editor', 'unknown'])[:b], :c = 1) ON CONFLICT DO NOTHING
UPDATE members SET role = 'editor', suspended = true WHERE ws = :t AND user_id = :a
UPDATE members SET role = 'viewer', suspended = false WHERE ws = :t AND user_id = :a
UPDATE members SET ws = :u WHERE ws = :t AND user_id = :a
UPDATE members SET seen = :b WHERE ws = :t
DELETE FROM members WHERE ws = :t AND user_id = :a
INSERT INTO teams VALUES (:t, :u) ON CONFLICT DO NOTHING; INSERT INTO team_members VALUES (:t, :u, :a) ON CONFLICT DO NOTHING
DELETE FROM teams WHERE ws = :t AND id = :u
INSERT INTO roles VALUES (:t, :u % 2, (ARRAY['read', 'write'])[:a % 2 + 1 : :b]) ON CONFLICT (ws, id) DO UPDATE SET permissions = excluded.permissions
DELETE FROM roles WHERE ws = :t AND id = :u % 2
INSERT INTO folders VALUES (:t, :a, nullif(:b % :a, 0), :c = 1, 'Folder :c') ON CONFLICT (ws, id) DO UPDATE SET parent_id = excluded.parent_id, name = excluded.name
UPDATE folders SET private = NOT private WHERE ws = :t AND id = :a
DELETE FROM folders WHERE ws = :t AND id = :a
INSERT INTO shares (ws, folder_id, user_id, role_id) VALUES (:t, :a, :b, nullif(:u - 1, 2))
INSERT INTO shares (ws, folder_id, team_id) SELECT ws, :a, id FROM teams WHERE ws = :t
UPDATE shares SET until = (ARRAY['2001-06-01', '2101-06-01', '2102-06-01', NULL])[:b]::date WHERE ws = :t AND folder_id = :a
UPDATE shares SET ws = :u WHERE ws = :t AND user_id = :a
DELETE FROM shares WHERE ws = :t AND folder_id = :a

-- bulk
INSERT INTO shares (ws, folder_id, user_id) VALUES (:t, 4 + :b, :a); INSERT INTO folders (ws, id, private) SELECT :t, generate_series(100, 400), true; DELETE FROM folders WHERE id >= 100; INSERT INTO members VALUES (:t, :a, 'viewer', true) ON CONFLICT (ws, user_id) DO UPDATE SET suspended = true

-- migrations
TRUNCATE shares_2
TRUNCATE teams CASCADE
CREATE TEMP TABLE kept ON COMMIT DROP AS TABLE members; TRUNCATE members; SELECT pg_sleep(0.1); INSERT INTO members TABLE kept
ALTER TABLE shares DETACH PARTITION shares_1; UPDATE shares_1 SET folder_id = :a; ALTER TABLE shares ATTACH PARTITION shares_1 FOR VALUES IN (1)
ALTER TABLE members ALTER role TYPE varchar(2:a) USING 'viewer', ALTER user_id TYPE bigint
ALTER TABLE folders DISABLE TRIGGER USER; UPDATE folders SET private = NOT private; ALTER TABLE folders ENABLE TRIGGER USER
ALTER TABLE members RENAME ws TO workspace; DELETE FROM members WHERE user_id = :a; ALTER TABLE members RENAME workspace TO ws
