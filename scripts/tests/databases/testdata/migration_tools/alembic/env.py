from alembic import context
from sqlalchemy import create_engine

# libpq takes the connection's settings from the environment.
driver = context.get_x_argument(as_dictionary=True)["driver"]
with create_engine(f"postgresql+{driver}://").connect() as connection:
    context.configure(connection=connection)
    with context.begin_transaction():
        context.run_migrations()
