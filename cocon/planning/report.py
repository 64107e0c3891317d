"""Former place of the plan as a document."""

from cocon.planning.document import document_of, tables  # SHIM

__all__ = ["document_of", "tables"]
