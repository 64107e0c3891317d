"""The sections of the report on timelines and on motifs."""
