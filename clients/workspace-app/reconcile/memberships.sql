SELECT 'group:' || team_id || '@/ws/' || workspace_id AS "group", 'user:' || user_id AS principal
FROM team_members WHERE $1 IN ('/', '/ws/' || workspace_id)
