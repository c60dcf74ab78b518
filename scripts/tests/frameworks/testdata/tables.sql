CREATE TABLE members (workspace_id int NOT NULL, user_id int NOT NULL, role text NOT NULL, PRIMARY KEY (workspace_id, user_id));
CREATE TABLE pages (id int PRIMARY KEY, workspace_id int NOT NULL, is_public boolean NOT NULL DEFAULT false);
INSERT INTO members VALUES (1, 1, 'viewer'), (2, 2, 'viewer');
INSERT INTO pages VALUES (1, 1, false), (2, 1, true), (3, 2, false);
