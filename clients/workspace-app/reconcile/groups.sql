SELECT 'group:' || id || '@/ws/' || workspace_id AS "group"
FROM teams WHERE $1 IN ('/', '/ws/' || workspace_id)
