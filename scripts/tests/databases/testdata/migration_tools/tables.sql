CREATE TABLE members (
    id int PRIMARY KEY,
    ws int NOT NULL,
    name text NOT NULL,
    -- The escapes keep the tools from changing this name here.
    U&"team !003Aa !0024{id}" UESCAPE '!' text
);
