"""The model of a data set: one folder that labels new videos, writes timelines and embeds for search."""
