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
  - Start:
      - getting-started/how-it-works.md
      - getting-started/install.md
      - getting-started/quickstart.md
  - Build:
      - Model:
          - guides/modelling.md
          - guides/recipes.md
          - guides/wiki.md
          - guides/best-practices.md
          - guides/policy-files.md
          - guides/changing-permissions.md
          - guides/agents.md
      - Write or map:
          - guides/write-api.md
          - guides/mapping.md
          - guides/mapping-cookbook.md
          - guides/import.md
      - Check:
          - guides/sdks.md
          - guides/api-keys.md
          - guides/generated-code.md
          - guides/local-replica.md
          - guides/reverse-proxy.md
          - guides/authzen.md
      - List:
          - guides/list-filtering.md
          - guides/search.md
          - guides/access-queries.md
      - Test:
          - guides/testing.md
      - Deploy:
          - guides/develop-and-deploy.md
          - guides/teams.md
      - Switch over:
          - getting-started/adopt.md
          - guides/migrate.md
          - guides/openfga-spicedb.md
          - guides/perms-io.md
      - Manage access:
          - guides/console.md
          - guides/dry-runs-and-undo.md
          - guides/offboarding.md
          - guides/history.md
          - guides/sign-in.md
          - guides/scim.md
  - Operate:
      - Cluster:
          - operations/deploy.md
          - operations/kubernetes.md
          - operations/tls.md
          - operations/load-balancing.md
          - operations/nodes.md
          - operations/upgrade.md
          - operations/monitoring.md
          - operations/audit-logs.md
          - operations/troubleshooting.md
      - Relay and database:
          - operations/relay.md
          - operations/database-maintenance.md
          - operations/database-failover.md
          - operations/hosted-postgresql.md
      - Recovery:
          - operations/backup.md
          - operations/restore-tenant.md
          - operations/disaster-recovery.md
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
  - Reference:
      - reference/api-conventions.md
      - reference/api.md
      - API services:
          - reference/api/permissions.md
          - reference/api/access.md
          - reference/api/changes.md
          - reference/api/history.md
          - reference/api/usage.md
          - reference/api/organisations.md
          - reference/api/identity.md
          - reference/api/mappings.md
          - reference/api/cluster.md
      - reference/list-filter.md
      - reference/mapping.md
      - reference/database-url.md
      - reference/deployments.md
      - reference/authorizer.md
      - reference/undo.md
      - reference/admin-permissions.md
      - reference/cli.md
      - reference/configuration.md
      - reference/metrics.md
      - reference/alerts.md
      - reference/limits.md
      - reference/tested-software.md
  - Development:
      - architecture.md
