"""Real PostgreSQL, MariaDB and MySQL servers that stand in for a hosting panel's database."""

import os
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from sqlalchemy import URL, create_engine
from sqlalchemy.exc import OperationalError
from sqlalchemy.pool import NullPool

from support.machines.ports import free_port
from support.machines.processes import Background
from support.machines.programs import missing, require_program
from support.waiting import wait_until

USER, PASSWORD, DATABASE = "panel", "top secret: 100%", "panel"
TABLE = "create table domains (name varchar(250), profile varchar(50))"


def _as_nobody(directory: Path) -> Sequence[str]:
    """Return a command prefix that drops root privileges, which databases refuse to run with."""
    if os.geteuid():
        return ()
    shutil.chown(directory, "nobody", "nogroup")
    return (require_program("setpriv"), "--reuid=nobody", "--regid=nogroup", "--clear-groups")


class Database:
    """A database that can be started and stopped; `url` has the user, but not the password."""

    # SQL that locks a table, and SQL that counts the queries waiting for a lock.
    locks: str
    waiting: str

    def __init__(self, scheme: str, driver: str, directory: Path) -> None:
        self.port = free_port("127.0.0.1")
        self.url = f"{scheme}://{USER}@127.0.0.1:{self.port}/{DATABASE}"
        self.directory = directory
        self.program: Background | None = None
        self._engine = create_engine(
            URL.create(driver, USER, PASSWORD, "127.0.0.1", self.port, DATABASE),
            poolclass=NullPool,
            isolation_level="AUTOCOMMIT",
        )
        self._prefix = _as_nobody(directory)
        self._set_up()

    def _set_up(self) -> None:
        raise NotImplementedError

    def _command(self) -> Sequence[str]:
        raise NotImplementedError

    def run_as_owner(self, *command: str) -> None:
        """Run a command to its end as the database's own user."""
        done = subprocess.run([*self._prefix, *command], capture_output=True, text=True, timeout=60)
        assert done.returncode == 0, done.stdout + done.stderr

    def execute(self, *statements: str) -> None:
        """Execute SQL statements as the hosting panel's database user."""
        with self._engine.connect() as connection:
            for statement in statements:
                connection.exec_driver_sql(statement)

    @contextmanager
    def session(self) -> Iterator[Callable[[str], object]]:
        """Yield a function that executes SQL statements, all on one connection."""
        with self._engine.connect() as connection:
            yield connection.execution_options(no_parameters=True).exec_driver_sql

    def read(self, query: str) -> list[tuple[object, ...]]:
        """Return the rows of a query."""
        with self._engine.connect() as connection:
            return [tuple(row) for row in connection.exec_driver_sql(query)]

    @contextmanager
    def blocked(self, table: str, order: str) -> Iterator[None]:
        """Lock a table, execute the SQL in `order`, and wait until a query blocks on the lock."""
        with suppress(OperationalError), self._engine.connect() as connection:
            connection.exec_driver_sql(self.locks.format(table))
            self.execute(order)

            def waits() -> bool:
                with self._engine.connect() as other:
                    return bool(other.exec_driver_sql(self.waiting).scalar())

            wait_until(waits, 60, "a query that waits")
            yield

    def start(self) -> None:
        """Start the database, and wait until it executes statements."""
        output = self.directory.with_suffix(".log")
        self.program = Background([*self._prefix, *self._command()], output)

        def answers() -> bool:
            try:
                self.execute("select 1")
            except OperationalError:
                return False
            return True

        wait_until(answers, 60, f"the database at port {self.port}")

    def stop(self) -> None:
        """Kill the database, to simulate a crash."""
        if self.program is not None:
            self.program.kill()
            self.program = None


class Postgres(Database):
    """A PostgreSQL server with password authentication."""

    # The lock needs an explicit transaction, or it would be released after the statement.
    locks = "begin; lock table {}"
    waiting = "select count(*) from pg_stat_activity where wait_event_type = 'Lock'"

    def _set_up(self) -> None:
        self._bin = max(Path("/usr/lib/postgresql").glob("*/bin"), default=Path())
        password = self.directory / "password"
        password.write_text(PASSWORD)
        password.chmod(0o644)
        self.run_as_owner(
            require_program(str(self._bin / "initdb")), "-D", f"{self.directory}/data", "--no-sync",
            "-U", USER, "--auth=scram-sha-256", f"--pwfile={password}", "-E", "UTF8", "--locale=C",
        )  # fmt: skip
        # Create the database in single-user mode, which needs no running server.
        made = f"echo 'create database {DATABASE}' | {self._bin}/postgres --single"
        self.run_as_owner("sh", "-c", f"{made} -D {self.directory}/data postgres >/dev/null")

    def _command(self) -> Sequence[str]:
        return self._serve("data", self.port)

    def _serve(self, data: str, port: int) -> Sequence[str]:
        return (
            str(self._bin / "postgres"), "-D", f"{self.directory}/{data}", "-p", str(port),
            "-h", "127.0.0.1", "-k", str(self.directory), "-c", "fsync=off",
        )  # fmt: skip

    @contextmanager
    def replica(self) -> Iterator[int]:
        """Run a replica during the `with` block, and yield its port."""
        self.run_as_owner(
            "env", f"PGPASSWORD={PASSWORD}", str(self._bin / "pg_basebackup"), "-h", "127.0.0.1",
            "-p", str(self.port), "-U", USER, "-D", f"{self.directory}/replica", "-R", "-c", "fast",
        )  # fmt: skip
        port = free_port("127.0.0.1")
        output = self.directory / "replica.log"
        program = Background([*self._prefix, *self._serve("replica", port)], output)
        try:
            program.wait_for_output("ready to accept read-only connections")
            yield port
        finally:
            program.kill()


class MariaDb(Database):
    """A MariaDB server with password authentication."""

    locks = "lock tables {} write"
    waiting = (
        "select count(*) from information_schema.processlist where state like 'Waiting for table%%'"
    )
    # Further options for the server's next start.
    options: Sequence[str] = ()

    def _set_up(self) -> None:
        self.run_as_owner(
            require_program("mariadb-install-db"), "--no-defaults",
            f"--datadir={self.directory}/data",
            "--skip-test-db", "--auth-root-authentication-method=normal", "--skip-name-resolve",
        )  # fmt: skip
        (self.directory / "init.sql").write_text(
            f"create database if not exists {DATABASE} character set utf8mb4;\n"
            f"grant all on {DATABASE}.* to {USER}@'127.0.0.1' identified by '{PASSWORD}';\n"
        )

    def _command(self) -> Sequence[str]:
        return (
            require_program("mariadbd"), "--no-defaults", f"--datadir={self.directory}/data",
            f"--port={self.port}", "--bind-address=127.0.0.1", "--skip-name-resolve",
            f"--socket={self.directory}/socket", f"--init-file={self.directory}/init.sql",
            *self.options,
        )  # fmt: skip


class MySql(MariaDb):
    """A MySQL server, whose password authentication differs from MariaDB's."""

    _PROGRAM = "/opt/mysql/bin/mysqld"

    def _set_up(self) -> None:
        if not Path(self._PROGRAM).exists():
            missing(f"there is no {self._PROGRAM}: tools/install_test_programs installs it")
        data = f"--datadir={self.directory}/data"
        self.run_as_owner(self._PROGRAM, "--no-defaults", data, "--initialize-insecure")
        (self.directory / "init.sql").write_text(
            f"create database if not exists {DATABASE} character set utf8mb4;\n"
            f"create user if not exists {USER}@'127.0.0.1' identified by '{PASSWORD}';\n"
            f"grant all on {DATABASE}.* to {USER}@'127.0.0.1';\n"
        )

    def _command(self) -> Sequence[str]:
        return (self._PROGRAM, *super()._command()[1:], "--mysqlx=off")


@contextmanager
def database(kind: str) -> Iterator[Database]:
    """Set up a database, not yet started, for the `with` block; `kind` is its URL scheme."""
    directory = Path(tempfile.mkdtemp(prefix="rrdns-database-"))
    made: Database | None = None
    try:
        if kind == "postgresql":
            made = Postgres("postgresql", "postgresql+psycopg", directory)
        else:
            make = MySql if kind == "mysql" else MariaDb
            made = make(kind, f"{kind}+pymysql", directory)
        yield made
    finally:
        if made is not None:
            made.stop()
        shutil.rmtree(directory, ignore_errors=True)
        directory.with_suffix(".log").unlink(missing_ok=True)
