SELECT '/ws/' || workspace_id || '/folder/' || folder_id AS resource,
       '/ws/' || workspace_id || coalesce('/folder/' || parent_id, '/root') AS parent
FROM (
    SELECT workspace_id, id AS folder_id, parent_id FROM folders WHERE NOT private
    UNION ALL
    SELECT workspace_id, folder_id, parent_id FROM shortcuts
) links WHERE $1 IN ('/', '/ws/' || workspace_id)
