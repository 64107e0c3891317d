"""The corrections of how views were extracted from videos."""

from cocon.migrations.correction import Correction

CORRECTIONS: tuple[Correction, ...] = ()
