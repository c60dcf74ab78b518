-- Installs a mapping for remit sync, or replaces the previous one. It can be run again.
DO $remit$
DECLARE
    original_path text := current_setting('search_path');
    is_new boolean;
    item record;
BEGIN
-- A transaction that still ran an old trigger function could change a newly mapped column unnoticed.
LOCK TABLE "public"."members", "public"."teams", "public"."roles", "public"."folders", "public"."shares" IN SHARE ROW EXCLUSIVE MODE;
IF to_regnamespace(quote_ident('remit_sync')) IS NULL THEN
    CREATE SCHEMA "remit_sync";
END IF;
SET LOCAL search_path = "remit_sync", pg_temp;
is_new := to_regclass('mapping_state') IS NULL;

CREATE TABLE IF NOT EXISTS mapping_state (
    singleton boolean PRIMARY KEY DEFAULT true CHECK (singleton),
    term      text NOT NULL DEFAULT '',   -- only the relay that has begun it may write
    leader    text NOT NULL DEFAULT '',
    round     bigint NOT NULL DEFAULT 0,
    cursor    text NOT NULL DEFAULT '',   -- the latest value that remit has acknowledged
    token     text NOT NULL DEFAULT '',
    progress  jsonb NOT NULL DEFAULT '{}'
);
INSERT INTO mapping_state DEFAULT VALUES ON CONFLICT DO NOTHING;

CREATE TABLE IF NOT EXISTS mapping_file (
    singleton boolean PRIMARY KEY DEFAULT true CHECK (singleton),
    format    integer NOT NULL,
    content   jsonb NOT NULL,
    digest    text NOT NULL,
    tenant    text NOT NULL, -- a regular expression
    tables    jsonb NOT NULL -- those with a trigger
);

-- Tells an earlier state of this database's deliveries from those of another database.
CREATE TABLE IF NOT EXISTS mapping_terms (first_round bigint PRIMARY KEY, term text NOT NULL);

CREATE TABLE IF NOT EXISTS mapping_relays (name text PRIMARY KEY, seen_at timestamptz NOT NULL, error text NOT NULL, diverged boolean NOT NULL);

-- Rows that must be evaluated again. In every table, the tenant '' stands for all.
CREATE TABLE IF NOT EXISTS mapping_markers (
    xid        bigint NOT NULL DEFAULT pg_current_xact_id()::text::bigint, -- negative for the relay's own queues
    id         bigint GENERATED ALWAYS AS IDENTITY,
    created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    revokes    boolean NOT NULL,
    resend     boolean NOT NULL DEFAULT false,
    source     text COLLATE "C" NOT NULL,
    lookup     text NOT NULL DEFAULT '',
    key        text NOT NULL, -- empty for all rows
    tenant     text COLLATE "C" NOT NULL,
    author     text DEFAULT left(current_setting('remit.on_behalf_of', true), 256),
    reason     text DEFAULT left(current_setting('remit.reason', true), 256),
    PRIMARY KEY (xid, id)
) WITH (vacuum_truncate = off); -- which would block the application's writes

-- What each row has yielded: a record, a value that it has looked up, or an error.
CREATE TABLE IF NOT EXISTS mapping_ledger (
    origin  uuid NOT NULL, -- a hash of source and key
    id      uuid NOT NULL, -- a hash of the record, or of the value
    until   bigint NOT NULL,
    source  text COLLATE "C" NOT NULL,
    key     text NOT NULL,
    tenant  text COLLATE "C" NOT NULL,
    record  text,
    content text NOT NULL,    -- of an error, the only principal whose stop may be missing
    parent  text COLLATE "C", -- the other tenant that a link leads into
    needs   uuid[],           -- the groups and scoped roles that it names
    error   text,
    holds   boolean NOT NULL
);

-- Records in which remit may differ from the ledger.
CREATE TABLE IF NOT EXISTS mapping_dirty (
    id         uuid PRIMARY KEY,
    origin     uuid, -- the row whose change has caused it
    round      bigint NOT NULL, -- since which it is dirty
    until      bigint NOT NULL,
    created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    retry_at   timestamptz,
    attempts   integer NOT NULL DEFAULT 0,
    lane       smallint NOT NULL, -- 0 small transactions, 1 bulk, 2 a load, 3 rejected
    rank       smallint NOT NULL,
    narrow     boolean NOT NULL,  -- remit may allow too much
    widen      boolean NOT NULL,  -- or too little
    graded     boolean NOT NULL,  -- both can be true at once
    deletes    boolean NOT NULL,  -- remit was seen to have more
    tenant     text COLLATE "C" NOT NULL,
    parent     text COLLATE "C",
    record     text NOT NULL,
    content    text NOT NULL,
    author     text NOT NULL,
    reason     text NOT NULL,
    error      text
) WITH (vacuum_truncate = off);

IF is_new THEN
    ALTER TABLE mapping_ledger REPLICA IDENTITY FULL; -- or a publication of all tables would reject deletions
    -- With a plain xid, a planner that takes the table for empty can scan all of this index for each lookup by the primary key.
    CREATE INDEX ON mapping_markers (revokes, tenant, (xid + 0));
    CREATE INDEX ON mapping_ledger (source, origin);
    CREATE INDEX ON mapping_ledger (id, until);
    CREATE INDEX ON mapping_ledger USING gin (needs) WITH (gin_pending_list_limit = 256) WHERE needs IS NOT NULL;
    CREATE INDEX ON mapping_ledger (tenant, parent) WHERE parent IS NOT NULL;
    CREATE INDEX ON mapping_ledger (parent, tenant) WHERE parent IS NOT NULL;
    CREATE INDEX ON mapping_ledger (holds, tenant) WHERE error IS NOT NULL;
    CREATE INDEX ON mapping_dirty (narrow, lane, tenant, rank);
    CREATE INDEX ON mapping_dirty (tenant) WHERE narrow;
    CREATE INDEX ON mapping_dirty (origin) WHERE lane = 2 AND narrow;
    CREATE INDEX ON mapping_dirty (retry_at) WHERE lane = 3;
    CREATE INDEX ON mapping_dirty (tenant, parent) WHERE parent IS NOT NULL;
    CREATE INDEX ON mapping_dirty (parent, tenant) WHERE parent IS NOT NULL;
END IF;

CREATE OR REPLACE VIEW mapping_links AS
    SELECT tenant, parent FROM mapping_ledger WHERE parent IS NOT NULL
    UNION ALL SELECT tenant, parent FROM mapping_dirty WHERE parent IS NOT NULL;

-- Changes whenever rows may have changed without a marker.
CREATE OR REPLACE FUNCTION mapping_fingerprint() RETURNS jsonb LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, "remit_sync", pg_temp SET enable_seqscan = off SET enable_hashjoin = off SET enable_mergejoin = off SET jit = off
AS $function$
BEGIN
    RETURN jsonb_build_object('file', f.digest, 'database', concat_ws('/', (SELECT oid FROM pg_database WHERE datname = current_database()), f.tableoid),
        'tables', (
            SELECT jsonb_object_agg(t.schema || '.' || t.name, jsonb_strip_nulls(jsonb_build_object('dateless', t.dateless)) || jsonb_build_object(
                'rows', left(md5(r.text), 16), 'tracked', r.tracked, 'columns', left(md5(concat(c.relrowsecurity, c.relforcerowsecurity, ARRAY(
                    SELECT concat_ws(' ', attname, attnum, atttypid, attcollation, attnotnull, ARRAY(
                        SELECT e.xmin::text FROM pg_type y JOIN pg_enum e ON e.enumtypid = ANY (ARRAY[y.oid, y.typelem, y.typbasetype])
                        WHERE atttypid >= 16384 AND y.oid = atttypid ORDER BY e.oid))
                    FROM pg_attribute WHERE attrelid = c.oid AND attname = ANY (t.columns) ORDER BY attname))), 16)))
            FROM jsonb_to_recordset(f.tables) t (schema name, name name, function name, columns name[], dateless boolean)
            JOIN pg_class c ON c.relname = t.name AND c.relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = t.schema),
            LATERAL (
                WITH RECURSIVE tree (oid, attached) AS (
                    SELECT c.oid, '' UNION ALL SELECT inhrelid, i.xmin::text FROM tree JOIN pg_inherits i ON inhparent = tree.oid)
                SELECT string_agg(concat_ws(' ', tree.oid, attached, (SELECT relfilenode FROM pg_class WHERE oid = tree.oid), g.xmin), ',' ORDER BY tree.oid) AS text,
                    bool_and((g.tgenabled IN ('A', 'O') AND (SELECT proname FROM pg_proc WHERE oid = g.tgfoid) = t.function) IS TRUE) AS tracked
                FROM tree LEFT JOIN pg_trigger g ON g.tgrelid = tree.oid AND g.tgname = 'remit_sync') r))
    FROM mapping_file f;
END
$function$;

-- Says whether remit has the committed changes that can affect a tenant. A path outside the tenants stands for all of them.
CREATE OR REPLACE FUNCTION freshness(
    OUT token text, OUT pending boolean, OUT revoking boolean, OUT recent boolean, OUT scope text,
    path text DEFAULT '/', principal text DEFAULT '', actor text DEFAULT '', INOUT horizon text DEFAULT ''
) LANGUAGE plpgsql STABLE SECURITY DEFINER
SET search_path = pg_catalog, "remit_sync", pg_temp SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off
AS $function$
DECLARE
    -- A horizon has the snapshot of the first call. Once no marker of that is left, it also has the round by which all of them had become
    -- dirty records: under 'true' for revocations, and under 'false' for the rest. Later changes therefore never prolong a wait.
    h jsonb := coalesce(nullif(horizon, '')::jsonb, jsonb_build_object('snapshot', pg_current_snapshot()::text));
    own bigint := coalesce(pg_current_xact_id_if_assigned()::text::bigint, 0);
    next_xid bigint := pg_snapshot_xmax((h ->> 'snapshot')::pg_snapshot)::text::bigint;
    running bigint[] := ARRAY(SELECT pg_snapshot_xip((h ->> 'snapshot')::pg_snapshot)::text::bigint) || own;
    start text COLLATE "C" := nullif(substring(path FROM (SELECT tenant FROM mapping_file)), '');
    p jsonb;
    latest bigint;
    context text;
    lowest bigint;
    unfinished bigint[];
    tenants text[];
    narrows boolean;
    changed timestamptz; -- when one of the pending changes was made
    lately timestamptz := statement_timestamp() - interval '30 s';
BEGIN
    IF pg_is_in_recovery() OR current_setting('transaction_isolation') <> 'read committed' THEN
        RAISE 'remit: freshness could miss a change here: call it on the primary, not a standby, at the isolation level READ COMMITTED';
    END IF;
    IF path IS NULL OR NOT starts_with(path, '/') THEN
        RAISE 'remit: invalid tenant %', quote_nullable(path) USING HINT = 'Pass its path, such as /ws/1.';
    END IF;
    SELECT nullif(s.token, ''), s.progress, s.round, concat(s.term, start) INTO token, p, latest, context FROM mapping_state s;
    -- The rounds do not hold for another tenant, nor in a new term, which may have found that a restore has lost revocations.
    IF h ->> 'context' IS DISTINCT FROM context THEN
        h := jsonb_build_object('snapshot', h -> 'snapshot', 'context', context);
    END IF;
    revoking := p -> 'fingerprint' IS DISTINCT FROM mapping_fingerprint() OR p ? 'held_since'
        OR (SELECT bool_or(diverged) AND bool_and(error <> '' OR seen_at < statement_timestamp() - interval '10 s') FROM mapping_relays) IS TRUE;
    pending := revoking; recent := false; scope := '/'; horizon := h;
    IF revoking THEN
        -- The caller's own uncommitted DDL changes the fingerprint, and only another connection can tell that apart.
        IF own <> 0 AND EXISTS (SELECT FROM pg_locks WHERE pid = pg_backend_pid() AND mode IN ('AccessExclusiveLock', 'ShareRowExclusiveLock')) THEN
            scope := NULL;
        END IF;
        RETURN;
    END IF;
    lowest := p ->> 'floor';
    unfinished := ARRAY(SELECT x::bigint FROM jsonb_array_elements_text(p -> 'open') x WHERE x::bigint < next_xid AND x::bigint <> ALL (running));
    IF NOT (EXISTS (SELECT FROM mapping_markers WHERE xid >= lowest AND xid < next_xid AND xid <> ALL (running))
        OR EXISTS (SELECT FROM mapping_markers WHERE xid = ANY (unfinished))
        OR EXISTS (SELECT FROM mapping_dirty WHERE narrow IN (true, false))
        OR EXISTS (SELECT FROM mapping_ledger WHERE error IS NOT NULL AND holds)) THEN
        RETURN;
    END IF;
    scope := coalesce(start, '/');
    tenants := ARRAY(
        WITH RECURSIVE above (name) AS (
            VALUES (start), ('') UNION SELECT l.parent FROM above, LATERAL (SELECT parent FROM mapping_links WHERE tenant = name OFFSET 0) l)
        TABLE above);
    FOREACH narrows IN ARRAY '{t,f}'::boolean[] LOOP
        IF start IS NULL THEN
            changed := CASE WHEN NOT h ? narrows::text THEN greatest(
                (SELECT created_at FROM mapping_markers WHERE revokes = narrows
                    AND xid >= lowest AND xid < next_xid AND xid <> ALL (running) LIMIT 1),
                (SELECT created_at FROM mapping_markers WHERE revokes = narrows AND xid = ANY (unfinished) LIMIT 1)) END;
            IF changed IS NULL AND (narrows OR h ? 'true') THEN
                h := jsonb_build_object(narrows::text, latest) || h;
            END IF;
            changed := greatest(changed,
                (SELECT created_at FROM mapping_dirty WHERE narrow = narrows AND lane IN (0, 1, 2, 3)
                    AND round <= coalesce((h ->> narrows::text)::bigint, latest)
                    AND (attempts < 2 OR narrow AND (split_part(record, chr(9), 2) NOT IN ('', principal, coalesce(actor, '')) AND NOT starts_with(split_part(record, chr(9), 2), 'group:') AND principal <> '') IS NOT TRUE) LIMIT 1),
                (SELECT created_at FROM mapping_dirty WHERE NOT narrows AND NOT narrow AND lane = 0 -- which held ones could hide above
                    AND round <= coalesce((h ->> 'false')::bigint, latest) AND created_at > lately LIMIT 1),
                (SELECT '-infinity'::timestamptz FROM mapping_ledger WHERE narrows AND error IS NOT NULL AND holds
                    AND (content NOT IN ('', principal, coalesce(actor, '')) AND NOT starts_with(content, 'group:') AND principal <> '') IS NOT TRUE LIMIT 1));
        ELSE
            changed := CASE WHEN NOT h ? narrows::text THEN greatest(
                (SELECT created_at FROM mapping_markers WHERE revokes = narrows AND tenant = ANY (tenants)
                    AND xid + 0 >= lowest AND xid + 0 < next_xid AND xid <> ALL (running) LIMIT 1),
                (SELECT created_at FROM mapping_markers WHERE revokes = narrows AND tenant = ANY (tenants) AND xid + 0 = ANY (unfinished) LIMIT 1)) END;
            IF changed IS NULL AND (narrows OR h ? 'true') THEN
                h := jsonb_build_object(narrows::text, latest) || h;
            END IF;
            changed := greatest(changed,
                (SELECT created_at FROM mapping_dirty WHERE narrow = narrows AND lane IN (0, 1, 2, 3) AND tenant = ANY (tenants)
                    AND round <= coalesce((h ->> narrows::text)::bigint, latest)
                    AND (attempts < 2 OR narrow AND (split_part(record, chr(9), 2) NOT IN ('', principal, coalesce(actor, '')) AND NOT starts_with(split_part(record, chr(9), 2), 'group:') AND principal <> '') IS NOT TRUE) LIMIT 1),
                (SELECT created_at FROM mapping_dirty WHERE NOT narrows AND NOT narrow AND lane = 0 AND tenant = ANY (tenants) -- which held ones could hide above
                    AND round <= coalesce((h ->> 'false')::bigint, latest) AND created_at > lately LIMIT 1),
                (SELECT '-infinity'::timestamptz FROM mapping_ledger WHERE narrows AND error IS NOT NULL AND holds AND tenant = ANY (tenants)
                    AND (content NOT IN ('', principal, coalesce(actor, '')) AND NOT starts_with(content, 'group:') AND principal <> '') IS NOT TRUE LIMIT 1));
        END IF;
        IF changed IS NOT NULL THEN
            pending := true; revoking := revoking OR narrows; recent := recent OR changed > lately;
        END IF;
    END LOOP;
    horizon := h;
END
$function$;

IF EXISTS (SELECT FROM mapping_file WHERE coalesce(content ->> 'name', '') <> '') THEN
    RAISE 'remit: this schema has a mapping with another name, by which remit knows it: keep that name, or use another --mapping-schema';
END IF;
INSERT INTO mapping_file (format, content, digest, tenant, tables)
VALUES (1, '{"tables":[{"name":"members","tenant":"/ws/{ws}","key":["ws","user_id"],"rules":[{"kind":"grant","fields":{"on":["./root"],"role":["{role}"],"to":["user:{user_id}"]}},{"kind":"stop","fields":{"on":["."],"who":["user:{user_id}"]},"if":"suspended"},{"kind":"principal_name","fields":{"is":["{name}"],"of":["user:{user_id}"]}}]},{"name":"teams","tenant":"/ws/{ws}","key":["id"],"rules":[{"kind":"group","fields":{"name":["group:{id}@."]}},{"kind":"member","fields":{"of":["group:{id}@."],"who":["user:{lead_id}"]}}]},{"name":"roles","tenant":"/ws/{ws}","key":["ws","id"],"rules":[{"kind":"role","fields":{"name":["role:{id}@."],"permissions":["{permissions}"]}}]},{"name":"folders","tenant":"/ws/{ws}","key":["ws","id"],"rules":[{"kind":"link","fields":{"from":["./folder/{id}"],"to":["/ws/{parent_ws}/root"]}},{"kind":"close","fields":{"on":["./folder/{id}"]},"if":"private"},{"kind":"stop","fields":{"on":["./folder/{id}"],"permission":["write"]},"if":"locked","everyone":true},{"kind":"display_name","fields":{"is":["{id}"],"of":["./folder/{id}"]}}]},{"name":"shares","tenant":"/ws/{ws}","key":["id"],"with":[{"name":"f","sql":"folders.ws = ws and folders.id = folder_id"}],"rules":[{"kind":"grant","fields":{"on":["./folder/{f.id}"],"role":["role:{role_id}@."],"to":["group:{team_id}@."],"until":["{until}"]}}]}],"schema":"public"}', '04df9430-c684-36da-ce84-b744affa1118', E'^(/ws/[^/*]+)(?:/|\044)', '[{"schema":"public","name":"members","function":"mapping_mark_0775edb47520","columns":["name","role","suspended","user_id","ws"],"dateless":true},{"schema":"public","name":"teams","function":"mapping_mark_d6f0272df637","columns":["id","lead_id","ws"],"dateless":true},{"schema":"public","name":"roles","function":"mapping_mark_a0ccf052cc7f","columns":["id","permissions","ws"],"dateless":true},{"schema":"public","name":"folders","function":"mapping_mark_2967b1b9f1f6","columns":["id","locked","parent_ws","private","ws"],"dateless":true},{"schema":"public","name":"shares","function":"mapping_mark_6cb4c7bb7b76","columns":["folder_id","id","role_id","team_id","until","ws"],"dateless":true}]')
ON CONFLICT (singleton) DO UPDATE
SET format = excluded.format, content = excluded.content, digest = excluded.digest, tenant = excluded.tenant, tables = excluded.tables;

-- Removes the triggers of tables that are no longer mapped, or have been renamed.
FOR item IN
    SELECT p.oid::regprocedure AS name FROM pg_proc p
    LEFT JOIN jsonb_to_recordset((SELECT tables FROM mapping_file)) t (schema text, name text, function text) ON t.function = p.proname
    WHERE p.pronamespace = quote_ident(current_schema)::regnamespace AND starts_with(p.proname, 'mapping_mark_') AND NOT EXISTS (
        SELECT FROM pg_trigger WHERE tgfoid = p.oid AND tgrelid = to_regclass(quote_ident(t.schema) || '.' || quote_ident(t.name)))
LOOP
    EXECUTE format('DROP FUNCTION %s CASCADE', item.name);
END LOOP;

-- The function compares the columns, because UPDATE OF or WHEN would block migrations.
CREATE OR REPLACE FUNCTION mapping_mark_0775edb47520() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    marks text[]; -- the old key and tenant, and the new ones
    affects_access boolean;
BEGIN
    IF TG_OP = 'UPDATE' THEN
        BEGIN
            IF NOT record_image_ne(ROW(OLD."name", OLD."role", OLD."suspended", OLD."user_id", OLD."ws"), ROW(NEW."name", NEW."role", NEW."suspended", NEW."user_id", NEW."ws")) THEN RETURN NULL; END IF;
        EXCEPTION WHEN OTHERS THEN -- see below
        END;
    ELSIF TG_OP = 'INSERT' THEN OLD := NEW; ELSE NEW := OLD; END IF;
    BEGIN
        IF TG_OP <> 'UPDATE' OR record_image_ne(ROW(OLD."name", OLD."role", OLD."suspended", OLD."user_id", OLD."ws"), ROW(NEW."name", NEW."role", NEW."suspended", NEW."user_id", NEW."ws")) THEN
            marks := ARRAY[to_json(ARRAY[concat(OLD."ws"), concat(OLD."user_id")])::text, '/ws/' || replace(replace(replace(nullif(concat(OLD."ws") COLLATE "C", ''), '%', '%25'), '/', '%2F'), '*', '%2A') || '', to_json(ARRAY[concat(NEW."ws"), concat(NEW."user_id")])::text, '/ws/' || replace(replace(replace(nullif(concat(NEW."ws") COLLATE "C", ''), '%', '%25'), '/', '%2F'), '*', '%2A') || ''];
            affects_access := record_image_ne(ROW(OLD."role", OLD."suspended", OLD."user_id", OLD."ws"), ROW(NEW."role", NEW."suspended", NEW."user_id", NEW."ws"));
        END IF;
    EXCEPTION WHEN OTHERS THEN -- a column is gone, or its type has changed since this session planned the above
        affects_access := true;
        BEGIN
            EXECUTE E'SELECT ARRAY[to_json(ARRAY[concat((\0441)."ws"), concat((\0441)."user_id")])::text, ''/ws/'' || replace(replace(replace(nullif(concat((\0441)."ws") COLLATE "C", ''''), ''%'', ''%25''), ''/'', ''%2F''), ''*'', ''%2A'') || '''', to_json(ARRAY[concat((\0442)."ws"), concat((\0442)."user_id")])::text, ''/ws/'' || replace(replace(replace(nullif(concat((\0442)."ws") COLLATE "C", ''''), ''%'', ''%25''), ''/'', ''%2F''), ''*'', ''%2A'') || '''']' INTO marks USING OLD, NEW;
        EXCEPTION WHEN OTHERS THEN
            marks := ARRAY['', '', '', ''];
        END;
    END;
    WHILE marks IS NOT NULL LOOP
        INSERT INTO "remit_sync".mapping_markers (source, lookup, key, tenant, revokes) VALUES (
            'members', '', marks[1], CASE WHEN octet_length(marks[2]) <= 512 THEN marks[2] ELSE '' END,
            CASE TG_OP WHEN 'INSERT' THEN true WHEN 'DELETE' THEN true ELSE affects_access END);
        marks := CASE WHEN marks[3] IS NOT NULL THEN nullif(marks[3:4], marks[1:2]) END;
    END LOOP;
    RETURN NULL;
END
$function$;
IF NOT EXISTS (SELECT FROM pg_trigger WHERE tgfoid = 'mapping_mark_0775edb47520'::regproc) THEN
    CREATE TRIGGER "remit_sync" AFTER INSERT OR UPDATE OR DELETE ON "public"."members" FOR EACH ROW EXECUTE FUNCTION mapping_mark_0775edb47520();
END IF;

-- The function compares the columns, because UPDATE OF or WHEN would block migrations.
CREATE OR REPLACE FUNCTION mapping_mark_d6f0272df637() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    marks text[]; -- the old key and tenant, and the new ones
    affects_access boolean;
BEGIN
    IF TG_OP = 'UPDATE' THEN
        BEGIN
            IF NOT record_image_ne(ROW(OLD."id", OLD."lead_id", OLD."ws"), ROW(NEW."id", NEW."lead_id", NEW."ws")) THEN RETURN NULL; END IF;
        EXCEPTION WHEN OTHERS THEN -- see below
        END;
    ELSIF TG_OP = 'INSERT' THEN OLD := NEW; ELSE NEW := OLD; END IF;
    BEGIN
        IF TG_OP <> 'UPDATE' OR record_image_ne(ROW(OLD."id", OLD."lead_id", OLD."ws"), ROW(NEW."id", NEW."lead_id", NEW."ws")) THEN
            marks := ARRAY[to_json(ARRAY[concat(OLD."id")])::text, '/ws/' || replace(replace(replace(nullif(concat(OLD."ws") COLLATE "C", ''), '%', '%25'), '/', '%2F'), '*', '%2A') || '', to_json(ARRAY[concat(NEW."id")])::text, '/ws/' || replace(replace(replace(nullif(concat(NEW."ws") COLLATE "C", ''), '%', '%25'), '/', '%2F'), '*', '%2A') || ''];
            affects_access := record_image_ne(ROW(OLD."id", OLD."lead_id", OLD."ws"), ROW(NEW."id", NEW."lead_id", NEW."ws"));
        END IF;
    EXCEPTION WHEN OTHERS THEN -- a column is gone, or its type has changed since this session planned the above
        affects_access := true;
        BEGIN
            EXECUTE E'SELECT ARRAY[to_json(ARRAY[concat((\0441)."id")])::text, ''/ws/'' || replace(replace(replace(nullif(concat((\0441)."ws") COLLATE "C", ''''), ''%'', ''%25''), ''/'', ''%2F''), ''*'', ''%2A'') || '''', to_json(ARRAY[concat((\0442)."id")])::text, ''/ws/'' || replace(replace(replace(nullif(concat((\0442)."ws") COLLATE "C", ''''), ''%'', ''%25''), ''/'', ''%2F''), ''*'', ''%2A'') || '''']' INTO marks USING OLD, NEW;
        EXCEPTION WHEN OTHERS THEN
            marks := ARRAY['', '', '', ''];
        END;
    END;
    WHILE marks IS NOT NULL LOOP
        INSERT INTO "remit_sync".mapping_markers (source, lookup, key, tenant, revokes) VALUES (
            'teams', '', marks[1], CASE WHEN octet_length(marks[2]) <= 512 THEN marks[2] ELSE '' END,
            CASE TG_OP WHEN 'INSERT' THEN false WHEN 'DELETE' THEN true ELSE affects_access END);
        marks := CASE WHEN marks[3] IS NOT NULL THEN nullif(marks[3:4], marks[1:2]) END;
    END LOOP;
    RETURN NULL;
END
$function$;
IF NOT EXISTS (SELECT FROM pg_trigger WHERE tgfoid = 'mapping_mark_d6f0272df637'::regproc) THEN
    CREATE TRIGGER "remit_sync" AFTER INSERT OR UPDATE OR DELETE ON "public"."teams" FOR EACH ROW EXECUTE FUNCTION mapping_mark_d6f0272df637();
END IF;

-- The function compares the columns, because UPDATE OF or WHEN would block migrations.
CREATE OR REPLACE FUNCTION mapping_mark_a0ccf052cc7f() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    marks text[]; -- the old key and tenant, and the new ones
    affects_access boolean;
BEGIN
    IF TG_OP = 'UPDATE' THEN
        BEGIN
            IF NOT record_image_ne(ROW(OLD."id", OLD."permissions", OLD."ws"), ROW(NEW."id", NEW."permissions", NEW."ws")) THEN RETURN NULL; END IF;
        EXCEPTION WHEN OTHERS THEN -- see below
        END;
    ELSIF TG_OP = 'INSERT' THEN OLD := NEW; ELSE NEW := OLD; END IF;
    BEGIN
        IF TG_OP <> 'UPDATE' OR record_image_ne(ROW(OLD."id", OLD."permissions", OLD."ws"), ROW(NEW."id", NEW."permissions", NEW."ws")) THEN
            marks := ARRAY[to_json(ARRAY[concat(OLD."ws"), concat(OLD."id")])::text, '/ws/' || replace(replace(replace(nullif(concat(OLD."ws") COLLATE "C", ''), '%', '%25'), '/', '%2F'), '*', '%2A') || '', to_json(ARRAY[concat(NEW."ws"), concat(NEW."id")])::text, '/ws/' || replace(replace(replace(nullif(concat(NEW."ws") COLLATE "C", ''), '%', '%25'), '/', '%2F'), '*', '%2A') || ''];
            affects_access := record_image_ne(ROW(OLD."id", OLD."permissions", OLD."ws"), ROW(NEW."id", NEW."permissions", NEW."ws"));
        END IF;
    EXCEPTION WHEN OTHERS THEN -- a column is gone, or its type has changed since this session planned the above
        affects_access := true;
        BEGIN
            EXECUTE E'SELECT ARRAY[to_json(ARRAY[concat((\0441)."ws"), concat((\0441)."id")])::text, ''/ws/'' || replace(replace(replace(nullif(concat((\0441)."ws") COLLATE "C", ''''), ''%'', ''%25''), ''/'', ''%2F''), ''*'', ''%2A'') || '''', to_json(ARRAY[concat((\0442)."ws"), concat((\0442)."id")])::text, ''/ws/'' || replace(replace(replace(nullif(concat((\0442)."ws") COLLATE "C", ''''), ''%'', ''%25''), ''/'', ''%2F''), ''*'', ''%2A'') || '''']' INTO marks USING OLD, NEW;
        EXCEPTION WHEN OTHERS THEN
            marks := ARRAY['', '', '', ''];
        END;
    END;
    WHILE marks IS NOT NULL LOOP
        INSERT INTO "remit_sync".mapping_markers (source, lookup, key, tenant, revokes) VALUES (
            'roles', '', marks[1], CASE WHEN octet_length(marks[2]) <= 512 THEN marks[2] ELSE '' END,
            CASE TG_OP WHEN 'INSERT' THEN false WHEN 'DELETE' THEN true ELSE affects_access END);
        marks := CASE WHEN marks[3] IS NOT NULL THEN nullif(marks[3:4], marks[1:2]) END;
    END LOOP;
    RETURN NULL;
END
$function$;
IF NOT EXISTS (SELECT FROM pg_trigger WHERE tgfoid = 'mapping_mark_a0ccf052cc7f'::regproc) THEN
    CREATE TRIGGER "remit_sync" AFTER INSERT OR UPDATE OR DELETE ON "public"."roles" FOR EACH ROW EXECUTE FUNCTION mapping_mark_a0ccf052cc7f();
END IF;

-- The function compares the columns, because UPDATE OF or WHEN would block migrations.
CREATE OR REPLACE FUNCTION mapping_mark_2967b1b9f1f6() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    marks text[]; -- the old key and tenant, and the new ones
    affects_access boolean;
BEGIN
    IF TG_OP = 'UPDATE' THEN
        BEGIN
            IF NOT record_image_ne(ROW(OLD."id", OLD."locked", OLD."parent_ws", OLD."private", OLD."ws"), ROW(NEW."id", NEW."locked", NEW."parent_ws", NEW."private", NEW."ws")) THEN RETURN NULL; END IF;
        EXCEPTION WHEN OTHERS THEN -- see below
        END;
    ELSIF TG_OP = 'INSERT' THEN OLD := NEW; ELSE NEW := OLD; END IF;
    BEGIN
        IF TG_OP <> 'UPDATE' OR record_image_ne(ROW(OLD."id", OLD."locked", OLD."parent_ws", OLD."private", OLD."ws"), ROW(NEW."id", NEW."locked", NEW."parent_ws", NEW."private", NEW."ws")) THEN
            marks := ARRAY[to_json(ARRAY[concat(OLD."ws"), concat(OLD."id")])::text, '/ws/' || replace(replace(replace(nullif(concat(OLD."ws") COLLATE "C", ''), '%', '%25'), '/', '%2F'), '*', '%2A') || '', to_json(ARRAY[concat(NEW."ws"), concat(NEW."id")])::text, '/ws/' || replace(replace(replace(nullif(concat(NEW."ws") COLLATE "C", ''), '%', '%25'), '/', '%2F'), '*', '%2A') || ''];
            affects_access := record_image_ne(ROW(OLD."id", OLD."locked", OLD."parent_ws", OLD."private", OLD."ws"), ROW(NEW."id", NEW."locked", NEW."parent_ws", NEW."private", NEW."ws"));
        END IF;
    EXCEPTION WHEN OTHERS THEN -- a column is gone, or its type has changed since this session planned the above
        affects_access := true;
        BEGIN
            EXECUTE E'SELECT ARRAY[to_json(ARRAY[concat((\0441)."ws"), concat((\0441)."id")])::text, ''/ws/'' || replace(replace(replace(nullif(concat((\0441)."ws") COLLATE "C", ''''), ''%'', ''%25''), ''/'', ''%2F''), ''*'', ''%2A'') || '''', to_json(ARRAY[concat((\0442)."ws"), concat((\0442)."id")])::text, ''/ws/'' || replace(replace(replace(nullif(concat((\0442)."ws") COLLATE "C", ''''), ''%'', ''%25''), ''/'', ''%2F''), ''*'', ''%2A'') || '''']' INTO marks USING OLD, NEW;
        EXCEPTION WHEN OTHERS THEN
            marks := ARRAY['', '', '', ''];
        END;
    END;
    WHILE marks IS NOT NULL LOOP
        INSERT INTO "remit_sync".mapping_markers (source, lookup, key, tenant, revokes) VALUES (
            'folders', '', marks[1], CASE WHEN octet_length(marks[2]) <= 512 THEN marks[2] ELSE '' END,
            CASE TG_OP WHEN 'INSERT' THEN true WHEN 'DELETE' THEN true ELSE affects_access END);
        marks := CASE WHEN marks[3] IS NOT NULL THEN nullif(marks[3:4], marks[1:2]) END;
    END LOOP;
    BEGIN
        IF TG_OP <> 'UPDATE' OR record_image_ne(ROW(OLD."id", OLD."ws"), ROW(NEW."id", NEW."ws")) THEN
            marks := ARRAY[to_json(ARRAY[concat(OLD."ws"), concat(OLD."id")])::text, '/ws/' || replace(replace(replace(nullif(concat(OLD."ws") COLLATE "C", ''), '%', '%25'), '/', '%2F'), '*', '%2A') || '', to_json(ARRAY[concat(NEW."ws"), concat(NEW."id")])::text, '/ws/' || replace(replace(replace(nullif(concat(NEW."ws") COLLATE "C", ''), '%', '%25'), '/', '%2F'), '*', '%2A') || ''];
            affects_access := record_image_ne(ROW(OLD."id", OLD."ws"), ROW(NEW."id", NEW."ws"));
        END IF;
    EXCEPTION WHEN OTHERS THEN -- a column is gone, or its type has changed since this session planned the above
        affects_access := true;
        BEGIN
            EXECUTE E'SELECT ARRAY[to_json(ARRAY[concat((\0441)."ws"), concat((\0441)."id")])::text, ''/ws/'' || replace(replace(replace(nullif(concat((\0441)."ws") COLLATE "C", ''''), ''%'', ''%25''), ''/'', ''%2F''), ''*'', ''%2A'') || '''', to_json(ARRAY[concat((\0442)."ws"), concat((\0442)."id")])::text, ''/ws/'' || replace(replace(replace(nullif(concat((\0442)."ws") COLLATE "C", ''''), ''%'', ''%25''), ''/'', ''%2F''), ''*'', ''%2A'') || '''']' INTO marks USING OLD, NEW;
        EXCEPTION WHEN OTHERS THEN
            marks := ARRAY['', '', '', ''];
        END;
    END;
    WHILE marks IS NOT NULL LOOP
        INSERT INTO "remit_sync".mapping_markers (source, lookup, key, tenant, revokes) VALUES (
            'shares', 'f', marks[1], CASE WHEN octet_length(marks[2]) <= 512 THEN marks[2] ELSE '' END,
            CASE TG_OP WHEN 'INSERT' THEN true WHEN 'DELETE' THEN true ELSE affects_access END);
        marks := CASE WHEN marks[3] IS NOT NULL THEN nullif(marks[3:4], marks[1:2]) END;
    END LOOP;
    RETURN NULL;
END
$function$;
IF NOT EXISTS (SELECT FROM pg_trigger WHERE tgfoid = 'mapping_mark_2967b1b9f1f6'::regproc) THEN
    CREATE TRIGGER "remit_sync" AFTER INSERT OR UPDATE OR DELETE ON "public"."folders" FOR EACH ROW EXECUTE FUNCTION mapping_mark_2967b1b9f1f6();
END IF;

-- The function compares the columns, because UPDATE OF or WHEN would block migrations.
CREATE OR REPLACE FUNCTION mapping_mark_6cb4c7bb7b76() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    marks text[]; -- the old key and tenant, and the new ones
    affects_access boolean;
BEGIN
    IF TG_OP = 'UPDATE' THEN
        BEGIN
            IF NOT record_image_ne(ROW(OLD."folder_id", OLD."id", OLD."role_id", OLD."team_id", OLD."until", OLD."ws"), ROW(NEW."folder_id", NEW."id", NEW."role_id", NEW."team_id", NEW."until", NEW."ws")) THEN RETURN NULL; END IF;
        EXCEPTION WHEN OTHERS THEN -- see below
        END;
    ELSIF TG_OP = 'INSERT' THEN OLD := NEW; ELSE NEW := OLD; END IF;
    BEGIN
        IF TG_OP <> 'UPDATE' OR record_image_ne(ROW(OLD."folder_id", OLD."id", OLD."role_id", OLD."team_id", OLD."until", OLD."ws"), ROW(NEW."folder_id", NEW."id", NEW."role_id", NEW."team_id", NEW."until", NEW."ws")) THEN
            marks := ARRAY[to_json(ARRAY[concat(OLD."id")])::text, '/ws/' || replace(replace(replace(nullif(concat(OLD."ws") COLLATE "C", ''), '%', '%25'), '/', '%2F'), '*', '%2A') || '', to_json(ARRAY[concat(NEW."id")])::text, '/ws/' || replace(replace(replace(nullif(concat(NEW."ws") COLLATE "C", ''), '%', '%25'), '/', '%2F'), '*', '%2A') || ''];
            affects_access := record_image_ne(ROW(OLD."folder_id", OLD."id", OLD."role_id", OLD."team_id", OLD."until", OLD."ws"), ROW(NEW."folder_id", NEW."id", NEW."role_id", NEW."team_id", NEW."until", NEW."ws"));
        END IF;
    EXCEPTION WHEN OTHERS THEN -- a column is gone, or its type has changed since this session planned the above
        affects_access := true;
        BEGIN
            EXECUTE E'SELECT ARRAY[to_json(ARRAY[concat((\0441)."id")])::text, ''/ws/'' || replace(replace(replace(nullif(concat((\0441)."ws") COLLATE "C", ''''), ''%'', ''%25''), ''/'', ''%2F''), ''*'', ''%2A'') || '''', to_json(ARRAY[concat((\0442)."id")])::text, ''/ws/'' || replace(replace(replace(nullif(concat((\0442)."ws") COLLATE "C", ''''), ''%'', ''%25''), ''/'', ''%2F''), ''*'', ''%2A'') || '''']' INTO marks USING OLD, NEW;
        EXCEPTION WHEN OTHERS THEN
            marks := ARRAY['', '', '', ''];
        END;
    END;
    WHILE marks IS NOT NULL LOOP
        INSERT INTO "remit_sync".mapping_markers (source, lookup, key, tenant, revokes) VALUES (
            'shares', '', marks[1], CASE WHEN octet_length(marks[2]) <= 512 THEN marks[2] ELSE '' END,
            CASE TG_OP WHEN 'INSERT' THEN false WHEN 'DELETE' THEN true ELSE affects_access END);
        marks := CASE WHEN marks[3] IS NOT NULL THEN nullif(marks[3:4], marks[1:2]) END;
    END LOOP;
    RETURN NULL;
END
$function$;
IF NOT EXISTS (SELECT FROM pg_trigger WHERE tgfoid = 'mapping_mark_6cb4c7bb7b76'::regproc) THEN
    CREATE TRIGGER "remit_sync" AFTER INSERT OR UPDATE OR DELETE ON "public"."shares" FOR EACH ROW EXECUTE FUNCTION mapping_mark_6cb4c7bb7b76();
END IF;

-- ALWAYS includes the changes of logical replication.
FOR item IN SELECT tgrelid::regclass AS name FROM pg_trigger WHERE tgname = current_schema AND tgenabled <> 'A' LOOP
    EXECUTE format('ALTER TABLE %s ENABLE ALWAYS TRIGGER %I', item.name, current_schema);
END LOOP;

-- Whoever can write to these tables can grant anything, so nothing keeps the database's default privileges.
FOR item IN
    SELECT DISTINCT o.name, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END AS grantee
    FROM (
        SELECT oid::regclass::text, relnamespace, relowner, relacl FROM pg_class WHERE is_new AND starts_with(relname, 'mapping_')
        UNION ALL SELECT 'FUNCTION ' || oid::regprocedure, pronamespace, proowner, coalesce(proacl, acldefault('f', proowner))
        FROM pg_proc WHERE starts_with(proname, 'mapping_mark_') OR is_new AND proname = 'freshness'
    ) o (name, namespace, owner, acl), aclexplode(o.acl) a
    WHERE o.namespace = quote_ident(current_schema)::regnamespace AND a.grantee <> o.owner
LOOP
    EXECUTE format('REVOKE ALL ON %s FROM %s', item.name, item.grantee);
END LOOP;
-- It runs with its caller's privileges.
GRANT EXECUTE ON FUNCTION mapping_fingerprint TO PUBLIC;
-- A table's owner needs this to add partitions.
FOR item IN
    SELECT tgfoid::regprocedure AS name, relowner::regrole AS owner FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid
    WHERE tgname = current_schema AND relkind = 'p'
LOOP
    EXECUTE format('GRANT EXECUTE ON FUNCTION %s TO %s', item.name, item.owner);
END LOOP;
PERFORM set_config('search_path', original_path, true);
END
$remit$;
