# It has the syntax of every tool, both in the stored mapping and in the trigger function.
tenant: /ws.v2/{ws}
tables:
  members:
    - grant:
        to: "é :x \\:y %s %(z)s ? ''' \"\"\" ; /* --> statement-breakpoint\n--rollback a\nGO\n/\n\t<chr92> $$ ${id}"
        role: viewer
        on: .
        if: >-
          "team :a ${id}" like '%a?' and name <> '{fn a} __[POSTCOMPILE_a] $remit_script$'
