CREATE TABLE members (ws int, user_id int, role text, suspended boolean, name text, PRIMARY KEY (ws, user_id));
CREATE TABLE teams (ws int, id uuid PRIMARY KEY, lead_id int);
CREATE TABLE roles (ws int, id int, permissions text[], PRIMARY KEY (ws, id));
CREATE TABLE folders (ws int, id text, parent_ws int, private boolean, locked boolean, PRIMARY KEY (ws, id));
CREATE TABLE shares (ws int, id int PRIMARY KEY, folder_id text, team_id uuid, role_id int, until timestamptz);

INSERT INTO members VALUES (1, 1, 'editor', true, 'Anna'), (2, 2, 'viewer', false, NULL);
INSERT INTO teams VALUES (1, '0190a3c4-7b1e-7c55-9d2f-6e8a1b3c5d7f', 1);
INSERT INTO roles VALUES (1, 1, '{write, read}');
INSERT INTO folders VALUES (1, 'plans', 1, true, false), (1, '10% cuts/Ü', 3, false, true);
INSERT INTO shares VALUES
    (1, 1, 'plans', '0190a3c4-7b1e-7c55-9d2f-6e8a1b3c5d7f', 1, '2101-06-01 12:00+02'),
    (1, 2, 'missing', '0190a3c4-7b1e-7c55-9d2f-6e8a1b3c5d7f', 1, NULL);
