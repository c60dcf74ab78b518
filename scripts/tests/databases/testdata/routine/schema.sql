-- :n is a sixth of the mapped rows. Users 1 to :n are spread over the tenants 2 to 200, and the next :n are editors in tenant 1.
CREATE TYPE member_role AS ENUM ('viewer', 'editor');
CREATE TABLE users (id serial PRIMARY KEY, active bool NOT NULL DEFAULT true);
CREATE TABLE members (
    id serial PRIMARY KEY, workspace_id int NOT NULL, user_id int NOT NULL, role member_role NOT NULL,
    suspended bool NOT NULL DEFAULT false, note text);
CREATE TABLE pages (id serial PRIMARY KEY, workspace_id int NOT NULL, title text);
CREATE TABLE page_shares (id serial PRIMARY KEY, page_id int NOT NULL, user_id int);
CREATE TABLE doc_shares (id serial PRIMARY KEY, workspace_id int NOT NULL, doc_id int NOT NULL, user_id int NOT NULL) PARTITION BY RANGE (id);
CREATE TABLE doc_shares_0 PARTITION OF doc_shares FOR VALUES FROM (0) TO (10000000);

INSERT INTO users (active) SELECT true FROM generate_series(1, 2 * :n);
INSERT INTO members (workspace_id, user_id, role)
    SELECT CASE WHEN i > :n THEN 1 ELSE 2 + i % 199 END, i, 'editor' FROM generate_series(1, 2 * :n) i;
INSERT INTO pages (workspace_id) SELECT 3 + i % 198 FROM generate_series(1, :n) i;
INSERT INTO page_shares (page_id, user_id) SELECT 1 + i % :n, i FROM generate_series(1, 2 * :n) i;
INSERT INTO doc_shares (workspace_id, doc_id, user_id) SELECT 1 + i % 200, i, i FROM generate_series(1, 2 * :n) i;

CREATE INDEX ON members (user_id);
CREATE INDEX ON page_shares (page_id);
CREATE INDEX ON doc_shares (user_id);
ANALYZE users, members, pages, page_shares, doc_shares;
