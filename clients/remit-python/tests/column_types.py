"""Compares filters with checks for a column type. The models are those that each ORM derives from the table."""

from contextlib import nullcontext
from enum import Enum

import sqlalchemy as sa
from django.core.management.commands import inspectdb
from django.db import DatabaseError, connections, models

from remit_client import RemitError, typed
from remit_client import django as for_django
from remit_client import sqlalchemy as for_sqlalchemy


class Cents(sa.TypeDecorator):
    impl, cache_ok = sa.Integer, True

    def process_result_value(self, value, dialect):
        return value and value // 100


class CentsField(models.IntegerField):
    def from_db_value(self, value, *_):
        return value and value // 100


class UpperField(models.TextField):
    def from_db_value(self, value, *_):
        return value and value.upper()


def with_sqlalchemy(database, case):
    converted = {"cents": Cents, "upper": sa.Enum(Enum("Status", {"draft": "DRAFT", "live": "LIVE"}))}
    kind = sa.Boolean if case["kind"] == "bool" else converted.get(case["conversion"])
    own = [sa.Column("v", kind)] if kind else []
    table = sa.Table(case["table"], sa.MetaData(), *own, autoload_with=database.session.connection())

    def select(*where):
        if case["sql"] == "FLOAT":  # as the reference says, without a prepared cursor
            with sa.create_engine(database.session.connection().engine.url, poolclass=sa.NullPool).connect() as plain:
                return plain.execute(sa.select(table).where(*where).order_by(table.c.pk)).all()
        # An error aborts PostgreSQL's transaction.
        with database.session.begin_nested() if case["server"] == "postgres" else nullcontext():
            return database.session.execute(sa.select(table).where(*where).order_by(table.c.pk)).all()

    return for_sqlalchemy.ModelTable, table, select


def with_django(database, case):
    own = {"cents": CentsField, "upper": UpperField, "bool": models.BooleanField}.get(
        case["conversion"] or case["kind"]
    )
    if case["sql"].endswith("(9, 2)"):
        field = models.DecimalField(max_digits=9, decimal_places=2)
    elif case["server"] == "sqlite":  # whose introspection needs quoted names
        field = {"int": models.IntegerField, "decimal": models.FloatField}.get(case["kind"], models.TextField)()
    else:
        with (connection := connections[database.alias]).cursor() as cursor:
            column = connection.introspection.get_table_description(cursor, case["table"])[1]
        field = getattr(models, inspectdb.Command().get_field_type(connection, "", column)[0])(max_length=36)
    meta = type("Meta", (), {"app_label": database.alias, "db_table": case["table"], "ordering": ["pk"]})
    fields = {"key": models.IntegerField(primary_key=True, db_column="pk"), "v": own() if own else field}
    model = type(case["table"], (models.Model,), {"__module__": __name__, "Meta": meta, **fields})
    return for_django.ModelTable, model, lambda *where: list(model.objects.using(database.alias).filter(*where))


def outcome(remit, case, adapter, model, select):
    kind = typed.ResourceType("row", path="/row/{pk:int}", values={"v": f"{{v:{case['kind']}}}"}, permissions=["read"])
    try:
        table = adapter.of(kind, model)
    except ValueError:
        return "error"
    result = "exact"
    for condition in case["conditions"]:
        try:
            listed = [row.pk for row in select(table.where(remit.list_filter(condition, "read", table)))]
            allowed = [row.pk for row in select() if kind.check(remit, condition, "read", row)]
            if listed != allowed:
                return f"{condition} lists {listed}, but checks allow {allowed}"
        except (RemitError, DatabaseError, sa.exc.DBAPIError) as error:
            message = str(getattr(error, "orig", error))
            if "remit: " not in message and "INVALID_ROW" not in message:
                return message
            result = "error"
    return result
