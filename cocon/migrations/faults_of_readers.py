"""The corrections of how tables, tracks and sensors were read, and of how their files were paired."""

from cocon.migrations.correction import Correction

CORRECTIONS: tuple[Correction, ...] = ()
