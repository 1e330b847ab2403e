"""A pytest plugin that puts every library under the instrumentation of OpenTelemetry."""

from importlib.metadata import entry_points

from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider

trace.set_tracer_provider(TracerProvider())
for each in entry_points(group="opentelemetry_instrumentor"):
    # The check would silently skip the newest SQLAlchemy.
    each.load()().instrument(skip_dep_check=True, enable_commenter=True)
