SELECT 'role:' || id || '@/ws/' || workspace_id AS role, permissions, ARRAY['viewer', 'author'] AS includes,
       NULL AS conditions
FROM roles WHERE $1 IN ('/', '/ws/' || workspace_id)
