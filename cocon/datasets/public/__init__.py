"""The public data sets of the paper: their lists, archives and downloads."""
