-- UUID tenants, a join table without a tenant, chained and to-many lookups, an enum, and links between tenants.
CREATE TYPE kind AS ENUM ('staff', 'guest');
CREATE TABLE members (id int PRIMARY KEY, org uuid NOT NULL, user_id int, kind kind);
CREATE TABLE issues (id int PRIMARY KEY, org uuid NOT NULL, audience kind);
CREATE TABLE assignees (issue_id int, member_id int, at timestamptz DEFAULT clock_timestamp(), PRIMARY KEY (issue_id, member_id, at));
CREATE TABLE bans (user_id bigint PRIMARY KEY);
CREATE TABLE mirrors (id int PRIMARY KEY, org uuid NOT NULL, source_org uuid, issue_id int);
CREATE TABLE locks (org uuid, issue_id int, PRIMARY KEY (org, issue_id));

-- expected
SELECT 'grant', 'user:' || user_id, '/org/' || org || '/issue/' || i.id, 'viewer', 0 FROM issues i JOIN members USING (org) WHERE kind = audience
UNION SELECT 'grant', 'user:' || user_id, '/org/' || i.org || '/issue/' || i.id, 'editor', 0 FROM issues i, members m
WHERE (i.id, m.id) IN (SELECT issue_id, member_id FROM assignees) AND user_id NOT IN (TABLE bans)
UNION SELECT 'link', '', '/org/' || org || '/mirror/' || id, '/org/' || source_org || '/issue/' || issue_id, 0 FROM mirrors WHERE issue_id > 0
UNION SELECT 'stop', '', '/org/' || org || '/issue/' || issue_id, 'write', 0 FROM locks

-- writes
INSERT INTO members VALUES (:a, md5(':t')::uuid, :b, (enum_range(NULL::kind))[:u]) ON CONFLICT (id) DO UPDATE SET user_id = :b, org = excluded.org
UPDATE members SET kind = (enum_range(NULL::kind))[:u] WHERE id = :a
DELETE FROM members WHERE id = :a
INSERT INTO issues VALUES (:a, md5(':t')::uuid, (enum_range(NULL::kind))[:u]) ON CONFLICT (id) DO UPDATE SET org = excluded.org, audience = excluded.audience
DELETE FROM issues WHERE id = :a AND :t = 1
SET LOCAL TimeZone = 'Asia/Kolkata'; INSERT INTO assignees VALUES (:a, :b)
DELETE FROM assignees WHERE issue_id = :a AND member_id = :b
INSERT INTO bans VALUES (:a) ON CONFLICT DO NOTHING
DELETE FROM bans WHERE user_id <> :a
INSERT INTO mirrors SELECT :a, md5(':t')::uuid, org, id FROM issues WHERE id = :b ON CONFLICT DO NOTHING
DELETE FROM mirrors WHERE id = :a
INSERT INTO locks SELECT org, id FROM issues WHERE id = :a ON CONFLICT DO NOTHING
DELETE FROM locks WHERE issue_id = :a

-- bulk
INSERT INTO assignees SELECT issue_id, :a FROM mirrors; INSERT INTO mirrors SELECT generate_series(100, 400), md5('0')::uuid; DELETE FROM mirrors WHERE id >= 100; DELETE FROM mirrors

-- migrations
TRUNCATE bans, assignees
ALTER TYPE kind RENAME VALUE 'staff' TO 'other'; ALTER TYPE kind RENAME VALUE 'guest' TO 'staff'; ALTER TYPE kind RENAME VALUE 'other' TO 'guest'
ALTER TABLE members ALTER user_id TYPE bigint USING user_id % 4 + 1
ALTER TABLE locks ALTER org TYPE text
LOCK TABLE members; UPDATE members SET user_id = user_id % 4 + 1; SELECT pg_sleep(0.6)
