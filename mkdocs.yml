site_name: remit
site_description: A distributed authorization service with hierarchical RBAC
repo_url: https://github.com/remit-io/remit
site_dir: dist/site
strict: true
validation:
  omitted_files: warn
  anchors: warn
hooks:
  - scripts/release/site/links.py
theme:
  name: material
  font: false
  features: [navigation.sections, navigation.tabs, content.code.copy, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
plugins:
  - search:
      # By default, punctuation is part of a word, so a search for ABAC would miss "(ABAC)".
      separator: '[\s\-,:;!?=\[\]()"`/]+|\.(?!\d)|&[lg]t;'
markdown_extensions:
  - pymdownx.superfences
  - toc:
      permalink: true
      # The same anchors as on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } }
nav:
  - index.md
  - Getting started:
      - getting-started/install.md
      - getting-started/quickstart.md
      - getting-started/adopt.md
      - getting-started/tour.md
  - Guides:
      - guides/modelling.md
      - guides/recipes.md
      - guides/best-practices.md
      - guides/agents.md
      - guides/sdks.md
      - guides/api-keys.md
      - guides/list-filtering.md
      - guides/generated-code.md
      - guides/transactions.md
      - guides/develop-and-deploy.md
      - guides/mapping.md
      - guides/mapping-cookbook.md
      - guides/database-sync.md
      - guides/watch.md
      - guides/tenant-audit-log.md
      - guides/local-replica.md
      - guides/authzen.md
      - guides/reverse-proxy.md
      - guides/console.md
      - guides/policy-files.md
      - guides/changing-permissions.md
      - guides/access-queries.md
      - guides/dry-runs-and-undo.md
      - guides/offboarding.md
      - guides/sign-in.md
      - guides/scim.md
      - guides/import.md
      - guides/openfga-spicedb.md
      - guides/perms-io.md
      - guides/migrate.md
  - Concepts:
      - concepts/comparison.md
      - concepts/access-model.md
      - concepts/links.md
      - concepts/types.md
      - concepts/scopes.md
      - concepts/conditions.md
      - concepts/expiry.md
      - concepts/glossary.md
      - concepts/consistency.md
      - concepts/reliability.md
      - concepts/performance.md
      - concepts/admin-permissions.md
      - concepts/threat-model.md
  - Operations:
      - operations/deploy.md
      - operations/kubernetes.md
      - operations/tls.md
      - operations/load-balancing.md
      - operations/nodes.md
      - operations/backup.md
      - operations/restore-tenant.md
      - operations/disaster-recovery.md
      - operations/upgrade.md
      - operations/database-maintenance.md
      - operations/database-failover.md
      - operations/monitoring.md
      - operations/audit-logs.md
      - operations/troubleshooting.md
  - Reference:
      - reference/api-conventions.md
      - reference/api.md
      - reference/bulk-api.md
      - reference/list-filter.md
      - reference/mapping.md
      - reference/deployments.md
      - reference/authorizer.md
      - reference/outbox.md
      - reference/undo.md
      - reference/admin-permissions.md
      - reference/cli.md
      - reference/configuration.md
      - reference/limits.md
      - reference/tested-software.md
  - Development:
      - architecture.md
