CREATE DOMAIN expiry AS timestamptz;
CREATE TABLE members (ws int, id int, team text DEFAULT 'a', role text DEFAULT 'reader', issue int, until expiry DEFAULT '2100-01-01', PRIMARY KEY (ws, id));
CREATE TABLE bans (ws int, id int, permission text DEFAULT 'issue.read', PRIMARY KEY (ws, id));
