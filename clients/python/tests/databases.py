"""The SQL servers of the tests. Importing this module sets Django up."""

from guard_libraries import set_up_django
from support import SERVERS

POSTGRES = "postgresql://{user}@{host}:{port}/{database}".format(**SERVERS["postgres"])
MARIADB = "mysql://{user}@{host}:{port}/{database}".format(**SERVERS["mariadb"])

set_up_django(default=POSTGRES, mariadb=MARIADB)
