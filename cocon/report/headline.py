"""Former place of the section of accuracies."""

from cocon.report.sections.accuracy import _title as _title  # SHIM
