"""Former place of the figure of ``cocon curves``."""

from cocon.report.same_class_figure import write_figure as write_figure  # SHIM
