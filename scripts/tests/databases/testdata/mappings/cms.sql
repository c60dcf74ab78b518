-- No tenants: a tree of materialized paths, an anti-join, and groups that can be renamed.
CREATE TABLE "User" (id int PRIMARY KEY, name text, "isActive" boolean);
CREATE TABLE groups (id int PRIMARY KEY, name text NOT NULL);
CREATE TABLE user_groups (user_id int NOT NULL, group_id int NOT NULL, UNIQUE (user_id, group_id));
CREATE TABLE pages (id int PRIMARY KEY, path varchar(20) UNIQUE, draft boolean NOT NULL, public boolean);
CREATE TABLE approvals (page_id int REFERENCES pages ON DELETE CASCADE);
CREATE TABLE page_permissions (id serial PRIMARY KEY, page_id int, group_id int, level int);
INSERT INTO user_groups SELECT generate_series(100, 400), 4;

-- expected
SELECT 'stop', 'user:' || id, '', '', 0 FROM "User" WHERE "isActive" IS NOT TRUE
UNION SELECT 'name', 'user:' || id, '', name, 0 FROM "User" WHERE name <> ''
UNION SELECT 'group', '', '', 'group:' || name, 0 FROM groups
UNION SELECT 'member', 'user:' || user_id, '', 'group:' || name, 0 FROM user_groups JOIN groups ON id = group_id
UNION SELECT 'link', '', '/page/' || c.id, '/page/' || p.id, 0 FROM pages c JOIN pages p ON c.path LIKE p.path || '_'
UNION SELECT 'close', '', '/page/' || id, '', 0 FROM pages WHERE draft AND id NOT IN (TABLE approvals)
UNION SELECT 'grant', '', '/page/' || id, 'viewer', 0 FROM pages WHERE public
UNION SELECT 'grant', 'group:' || name, '/page/' || page_id, (ARRAY['viewer', 'viewer', 'editor', 'editor'])[level], 0
FROM page_permissions JOIN groups g ON g.id = group_id

-- writes
INSERT INTO "User" VALUES (:a, 'User :b', (ARRAY[true, true, false])[:c]) ON CONFLICT (id) DO UPDATE SET name = excluded.name, "isActive" = excluded."isActive"
DELETE FROM "User" WHERE id = :a
INSERT INTO groups VALUES (:t, 'g:a') ON CONFLICT (id) DO UPDATE SET name = excluded.name
INSERT INTO groups VALUES (:t, 'g:a') ON CONFLICT DO NOTHING; INSERT INTO user_groups VALUES (:b, :t) ON CONFLICT DO NOTHING
DELETE FROM groups WHERE id = :t
DELETE FROM user_groups WHERE user_id = :a AND group_id = :t
INSERT INTO pages VALUES (:a, (ARRAY['a', 'aa', 'ab', 'aaa'])[:b], :t = 1, :c = 1) ON CONFLICT DO NOTHING
UPDATE pages SET path = NULL WHERE path = repeat('a', :t); UPDATE pages SET path = repeat('a', :t) WHERE id = :a
UPDATE pages SET draft = NOT draft, public = :b = 1 WHERE id = :a
DELETE FROM pages WHERE id = :a
INSERT INTO approvals SELECT id FROM pages WHERE id = :a
DELETE FROM approvals WHERE page_id = :a
INSERT INTO page_permissions (page_id, group_id, level) VALUES (:a, :b, :c)
DELETE FROM page_permissions WHERE page_id = :a AND group_id = :b

-- bulk
INSERT INTO groups VALUES (4, 'g:a') ON CONFLICT (id) DO UPDATE SET name = excluded.name

-- migrations
TRUNCATE approvals
TRUNCATE page_permissions
ALTER TABLE groups ALTER name TYPE varchar(2:a) USING 'g' || (id + :a) % 4
ALTER TABLE pages DROP public, ADD public boolean
ALTER TABLE "User" RENAME "isActive" TO active; UPDATE "User" SET active = NOT active; ALTER TABLE "User" RENAME active TO "isActive"
