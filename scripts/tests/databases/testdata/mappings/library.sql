-- Links with limits and expiries. Passes and limits come from roles that rows define, and which can have conditions or be deleted.
CREATE TABLE roles (ws int, id int, permissions text[] NOT NULL, region text, PRIMARY KEY (ws, id));
CREATE TABLE teams (ws int, id int, role text NOT NULL, members int[] NOT NULL, PRIMARY KEY (ws, id));
CREATE TABLE pages (ws int, id int, parent_id int CHECK (parent_id < id), restricted boolean, PRIMARY KEY (ws, id));
CREATE TABLE members (ws int, user_id int, role text NOT NULL, PRIMARY KEY (ws, user_id));
CREATE TABLE readers (id serial PRIMARY KEY, ws int NOT NULL, page_id int NOT NULL, role_id int NOT NULL, user_id int, team_id int);
CREATE TABLE shares (id serial PRIMARY KEY, ws int NOT NULL, page_id int NOT NULL, team_id int NOT NULL, role text, role_id int, pass text, expires timestamptz);
CREATE TABLE loans (ws int, team_id int, expires timestamptz, PRIMARY KEY (ws, team_id));
INSERT INTO roles SELECT ws, n, (ARRAY['{pass}', '{pass,read}', '{read,write}'])[n]::text[] FROM generate_series(1, 3) ws, generate_series(1, 3) n;
INSERT INTO teams SELECT ws, n, 'editor', ARRAY[n, 4] FROM generate_series(1, 3) ws, generate_series(1, 2) n;
INSERT INTO pages SELECT ws, n, nullif(n - 1, 0), n > 2 FROM generate_series(1, 3) ws, generate_series(1, 4) n;
INSERT INTO members SELECT ws, n, 'editor' FROM generate_series(1, 3) ws, generate_series(1, 2) n;
INSERT INTO readers (ws, page_id, role_id, user_id) SELECT 1, 3, 1, n FROM generate_series(100, 400) n;

-- expected
WITH current_shares AS (SELECT * FROM shares WHERE coalesce(expires > now(), true))
SELECT kind, who, coalesce('/ws/' || ws || place, ''), name, CASE WHEN bool_or(expires IS NULL) THEN 0 ELSE extract(year FROM max(expires))::int END FROM (
    SELECT 'role', unnest(permissions), ws, NULL, 'role:' || id || '@/ws/' || ws, NULL::timestamptz FROM roles
    UNION SELECT 'role', 'region = ' || region, ws, NULL, 'role:' || id || '@/ws/' || ws, NULL FROM roles
    UNION SELECT 'group', '', ws, NULL, 'group:' || id || '@/ws/' || ws, NULL FROM teams
    UNION SELECT 'member', 'user:' || unnest(members), ws, NULL, 'group:' || id || '@/ws/' || ws, NULL FROM teams
    UNION SELECT 'grant', 'group:' || id || '@/ws/' || ws, ws, '/team/' || id, role, NULL FROM teams
    UNION SELECT 'grant', 'user:' || user_id, ws, '/root', role, NULL FROM members
    UNION SELECT 'grant', unnest(ARRAY['user:' || user_id, 'group:' || t.id || '@/ws/' || x.ws]), x.ws, '/page/' || page_id, 'role:' || r.id || '@/ws/' || x.ws, NULL
        FROM readers x JOIN roles r ON (r.ws, r.id) = (x.ws, role_id) LEFT JOIN teams t ON (t.ws, t.id) = (x.ws, team_id)
    UNION SELECT CASE restricted WHEN true THEN 'link/pass' WHEN false THEN 'link' END, '', ws, '/page/' || id, '/ws/' || ws || coalesce('/page/' || parent_id, '/root'), NULL FROM pages
    UNION SELECT 'link', coalesce(role, 'role:' || r.id || '@/ws/' || s.ws), s.ws, '/page/' || page_id, '/ws/' || s.ws || '/team/' || team_id, expires
        FROM current_shares s LEFT JOIN roles r ON (r.ws, r.id) = (s.ws, role_id)
    UNION SELECT 'link/' || pass, 'editor', ws, '/page/' || page_id, '/ws/' || ws || '/team/' || team_id, NULL FROM shares
    UNION SELECT 'link', '', ws, '/root', '/ws/' || ws || '/team/' || team_id, expires FROM loans WHERE coalesce(expires > now(), true)
) yielded (kind, who, ws, place, name, expires) WHERE kind IS NOT NULL AND who IS NOT NULL GROUP BY 1, 2, 3, 4

-- writes
INSERT INTO roles VALUES (:t, :u, (ARRAY['{pass}', '{pass,read}', '{write}', '{read,write}'])[:a]::text[]) ON CONFLICT (ws, id) DO UPDATE SET permissions = excluded.permissions
UPDATE roles SET region = (ARRAY['North America', 'Asia'])[:a] WHERE ws = :t AND id = :u
DELETE FROM roles WHERE ws = :t AND id = :u AND :a < 3
INSERT INTO teams VALUES (:t, :u, (ARRAY['viewer', 'editor', 'editor', 'editor'])[:a], ARRAY[:b, :c]) ON CONFLICT (ws, id) DO UPDATE SET role = excluded.role, members = excluded.members
DELETE FROM teams WHERE ws = :t AND id = :u AND :a < 3
INSERT INTO pages VALUES (:t, :a, nullif(least(:b, :a - 1), 0), :u = 1) ON CONFLICT (ws, id) DO UPDATE SET parent_id = excluded.parent_id, restricted = excluded.restricted
UPDATE pages SET restricted = NOT restricted WHERE ws = :t AND id = :a
UPDATE pages SET restricted = true WHERE ws = :t AND id = :a; INSERT INTO members VALUES (:t, :b, 'editor') ON CONFLICT DO NOTHING
UPDATE pages SET restricted = NULL WHERE ws = :t AND id = :a AND :u = 1
DELETE FROM members WHERE ws = :t AND user_id = :b; UPDATE pages SET restricted = false WHERE ws = :t AND id = :a
INSERT INTO readers (ws, page_id, role_id, user_id) VALUES (:t, :a, :u, :b)
INSERT INTO readers (ws, page_id, role_id, team_id) VALUES (:t, :a, 1, :u)
DELETE FROM readers WHERE ws = :t AND page_id = :a AND coalesce(user_id, 0) < 100
INSERT INTO shares (ws, page_id, team_id, role, role_id) VALUES (:t, :a, :u, (ARRAY['viewer', 'editor'])[:b], :c)
UPDATE shares SET role = (ARRAY['viewer', 'editor'])[:b], role_id = :c, pass = CASE :u WHEN 1 THEN 'pass' END WHERE ws = :t AND page_id = :a
UPDATE shares SET expires = (ARRAY['2001-06-01', '2101-06-01', '2102-06-01'])[:a]::timestamptz WHERE ws = :t AND team_id = :u
DELETE FROM shares WHERE ws = :t AND page_id = :a
INSERT INTO loans VALUES (:t, :u, (ARRAY['2001-06-01', '2101-06-01', '2102-06-01'])[:a]::timestamptz) ON CONFLICT (ws, team_id) DO UPDATE SET expires = excluded.expires
DELETE FROM loans WHERE ws = :t

-- bulk
UPDATE readers SET page_id = :a WHERE user_id >= 100; UPDATE pages SET restricted = NOT restricted WHERE ws = 1

-- migrations
TRUNCATE shares, loans
ALTER TABLE pages ALTER restricted TYPE boolean USING (id + :a) % 2 = 0
ALTER TABLE shares ALTER role TYPE text USING (ARRAY['viewer', 'editor'])[(id + :a) % 3 + 1]
ALTER TABLE roles DROP region, ADD region text
